/**
 * Replays a recording of etcd's Raft library (see recording.ts) in the model, one action at a time,
 * and reports the first difference between the two.
 */

import {
  etcd3_1_4RaftRules,
  etcd3_4RaftRules,
  etcd3_5RaftRules,
  etcd3_6RaftRules,
} from "#model/cluster/variants/variants.ts";
import { asLogIndex, asNodeId } from "#model/raft/ids.ts";
import { stepWithoutOutput, type NodeInput, type RaftStepResult } from "#model/raft/inputs.ts";
import { canProposeConfChange } from "#model/raft/leader.ts";
import { compactLog } from "#model/raft/membership.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";
import { stepOrDefer } from "#test/support/deferring-step.ts";
import { formatRaftEventAsLogLine } from "#traces/format/raft-lines.ts";
import { findJsonDifference } from "#traces/util/json-diff.ts";
import {
  isRecordedNodeAction,
  readRecordedTraces,
  type RecordedAction,
  type RecordedNetworkAction,
  type RecordedNodeAction,
  type RecordedTrace,
} from "./recording.ts";
import {
  fromRecordedConfChange,
  fromRecordedMessage,
  fromRecordedNodeState,
  toRecordedMessage,
  toRecordedNodeState,
  type JsonObject,
  type JsonValue,
  type RecordingHeader,
} from "./records.ts";

interface ReplaySummary {
  readonly traces: number;
  readonly actions: number;
  /** The first difference of each trace that has one. */
  readonly differences: readonly string[];
}

/** Replays every trace in the given files. */
export function replayRecordingFiles(files: readonly string[]): ReplaySummary {
  let [traces, actions] = [0, 0];
  const differences: string[] = [];
  for (const file of files) {
    for (const trace of readRecordedTraces(file)) {
      traces += 1;
      actions += trace.actions.length;
      const difference = replayTrace(trace);
      if (difference !== null) differences.push(difference);
    }
  }
  return { traces, actions, differences };
}

/**
 * Replays a trace in the model.
 *
 * @param rules - The rules to replay with. They default to the rules of the recorded version.
 * @returns A description of the first difference, or null if the model agrees with every action.
 */
export function replayTrace(
  { header, actions }: RecordedTrace,
  rules: RaftRules = deriveRulesFromRecordingHeader(header),
  step = stepOrDefer,
): string | null {
  const nodes = header.initial.map((recorded) => fromRecordedNodeState(recorded, rules));
  for (const [i, node] of nodes.entries()) {
    const computed = { id: node.id, ...toStateOfVersion(node, header.raft, rules) };
    const mismatch = findFirstMismatch(header.initial[i], computed, `initial[${i}]`);
    if (mismatch !== null) return `${header.trace} at the start: ${describeMismatch(mismatch)}`;
  }

  const cluster: ReplayState = {
    nodes: new Map(nodes.map((node) => [node.id, node])),
    inFlight: new Map(),
    lastMessageId: 0,
    step,
  };
  for (const message of header.inFlight ?? []) addMessage(cluster, fromRecordedMessage(message));
  for (const [i, line] of actions.entries()) {
    const mismatch =
      findFirstMismatch(line.step, i + 1, "step") ??
      (isRecordedNodeAction(line)
        ? replayOnNode(line, cluster, rules, header.raft)
        : replayOnNetwork(line.action, cluster));
    if (mismatch !== null)
      return `${header.trace} ${describeAction(line)}: ${describeMismatch(mismatch)}`;
  }
  return null;
}

/** A field whose recorded value differs from the value that the model computes. */
interface RecordingMismatch {
  /** The path of the field, such as `after.prs["2"].next`. */
  readonly field: string;
  /** The value in the recording, or undefined if the recording lacks the field. */
  readonly recorded: JsonValue | undefined;
  /** The value in the model, or undefined if the model lacks the field. */
  readonly computed: JsonValue | undefined;
}

/** The state of the replayed cluster. Message IDs start at 1. */
interface ReplayState {
  readonly step: typeof stepOrDefer;
  readonly nodes: Map<number, NodeState>;
  readonly inFlight: Map<number, Message>;
  lastMessageId: number;
}

/** Puts a message in flight and returns its ID. */
function addMessage(cluster: ReplayState, message: Message): number {
  cluster.lastMessageId += 1;
  cluster.inFlight.set(cluster.lastMessageId, message);
  return cluster.lastMessageId;
}

function replayOnNetwork(
  action: RecordedNetworkAction["action"],
  cluster: ReplayState,
): RecordingMismatch | null {
  switch (action.type) {
    case "drop": {
      const missing = action.msgIds.find((id) => !cluster.inFlight.delete(id));
      return missing === undefined ? null : createNotInFlightMismatch("action.msgIds", missing);
    }
    case "duplicate": {
      const message = cluster.inFlight.get(action.msgId);
      if (message === undefined) return createNotInFlightMismatch("action.msgId", action.msgId);
      return findFirstMismatch(action.newId, addMessage(cluster, message), "action.newId");
    }
    case "partition":
    case "heal":
      return null;
  }
}

const createNotInFlightMismatch = (field: string, id: number): RecordingMismatch => ({
  field,
  recorded: id,
  computed: "not in flight",
});

function replayOnNode(
  line: RecordedNodeAction,
  cluster: ReplayState,
  rules: RaftRules,
  version: string,
): RecordingMismatch | null {
  const { action } = line;
  const node = cluster.nodes.get(action.node);
  if (node === undefined) {
    const members = rules.members.join(" or ");
    return { field: "action.node", recorded: action.node, computed: members };
  }
  if (action.type === "compact") {
    const after = { ...node, log: compactLog(node.log, asLogIndex(action.index)) };
    cluster.nodes.set(action.node, after);
    return compareOutcome(line, stepWithoutOutput(after), [], rules, version);
  }
  const input = toInput(action, node, cluster);
  if (input === null)
    return createNotInFlightMismatch("action.msgId", "msgId" in action ? action.msgId : 0);
  if (input.kind === "deliver" && action.type === "deliver") {
    const { message } = input;
    const computed = { node: message.to, msg: toRecordedMessage(message, action.msgId, rules) };
    const recorded = { node: action.node, msg: action.msg };
    const mismatch = findFirstMismatch(recorded, computed, "action");
    if (mismatch !== null) return mismatch;
  }
  const result = cluster.step(node, input, rules, action.hold);
  cluster.nodes.set(action.node, result.node);
  const sent = result.sent.map((message) =>
    toRecordedMessage(message, addMessage(cluster, message), rules),
  );
  return compareOutcome(line, result, sent, rules, version);
}

/** Converts an action to a model input. Returns null if its message is not in flight. */
function toInput(
  action: Exclude<RecordedNodeAction["action"], { readonly type: "compact" }>,
  node: NodeState,
  { inFlight }: ReplayState,
): NodeInput | null {
  const { draws = [] } = action;
  switch (action.type) {
    case "tick":
      return { kind: "tick", fires: false, draws };
    case "propose":
      return { kind: "propose", draws };
    case "proposeChange":
      return { kind: "propose", change: fromRecordedConfChange(action.change), draws };
    case "reportSnapshot": {
      const message = createSnapshotStatusMessage(
        node,
        asNodeId(action.of),
        action.reject === true,
      );
      return { kind: "deliver", message, draws };
    }
    case "transferLeader":
      return { kind: "transferLeader", to: asNodeId(action.to), draws };
    case "restart":
      return { kind: "restart", advance: action.advance, draws };
    case "readIndex":
      return { kind: "readIndex", context: action.context, draws };
    case "deliver": {
      const message = inFlight.get(action.msgId);
      inFlight.delete(action.msgId);
      return message === undefined ? null : { kind: "deliver", message, draws };
    }
  }
}

/** Compares a recorded result with the model's, starting with the most informative fields. */
function compareOutcome(
  line: RecordedNodeAction,
  { events, node, panic, error, drawn, readStates = [] }: RaftStepResult,
  sent: readonly JsonObject[],
  rules: RaftRules,
  version: string,
): RecordingMismatch | null {
  const { wording } = rules;
  const logLines = events.flatMap(
    (event) => formatRaftEventAsLogLine(event, wording, (id) => id.toString(16)) ?? [],
  );
  const raftLines = logLines.filter(({ source }) => source === "raft");
  const nodeLines = logLines.filter(({ source }) => source === "node" && panic === null);
  const compared: readonly (readonly [string, unknown, JsonValue | undefined])[] = [
    ["node", line.node, line.action.node],
    ["panic", line.panic ?? null, panic],
    ["err", line.err ?? null, error],
    ["log", line.log ?? [], raftLines.map(({ level, text }) => [level, text])],
    ["after", line.after, panic === null ? toStateOfVersion(node, version, rules) : undefined],
    ["sent", line.sent ?? [], sent],
    ["readStates", line.readStates ?? [], readStates.map((state) => ({ ...state }))],
    ["nodeLog", line.nodeLog ?? [], nodeLines.map(({ text }) => text)],
    // Timeouts drawn before a panic have no effect, so they are not compared.
    ["draws", panic === null ? (line.action.draws?.length ?? 0) : drawn, drawn],
  ];
  for (const [field, recorded, computed] of compared) {
    const mismatch = findFirstMismatch(recorded, computed, field);
    if (mismatch !== null) return mismatch;
  }
  return null;
}

/** Returns the first difference, with its path prefixed by `field`, or null if there is none. */
function findFirstMismatch(
  recorded: unknown,
  computed: JsonValue | undefined,
  field: string,
): RecordingMismatch | null {
  const mismatch = findJsonDifference(recorded, computed);
  if (mismatch === null) return null;
  const [left, right] = [mismatch.left, mismatch.right] as (JsonValue | undefined)[];
  return { field: `${field}${mismatch.path}`, recorded: left, computed: right };
}

function describeAction({ step, action }: RecordedAction): string {
  const node = "node" in action ? ` at ${action.node}` : "";
  const type =
    action.type === "deliver" ? `deliver ${formatValue(action.msg["type"])}` : action.type;
  return `step ${step} ${type}${node}`;
}

const describeMismatch = ({ field, recorded, computed }: RecordingMismatch): string =>
  `${field} differs (recorded ${formatValue(recorded)}, computed ${formatValue(computed)})`;

function formatValue(value: JsonValue | undefined): string {
  if (value === undefined) return "nothing";
  const isWord = typeof value === "string" && /^\w+$/.test(value);
  return isWord ? value : JSON.stringify(value);
}

const rulesByLibraryVersion = [
  [/^3\.1\.4$/, etcd3_1_4RaftRules],
  [/^3\.4\.\d+$/, etcd3_4RaftRules],
  [/^3\.5\.\d+$/, etcd3_5RaftRules],
  [/^3\.6\.\d+$/, etcd3_6RaftRules],
] as const;

/**
 * Returns the rules of a recording's library version, combined with the settings in its header.
 *
 * @throws Error if the version or the size limit of a MsgApp is not modeled.
 */
export function deriveRulesFromRecordingHeader({
  raft,
  trace,
  config: { ids, maxSizePerMsg, ...settings },
}: RecordingHeader): RaftRules {
  const version = rulesByLibraryVersion.find(([pattern]) => pattern.test(raft))?.[1];
  if (version === undefined) {
    throw new Error(
      `${trace}: raft version ${raft} is not modeled; expected 3.1.4, 3.4.x, 3.5.x or 3.6.x.`,
    );
  }
  if (maxSizePerMsg !== null && maxSizePerMsg !== 0)
    throw new Error(`${trace}: config.maxSizePerMsg is not modeled; expected null or 0.`);
  return { ...version, ...settings, members: ids, oneEntryPerAppend: maxSizePerMsg === 0 };
}

/** Converts a node to the recording format of a library version. */
function toStateOfVersion(node: NodeState, version: string, rules: RaftRules): JsonObject {
  const state = toRecordedNodeState(node, rules) as Record<string, JsonValue>;
  const progress = (state["prs"] ?? {}) as Record<string, { state: string; sentCommit?: number }>;
  if (version === "3.1.4") {
    delete state["pendingConfIndex"];
    state["pendingConf"] = !canProposeConfChange(node);
    for (const peer of Object.values(progress)) peer.state = `Progress${peer.state}`;
  } else if (version.startsWith("3.6.") && node.role === "leader") {
    for (const { id, sentCommit = 0 } of node.progress) progress[id]!.sentCommit = sentCommit;
  }
  return state;
}
