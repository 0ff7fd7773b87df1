// An adapter that needs only Node.js. It hosts any variant of quorate's own model, in place of a library:
//
//     npx quorate test -- node model.mjs etcd-3.6
//     npx quorate test -- node model.mjs my-variant.mjs
//
// To test a library in JavaScript, copy this file, keep its last part, and rewrite the class Member.

import { createInterface } from "node:readline";

import { appliedMembership, createCluster, lastEntry, termAt } from "quorate";

const [variant = "etcd-3.6"] = process.argv.slice(2);
const electionTick = 5;

/** Returns the members of a new cluster of the model. Each is a first state, and a pure function for its steps. */
function createModel(size, voters, oneEntryPerAppend, hasMembership) {
  // The model has at least two members, so a sole voter gets a spare.
  const names = ["a", "b", "c", "d", "e"].slice(0, Math.max(2, size));
  const membership = {
    voters: names.slice(0, voters),
    learners: [],
    removedMembers: "keep-running",
    budgets: { reconfigurations: 1 },
  };
  const scenario = {
    extends: "bootstrap",
    electionTick,
    oneEntryPerAppend,
    cluster: names.map((name) => ({ name, term: 1, log: [] })),
    ...(hasMembership && membership),
  };
  const { initial, getMember } = createCluster(variant, { scenario });
  return names.map((name) => getMember(initial, name));
}

const { unsupported, hasOwnQuorums, hasTiming, losesWrites } = createModel(3, 3, false, false)[0]
  .declarations;
const hasMembership = !unsupported.includes("membership");

/** A variant may refuse every transfer, and then must not be asked for one. */
function acceptsTransfers() {
  const cluster = ["a", "b", "c"].map((name, i) => ({
    name,
    term: 1,
    role: i === 0 ? "leader" : "follower",
    log: [{ term: 1, last: 1 }],
    commit: 1,
  }));
  const { initial, getMember } = createCluster(variant, {
    scenario: { extends: "bootstrap", electionTick, cluster },
  });
  const { node, sent } = getMember(initial, "a").step({ kind: "transferLeader", to: 2 });
  return node.leadTransferee !== 0 || sent.length > 0;
}

const hello = {
  version: 1,
  electionTicks: 4 * electionTick,
  clusters: true,
  network: unsupported.includes("duplicates") ? "once" : "any",
  ...(!hasMembership && { sizes: [3, 3, 3, 5, 4, 2] }),
  ops: [
    ...(acceptsTransfers() ? ["transfer"] : []),
    // The clocks of a run drift freely, which breaks any read that rests on a lease.
    ...(unsupported.includes("reads") || hasTiming ? [] : ["read"]),
    ...(unsupported.includes("snapshots") ? [] : ["compact"]),
    ...(hasMembership ? ["add", "remove"] : []),
    ...(losesWrites ? ["stall"] : []),
  ],
  limits: hasOwnQuorums ? ["two-voters", "own-quorums"] : ["two-voters"],
};

const models = new Map();

class Cluster {
  messages = [];
  ticks = 0;
  /** The model's entries have no contents. This has the writes up to each entry, by its term and index. */
  writesUpTo = new Map();
  /** The writes for which no leader has appended an entry yet. */
  proposed = [];

  constructor(size, voters, seed) {
    const hasSmallAppends = seed % 2 === 1;
    const key = `${size} ${voters} ${hasSmallAppends}`;
    if (!models.has(key))
      models.set(key, createModel(size, voters, hasSmallAppends, hasMembership));
    this.size = size;
    this.members = models.get(key).map((model) => new Member(this, model));
    this.note = hasSmallAppends ? "one entry in each append" : "appends of any size";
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

class Member {
  applied = [];
  /** The writes and reads whose clients wait here. A read has its index once the model has given one. */
  writes = new Set();
  reads = new Map();
  /** The value of the cluster's `ticks` at this member's last two ticks. */
  lastTicks = [0, 0];

  constructor(cluster, model) {
    Object.assign(this, { cluster, model, node: model.node });
  }

  respond(command) {
    this.sent = [];
    // A step draws its timeouts from this list.
    this.draws = [1, 7, 49, 343].map(
      (divisor) => electionTick + (Math.floor(command.seed / divisor) % electionTick),
    );
    this.perform(command);
    this.stepDownIfRemoved();
    return this.describe();
  }

  perform({ op, arg, seed, body }) {
    const { server } = this.model;
    const isLeader = this.node.role === "leader";
    const { voters } = appliedMembership(this.node, this.model.rules);
    switch (op) {
      case "restart":
        Object.assign(this, { applied: [], writes: new Set(), reads: new Map() });
        return this.restart(seed);
      case "tick":
        return this.tick(seed);
      case "deliver":
        return this.deliver(this.cluster.messages[body]);
      case "propose":
        this.cluster.proposed.push(arg);
        this.writes.add(arg);
        return this.step({ kind: "propose" });
      case "read":
        this.reads.set(String(arg), null);
        return this.step({ kind: "readIndex", context: String(arg) });
      case "transfer":
        if (isLeader && arg !== this.node.id) this.step({ kind: "transferLeader", to: arg });
        return;
      case "add":
        if (isLeader) this.step({ kind: "propose", change: { kind: "addVoter", member: arg } });
        return;
      case "remove":
        if (isLeader && voters.length > 1)
          this.step({ kind: "propose", change: { kind: "remove", member: arg } });
        return;
      case "compact":
        if (!this.node.disk) this.node = server.compact(this.node);
        return;
      case "stall":
        this.node = server.stallDisk(this.node);
        return;
      case "sync":
        this.node = server.resumeDisk(this.node);
    }
  }

  restart(seed) {
    const stored = this.model.server.listRestartStates(this.node);
    this.node = stored[seed % stored.length];
    this.step({ kind: "restart" });
  }

  /** Before a tick, the server reports the peers that have stopped, and the snapshots that have had their time. */
  tick(seed) {
    const { cluster } = this;
    for (const notice of this.model.declarations.notices)
      if (cluster.members[notice.peer - 1].lastTicks[1] < this.lastTicks[0]) this.step(notice);
    cluster.ticks += 1;
    this.lastTicks = [this.lastTicks[1], cluster.ticks];

    for (const { id, state } of this.node.progress) {
      const message = { type: "MsgSnapStatus", from: id, term: 0, reject: seed % 2 === 0 };
      if (state === "snapshot") this.step({ kind: "deliver", message });
    }
    this.step({ kind: "tick" });
  }

  deliver(envelope) {
    const { message } = envelope;
    // etcd serves a stale read if a forwarded one is duplicated (etcd#20418). Its transport never does that.
    const isForwardedRead = message.term === 0 && message.context !== "";
    if (isForwardedRead && envelope.hasArrived) return;
    envelope.hasArrived = true;
    this.step({ kind: "deliver", message });
  }

  /** etcd's server stops a member that is removed. This one goes on as a follower, like a spare. */
  stepDownIfRemoved() {
    const { node } = this;
    if (node.role !== "leader" || node.disk) return;
    if (!appliedMembership(node, this.model.rules).voters.includes(node.id)) this.restart(0);
  }

  step(input) {
    const before = this.node;
    if (this.model.server.awaitsDisk(before)) return;
    const result = this.model.step({ ...input, draws: this.draws }, before);
    if (result.panic) throw new Error(result.panic);

    const { node, sent, readStates = [] } = result;
    this.node = node;
    // The spare of a sole voter is no member of the run.
    this.sent.push(...sent.filter(({ to }) => to <= this.cluster.size));
    for (const { context, index } of readStates)
      if (this.reads.get(context) === null) this.reads.set(context, index);
    if (node.log !== before.log) {
      // The entry with which a leader begins its term is empty.
      this.cluster.isRequested = before.role === "leader";
      this.cluster.listWrites(node, lastEntry(node).index);
    }
  }

  describe() {
    const { node, cluster } = this;
    const appliedIndex = Math.min(node.applied ?? node.commit, lastEntry(node).index);
    const applied = cluster.listWrites(node, appliedIndex);
    if (applied.length >= this.applied.length) this.applied = applied;

    const reads = [...this.reads].filter(([, index]) => index !== null && index <= appliedIndex);
    for (const [context] of reads) this.reads.delete(context);
    return {
      sent: this.sent.map((message) => ({
        to: message.to,
        type: message.type,
        body: cluster.messages.push({ message }) - 1,
        note: summarize(message),
      })),
      applied: this.applied,
      leader: node.role === "leader",
      term: node.term,
      acked: this.applied.filter((write) => this.writes.delete(write)),
      reads: reads.map(([context]) => [Number(context), this.applied.length]),
      voters: (node.membership ?? appliedMembership(node, this.model.rules)).voters,
      // What a stalled disk has not synced, a restart may rightly lose.
      ...(!node.disk && describeLog(node)),
    };
  }
}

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

// The rest speaks the protocol, and suits any library.

const clusters = new Map();

function respond(command) {
  if (command.op === "hello") return hello;
  if (command.op === "reset") {
    clusters.set(command.cluster, new Cluster(command.member, command.arg, command.seed));
    return { note: clusters.get(command.cluster).note };
  }
  try {
    return clusters.get(command.cluster).members[command.member - 1].respond(command);
  } catch (error) {
    return { panic: error.message };
  }
}

// Commands arrive in batches, and one write for all of their answers is faster.
let answers = "";
createInterface({ input: process.stdin }).on("line", (line) => {
  if (answers === "") process.nextTick(flush);
  answers += `${JSON.stringify(respond(JSON.parse(line)))}\n`;
});

function flush() {
  process.stdout.write(answers);
  answers = "";
}
