// The adapter of the textbook Raft, which uses most features of the protocol. Its arguments are switches:
//
//     quorate test -- node adapter.mjs                        each cluster chooses a correct design at random
//     quorate test -- node adapter.mjs plain batches votesTwice

import { createInterface } from "node:readline";

import { Disk } from "./disk.mjs";
import { createConfig, emptyMachine, Log } from "./log.mjs";
import { maxTimeout } from "./raft.mjs";
import { Server } from "./server.mjs";
import { drawSwitches, parseSwitches } from "./switches.mjs";

const { network, hide, sizes, fixed } = parseSwitches(process.argv.slice(2));
const hiddenFields = hide.split(",");
const startOps = ["restart", "crash", "tornRestart", "join"];

const hello = {
  name: "textbook Raft",
  electionTicks: maxTimeout,
  network,
  ops: [
    ...["read", "compact", "transfer"],
    ...["add", "addLearner", "demote", "remove", "rejoin"],
    ...["stall", "finish", "fail", "crash", "tornRestart"],
    ...(fixed.fixedRoles ? ["join"] : []),
  ],
  sizes: sizes === "" ? undefined : sizes.split(",").map(Number),
  retries: fixed.retries,
  answers: ["propose", "read"],
  forwards: fixed.forwards ? ["propose"] : [],
  clusters: true,
  deterministic: true,
  limits: [
    // If voters change on applying, the one that has left may have the only log that can win.
    ...(fixed.changesOnApply === false ? [] : ["two-voters"]),
    ...(fixed.learnersRefuse ? ["no-learner-forwarding"] : []),
  ],
};

class Cluster {
  servers = [];
  messages = [];
  /** With fixedRoles, the role in which each standby member was started. */
  roles = [];

  constructor(voterCount, seed) {
    this.switches = drawSwitches(seed, fixed);
    this.voters = Array.from({ length: voterCount }, (_, i) => i + 1);
  }

  /** The first voters begin with a snapshot that names them. A standby member has nothing. */
  createDisk(id) {
    const first = { ...emptyMachine, index: 1, term: 1, config: createConfig(this.voters) };
    const snapshot = this.voters.includes(id) ? first : emptyMachine;
    const state = { term: snapshot.term, vote: 0, log: new Log(snapshot), commit: 0 };
    return new Disk(state, this.switches);
  }

  respond(command) {
    const { op, member, seed, arg } = command;
    if (op === "join") this.roles[member] = arg === 0 ? "voter" : "learner";
    if (op === "addLearner" && this.roles[arg] === "voter")
      throw new Error(`member ${arg} was started as a voter`);
    const awaitsJoin = fixed.fixedRoles && !this.voters.includes(member) && !this.roles[member];
    if (awaitsJoin) return describeUnstarted(command);

    if (startOps.includes(op)) this.start(command);
    const server = this.servers[member];
    server.raft.seed = seed;
    if (!server.isStopped) this.perform(server, command);
    else if (op === "propose" || op === "read") server.events.unknown.push(arg);
    server.work({ isTick: op === "tick" });
    return this.describe(server);
  }

  start({ op, member, seed, arg }) {
    const old = this.servers[member];
    if (old && this.switches.keepsMemory) return;

    const disk = old?.disk ?? this.createDisk(member);
    if (op !== "crash") disk.losePower(op === "tornRestart" ? arg : 0);
    this.servers[member] = new Server(member, this.switches, disk, seed);
    if (old && this.switches.campaignsAtStart) this.servers[member].raft.campaign({});
  }

  perform(server, { op, arg, body }) {
    switch (op) {
      case "deliver":
        return server.raft.receive(this.messages[body]);
      case "transfer":
      case "add":
      case "addLearner":
      case "demote":
      case "remove":
        return server.raft[op](arg);
      case "join":
      case "restart":
      case "crash":
      case "tornRestart":
      case "stall":
      case "sync":
        server.isStalled = op === "stall";
        return;
      case "compact":
        if (!this.switches.ignoresCompact) server.compact();
        return;
      default:
        return server[op](arg);
    }
  }

  describe(server) {
    const { raft, isStopped } = server;
    const { sent, ...clientEvents } = server.takeEvents();
    const response = {
      sent: sent.map((message) => ({
        to: message.to,
        type: message.isPreVote ? `Pre${message.type}` : message.type,
        body: this.messages.push(message) - 1,
        note: `term ${message.term}${message.index === undefined ? "" : `, index ${message.index}`}`,
      })),
      applied: raft.machine.writes,
      leader: raft.isLeader && !isStopped,
      candidate: raft.role === "candidate" || raft.role === "preCandidate",
      term: raft.term,
      vote: this.switches.sharedTerms ? undefined : raft.vote,
      ...clientEvents,
      ...raft.config,
      votersIndex: raft.configIndex,
      jobs: server
        .listNextJobs()
        .map(({ id, kind, note }) => ({ id, kind, note, canFail: kind !== "apply" })),
      stopped: isStopped,
      ...describeStorage(server),
    };
    if (this.switches.listsJoiner && response.leader && raft.joiner !== 0)
      response.learners = [...new Set([...raft.config.learners, raft.joiner])];
    for (const name of hiddenFields) response[name] = undefined;
    return response;
  }
}

const describeUnstarted = ({ op, arg }) => ({
  sent: [],
  applied: [],
  leader: false,
  unknown: op === "propose" || op === "read" ? [arg] : [],
});

/** While a write is pending, most designs do not show their log. */
function describeStorage({ raft, disk, switches, pendingWrite, isStopped }) {
  if (!pendingWrite && !isStopped) return describeLog(raft, raft.commit);
  if (switches.commitsInMemory && raft.isLeader) return describeLog(raft, raft.commitInMemory);
  return { note: `on disk: term ${disk.synced.term}, up to ${disk.synced.log.lastIndex}` };
}

function describeLog({ log: { snapshot, entries, lastIndex }, switches }, commit) {
  const terms = entries.map(({ term }) => term);
  if (lastIndex === 0 && switches.emptyLogAtZero) return { first: 0, log: [], commit };
  if (snapshot.index === 0) return { log: terms, commit };
  return { first: snapshot.index, log: [snapshot.term, ...terms], commit };
}

const clusters = new Map();

function respond(command) {
  if (command.op === "hello") return hello;
  if (command.op === "reset") {
    const cluster = new Cluster(command.arg, command.seed);
    clusters.set(command.cluster, cluster);
    const names = Object.keys(cluster.switches).filter((name) => cluster.switches[name]);
    return { note: names.join(", ") };
  }
  try {
    return clusters.get(command.cluster).respond(command);
  } catch (error) {
    return { panic: error.stack };
  }
}

// Commands arrive in batches, and one write for all of their responses is faster.
let responses = "";
createInterface({ input: process.stdin }).on("line", (line) => {
  if (responses === "") process.nextTick(flush);
  responses += `${JSON.stringify(respond(JSON.parse(line)))}\n`;
});

function flush() {
  process.stdout.write(responses);
  responses = "";
}
