/**
 * Schedules of steps for the Go driver. A message is named after the step that sent it, and a step
 * whose message was never sent is skipped, so any step can be removed.
 */

import type { RecordingHeader, JsonObject } from "../../../checker/conformance/recording.ts";
import { toRecordedConfChange } from "../../../checker/conformance/replay.ts";
import type { ConfChange, NodeState } from "../../../model/raft/node.ts";
import type { LogIndex, NodeId } from "../../../model/raft/ids.ts";
import type { NodeInput } from "../../../model/raft/inputs.ts";
import type { Message } from "../../../model/raft/message.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { compactLog } from "../../../model/raft/membership.ts";
import { createSnapshotStatusMessage, stepNode } from "../../../model/raft/step.ts";
import { createEtcdDriverHeader } from "../../../checker/modules/etcd-library/step.ts";

/** One step. `name` is unique in its schedule, and `draws` supplies its random timeouts. */
export type DriverScheduleStep = { readonly name: string; readonly hold?: boolean } & (
  | {
      readonly type: "proposeChange";
      readonly node: NodeId;
      readonly change: ConfChange;
      readonly draws: readonly number[];
    }
  /** Skipped if the index is not applied or is already compacted. */
  | { readonly type: "compact"; readonly node: NodeId; readonly to: LogIndex }
  | {
      readonly type: "reportSnapshot";
      readonly node: NodeId;
      readonly of: NodeId;
      readonly reject: boolean;
      readonly draws: readonly number[];
    }
  | { readonly type: "tick" | "propose"; readonly node: NodeId; readonly draws: readonly number[] }
  | {
      readonly type: "transferLeader";
      readonly node: NodeId;
      readonly to: NodeId;
      readonly draws: readonly number[];
    }
  | {
      readonly type: "restart";
      readonly node: NodeId;
      readonly advance: number;
      readonly draws: readonly number[];
    }
  | {
      readonly type: "readIndex";
      readonly node: NodeId;
      readonly context: string;
      readonly draws: readonly number[];
    }
  | { readonly type: "deliver"; readonly message: string; readonly draws: readonly number[] }
  | { readonly type: "drop" | "duplicate"; readonly message: string }
);

export const nameSentMessage = (transition: string, position: number): string =>
  `${transition}.${position}`;
/** Names the message that a duplicate step creates. */
export const nameDuplicatedMessage = (transition: string): string => `${transition}.copy`;
/** Names a message that is initially in flight. */
export const nameInitialMessage = (position: number): string => nameSentMessage("start", position);

export interface ScheduleInitialState {
  readonly name: string;
  readonly nodes: readonly NodeState[];
  readonly inFlight: readonly Message[];
}

interface DriverRequests {
  /** The driver's input, starting with the header. */
  readonly lines: readonly [RecordingHeader, ...JsonObject[]];
  /** The steps that were not skipped. */
  readonly transitions: readonly DriverScheduleStep[];
  /** The acting node after each step, or null after a panic or a network action. */
  readonly after: readonly (NodeState | null)[];
  /** The messages that the last step sent. */
  readonly sent: readonly Message[];
}

interface NumberedMessage {
  readonly id: number;
  readonly message: Message;
}

/** Converts a schedule to driver input, using the model to number messages and count draws. */
export function convertScheduleToDriverRequests(
  start: ScheduleInitialState,
  transitions: readonly DriverScheduleStep[],
  rules: RaftRules,
): DriverRequests {
  const nodes = new Map(start.nodes.map((node) => [node.id, node]));
  const bag = new Map<string, NumberedMessage>();
  let last = 0;
  const put = (name: string, message: Message): number => {
    last += 1;
    bag.set(name, { id: last, message });
    return last;
  };
  for (const [at, message] of start.inFlight.entries()) put(nameInitialMessage(at), message);
  const lines: [RecordingHeader, ...JsonObject[]] = [
    { ...createEtcdDriverHeader(start.nodes, start.inFlight, rules), trace: start.name },
  ];
  const taken: DriverScheduleStep[] = [];
  const after: (NodeState | null)[] = [];
  let sent: readonly Message[] = [];
  for (const transition of transitions) {
    const found = "message" in transition ? bag.get(transition.message) : null;
    if (found === undefined) continue;
    if (transition.type === "compact") {
      const forgetful = tryCompact(nodes.get(transition.node), transition.to);
      if (forgetful === null) continue;
      nodes.set(transition.node, forgetful);
      taken.push(transition);
      after.push(forgetful);
      lines.push({ action: { type: "compact", node: transition.node, index: transition.to } });
      continue;
    }
    taken.push(transition);
    if ("message" in transition && transition.type !== "duplicate") bag.delete(transition.message);
    if (isNetworkStep(transition)) {
      lines.push({ action: toNetworkAction(transition.type, found?.id ?? 0) });
      if (transition.type === "duplicate" && found !== null)
        put(nameDuplicatedMessage(transition.name), found.message);
      after.push(null);
      continue;
    }
    const { id, input } = toNodeInput(transition, found, nodes);
    const node = getNode(nodes, id);
    const { drawn } = stepNode(node, input, rules, transition.hold);
    const draws = takeDraws(transition.draws, drawn, rules);
    const made = stepNode(node, { ...input, draws }, rules, transition.hold);
    nodes.set(id, made.node);
    sent = made.sent;
    for (const [at, message] of made.sent.entries())
      put(nameSentMessage(transition.name, at), message);
    lines.push({ action: toNodeAction(transition, found?.id ?? 0, id, draws) });
    after.push(made.panic === null ? made.node : null);
    if (made.panic !== null) break;
  }
  return { lines, transitions: taken, after, sent };
}

function getNode(nodes: ReadonlyMap<NodeId, NodeState>, id: NodeId): NodeState {
  const node = nodes.get(id);
  if (node === undefined) throw new Error(`a move at node ${id}, which does not exist`);
  return node;
}

const takeDraws = (
  given: readonly number[],
  count: number,
  { electionTick }: RaftRules,
): readonly number[] => Array.from({ length: count }, (_, at) => given[at] ?? electionTick);

type NetworkStep = Extract<DriverScheduleStep, { readonly type: "drop" | "duplicate" }>;
type NodeStep = Exclude<DriverScheduleStep, NetworkStep | { readonly type: "compact" }>;

/** Tests whether an index is applied and still in the log. */
export const canCompactLogTo = (
  { log, commit, applied = commit }: NodeState,
  to: LogIndex,
): boolean => to > log.base.last && to <= applied;

const tryCompact = (node: NodeState | undefined, to: LogIndex): NodeState | null =>
  node !== undefined && canCompactLogTo(node, to)
    ? { ...node, log: compactLog(node.log, to) }
    : null;

const isNetworkStep = (transition: DriverScheduleStep): transition is NetworkStep =>
  transition.type === "drop" || transition.type === "duplicate";

function toNodeInput(
  transition: NodeStep,
  found: NumberedMessage | null,
  nodes: ReadonlyMap<NodeId, NodeState>,
): { readonly id: NodeId; readonly input: NodeInput } {
  const { draws } = transition;
  switch (transition.type) {
    case "tick":
      return { id: transition.node, input: { kind: "tick", fires: false, draws } };
    case "propose":
      return { id: transition.node, input: { kind: "propose", draws } };
    case "proposeChange":
      return { id: transition.node, input: { kind: "propose", change: transition.change, draws } };
    case "reportSnapshot": {
      const message = createSnapshotStatusMessage(
        getNode(nodes, transition.node),
        transition.of,
        transition.reject,
      );
      return { id: transition.node, input: { kind: "deliver", message, draws } };
    }
    case "transferLeader":
      return { id: transition.node, input: { kind: "transferLeader", to: transition.to, draws } };
    case "restart":
      return {
        id: transition.node,
        input: { kind: "restart", advance: transition.advance, draws },
      };
    case "readIndex":
      return {
        id: transition.node,
        input: { kind: "readIndex", context: transition.context, draws },
      };
    case "deliver":
      if (found === null) throw new Error("a delivery without its message");
      return { id: found.message.to, input: { kind: "deliver", message: found.message, draws } };
  }
}

const toNetworkAction = (type: "drop" | "duplicate", id: number): JsonObject =>
  type === "drop" ? { type, msgIds: [id] } : { type, msgId: id };

function toNodeAction(
  transition: NodeStep,
  msgId: number,
  node: number,
  draws: readonly number[],
): JsonObject {
  const action = toNodeActionFields(transition, msgId, node, draws);
  return transition.hold === true ? { ...action, hold: true } : action;
}

function toNodeActionFields(
  transition: NodeStep,
  msgId: number,
  node: number,
  draws: readonly number[],
): JsonObject {
  const { type } = transition;
  switch (type) {
    case "proposeChange":
      return { type, node, change: toRecordedConfChange(transition.change), draws };
    case "reportSnapshot":
      return { type, node, of: transition.of, reject: transition.reject, draws };
    case "tick":
    case "propose":
      return { type, node, draws };
    case "transferLeader":
      return { type, node, to: transition.to, draws };
    case "restart":
      return { type, node, advance: transition.advance, draws };
    case "readIndex":
      return { type, node, context: transition.context, draws };
    case "deliver":
      return { type, node, msgId, draws };
  }
}
