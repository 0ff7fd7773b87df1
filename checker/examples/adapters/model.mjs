/**
 * An adapter that hosts a variant of quorate's own model, in place of a library:
 *
 *     npx quorate test -- node model.mjs etcd-3.6
 *     npx quorate test -- node model.mjs my-variant.mjs
 *
 * This lets the search for real code try a variant, and so the two tools check each other. The model is
 * a pure function without timers or storage, so this is no typical adapter. To test a library in
 * JavaScript, start from typescript/adapter.mts instead.
 */

import { appliedMembership, createCluster, lastEntry, termAt } from "quorate";

import { getSeed, serve } from "./typescript/kit.mts";

const electionTick = 5;
/** A stalled member gets a custom input of its variant before every third tick or message, on average. */
const commandsPerInput = 3;

class ModelAdapter {
  /** The model counts ticks, so their length does not matter. */
  tickMs = 1;
  options = ["one-entry-per-append"];
  models = new Map();

  constructor(variant) {
    this.variant = variant;
    this.declarations = this.createMembers(["a", "b", "c"])[0].declarations;
    this.hasMembership = this.declarations.hasMembership;
    this.hello = this.describeCapabilities();
  }

  reset({ members, voters, options }) {
    const oneEntryPerAppend = options.has("one-entry-per-append");
    const models = this.getModels(members.length, voters.length, oneEntryPerAppend);
    const cluster = new Cluster(models, members.length);
    return (host) => cluster.members[host.id - 1].start(host);
  }

  describeCapabilities() {
    const { unsupported, hasOwnQuorums, hasTiming, losesWrites, notices } = this.declarations;
    const supportsOp = {
      transfer: this.acceptsTransfers(),
      // The clocks of a run drift freely, which breaks any read that rests on a lease.
      read: !unsupported.includes("reads") && !hasTiming,
      compact: !unsupported.includes("snapshots"),
      add: this.hasMembership,
      addLearner: this.hasMembership,
      remove: this.hasMembership,
      stall: true,
      // The model has no queue of writes. One that a stalled disk holds up can only be lost.
      finish: !losesWrites,
      fail: !losesWrites,
      suspect: notices.length > 0,
    };
    return {
      name: "quorate's model",
      electionTicks: 4 * electionTick,
      network: unsupported.includes("duplicates") ? "once" : "any",
      ops: Object.keys(supportsOp).filter((op) => supportsOp[op]),
      sizes: this.hasMembership ? null : [3, 3, 3, 5, 4, 2],
      limits: hasOwnQuorums ? ["two-voters", "own-quorums"] : ["two-voters"],
    };
  }

  /** Returns members of the model. Each has an initial state, and a pure function for its steps. */
  createMembers(names, fields) {
    const cluster = names.map((name) => ({ name, term: 1, log: [] }));
    const scenario = { extends: "bootstrap", electionTick, cluster, ...fields };
    const { initial, getMember } = createCluster(this.variant, { scenario });
    return names.map((name) => getMember(initial, name));
  }

  getModels(size, voters, oneEntryPerAppend) {
    return this.models.getOrInsertComputed(`${size} ${voters} ${oneEntryPerAppend}`, () => {
      // The model has at least two members, so a single voter gets a standby member.
      const names = ["a", "b", "c", "d", "e"].slice(0, Math.max(2, size));
      const membership = {
        voters: names.slice(0, voters),
        learners: [],
        removedMembers: "keep-running",
        budgets: { reconfigurations: 1 },
      };
      return this.createMembers(names, {
        oneEntryPerAppend,
        ...(this.hasMembership && membership),
      });
    });
  }

  /** A variant may refuse every transfer, and then must not be asked for one. */
  acceptsTransfers() {
    const names = ["a", "b", "c"];
    const cluster = names.map((name, i) => ({
      name,
      term: 1,
      role: i === 0 ? "leader" : "follower",
      log: [{ term: 1, last: 1 }],
      commit: 1,
    }));
    const [leader] = this.createMembers(names, { cluster });
    const { node, sent } = leader.step({ kind: "transferLeader", to: 2 });
    return node.leadTransferee !== 0 || sent.length > 0;
  }
}

class Cluster {
  /** The model's entries have no contents. This has the writes up to each entry, by its term and index. */
  writesUpTo = new Map();
  /** The writes for which no leader has appended an entry yet. */
  proposed = [];

  constructor(models, size) {
    this.size = size;
    this.members = models.map((model) => new Member(this, model));
  }

  /** Returns the writes in a log up to an index. A leader's new entry gets the latest write that has none. */
  listWrites(node, index) {
    const term = termAt(node, index);
    const key = `${term} ${index}`;
    if (this.writesUpTo.has(key)) return this.writesUpTo.get(key);
    if (index <= node.log.base.last) return [];

    const earlier = this.listWrites(node, index - 1);
    const isChange = node.log.runs.some((run) => run.last === index && run.change);
    const write = isChange || !this.isRequested ? undefined : this.proposed.pop();
    this.writesUpTo.set(key, write === undefined ? earlier : [...earlier, write]);
    return this.writesUpTo.get(key);
  }
}

const changeKinds = { add: "addVoter", addLearner: "addLearner", remove: "remove" };

/** A pending snapshot has the ID of its receiver. */
const applyJobId = 0;

class Member {
  applied = [];
  /** Maps each waiting read to its read index, which is null until the model has chosen one. */
  reads = new Map();
  isStalled = false;

  constructor(cluster, model) {
    Object.assign(this, { cluster, model, server: model.server, node: model.node });
  }

  get isStopped() {
    return !this.isStalled && this.node.disk !== undefined;
  }

  get membership() {
    return this.node.membership ?? appliedMembership(this.node, this.model.rules);
  }

  start(host) {
    Object.assign(this, { host, applied: [], reads: new Map() });
    this.restart();
    this.endStall();
    this.stepDownIfRemoved();
    return this;
  }

  tick() {
    this.takeCustomInput();
    if (!this.isStalled || this.node.disk) this.reportSnapshots();
    this.step({ kind: "tick" });
    this.stepDownIfRemoved();
  }

  receive(_sender, envelope) {
    this.takeCustomInput();
    this.deliver(envelope);
    this.stepDownIfRemoved();
  }

  perform(op, arg) {
    this.runCommand(op, arg);
    this.stepDownIfRemoved();
  }

  runCommand(op, arg) {
    switch (op) {
      case "propose":
        this.cluster.proposed.push(arg);
        return this.step({ kind: "propose" });
      case "read":
        this.reads.set(String(arg), null);
        return this.step({ kind: "readIndex", context: String(arg) });
      case "transfer":
        if (this.node.role === "leader" && arg !== this.node.id)
          this.step({ kind: "transferLeader", to: arg });
        return;
      case "add":
      case "addLearner":
      case "remove":
        return this.proposeChange(changeKinds[op], arg);
      case "compact":
        if (!this.node.disk) this.node = this.server.compact(this.node);
        return;
      case "suspect":
        for (const notice of this.model.declarations.notices)
          if (notice.peer === arg) this.step(notice);
        return;
      case "stall":
        return this.stall();
      case "finish":
      case "fail":
        return this.endJob(arg, op === "fail");
      case "sync":
        this.endStall();
        return this.reportSnapshots();
    }
  }

  restart() {
    this.node = pick(this.server.listRestartStates(this.node));
    this.step({ kind: "restart" });
  }

  /** A custom input counts as a fault, so it must not come in the liveness check, where no member is stalled. */
  takeCustomInput() {
    const { inputs } = this.model.declarations;
    if (!this.isStalled || inputs.length === 0 || getSeed() % commandsPerInput !== 0) return;
    const input = pick(inputs);
    this.note = `last input: ${Object.values(input).join(" ")}`;
    this.step(input);
  }

  /** Proposes the change itself, or a joint one with only that. A joint configuration must be left first. */
  proposeChange(kind, member) {
    const isWanted = (change) => change.kind === kind && change.member === member;
    const changes = this.server.listChanges(this.node).filter((change) => {
      if (this.membership.outgoing) return change.kind === "leaveJoint";
      return isWanted(change) || (change.autoLeave && change.changes.every(isWanted));
    });
    if (changes.length > 0) this.step({ kind: "propose", change: pick(changes) });
  }

  stall() {
    const { server, node } = this;
    this.isStalled = true;
    this.node = this.model.declarations.losesWrites
      ? server.stallDisk(node)
      : server.pauseApply(node);
  }

  endStall() {
    this.isStalled = false;
    // The model has dropped whatever waited for a write, so only a power loss can follow one.
    if (this.node.disk?.status === "idle") this.node = this.server.resumeDisk(this.node);
    if (this.node.isApplyPaused) this.step({ kind: "resumeApply" });
  }

  listJobs() {
    const { node } = this;
    if (!this.isStalled || node.disk) return [];
    const snapshots = this.server
      .listSnapshotReports(node)
      .filter(({ reject }) => reject)
      .map(({ from }) => ({ id: from, kind: "snapshot", canFail: true, note: `to ${from}` }));
    const hasUnapplied = node.isApplyPaused && node.applied < node.commit;
    return hasUnapplied ? [{ id: applyJobId, kind: "apply" }, ...snapshots] : snapshots;
  }

  endJob(id, hasFailed) {
    if (id !== applyJobId)
      return this.reportSnapshots(({ from, reject }) => from === id && reject === hasFailed);
    this.endStall();
    this.stall();
  }

  /** Either the snapshot or its response may have been lost, so by default the seed picks the outcome. */
  reportSnapshots(isDue = ({ reject }) => reject === (getSeed() % 2 === 0)) {
    for (const message of this.server.listSnapshotReports(this.node).filter(isDue))
      this.step({ kind: "deliver", message });
  }

  deliver(envelope) {
    const { message } = envelope;
    // etcd serves a stale read if a forwarded one is duplicated (etcd#20418). Its transport never does that.
    const isForwardedRead = message.term === 0 && message.context !== "";
    if (isForwardedRead && envelope.hasArrived) return;
    envelope.hasArrived = true;
    this.step({ kind: "deliver", message });
  }

  /** etcd's server stops a member that is removed. This one goes on as a follower, like a standby member. */
  stepDownIfRemoved() {
    const { node } = this;
    if (node.role !== "leader" || node.disk) return;
    const { voters, outgoing } = appliedMembership(node, this.model.rules);
    if (!voters.includes(node.id) && !outgoing?.voters.includes(node.id)) this.restart();
  }

  step(input) {
    const before = this.node;
    if (this.isStopped || this.server.awaitsDisk(before)) return;
    const result = this.model.step({ ...input, draws: drawTimeouts() }, before);
    if (result.panic) throw new Error(result.panic);

    const { node, sent, readStates = [] } = result;
    this.node = node;
    // The standby member that the model adds to a single voter is not part of the run.
    for (const message of sent.filter(({ to }) => to <= this.cluster.size))
      this.host.send(message.to, {
        type: message.type,
        note: summarize(message),
        body: { message },
      });
    for (const { context, index } of readStates)
      if (this.reads.get(context) === null) this.reads.set(context, index);
    if (node.log !== before.log) {
      // The entry with which a leader begins its term is empty.
      this.cluster.isRequested = before.role === "leader";
      this.cluster.listWrites(node, lastEntry(node).index);
    }
  }

  describe() {
    const { node, cluster, membership } = this;
    const appliedIndex = Math.min(node.applied ?? node.commit, lastEntry(node).index);
    const applied = cluster.listWrites(node, appliedIndex);
    if (applied.length >= this.applied.length) this.applied = applied;
    this.respondToClients(appliedIndex);

    return {
      applied: this.applied,
      leader: node.role === "leader",
      candidate: node.role !== "leader" && node.role !== "follower",
      term: node.term,
      vote: node.vote,
      voters: membership.voters,
      outgoing: membership.outgoing?.voters,
      learners: membership.learners,
      votersIndex: node.membership ? lastEntry(node).index : appliedIndex,
      stopped: this.isStopped,
      note: this.note,
      // While the disk is stalled, the log has entries that a restart is allowed to lose.
      ...(!node.disk && describeLog(node)),
    };
  }

  respondToClients(appliedIndex) {
    for (const write of this.applied) this.host.ack(write);
    for (const [context, readIndex] of this.reads) {
      if (readIndex === null || readIndex > appliedIndex) continue;
      this.reads.delete(context);
      this.host.answerRead(Number(context), this.applied.length);
    }
  }
}

const pick = (choices) => choices[(getSeed() >> 8) % choices.length];

/** Lists the election timeouts that the next step takes, in order, whenever it resets its timer. */
const drawTimeouts = () =>
  [1, 7, 49, 343].map((divisor) => electionTick + (Math.floor(getSeed() / divisor) % electionTick));

function describeLog(node) {
  const first = Math.max(1, node.log.base.last);
  const length = lastEntry(node).index + 1 - first;
  const log = Array.from({ length }, (_, i) => termAt(node, first + i));
  return { first, log, commit: node.commit };
}

function summarize(message) {
  const numbers = ["term", "index", "logTerm", "commit"].filter((name) => message[name] > 0);
  const parts = numbers.map((name) => `${name} ${message[name]}`);
  return [...parts, ...(message.reject ? ["rejected"] : [])].join(", ");
}

await serve(new ModelAdapter(process.argv[2] ?? "etcd-3.6"));
