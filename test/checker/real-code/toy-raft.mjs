// A minimal Raft with its adapter, for the tests that need a quick search. A leader always sends its whole log.
//
// Each argument turns on a bug in the library, a capability of the adapter, or a mistake of the adapter. For example,
// `node toy-raft.mjs forgets-vote one-cluster` loses its vote in a restart, and hosts one cluster at a time.

import { spawn } from "node:child_process";
import { appendFileSync, existsSync, writeFileSync, writeSync } from "node:fs";
import { createInterface } from "node:readline";
import { setInterval } from "node:timers";

const flags = new Map(process.argv.slice(2).map((arg) => arg.split(/=(.*)/s)));
const has = (flag) => flags.has(flag);
const network = flags.get("network") ?? "any";

let unseededState = 1;

/** Imitates a race between threads. The result depends on everything that the process has done, and not on the seed. */
function drawUnseeded() {
  unseededState = (unseededState * 48271) % 2147483647;
  return unseededState / 2147483647;
}

class Member {
  term = 0;
  vote = 0;
  log = [];

  constructor(id, size) {
    this.id = id;
    this.peers = Array.from({ length: size }, (_, i) => i + 1).filter((peer) => peer !== id);
  }

  restart() {
    if (has("forgets-vote")) this.vote = 0;
    if (has("forgets-term")) this.term = 0;
    if (has("forgets-log")) this.log = [];
    Object.assign(this, { role: "follower", commit: 0, waiting: new Set() });
    this.resetTimer();
  }

  resetTimer() {
    this.ticksLeft = 3 + (this.seed % 4);
  }

  send(to, type, fields) {
    this.sent.push({ to, type, term: this.term, ...fields });
  }

  tick() {
    if (this.role === "leader") return this.replicate();
    this.ticksLeft -= 1;
    if (this.ticksLeft > 0) return;
    Object.assign(this, {
      role: "candidate",
      term: this.term + 1,
      vote: this.id,
      votes: new Set(),
    });
    this.resetTimer();
    for (const peer of this.peers)
      this.send(peer, "Vote", { length: this.log.length, last: this.log.at(-1)?.term ?? 0 });
    this.countVote(this.id);
  }

  countVote(voter) {
    if (2 * this.votes.add(voter).size <= this.peers.length + 1) return;
    Object.assign(this, { role: "leader", matches: new Map() });
    this.append(0);
  }

  append(write) {
    this.log.push({ term: this.term, write });
    this.advanceCommit();
    this.replicate();
  }

  replicate() {
    for (const peer of this.peers)
      this.send(peer, "Append", { log: [...this.log], commit: this.commit });
  }

  advanceCommit() {
    const lengths = [this.log.length, ...this.peers.map((peer) => this.matches.get(peer) ?? 0)];
    const length = lengths.sort((a, b) => b - a)[has("commits-alone") ? 0 : lengths.length >> 1];
    if (this.log[length - 1]?.term === this.term) this.commit = Math.max(this.commit, length);
  }

  propose(write) {
    while (has("hangs-at-write"));
    if (this.role !== "leader") return void this.refused.push(write);
    if (has("drops-later-writes") && this.term > 2) return;
    if (has("refuses-and-applies")) this.refused.push(write);
    if (has("acks-at-once")) this.acked.push(write);
    else this.waiting.add(write);
    this.append(has("corrupts") ? write + 1000 : write);
  }

  /** Serves the read without confirming the leadership, which is a bug. */
  read(id) {
    if (this.role === "leader") this.reads.push([id, this.listApplied().length]);
  }

  deliver(from, message) {
    if (message.term > this.term)
      Object.assign(this, { role: "follower", term: message.term, vote: 0 });
    if (message.term < this.term)
      return void (message.type === "Append" && this.send(from, "Stale"));

    if (message.type === "Vote") this.handleVote(from, message);
    if (message.type === "Granted" && this.role === "candidate") this.countVote(from);
    if (message.type === "Append") this.handleAppend(from, message);
    if (message.type === "Stored" && this.role === "leader") {
      this.matches.set(from, Math.max(this.matches.get(from) ?? 0, message.length));
      this.advanceCommit();
    }
  }

  handleVote(from, { length, last }) {
    const own = this.log.at(-1)?.term ?? 0;
    const isUpToDate = last > own || (last === own && length >= this.log.length);
    if (![0, from].includes(this.vote) || !(isUpToDate || has("ignores-logs"))) return;
    this.vote = from;
    this.resetTimer();
    this.send(from, "Granted");
  }

  handleAppend(from, { log, commit }) {
    this.role = "follower";
    if (!has("keeps-timer")) this.resetTimer();
    // A follower that has missed two entries stays behind forever.
    if (has("never-catches-up") && log.length > this.log.length + 2) return;
    const isKnown = this.log[log.length - 1]?.term === log.at(-1).term;
    if (!isKnown && this.log.length > log.length)
      fail("cuts", `cannot cut ${this.log.length} entries`);
    if (!isKnown && this.term === 4)
      fail("overflows", `term ${this.term} is too large at 0x${this.seed.toString(16)}`);
    if (!isKnown)
      this.log = has("keeps-first-entry") ? log.with(0, this.log[0] ?? log[0]) : [...log];
    this.commit = has("lowers-commit") ? commit : Math.max(this.commit, commit);
    this.send(from, "Stored", { length: log.length });
  }

  listApplied() {
    return this.log.slice(0, this.commit).flatMap(({ write }) => write || []);
  }
}

/** Throws if the flag is set, or ends the process if it has the value "exit". */
function fail(flag, text) {
  if (!has(flag)) return;
  if (flags.get(flag) !== "exit") throw new Error(text);
  // A stack this long pushes the cause out of a short tail.
  writeSync(
    2,
    `some logging\npanic: ${text}\n\n${"main.step(0xc000)\n\tmain.go:12\n".repeat(200)}`,
  );
  process.exit(2);
}

/** Panics if a delivery is one that the declared network does not allow. */
function assertAllowed(cluster, { member, from, body }) {
  const link = `${from}>${member}`;
  const { position } = cluster.messages[body];
  if (network === "once" && cluster.arrived.has(body)) throw new Error("a duplicate");
  if (network === "stream" && position !== (cluster.next.get(link) ?? 0))
    throw new Error("a gap in a stream");
  cluster.arrived.add(body);
  cluster.next.set(link, position + 1);
}

function dropInFlight(cluster, a, b) {
  for (const link of [`${a}>${b}`, `${b}>${a}`])
    cluster.next.set(link, cluster.counts.get(link) ?? 0);
}

function perform(cluster, command) {
  const { op, arg, from, body } = command;
  const member = cluster.members[command.member - 1];
  const seed = has("unseeded") ? Math.floor(drawUnseeded() * 100) : command.seed;
  Object.assign(member, { seed, sent: [], acked: [], refused: [], reads: [] });

  if (op === "deliver") {
    assertAllowed(cluster, command);
    member.deliver(from, cluster.messages[body]);
  } else if (op === "disconnect") {
    dropInFlight(cluster, member.id, arg);
  } else {
    member[op](arg);
  }
  return describe(cluster, member);
}

function describe(cluster, member) {
  const sent = member.sent.map((message) => {
    const link = `${member.id}>${message.to}`;
    const position = cluster.counts.get(link) ?? 0;
    cluster.counts.set(link, position + 1);
    const body = cluster.messages.push({ ...message, position }) - 1;
    return {
      to: message.to,
      type: has("renamed") ? `Raft${message.type}` : message.type,
      body,
      note: flags.get("note") ?? `term ${message.term}`,
    };
  });
  if (has("shuffles")) sent.sort(() => drawUnseeded() - 0.5);

  const applied = member.listApplied();
  const response = { sent, applied, leader: member.role === "leader" };
  if (has("minimal")) return response;
  const acked = [...member.acked, ...applied.filter((write) => member.waiting.delete(write))];
  const { term, commit, refused, reads } = member;
  const full = { ...response, term, acked, refused, reads };
  return has("hides-log") ? full : { ...full, commit, log: member.log.map((entry) => entry.term) };
}

const clusters = new Map();
let commands = 0;

function respond(command) {
  const { op, member: size } = command;
  if (op === "hello") {
    const ops = [
      ...(has("reads") ? ["read"] : []),
      ...(network === "stream" ? ["disconnect"] : []),
    ];
    const capabilities = { clusters: !has("one-cluster"), deterministic: has("deterministic") };
    return {
      electionTicks: Number(flags.get("election-ticks") ?? 6),
      ops,
      network,
      ...capabilities,
    };
  }
  if (has("count")) appendFileSync(flags.get("count"), `${JSON.stringify(command)}\n`);
  commands += 1;
  if (commands === 2000) fail("leaks", "out of memory");

  if (op === "reset") {
    const members = Array.from({ length: size }, (_, i) => new Member(i + 1, size));
    const links = { counts: new Map(), next: new Map(), arrived: new Set() };
    clusters.set(command.cluster, { members, messages: [], ...links });
    return { note: `${size} toys` };
  }
  try {
    if (op === "propose" && has("once") && !existsSync(flags.get("once"))) {
      writeFileSync(flags.get("once"), "");
      throw new Error("a race");
    }
    if (op === "restart" && has("races") && clusters.get(command.cluster).messages.length > 0)
      if (drawUnseeded() < 0.5) throw new Error("a race");
    return perform(clusters.get(command.cluster), command);
  } catch (error) {
    return { panic: error.message };
  }
}

if (has("child")) {
  const child = spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"], {
    stdio: "inherit",
  });
  appendFileSync(flags.get("child"), `${process.pid}\n${child.pid}\n`);
}

// "patch=OP JSON" changes fields of the responses to one command, and "print=OP TEXT" replaces them.
const [patchedOp, patch] = flags.get("patch")?.split(/ (.*)/s) ?? [];
const [printedOp, printed] = flags.get("print")?.split(/ (.*)/s) ?? [];

let responses = "";
createInterface({ input: process.stdin }).on("line", (line) => {
  const command = JSON.parse(line);
  if (has("floods") && command.op === "tick")
    return void setInterval(() => process.stdout.write("x".repeat(1e6)));
  const response = respond(command);
  if (command.op === patchedOp)
    for (const [name, value] of Object.entries(JSON.parse(patch)))
      response[name] = value === "omit" ? undefined : value;

  if (responses === "") process.nextTick(flush);
  responses += `${command.op === printedOp ? printed : JSON.stringify(response)}\n`;
});

function flush() {
  process.stdout.write(responses);
  responses = "";
}
