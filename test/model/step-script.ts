/**
 * Runs data-driven protocol scenarios. A script consists of blocks of comments and commands. Each
 * block is followed by `----` and its expected output: the members' log lines and the messages that
 * they send.
 *
 *   cluster 3.1 electionTick=3    Creates a new cluster of etcd 3.1, 3.4 or a non-etcd variant.
 *                                 NAME=VALUE arguments override the fields of `RaftRules`.
 *                                 With `voters=[1,2]`, the membership can change.
 *   member 2 term=2 log=1,2,2     Sets the persistent state. `log` lists each entry's term.
 *   timeout 1                     Ticks member 1 until it campaigns.
 *   tick 1 5                      Ticks member 1 five times. The default is once.
 *   deliver 1->2 vote             Delivers the oldest matching message.
 *   deliver all                   Delivers messages until none is left.
 *   drop 1->2 append              Drops the oldest matching message.
 *   propose 1                     Proposes an entry at member 1.
 *   transfer 1 2                  Asks member 1 to transfer the leadership to member 2.
 *   restart 1 4                   Restarts member 1 and advances its election timer by 4 ticks.
 *   read 1 a                      Sends a ReadIndex request with the ID "a" to member 1.
 *   change 1 l2 r3 v4             Asks member 1 to make 2 a learner, remove 3 and make 4 a voter. Several
 *                                 changes are joint, with autoLeave=false if given. None leaves that.
 *   compact 1                     Compacts the applied entries of member 1.
 *   quiet COMMAND                 Runs a command without printing its output.
 *   membership 1                  Prints the membership in effect at member 1.
 *   show 1                        Prints the state of member 1.
 *
 * Every random timeout equals `electionTick`, so scripts are deterministic.
 */

import { etcd3_1_4RaftRules, etcd3_4RaftRules } from "#model/cluster/variants/variants.ts";
import {
  asLogIndex,
  noIndex,
  noNode,
  noTerm,
  asNodeId,
  asTerm,
  type NodeId,
} from "#model/raft/ids.ts";
import type { NodeInput, RaftStepResult } from "#model/raft/inputs.ts";
import { appendEntryRuns } from "#model/raft/log.ts";
import { compactNode, membershipOf } from "#model/raft/membership.ts";
import type { Message, MessageType } from "#model/raft/message.ts";
import type { ConfChange, RaftLog, NodeState } from "#model/raft/node.ts";
import { createNode } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNode } from "#model/raft/step.ts";
import { expandEntryTerms } from "#test/support/entry-terms.ts";
import { formatRaftEventAsLogLine } from "#traces/format/raft-lines.ts";

/**
 * Runs a script, and returns it with the expected output of each block replaced by the actual
 * output.
 */
export function runDataDrivenRaftScript(script: string): string {
  const cluster = createEmptyCluster();
  const blocks = script.trim().split(/\n\n+/);
  return `${blocks.map((block) => runBlock(block, cluster)).join("\n\n")}\n`;
}

interface ScriptCluster {
  rules: RaftRules & { readonly voters?: readonly NodeId[] };
  nodes: Map<NodeId, NodeState>;
  /** The messages in flight, in send order. */
  inFlight: Message[];
}

const createEmptyCluster = (): ScriptCluster => ({
  rules: parseRules("3.1", {}),
  nodes: new Map(),
  inFlight: [],
});

function runBlock(block: string, cluster: ScriptCluster): string {
  const [commands = ""] = block.split(/^----$/m);
  const lines = commands.trim().split("\n");
  const output = lines
    .filter((line) => !line.startsWith("#"))
    .flatMap((line) => runCommand(line, cluster));
  return [...lines, "----", ...output].join("\n");
}

function runCommand(command: string, cluster: ScriptCluster): readonly string[] {
  const [verb = "", ...rest] = command.split(" ");
  const words = rest.filter((word) => !word.includes("="));
  const fields = Object.fromEntries(
    rest.flatMap((word) => {
      const [name = "", value] = word.split("=");
      return value === undefined ? [] : [[name, value] as const];
    }),
  );
  const [first = "", second = ""] = words;
  const [from, to] = first.split("->").map((id) => asNodeId(Number(id)));
  const id = asNodeId(Number(first));
  const draws = drawsOf(cluster);
  switch (verb) {
    case "cluster":
      return resetCluster(cluster, first, fields);
    case "member":
      return setPersistentState(cluster, id, fields);
    case "timeout":
      return tickUntilCampaign(cluster, id);
    case "tick":
      return tickTimes(cluster, id, Number(second || "1"));
    case "deliver":
      if (first === "all") return deliverAll(cluster);
      return deliver(cluster, findOldestMessage(cluster, from, to, second));
    case "drop":
      cluster.inFlight = without(cluster.inFlight, findOldestMessage(cluster, from, to, second));
      return [];
    case "propose":
      return apply(cluster, id, { kind: "propose", draws });
    case "transfer":
      return apply(cluster, id, { kind: "transferLeader", to: asNodeId(Number(second)), draws });
    case "read":
      return apply(cluster, id, { kind: "readIndex", context: second, draws });
    case "restart":
      return apply(cluster, id, { kind: "restart", advance: Number(second || "0"), draws });
    case "change":
      return apply(cluster, id, {
        kind: "propose",
        change: parseChange(words.slice(1), fields),
        draws,
      });
    case "compact":
      cluster.nodes.set(id, compactNode(nodeOf(cluster, id))!);
      return [];
    case "quiet":
      runCommand(rest.join(" "), cluster);
      return [];
    case "membership":
      return [`${id} uses ${JSON.stringify(membershipOf(nodeOf(cluster, id), cluster.rules))}`];
    case "show":
      return [formatNode(nodeOf(cluster, id))];
    default:
      throw new Error(`unknown command "${command}"`);
  }
}

const changeKinds = { v: "addVoter", l: "addLearner", r: "remove" } as const;

function parseChange(
  words: readonly string[],
  fields: Readonly<Record<string, string>>,
): ConfChange {
  const changes = words.map((word) => ({
    kind: changeKinds[word[0] as keyof typeof changeKinds],
    member: asNodeId(Number(word.slice(1))),
  }));
  if (changes.length < 2) return changes[0] ?? { kind: "leaveJoint" };
  return { kind: "enterJoint", changes, autoLeave: fields["autoLeave"] !== "false" };
}

function parseRules(version: string, fields: Readonly<Record<string, string>>): RaftRules {
  const values = Object.entries(fields).map(([name, text]) => [name, JSON.parse(text) as unknown]);
  const { members = 3, ...rules } = Object.fromEntries(values) as { members?: number };
  return {
    ...(version === "3.1" ? etcd3_1_4RaftRules : etcd3_4RaftRules),
    electionTick: 3,
    heartbeatTick: 1,
    maxInflight: 256,
    oneEntryPerAppend: false,
    ...rules,
    members: Array.from({ length: members }, (_, i) => asNodeId(i + 1)),
  };
}

const emptyLog: RaftLog = { base: { term: noTerm, last: noIndex }, runs: [] };

function resetCluster(
  cluster: ScriptCluster,
  version: string,
  fields: Readonly<Record<string, string>>,
): readonly string[] {
  cluster.rules = parseRules(version, fields);
  cluster.inFlight = [];
  cluster.nodes = new Map();
  for (const id of cluster.rules.members) setPersistentState(cluster, id, {});
  return [];
}

function setPersistentState(
  cluster: ScriptCluster,
  id: NodeId,
  fields: Readonly<Record<string, string>>,
): readonly string[] {
  const number = (name: string): number => Number(fields[name] ?? "0");
  const terms = (fields["log"] ?? "").split(",").filter((text) => text !== "");
  const runs = terms.map((text, i) => ({ term: asTerm(Number(text)), last: asLogIndex(i + 1) }));
  const { voters } = cluster.rules;
  const base = { ...emptyLog.base, ...(voters && { membership: { voters, learners: [] } }) };
  const persistent = {
    term: asTerm(number("term")),
    vote: asNodeId(number("vote")),
    commit: asLogIndex(number("commit")),
    log: appendEntryRuns({ base, runs: [] }, runs),
  };
  cluster.nodes.set(id, createNode(id, persistent, cluster.rules, cluster.rules.electionTick));
  return [];
}

function tickUntilCampaign(cluster: ScriptCluster, id: NodeId): readonly string[] {
  const ticksLeft = nodeOf(cluster, id).timeout - nodeOf(cluster, id).electionElapsed;
  return tickTimes(cluster, id, Math.max(1, ticksLeft));
}

const tickTimes = (cluster: ScriptCluster, id: NodeId, count: number): readonly string[] =>
  Array.from({ length: count }).flatMap(() =>
    apply(cluster, id, { kind: "tick", fires: false, draws: drawsOf(cluster) }),
  );

/** Returns enough election timeouts for any step, each equal to `electionTick`. */
const drawsOf = ({ rules }: ScriptCluster): readonly number[] =>
  Array.from({ length: 4 }, () => rules.electionTick);

function apply(cluster: ScriptCluster, id: NodeId, input: NodeInput): readonly string[] {
  const result = stepNode(nodeOf(cluster, id), input, cluster.rules);
  cluster.nodes.set(id, result.node);
  cluster.inFlight = [...cluster.inFlight, ...result.sent];
  return formatStep(result, cluster.rules);
}

function formatStep(result: RaftStepResult, { wording }: RaftRules): readonly string[] {
  const { events, sent, error, panic, readStates = [] } = result;
  const lines = events.flatMap(
    (event) => formatRaftEventAsLogLine(event, wording, String)?.text ?? [],
  );
  return [
    ...lines,
    ...sent.map((message) => `send ${formatMessage(message)}`),
    ...readStates.map(({ context, index }) => `read ${context} sees index ${index}`),
    ...(error === null ? [] : [`error ${error}`]),
    ...(panic === null ? [] : [`panic ${panic}`]),
  ];
}

const messageNames: { readonly [Type in MessageType]: string } = {
  MsgProp: "proposal",
  MsgApp: "append",
  MsgAppResp: "appendResponse",
  MsgVote: "vote",
  MsgVoteResp: "voteResponse",
  MsgPreVote: "preVote",
  MsgPreVoteResp: "preVoteResponse",
  MsgHeartbeat: "heartbeat",
  MsgHeartbeatResp: "heartbeatResponse",
  MsgTransferLeader: "transferLeader",
  MsgTimeoutNow: "timeoutNow",
  MsgSnap: "snapshot",
  MsgSnapStatus: "snapshotStatus",
  MsgReadIndex: "readIndex",
  MsgReadIndexResp: "readIndexResponse",
};

/** Formats a message, omitting empty fields. */
function formatMessage(message: Message): string {
  const { type, from, to, reject } = message;
  const fields = [
    `term=${message.term}`,
    message.logTerm > 0 ? `logTerm=${message.logTerm}` : "",
    message.index > 0 ? `index=${message.index}` : "",
    message.entries.length > 0
      ? `entries=${expandEntryTerms(message.entries, message.index).join()}`
      : "",
    message.commit > 0 ? `commit=${message.commit}` : "",
    reject ? "reject" : "",
    reject && type === "MsgAppResp" ? `hint=${message.rejectHint}` : "",
    message.context,
  ];
  return [`${from}->${to}`, messageNames[type], ...fields.filter((text) => text !== "")].join(" ");
}

function deliver(cluster: ScriptCluster, message: Message): readonly string[] {
  cluster.inFlight = without(cluster.inFlight, message);
  const draws = drawsOf(cluster);
  return apply(cluster, message.to, { kind: "deliver", message, draws });
}

/** The output limit for `deliver all`, in case the members exchange messages forever. */
const maxOutputLines = 10_000;

function deliverAll(cluster: ScriptCluster): readonly string[] {
  const lines: string[] = [];
  for (let next = cluster.inFlight[0]; next !== undefined; next = cluster.inFlight[0]) {
    if (lines.length > maxOutputLines)
      throw new Error("deliver all: the members keep sending messages");
    lines.push(
      `deliver ${formatMessage(next)}`,
      ...deliver(cluster, next).map((line) => `  ${line}`),
    );
  }
  return lines;
}

function findOldestMessage(
  { inFlight }: ScriptCluster,
  from: NodeId | undefined,
  to: NodeId | undefined,
  name: string,
): Message {
  const found = inFlight.find(
    (message) => message.from === from && message.to === to && messageNames[message.type] === name,
  );
  if (found !== undefined) return found;
  const available = inFlight.map(formatMessage).join("; ");
  throw new Error(`no ${name} from ${from} to ${to}; in flight: ${available}`);
}

const without = (inFlight: readonly Message[], message: Message): Message[] =>
  inFlight.filter((other) => other !== message);

function nodeOf({ nodes }: ScriptCluster, id: NodeId): NodeState {
  const node = nodes.get(id);
  if (node === undefined) throw new Error(`no member ${id}`);
  return node;
}

function formatNode(node: NodeState): string {
  const { base, runs } = node.log;
  const lead = node.lead === noNode ? "nobody" : node.lead;
  return (
    `${node.id} ${node.role} term=${node.term} vote=${node.vote} lead=${lead} ` +
    `elapsed=${node.electionElapsed} commit=${node.commit} log=${expandEntryTerms(runs, base.last).join()}`
  );
}
