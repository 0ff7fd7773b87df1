// The storage of a member of the textbook Raft. It outlives the member's process.
//
// Each write stores the whole state of Raft: `{ term, vote, log, commit }`. A write first reaches the page cache,
// and is durable only once it is synced. For example, if a follower has written entry 5 but not synced it, it
// still reads that entry after a process crash, and loses it in a power loss.

export class Disk {
  /** The states that have been written but not synced, oldest first. */
  unsynced = [];
  /** The state machine, if the design keeps it on disk. */
  machine;

  constructor(state, { separateFiles, commitInOwnFile }) {
    this.synced = state;
    /** The fields of the state that each file holds. Only the writes to one file reach the disk in order. */
    this.files = [["term", "vote", "log", "commit"]];
    if (separateFiles)
      this.files = [
        ["term", "vote"],
        ["log", "commit"],
      ];
    if (commitInOwnFile) this.files = [["term", "vote", "log"], ["commit"]];
  }

  read() {
    return this.unsynced.at(-1) ?? this.synced;
  }

  write(state) {
    this.unsynced.push(state);
  }

  /** Makes a write durable, together with all writes before it. */
  sync(state) {
    this.unsynced.splice(0, this.unsynced.indexOf(state) + 1);
    this.synced = state;
  }

  /**
   * Drops the unsynced writes, except those whose bit is set in `survivors`. A state that changes two files
   * counts as two writes. A write cannot survive if an earlier one to the same file is lost.
   */
  losePower(survivors) {
    const damagedFiles = new Set();
    let previous = this.synced;
    let bit = 1;
    for (const state of this.unsynced.splice(0)) {
      const changedFiles = this.files.filter((fields) =>
        fields.some((field) => state[field] !== previous[field]),
      );
      for (const fields of changedFiles) {
        if ((survivors & bit) === 0) damagedFiles.add(fields);
        if (!damagedFiles.has(fields))
          for (const field of fields) this.synced = { ...this.synced, [field]: state[field] };
        bit <<= 1;
      }
      previous = state;
    }
  }
}
