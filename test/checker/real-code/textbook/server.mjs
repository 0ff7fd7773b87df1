// One process of a member of the textbook Raft, from its start to its next restart. It connects Raft (raft.mjs) to
// the disk, the state machine and the clients.
//
// Each write and each batch of applied entries is a job. Jobs normally complete within the command that starts
// them. While the member is stalled, they stay pending, and so do the messages that must wait for them.

import { applyEntry } from "./log.mjs";
import { maxTimeout, Raft } from "./raft.mjs";

export class Server {
  isStalled = false;
  isStopped = false;
  /** Jobs of one kind end in their order. */
  jobs = [];
  jobCount = 0;
  writes = [];
  reads = [];
  /** The messages that leave with the next tick. */
  postponed = [];
  /** What the next response must report. */
  events = createEvents();

  constructor(id, switches, disk, seed) {
    const state = disk.read();
    const { snapshot } = state.log;
    const machine = disk.machine?.index > snapshot.index ? disk.machine : snapshot;
    // What we read after a process crash may be only in the page cache. If it differs from `lastSaved`, the
    // first `save` syncs it before any message leaves.
    const lastSaved = switches.trustsPageCache ? state : disk.synced;
    Object.assign(this, { switches, disk, lastSaved });
    this.raft = new Raft(id, switches, state, machine, seed);

    // A power loss may have kept new entries, but not the write of their term.
    const { raft } = this;
    if (raft.log.lastTerm > raft.term) raft.follow(raft.log.lastTerm, 0);
  }

  takeEvents() {
    const { events } = this;
    this.events = createEvents();
    return events;
  }

  /** Does all that can be done after a command. */
  work({ isTick }) {
    while (!this.isStopped) {
      this.save();
      if (this.raft.outbox.length > 0) {
        for (const message of this.raft.outbox.splice(0)) this.post(message);
        continue;
      }
      if (isTick || !this.switches.appliesLate) this.beginToApply();
      this.respondToClients();
      if (this.isStalled || this.jobs.length === 0) return;
      this.finish(this.jobs[0].id);
    }
  }

  // Jobs

  listNextJobs() {
    return this.jobs.filter((job) => job === this.jobs.find(({ kind }) => kind === job.kind));
  }

  get pendingWrite() {
    return this.jobs.findLast(({ kind }) => kind === "write");
  }

  addJob(kind, note, perform) {
    this.jobCount += 1;
    this.jobs.push({ id: this.jobCount, kind, note, perform, messages: [] });
  }

  finish(id) {
    const job = this.listNextJobs().find((each) => each.id === id);
    this.jobs = this.jobs.filter((other) => other !== job);
    job.perform();
    for (const message of job.messages) this.transmit(message);
  }

  fail(id) {
    const job = this.listNextJobs().find((each) => each.id === id);
    if (job.kind === "snapshot" || this.switches.ignoresWriteError) {
      job.perform = () => {};
      this.finish(id);
    } else if (this.switches.stopsOnError) {
      Object.assign(this, { isStopped: true, jobs: [] });
      for (const { id } of [...this.writes, ...this.reads]) this.events.unknown.push(id);
    } else if (this.switches.undoesFailedVote && this.isOnlyVotePending) {
      this.undoPendingVote(job);
    } else {
      this.events.errors.push(`IOError: cannot write ${job.note}, will retry`);
      this.jobCount += 1;
      job.id = this.jobCount;
    }
  }

  get isOnlyVotePending() {
    const { unsynced, synced } = this.disk;
    const [state] = unsynced;
    return unsynced.length === 1 && state.log === synced.log && state.commit === synced.commit;
  }

  /** This is safe because the messages that depend on the new term or vote are dropped with their job. */
  undoPendingVote(job) {
    const { raft, disk } = this;
    this.jobs = this.jobs.filter((other) => other !== job);
    disk.unsynced = [];
    this.lastSaved = disk.synced;
    raft.follow(disk.synced.term, 0);
    raft.vote = disk.synced.vote;
  }

  /**
   * If voters change on applying, a restart must not undo a change. And a state machine on disk must never be
   * ahead of the stored log. Both need the commit index on disk.
   */
  get savesCommit() {
    const { changesOnApply, durableMachine, commitInOwnFile } = this.switches;
    return changesOnApply || durableMachine || commitInOwnFile;
  }

  save() {
    const { term, log } = this.raft;
    const { forgetsVote, forgetsVoteAfterSnapshot } = this.switches;
    const isForgotten = forgetsVote || (forgetsVoteAfterSnapshot && log.snapshot.index > 1);
    const vote = isForgotten ? 0 : this.raft.vote;
    const state = { term, vote, log, commit: this.savesCommit ? this.raft.commit : 0 };
    if (Object.keys(state).every((name) => state[name] === this.lastSaved[name])) return;
    this.lastSaved = state;
    this.disk.write(state);
    this.addJob("write", `term ${term}, up to ${log.lastIndex}`, () => this.disk.sync(state));
  }

  /** A message waits for all writes before it. */
  post(message) {
    const { sendsEarly, repliesEarly, votesEarly } = this.switches;
    const mayOvertake =
      (sendsEarly && message.type === "Append") ||
      (repliesEarly && message.type === "Stored") ||
      (votesEarly && message.type === "Granted" && message.to !== this.raft.id);
    if (this.pendingWrite && !mayOvertake) this.pendingWrite.messages.push(message);
    else this.transmit(message);
  }

  transmit(message) {
    if (message.to === this.raft.id) this.raft.receive(message);
    else if (this.switches.answersInTick && message.type === "Stored") this.postponed.push(message);
    else this.events.sent.push(message);
  }

  beginToApply() {
    const { raft, disk } = this;
    const index = this.savesCommit ? disk.synced.commit : raft.commit;
    if (index <= raft.machine.index || this.jobs.some(({ kind }) => kind === "apply")) return;
    this.addJob("apply", `up to ${index}`, () => this.apply(index));
  }

  apply(index) {
    const { raft, switches } = this;
    const log = this.savesCommit ? this.disk.synced.log : raft.log;
    if (log.snapshot.index > raft.machine.index) raft.machine = log.snapshot;
    while (raft.machine.index < index) {
      const entry = log.entryAt(raft.machine.index + 1);
      raft.machine = applyEntry(raft.machine, entry);
      if (entry.write === undefined) continue;
      if (switches.appliesTwice) raft.machine.writes.push(entry.write);
      if (switches.acksNextWrite && this.writes.length > 0)
        this.events.acked.push(this.writes.pop().id);
    }
    if (switches.durableMachine) this.disk.machine = raft.machine;
  }

  compact() {
    const { raft } = this;
    const { machine } = raft;
    this.addJob("snapshot", `up to ${machine.index}`, () => {
      const isNewer = machine.index > raft.log.snapshot.index;
      if (isNewer || this.switches.keepsOlderSnapshot) raft.log = raft.log.withSnapshot(machine);
    });
  }

  // Clients

  tick() {
    this.events.sent.push(...this.postponed.splice(0));
    for (const client of this.writes) client.ticksLeft -= 1;
    this.raft.tick();
  }

  get mayForward() {
    const { raft, switches } = this;
    const refuses = switches.learnersRefuse && !raft.config.voters.includes(raft.id);
    return switches.forwards && raft.leader !== 0 && !refuses;
  }

  propose(id) {
    const { raft } = this;
    if (raft.append({ write: id })) {
      this.writes.push({ id, term: raft.term, index: raft.log.lastIndex });
    } else if (this.mayForward) {
      raft.send(raft.leader, "Forward", { write: id });
      this.writes.push({ id, ticksLeft: maxTimeout });
    } else {
      this.events.refused.push(id);
    }
  }

  read(id) {
    const { raft } = this;
    if (!raft.isLeader || !raft.hasCommittedInTerm) this.events.unknown.push(id);
    else this.reads.push({ id, term: raft.term, index: raft.commit, round: raft.beginRound() });
  }

  respondToClients() {
    const { events, raft } = this;
    const isWaiting = ({ id }, outcome) => {
      if (outcome === "reads") events.reads.push([id, raft.machine.writes.length]);
      else if (outcome !== undefined) events[outcome].push(id);
      return outcome === undefined;
    };
    this.writes = this.writes.filter((write) => isWaiting(write, this.decideWrite(write)));
    this.reads = this.reads.filter((read) => isWaiting(read, this.decideRead(read)));
  }

  /** Returns the field of the response that reports the outcome, or undefined if there is none yet. */
  decideWrite({ id, term, index, ticksLeft }) {
    const { raft, switches } = this;
    if (raft.machine.writes.includes(id)) return "acked";
    if (index === undefined) return ticksLeft > 0 ? undefined : "unknown";
    if (switches.acksAtCommit && raft.commit >= index && raft.log.termAt(index) === term)
      return "acked";
    if (switches.forgetsWriters) return undefined;
    if (switches.answersLate) return raft.machine.index >= index ? "refused" : undefined;
    return raft.isLeader && raft.term === term ? undefined : "unknown";
  }

  decideRead({ term, index, round }) {
    const { raft, switches } = this;
    if (!raft.isLeader || raft.term !== term)
      return switches.forgetsReaders ? undefined : "unknown";
    const skipsWait = switches.readsUnapplied || (switches.readsWhileStalled && this.isStalled);
    const isApplied = raft.machine.index >= index || skipsWait;
    return isApplied && raft.isConfirmed(round) ? "reads" : undefined;
  }
}

const createEvents = () => ({
  sent: [],
  acked: [],
  refused: [],
  unknown: [],
  reads: [],
  errors: [],
});
