// A log, and the state machine that it feeds. Both are immutable, so a disk can hold on to them.
//
// An entry has a `term`, and perhaps a `write` or a `config`. A snapshot is a copy of a state machine.

export const createConfig = (voters) => ({ voters, outgoing: [], learners: [] });

export const listVoters = ({ voters, outgoing }) => [...new Set([...voters, ...outgoing])];

/** A joint configuration needs a majority of the old voters too. */
export function isQuorum({ voters, outgoing }, agrees) {
  const isMajority = (ids) => 2 * ids.filter(agrees).length > ids.length;
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing));
}

export const emptyMachine = { index: 0, term: 0, writes: [], config: createConfig([]) };

export const applyEntry = (machine, { term, write, config }) => ({
  index: machine.index + 1,
  term,
  writes: write === undefined ? machine.writes : [...machine.writes, write],
  config: config ?? machine.config,
});

export class Log {
  constructor(snapshot, entries = []) {
    this.snapshot = snapshot;
    this.entries = entries;
    this.lastIndex = snapshot.index + entries.length;
    this.lastTerm = this.termAt(this.lastIndex);
    this.lastChange = snapshot.index + entries.findLastIndex(({ config }) => config) + 1;
  }

  entryAt(index) {
    return this.entries[index - this.snapshot.index - 1];
  }

  termAt(index) {
    return index === this.snapshot.index ? this.snapshot.term : this.entryAt(index)?.term;
  }

  configAt(index) {
    for (let i = Math.min(index, this.lastChange); i > this.snapshot.index; i -= 1)
      if (this.entryAt(i).config) return this.entryAt(i).config;
    return this.snapshot.config;
  }

  listAfter(index) {
    return this.entries.slice(index - this.snapshot.index);
  }

  /** Replaces whatever follows an index. */
  appendAfter(index, entries) {
    const kept = this.entries.slice(0, index - this.snapshot.index);
    return new Log(this.snapshot, [...kept, ...entries]);
  }

  /** The entries after the snapshot stay, unless the log disagrees with it. */
  withSnapshot(snapshot) {
    const agrees = this.termAt(snapshot.index) === snapshot.term;
    return new Log(snapshot, agrees ? this.listAfter(snapshot.index) : []);
  }
}
