// Raft as Ongaro's dissertation describes it. It shares no code with the model, and does no input or output.
// Its server stores its state, applies its entries, and sends what is in its `outbox`.
//
// A member also sends its own vote and its own "Stored" to itself, so those count only once they are on disk.

import { isQuorum, listVoters } from "./log.mjs";

const minTimeout = 4;
export const maxTimeout = 8;

export class Raft {
  role = "follower";
  leader = 0;
  outbox = [];
  /** The ticks since it has heard a leader or given a vote. At a leader, since it has checked its quorum. */
  elapsed = 0;

  /** @param machine - The server replaces this as it applies entries. */
  constructor(id, switches, { term, vote, log, commit }, machine, seed) {
    Object.assign(this, { id, switches, term, vote, log, machine, seed });
    this.commit = Math.max(commit, machine.index);
    this.resetTimer();
  }

  /** The index up to which membership changes are in force. */
  get configIndex() {
    return this.switches.changesOnApply ? this.machine.index : this.log.lastIndex;
  }

  get config() {
    if (this.switches.changesOnApply) return this.machine.config;
    return this.cutConfig ?? this.log.configAt(this.log.lastIndex);
  }

  get isLeader() {
    return this.role === "leader";
  }

  /** Until then, a leader does not know what is committed (§6.4). */
  get hasCommittedInTerm() {
    return this.log.termAt(this.commit) === this.term;
  }

  /** The commit index that a leader would have if its own pending writes counted. */
  get commitInMemory() {
    return this.findCommitIndex((id) => (id === this.id ? Infinity : this.progress[id].match));
  }

  send(to, type, fields) {
    this.outbox.push({ from: this.id, to, type, term: this.term, ...fields });
  }

  resetTimer() {
    this.elapsed = 0;
    let shortest = minTimeout;
    if (this.switches.closeTimeouts) shortest = maxTimeout - 1;
    if (this.switches.fixedTimeouts) shortest = maxTimeout;
    this.timeout = shortest + (this.seed % (maxTimeout - shortest + 1));
  }

  tick() {
    this.elapsed += 1;
    if (this.isLeader) this.tickAsLeader();
    else if (this.elapsed >= this.timeout) this.campaign({ isPreVote: this.switches.preVote });
  }

  receive(message) {
    if (message.type === "Forward") return void this.append({ write: message.write });
    if (message.type === "Vote" && this.hasLiveLeader && !message.isTransfer) return;
    if (message.type === "Vote" && this.switches.votesOnlyForKnown) {
      const voters = listVoters(this.config);
      if (voters.includes(this.id) && !voters.includes(message.from)) return;
    }

    // A pre-vote, and the grant of one, carry a term that has not begun.
    if (message.term > this.term && !message.isPreVote) this.follow(message.term, 0);
    const isStale = message.term < this.term || (message.isPreVote && message.term === this.term);
    if (!isStale) this[`on${message.type}`](message);
    else if (["Append", "Snapshot", "Vote"].includes(message.type))
      this.send(message.from, "Stale");
  }

  onStale() {}

  follow(term, leader) {
    if (this.isLeader) this.resetTimer();
    if (term > this.term) this.vote = 0;
    Object.assign(this, { role: "follower", term, leader });
  }

  // Elections

  get hasLiveLeader() {
    if (!this.switches.checkQuorum) return false;
    const lease = this.switches.longLeases ? this.timeout - 1 : minTimeout;
    return this.isLeader || (this.leader !== 0 && this.elapsed < lease);
  }

  get mayCampaign() {
    const { id, log, commit, config } = this;
    if (this.switches.changesOnApply)
      return listVoters(config).includes(id) && log.configAt(commit) === config;
    // A member may still be needed until its removal is committed (§4.2.2).
    const previous = log.lastChange > commit ? log.configAt(log.lastChange - 1) : config;
    return [config, previous].flatMap(listVoters).includes(id);
  }

  /** With shared terms, `term` holds the pair of a term and a candidate, as the protocol asks for it. */
  get nextTerm() {
    return this.switches.sharedTerms ? 8 * ((this.term >> 3) + 1) + this.id : this.term + 1;
  }

  campaign({ isPreVote = false, isTransfer = false }) {
    this.resetTimer();
    if (!this.mayCampaign) return;
    const term = this.nextTerm;
    Object.assign(this, { role: isPreVote ? "preCandidate" : "candidate", leader: 0, grants: [] });
    if (!isPreVote) Object.assign(this, { term, vote: this.id, hasVoted: true });

    const { lastIndex, lastTerm } = this.log;
    for (const peer of listVoters(this.config).filter((id) => id !== this.id))
      this.send(peer, "Vote", { term, lastIndex, lastTerm, isPreVote, isTransfer });
    this.send(this.id, "Granted", { term, isPreVote });
  }

  onVote({ from, term, lastIndex, lastTerm, isPreVote }) {
    const { log, switches } = this;
    const isUpToDate =
      lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex);
    const ignoresVote = switches.votesTwice || (switches.votesAgainAfterRestart && !this.hasVoted);
    const isFree = term > this.term || [0, from].includes(this.vote) || ignoresVote;
    if (!isUpToDate || !isFree) return;
    if (switches.refusesShorterLog && lastIndex < log.lastIndex) return;
    if (switches.joinerRefusesVotes && !listVoters(this.config).includes(this.id)) return;

    if (!isPreVote) {
      Object.assign(this, { vote: from, hasVoted: true });
      this.resetTimer();
    }
    this.send(from, "Granted", { term, isPreVote });
  }

  onGranted({ from, term, isPreVote }) {
    const isAwaited = isPreVote
      ? this.role === "preCandidate" && term === this.nextTerm
      : this.role === "candidate";
    if (!isAwaited) return;
    this.grants.push(from);
    if (!this.hasWon) return;
    if (isPreVote) this.campaign({});
    else this.lead();
  }

  get hasWon() {
    const { config, grants } = this;
    if (!grants.includes(this.id)) return false;
    if (this.switches.winsWithHalf)
      return 2 * config.voters.filter((id) => grants.includes(id)).length >= config.voters.length;
    if (!this.switches.countsVotes || config.outgoing.length > 0)
      return isQuorum(config, (id) => grants.includes(id));
    return 2 * grants.filter((id) => config.voters.includes(id)).length > config.voters.length;
  }

  lead() {
    const progress = () => ({ next: this.log.lastIndex + 1, match: 0, round: 0, isActive: false });
    Object.assign(this, {
      role: "leader",
      leader: this.id,
      elapsed: 0,
      round: 0,
      heartbeatRound: 0,
      joiner: 0,
      transferee: 0,
    });
    this.progress = Array.from({ length: 6 }, progress);
    if (this.switches.retries || this.switches.proposesAgain)
      for (const { write } of this.log.listAfter(this.commit).slice(-1))
        if (write !== undefined) this.append({ write });
    if (this.switches.noEmptyEntry) this.broadcast();
    else this.append({});
  }

  transfer(transferee) {
    if (!this.isLeader || transferee === this.id || !this.config.voters.includes(transferee))
      return;
    this.transferee = transferee;
    if (this.switches.transferBlocksWrites) this.elapsed = 0;
    this.sendAppend(transferee);
  }

  onTimeoutNow() {
    if (this.role === "follower") this.campaign({ isTransfer: true });
  }

  // Replication

  tickAsLeader() {
    this.advanceMembershipChange();
    this.broadcast();
    if (this.elapsed < maxTimeout) return;

    const hasQuorum = isQuorum(this.config, (id) => id === this.id || this.progress[id].isActive);
    for (const progress of this.progress) progress.isActive = false;
    Object.assign(this, { elapsed: 0, transferee: 0 });
    if (this.switches.checkQuorum && !hasQuorum) this.follow(this.term, 0);
  }

  /** Returns whether it has taken the entry. */
  append(entry) {
    if (!this.isLeader) return false;
    if (this.switches.transferBlocksWrites && this.transferee !== 0) return false;
    this.heartbeatRound = this.round;
    this.log = this.log.appendAfter(this.log.lastIndex, [{ ...entry, term: this.term }]);
    this.send(this.id, "Stored", { index: this.log.lastIndex, round: 0 });
    if (!this.switches.batches) this.broadcast();
    return true;
  }

  broadcast() {
    const peers = new Set([...listVoters(this.config), ...this.config.learners, this.joiner]);
    for (const peer of peers) if (peer !== this.id && peer !== 0) this.sendAppend(peer);
  }

  sendAppend(to) {
    const { log, commit } = this;
    const round = this.switches.readsWaitForWrite ? this.heartbeatRound : this.round;
    const index = this.progress[to].next - 1;
    if (index < log.snapshot.index)
      return this.send(to, "Snapshot", { snapshot: log.snapshot, round });
    const entries = log.listAfter(index).slice(0, this.switches.smallAppends ? 1 : Infinity);
    this.send(to, "Append", { index, logTerm: log.termAt(index), entries, commit, round });
  }

  onAppend({ from, index, logTerm, entries, commit, round }) {
    this.follow(this.term, from);
    this.resetTimer();
    const { log } = this;
    if (index < log.snapshot.index) return this.send(from, "Stored", { index: this.commit, round });
    if (log.termAt(index) !== logTerm)
      return this.send(from, "Rejected", { index, hint: Math.min(index - 1, log.lastIndex) });

    if (entries.some(({ term }, i) => log.termAt(index + 1 + i) !== term)) {
      if (this.switches.keepsCutVoters && log.lastChange > index) this.cutConfig = this.config;
      this.log = log.appendAfter(index, entries);
    }
    const last = index + entries.length;
    this.commit = Math.max(this.commit, Math.min(commit, last));
    this.send(from, "Stored", { index: last, round });
  }

  onSnapshot({ from, snapshot, round }) {
    this.follow(this.term, from);
    this.resetTimer();
    if (snapshot.index > this.commit) {
      const keepsVoters = this.switches.snapshotLacksVoters && this.commit > 0;
      this.log = this.log.withSnapshot(
        keepsVoters ? { ...snapshot, config: this.config } : snapshot,
      );
      this.commit = snapshot.index;
    }
    this.send(from, "Stored", { index: snapshot.index, round });
  }

  onRejected({ from, index, hint }) {
    if (!this.isLeader) return;
    const progress = this.progress[from];
    progress.isActive = true;
    if (index !== progress.next - 1 || index <= progress.match) return;
    progress.next = Math.max(progress.match, hint) + 1;
    this.sendAppend(from);
  }

  onStored({ from, index, round }) {
    if (!this.isLeader) return;
    const progress = this.progress[from];
    const hasAdvanced = index > progress.match;
    progress.isActive = true;
    progress.round = Math.max(progress.round, round);
    progress.match = Math.max(progress.match, index);
    progress.next = Math.max(progress.next, index + 1);
    this.advanceCommit();

    if (from === this.id) return;
    if (hasAdvanced && index < this.log.lastIndex) this.sendAppend(from);
    if (from === this.transferee && index === this.log.lastIndex) {
      this.transferee = 0;
      this.send(from, "TimeoutNow");
    }
  }

  advanceCommit() {
    this.commit = this.findCommitIndex((id) => this.progress[id].match);
  }

  /** A leader counts replicas only for the entries of its own term (§3.6.2). */
  findCommitIndex(matchIndexOf) {
    const { log, config } = this;
    for (let i = log.lastIndex; i > this.commit && log.termAt(i) === this.term; i -= 1) {
      const hasEntry = (id) => matchIndexOf(id) >= i;
      const isCommitted = this.switches.commitNeedsAll
        ? config.voters.every(hasEntry)
        : isQuorum(config, hasEntry);
      if (isCommitted) return i;
    }
    return this.commit;
  }

  /** Begins a round of heartbeats. A majority that replies to it shows that this is still the leader (§6.4). */
  beginRound() {
    const { heartbeatRound } = this;
    this.heartbeatRound = this.round += 1;
    if (!this.switches.batches) this.broadcast();
    this.heartbeatRound = heartbeatRound;
    return this.round;
  }

  isConfirmed(round) {
    return isQuorum(this.config, (id) => id === this.id || this.progress[id].round >= round);
  }

  // Membership changes

  /** One change at a time, and none before an entry of this term is committed. */
  get isConfigSettled() {
    const hasCommitted = this.hasCommittedInTerm || this.switches.changesBeforeCommit;
    return this.isLeader && hasCommitted && this.log.lastChange <= this.machine.index;
  }

  get mayChange() {
    return this.isConfigSettled && this.config.outgoing.length === 0;
  }

  get mayShrink() {
    return this.config.voters.length > (this.switches.keepsThree ? 3 : 1);
  }

  add(id) {
    const { voters, learners } = this.config;
    if (!this.mayChange || voters.includes(id)) return;
    if (this.switches.joinsAsLearner) this.addLearner(id);
    else if (this.switches.catchesUp && !learners.includes(id)) this.joiner = id;
    else this.setVoters([...voters, id]);
  }

  addLearner(id) {
    const { config } = this;
    if (!this.mayChange || [...config.voters, ...config.learners].includes(id)) return;
    this.append({ config: { ...config, learners: [...config.learners, id] } });
  }

  remove(id) {
    const { config } = this;
    const without = (ids) => ids.filter((other) => other !== id);
    if (!this.mayChange) return;
    if (config.learners.includes(id))
      this.append({ config: { ...config, learners: without(config.learners) } });
    else if (config.voters.includes(id) && this.mayShrink) this.setVoters(without(config.voters));
  }

  demote(id) {
    const { voters } = this.config;
    if (!this.mayChange || !voters.includes(id) || !this.mayShrink) return;
    this.setVoters(
      voters.filter((other) => other !== id),
      [id],
    );
  }

  setVoters(voters, demoted = []) {
    const outgoing = this.switches.joint ? this.config.voters : [];
    const learners = [...this.config.learners, ...demoted].filter((id) => !voters.includes(id));
    this.append({ config: { voters, outgoing, learners } });
  }

  /** Leaves a joint configuration, steps down once it is removed, or promotes a member that has caught up. */
  advanceMembershipChange() {
    const { config } = this;
    this.advanceCommit();
    if (!this.isConfigSettled) return;
    if (config.outgoing.length > 0)
      return void this.append({ config: { ...config, outgoing: [] } });
    if (!config.voters.includes(this.id)) return this.follow(this.term, 0);

    const waiting = this.switches.joinsAsLearner ? config.learners : [this.joiner];
    const ready = waiting.find((id) => this.progress[id].match >= this.commit);
    if (ready === undefined) return;
    this.joiner = 0;
    if (!config.voters.includes(ready)) this.setVoters([...config.voters, ready]);
  }
}
