// The adapter of the textbook Raft, which uses every word of the protocol. Its arguments are switches:
//
//     quorate test -- node adapter.mjs                        each cluster draws a correct design
//     quorate test -- node adapter.mjs plain batches votesTwice

import { createInterface } from "node:readline";

import { createConfig, emptyMachine, Log } from "./log.mjs";
import { maxTimeout } from "./raft.mjs";
import { Server } from "./server.mjs";
import { drawSwitches, parseSwitches } from "./switches.mjs";

const { network, hide, fixed } = parseSwitches(process.argv.slice(2));
const hiddenFields = hide.split(",");

const hello = {
  name: "textbook Raft",
  electionTicks: maxTimeout,
  network,
  ops: [
    ...["read", "compact", "transfer"],
    ...["add", "addLearner", "demote", "remove", "rejoin"],
    ...["stall", "finish", "fail"],
  ],
  answers: ["propose", "read"],
  forwards: fixed.forwards ? ["propose"] : [],
  clusters: true,
  deterministic: true,
  // If voters change on applying, the one that has left may have the only log that can win.
  limits: fixed.changesOnApply === false ? [] : ["two-voters"],
};

class Cluster {
  servers = [];
  messages = [];

  constructor(voterCount, seed) {
    this.switches = drawSwitches(seed, fixed);
    this.voters = Array.from({ length: voterCount }, (_, i) => i + 1);
  }

  /** The first voters begin with a snapshot that names them. A spare has nothing. */
  createDisk(id) {
    const first = { ...emptyMachine, index: 1, term: 1, config: createConfig(this.voters) };
    const snapshot = this.voters.includes(id) ? first : emptyMachine;
    return { state: { term: snapshot.term, vote: 0, log: new Log(snapshot), commit: 0 } };
  }

  respond(command) {
    const { op, member, seed } = command;
    const old = this.servers[member];
    if (op === "restart" && !(old && this.switches.keepsMemory))
      this.servers[member] = new Server(
        member,
        this.switches,
        old?.disk ?? this.createDisk(member),
        seed,
      );

    const server = this.servers[member];
    server.raft.seed = seed;
    if (!server.isStopped) this.perform(server, command);
    else if (op === "propose" || op === "read") server.events.unknown.push(command.arg);
    server.work({ isTick: op === "tick" });
    return this.describe(server);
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
      case "restart":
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
    const { raft, disk, isStopped } = server;
    const { sent, ...clientEvents } = server.takeEvents();
    const answer = {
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
      ...(server.pendingWrite || isStopped
        ? { note: `on disk: term ${disk.state.term}, up to ${disk.state.log.lastIndex}` }
        : describeLog(raft)),
    };
    for (const name of hiddenFields) answer[name] = undefined;
    return answer;
  }
}

function describeLog({ log: { snapshot, entries }, commit }) {
  const terms = entries.map(({ term }) => term);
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
