/**
 * Runs the interaction tests of etcd-io/raft (testdata/*.txt) on the model, and compares what each
 * member logs, sends and receives. Entry payloads are ignored. The boundaries between Ready batches
 * are also ignored, because the model persists, votes and commits in one step.
 */

import { partition } from "es-toolkit";

import { selectJointRules } from "#model/cluster/variants/variants.ts";
import { becomeFollower, startElection } from "#model/raft/election.ts";
import type { RaftEvent } from "#model/raft/events.ts";
import {
  asLogIndex,
  noIndex,
  noNode,
  noTerm,
  asNodeId,
  asTerm,
  type NodeId,
} from "#model/raft/ids.ts";
import {
  runStep,
  type NodeInput,
  type RaftHandlerContext,
  type RaftStepResult,
} from "#model/raft/inputs.ts";
import { lastIndex, logTermAt } from "#model/raft/log.ts";
import { compactLog, membershipLogFields, membershipOf, votersOf } from "#model/raft/membership.ts";
import { createMessage, buildSnapshotMessageFields, type Message } from "#model/raft/message.ts";
import type {
  ConfChange,
  RaftLog,
  Membership,
  NodeState,
  PeerProgress,
  SingleChange,
} from "#model/raft/node.ts";
import {
  isReplicationPaused,
  isInflightWindowFull,
  becomeProbe,
} from "#model/raft/peer-progress.ts";
import { createNode } from "#model/raft/restart.ts";
import type { RaftRules, VersionRules } from "#model/raft/rules.ts";
import { stepNode } from "#model/raft/step.ts";
import { stepNodeWithoutApplying } from "#test/support/deferring-step.ts";
import { formatRaftEventAsLogLine } from "#traces/format/raft-lines.ts";

/** Output lines, keyed by member or by command. */
type OutputLines = Map<string, string[]>;

interface InteractionTestResult {
  /** The unsupported feature at which the run stopped, or null if it finished. */
  readonly unsupportedFeature: string | null;
  /** The first differing line, or null if there is none. */
  readonly difference: string | null;
}

class UnsupportedFeatureError extends Error {}

/* A test file is a sequence of commands, each with options, input and expected output. */

interface Command {
  readonly line: number;
  readonly name: string;
  readonly args: readonly string[];
  readonly options: Readonly<Record<string, readonly string[]>>;
  readonly input: readonly string[];
  readonly expectedOutput: readonly string[];
}

function parseCommands(text: string): readonly Command[] {
  const lines = text.split("\n");
  const commands: Command[] = [];
  for (let i = 0; i < lines.length; i += 1) {
    const first = lines[i]!;
    if (first.trim() === "" || first.startsWith("#")) continue;
    const separator = lines.indexOf("----", i);
    const end = [...lines, ""].indexOf("", separator);
    const [name = "", ...rest] = first.match(/[^\s=]+=\([^)]*\)|\S+/g) ?? [];
    const options = rest
      .filter((word) => word.includes("="))
      .map((word) => {
        const [key = "", value = ""] = word.split("=");
        return [
          key,
          value
            .replace(/^\(|\)$/g, "")
            .split(",")
            .map((item) => item.trim()),
        ] as const;
      });
    commands.push({
      line: i + 1,
      name,
      args: rest.filter((word) => !word.includes("=")),
      options: Object.fromEntries(options),
      input: lines.slice(i + 1, separator),
      expectedOutput: joinContinuationLines(lines.slice(separator + 1, end)),
    });
    i = end;
  }
  return commands;
}

/**
 * Joins the lines of one message. Since etcd 3.6, a message with a snapshot or with several entries
 * spans multiple lines.
 */
const joinContinuationLines = (lines: readonly string[]): readonly string[] =>
  lines
    .join("\n")
    .replace(/\n\s*Snapshot: /g, " Snapshot: ")
    .replace(
      /Entries:\[\n([^\]]*)\]/g,
      (_, entries: string) => `Entries:[${entries.trim().split(/\n\s*/).join(", ")}]`,
    )
    .split("\n");

const logLevels = ["DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE"] as const;
const logLevelsByLetter = { D: 0, I: 1, W: 2, E: 3 } as const;

const isLogLine = (text: string): boolean =>
  /^(DEBUG|INFO|WARN|ERROR) |^raft proposal dropped$/.test(text);
const isMessage = (text: string): boolean => /^(dropped: )?\d+->\d+ Msg/.test(text);

/** Strips entry payloads. */
const normalizeLine = (text: string): string => text.replace(/(\d+\/\d+) Entry\w+[^,\]]*/g, "$1");

const appendOutputLine = (output: OutputLines, stream: string, text: string): void =>
  void output.set(stream, [...(output.get(stream) ?? []), normalizeLine(text)]);

const commandsComparedVerbatim = ["status", "raft-state", "raft-log", "compact"];

function addExpectedOutput(
  output: OutputLines,
  { name, args, options, line, expectedOutput }: Command,
): void {
  let member = args.find((word) => /^\d+$/.test(word)) ?? options["from"]?.[0] ?? "";
  for (const text of expectedOutput.map((raw) => raw.trim())) {
    if (/^(ok( \(quiet\))?)?$/.test(text)) continue;
    // A `> N` heading or a delivered message names the member that prints the following lines.
    const memberPattern = name === "deliver-msgs" ? /^(dropped: )?\d+->(\d+) / : /^()> (\d+) /;
    const [, isDropped, namedMember] = memberPattern.exec(text) ?? [];
    if (namedMember !== undefined) member = isDropped ? "" : namedMember;
    if (commandsComparedVerbatim.includes(name)) {
      // Skip the leader's own progress, because it depends on Ready boundaries, which are not
      // modeled.
      if (name !== "status" || !text.startsWith(`${member}:`))
        appendOutputLine(output, `${name} in line ${line}`, text);
    } else if (isLogLine(text))
      appendOutputLine(output, `${name === "add-nodes" ? "new" : member} log`, text);
    else if (isMessage(text)) appendOutputLine(output, `${member} messages`, text);
  }
}

/* The simulated cluster. */

interface Server {
  node: NodeState;
  readonly rules: RaftRules;
  readonly stepsDownOnRemoval: boolean;
  readonly ignoresForgetLeader: boolean;
  unsentMessages: readonly Message[];
  /** Events that an etcd 3.6 member logs only after it has persisted its own vote. */
  deferredEvents: readonly RaftEvent[];
}

const draws = [5, 5, 5, 5];
const responseTypes = ["MsgAppResp", "MsgVoteResp", "MsgPreVoteResp"];
const roles = {
  follower: "StateFollower",
  candidate: "StateCandidate",
  preCandidate: "StatePreCandidate",
  leader: "StateLeader",
} as const;
const progressStates = {
  probe: "StateProbe",
  replicate: "StateReplicate",
  snapshot: "StateSnapshot",
} as const;
const changeKinds: Readonly<Record<string, SingleChange["kind"]>> = {
  v: "addVoter",
  l: "addLearner",
  r: "remove",
};

/** Runs one test file under the given rules. */
export function runInteractionTest(text: string, version: VersionRules): InteractionTestResult {
  const expected: OutputLines = new Map();
  const cluster = new SimulatedCluster(version);
  let unsupportedFeature: string | null = null;
  for (const command of parseCommands(text)) {
    try {
      cluster.run(command);
    } catch (error) {
      if (!(error instanceof UnsupportedFeatureError)) throw error;
      unsupportedFeature = `${error.message} (line ${command.line})`;
      break;
    }
    addExpectedOutput(expected, command);
  }

  return {
    unsupportedFeature,
    difference: findDifference(expected, cluster.output),
  };
}

class SimulatedCluster {
  readonly output: OutputLines = new Map();
  readonly #version: VersionRules;
  readonly #servers: Server[] = [];
  #inFlight: readonly Message[] = [];
  #logLevel = 0;

  constructor(version: VersionRules) {
    this.#version = version;
  }

  run(command: Command): void {
    const { name, args } = command;
    const [first = 0, second = 0] = args.map(Number).filter((word) => !Number.isNaN(word));
    const act = this.#commands[name];
    if (act === undefined) throw new UnsupportedFeatureError(name);
    act(command, first, second);
  }

  /**
   * The command handlers, by name. Each receives the command and its first two numeric arguments.
   */
  readonly #commands: Readonly<
    Record<string, (command: Command, first: number, second: number) => void>
  > = {
    "log-level": ({ args }) => void (this.#logLevel = parseLogLevel(args[0])),
    "add-nodes": ({ options }, count) => {
      for (let i = 0; i < count; i += 1) {
        const { server, events } = createServer(
          asNodeId(this.#servers.length + 1),
          options,
          this.#version,
        );
        this.#servers.push(server);
        this.#printEvents("new", events);
      }
    },
    campaign: (_, id) =>
      this.#runHandler(this.#getServer(id), (raft) => startElection(raft, "timeout")),
    propose: (_, id) => this.#step(id, { kind: "propose", draws }),
    "propose-conf-change": ({ input, options }, id) =>
      this.#step(id, { kind: "propose", change: parseConfChange(input, options), draws }),
    "transfer-leadership": ({ options: { from = [], to = [] } }) =>
      this.#step(Number(from[0]), { kind: "transferLeader", to: asNodeId(Number(to[0])), draws }),
    "process-ready": ({ args }) => args.forEach((id) => this.#processReady(Number(id))),
    "deliver-msgs": ({ args, options: { drop = [], type = [] } }) => {
      for (const id of args) this.#deliver(Number(id), false, type[0]);
      for (const id of drop) this.#deliver(Number(id), true);
    },
    stabilize: ({ args, options }) => {
      const before = this.#logLevel;
      const [level] = options["log-level"] ?? [];
      if (level !== undefined) this.#logLevel = parseLogLevel(level);
      this.#stabilize(
        args.length > 0 ? args.map(Number) : this.#servers.map(({ node }) => node.id),
      );
      this.#logLevel = before;
    },
    "tick-heartbeat": (_, id) => this.#tick(id, 1),
    "tick-election": (_, id) => this.#tick(id, 3),
    status: (command, id) => {
      const { node, rules } = this.#getServer(id);
      const others = node.progress.filter(({ id }) => id !== node.id);
      this.#printCommandOutput(
        command,
        others.map((peer) => `${peer.id}: ${formatProgress(peer, node, rules)}`),
      );
    },
    "raft-state": (command) => this.#printCommandOutput(command, this.#servers.map(formatState)),
    "raft-log": (command, id) =>
      this.#printCommandOutput(command, formatLog(this.#getServer(id).node.log)),
    compact: (command, id, to) => {
      const server = this.#getServer(id);
      server.node = { ...server.node, log: compactLog(server.node.log, asLogIndex(to)) };
      this.#printCommandOutput(command, formatLog(server.node.log));
    },
    "send-snapshot": (_, id, to) => {
      const { node } = this.#getServer(id);
      const { base } = compactLog(node.log, node.applied ?? node.commit);
      const message = createMessage(
        asNodeId(to),
        "MsgSnap",
        node,
        buildSnapshotMessageFields(base),
      );
      this.#inFlight = [...this.#inFlight, message];
      this.#print(`${id} messages`, formatMessage(message));
    },
    "set-randomized-election-timeout": ({ options: { timeout = [] } }, id) => {
      const server = this.#getServer(id);
      server.node = { ...server.node, timeout: Number(timeout[0]), timeoutOpen: false };
    },
    "report-unreachable": (_, id, peerId) =>
      reportUnreachable(this.#getServer(id), peerId, (text) => this.#print(`${id} log`, text, 0)),
    "forget-leader": (_, id) =>
      forgetLeader(this.#getServer(id), (text, level) => this.#print(`${id} log`, text, level)),
  };

  readonly #getServer = (id: number): Server => this.#servers[id - 1] ?? fail(`no member ${id}`);

  /** Records a line unless the current log level is above `level`. */
  #print(stream: string, text: string, level = 4): void {
    if (this.#logLevel <= level) appendOutputLine(this.output, stream, text);
  }

  #printCommandOutput({ name, line }: Command, lines: readonly string[]): void {
    for (const text of lines) this.#print(`${name} in line ${line}`, text);
  }

  #printEvents(member: string, events: readonly RaftEvent[]): void {
    for (const event of events) {
      const line = formatRaftEventAsLogLine(event, this.#version.wording, (id) => id.toString(16));
      if (line?.source !== "raft") continue;
      const level = logLevelsByLetter[line.level as keyof typeof logLevelsByLetter];
      this.#print(`${member} log`, `${logLevels[level]} ${line.text}`, level);
    }
  }

  #runOnServer(
    server: Server,
    runOnState: (node: NodeState, rules: RaftRules) => RaftStepResult,
  ): void {
    const { node, sent, events, error, panic } = runOnState(server.node, server.rules);
    if (panic !== null) throw new Error(panic);
    server.node = node.timeoutOpen ? { ...node, timeout: 5, timeoutOpen: false } : node;
    const isOwnVote = (event: RaftEvent): boolean =>
      event.kind === "receivedVote" && event.from === node.id;
    const ownVoteIndex =
      this.#version.ownVote === "afterRequests" ? events.findIndex(isOwnVote) : -1;
    this.#printEvents(
      String(node.id),
      ownVoteIndex === -1 ? events : events.slice(0, ownVoteIndex),
    );
    server.deferredEvents = [
      ...server.deferredEvents,
      ...(ownVoteIndex === -1 ? [] : events.slice(ownVoteIndex)),
    ];
    if (error !== null) this.#print(`${node.id} log`, error);
    server.unsentMessages = [...server.unsentMessages, ...sent];
  }

  /** Steps a member. Committed entries are applied later, in `#processReady`. */
  #step(id: number, input: NodeInput): void {
    this.#runOnServer(this.#getServer(id), (node, rules) =>
      stepNodeWithoutApplying(node, input, rules),
    );
  }

  #runHandler(server: Server, act: (raft: RaftHandlerContext) => void): void {
    this.#runOnServer(server, (node, rules) => runStep(node, rules, act));
  }

  #tick(id: number, ticks: number): void {
    for (let tick = 0; tick < ticks; tick += 1)
      this.#step(id, { kind: "tick", fires: false, draws });
  }

  /** Sends pending messages and applies committed entries. Returns whether there were any. */
  #processReady(id: number): boolean {
    const server = this.#getServer(id);
    const { node, unsentMessages, deferredEvents } = server;
    // Since etcd 3.6, responses are sent after the disk write.
    const deferredTypes = this.#version.ownVote === "afterRequests" ? responseTypes : [];
    const isDeferred = ({ type }: Message): boolean => deferredTypes.includes(type);
    const sent = [
      ...unsentMessages.filter((message) => !isDeferred(message)),
      ...unsentMessages.filter(isDeferred),
    ];
    [server.unsentMessages, server.deferredEvents] = [[], []];
    for (const message of sent) this.#print(`${id} messages`, formatMessage(message));
    const isBehind = (node.applied ?? node.commit) < node.commit;
    // A response from an unknown peer has no effect, but makes the model apply committed entries.
    const message = createMessage(node.id, "MsgAppResp", node, {
      from: asNodeId(99),
      term: noTerm,
    });
    if (isBehind)
      this.#runOnServer(server, (before, rules) =>
        stepNode(before, { kind: "deliver", message, draws }, rules),
      );
    const voters = votersOf(server.node, server.rules);
    const isRemoved = server.node.role === "leader" && !voters.includes(node.id);
    if (isRemoved && server.stepsDownOnRemoval) {
      this.#runHandler(server, (raft) => becomeFollower(raft, raft.node.term, noNode));
    }
    this.#printEvents(String(id), deferredEvents);
    this.#inFlight = [...this.#inFlight, ...sent];
    return isBehind || sent.length > 0;
  }

  #deliver(to: number, isDropped: boolean, type?: string): boolean {
    const [taken, remaining] = partition(
      this.#inFlight,
      (message) => message.to === to && (type === undefined || message.type === type),
    );
    this.#inFlight = remaining;
    for (const message of taken) {
      const text = formatMessage(message);
      if (isDropped) this.#print(" messages", `dropped: ${text}`);
      else {
        this.#print(`${to} messages`, text);
        this.#step(to, { kind: "deliver", message, draws });
      }
    }
    return taken.length > 0;
  }

  #stabilize(ids: readonly number[]): void {
    for (let round = 0; round < 1000; round += 1) {
      const isBusy = [
        ...ids.map((id) => this.#processReady(id)),
        ...ids.map((id) => this.#deliver(id, false)),
      ];
      if (!isBusy.includes(true)) return;
    }
    fail("the cluster did not stabilize within 1000 rounds");
  }
}

const parseLogLevel = (name = ""): number =>
  logLevels.findIndex((level) => level === name.toUpperCase());

const fail = (message: string): never => {
  throw new Error(message);
};

function findDifference(expected: OutputLines, actual: OutputLines): string | null {
  for (const stream of new Set([...expected.keys(), ...actual.keys()])) {
    const [expectedLines, actualLines] = [expected.get(stream) ?? [], actual.get(stream) ?? []];
    for (let i = 0; i < Math.max(expectedLines.length, actualLines.length); i += 1) {
      if (expectedLines[i] === actualLines[i]) continue;
      return `${stream}, line ${i + 1}: expected "${expectedLines[i] ?? ""}", got "${actualLines[i] ?? ""}"`;
    }
  }
  return null;
}

/* Parsing of node options and configuration changes. */

const supportedNodeOptions = [
  "voters",
  "learners",
  "index",
  "inflight",
  "prevote",
  "checkquorum",
  "read-only",
  "step-down-on-removal",
  "content",
];

function createServer(
  id: NodeId,
  options: Command["options"],
  version: VersionRules,
): { readonly server: Server; readonly events: readonly RaftEvent[] } {
  const unknown = Object.keys(options).find((key) => !supportedNodeOptions.includes(key));
  if (unknown !== undefined) throw new UnsupportedFeatureError(`the option ${unknown}`);
  const list = (key: string): readonly NodeId[] =>
    (options[key] ?? []).map((text) => asNodeId(Number(text)));
  const isOn = (key: string): boolean => options[key]?.[0] === "true";
  const rules: RaftRules = {
    ...version,
    ...selectJointRules(version),
    preVote: isOn("prevote"),
    checkQuorum: isOn("checkquorum"),
    restartTicks: "none",
    electionTick: 3,
    heartbeatTick: 1,
    maxInflight: Number(options["inflight"]?.[0] ?? 2 ** 31),
    oneEntryPerAppend: false,
    members: list("voters"),
  };
  const last = asLogIndex(Number(options["index"]?.[0] ?? 0));
  const membership = { voters: list("voters"), learners: list("learners") };
  const log: RaftLog = {
    base: { term: asTerm(last === noIndex ? 0 : 1), last, membership },
    runs: [],
  };
  const disk = { term: noTerm, vote: noNode, commit: last, log };
  const { node, events } = stepNodeWithoutApplying(
    createNode(id, disk, rules, 5),
    { kind: "restart", advance: 0, draws },
    rules,
  );
  const ignoresForgetLeader = options["read-only"]?.[0] === "lease-based";
  return {
    server: {
      node,
      rules,
      stepsDownOnRemoval: isOn("step-down-on-removal"),
      ignoresForgetLeader,
      unsentMessages: [],
      deferredEvents: [],
    },
    events,
  };
}

function parseConfChange(input: readonly string[], options: Command["options"]): ConfChange {
  const changes = input
    .join(" ")
    .split(/\s+/)
    .filter((word) => word !== "");
  const singles = changes.map((word) => ({
    kind: changeKinds[word[0]!] ?? fail(`unknown change ${word}`),
    member: asNodeId(Number(word.slice(1))),
  }));
  const [transition = "auto"] = options["transition"] ?? [];
  if (singles.length === 0) return { kind: "leaveJoint" };
  if (singles.length === 1 && transition === "auto") return singles[0]!;
  return { kind: "enterJoint", changes: singles, autoLeave: transition !== "explicit" };
}

/* Emulation of ReportUnreachable and ForgetLeader, which the model does not implement. */

function reportUnreachable(server: Server, peerId: number, print: (text: string) => void): void {
  const { node, rules } = server;
  const progress = node.progress.map((peer) =>
    peer.id === peerId && peer.state === "replicate" ? becomeProbe(peer) : peer,
  );
  server.node = { ...node, progress };
  const peer =
    progress.find(({ id }) => id === peerId) ??
    fail(`the leader has no progress for member ${peerId}`);
  const prefix = `DEBUG ${node.id} failed to send message to ${peerId} because it is unreachable`;
  print(`${prefix} [${formatProgress(peer, server.node, rules)}]`);
}

function forgetLeader(server: Server, print: (text: string, level: number) => void): void {
  const { id, role, lead, term } = server.node;
  if (role !== "follower" || lead === noNode) return;
  if (server.ignoresForgetLeader)
    return print("ERROR ignoring MsgForgetLeader due to ReadOnlyLeaseBased", 3);
  print(`INFO ${id} forgetting leader ${lead} at term ${term}`, 1);
  server.node = { ...server.node, lead: noNode };
}

/* Formatting in the style of rafttest. */

function formatMessage(message: Message): string {
  const { type, from, to, term, logTerm, index } = message;
  const { reject, rejectHint, commit, entries, membership } = message;
  const isSnapshot = type === "MsgSnap";
  const log: RaftLog = { base: { term: logTerm, last: index }, runs: entries };
  const proposed = type === "MsgProp" ? ["0/0"] : [];
  const entryTexts = type === "MsgApp" ? formatEntries(log) : proposed;
  return [
    `${from}->${to} ${type} Term:${term} Log:${isSnapshot ? "0/0" : `${logTerm}/${index}`}`,
    ...(reject ? [`Rejected (Hint: ${rejectHint})`] : []),
    ...(commit > 0 ? [`Commit:${commit}`] : []),
    ...(entryTexts.length > 0 ? [`Entries:[${entryTexts.join(", ")}]`] : []),
    ...(isSnapshot
      ? [`Snapshot: Index:${index} Term:${logTerm} ConfState:${formatMembership(membership)}`]
      : []),
  ].join(" ");
}

function formatMembership(membership: Membership = { voters: [], learners: [] }): string {
  const { voters, outgoing, learners, demoted, autoLeave } = membershipLogFields(membership);
  return `Voters:[${voters.join(" ")}] VotersOutgoing:[${outgoing.join(" ")}] Learners:[${learners.join(" ")}] LearnersNext:[${demoted.join(" ")}] AutoLeave:${autoLeave}`;
}

const formatEntries = (log: RaftLog): readonly string[] =>
  Array.from({ length: lastIndex(log) - log.base.last }, (_, offset) => {
    const index = asLogIndex(log.base.last + 1 + offset);
    return `${logTermAt(log, index)}/${index}`;
  });

function formatLog(log: RaftLog): readonly string[] {
  const [first, last] = [log.base.last + 1, lastIndex(log)];
  return last < first
    ? [`log is empty: first index=${first}, last index=${last}`]
    : formatEntries(log);
}

function formatState({ node, rules }: Server): string {
  const isVoter = votersOf(node, rules).includes(node.id);
  const { id, role, term, lead } = node;
  return `${id}: ${roles[role]} (${isVoter ? "Voter" : "Non-Voter"}) Term:${term} Lead:${lead}`;
}

function formatProgress(peer: PeerProgress, node: NodeState, rules: RaftRules): string {
  const { state, match, next, pendingSnapshot = noIndex, recentActive, inflights } = peer;
  const full = isInflightWindowFull(peer, rules) ? "[full]" : "";
  return [
    `${progressStates[state]} match=${match} next=${next}`,
    ...(membershipOf(node, rules).learners.includes(peer.id) ? ["learner"] : []),
    ...(isReplicationPaused(peer, rules) ? ["paused"] : []),
    ...(pendingSnapshot > 0 ? [`pendingSnap=${pendingSnapshot}`] : []),
    ...(recentActive ? [] : ["inactive"]),
    ...(inflights.length > 0 ? [`inflight=${inflights.length}${full}`] : []),
  ].join(" ");
}
