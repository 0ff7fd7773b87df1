/**
 * Defines schedules of steps for the Go driver that runs etcd's Raft library. A message is named
 * after the step that sent it. A step that refers to a message that was never sent is skipped, so a
 * schedule remains valid if any step is removed.
 */

import type {
  RecordingHeader,
  JsonObject,
} from "../../../checker/variants/etcd-library/records.ts";
import { toRecordedConfChange } from "../../../checker/variants/etcd-library/records.ts";
import type { ConfChange, NodeState } from "../../../model/raft/node.ts";
import type { LogIndex, NodeId } from "../../../model/raft/ids.ts";
import type { NodeInput } from "../../../model/raft/inputs.ts";
import type { Message } from "../../../model/raft/message.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { compactLog } from "../../../model/raft/membership.ts";
import { createSnapshotStatusMessage, stepNode } from "../../../model/raft/step.ts";
import { createDriverSetStateRequest } from "../../../checker/variants/etcd-library/step.ts";

/**
 * One step of a schedule. `name` is unique within the schedule, and `draws` supplies the randomized
 * election timeouts. If `hold` is true, the node does not apply committed entries in this step.
 */
export type DriverScheduleStep = { readonly name: string; readonly hold?: boolean } & (
  | {
      readonly type: "proposeChange";
      readonly node: NodeId;
      readonly change: ConfChange;
      readonly draws: readonly number[];
    }
  /** A `compact` step is skipped if its index is not yet applied or is already compacted. */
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

/** Names a message by the step that sent it and its position among that step's messages. */
export const nameSentMessage = (stepName: string, position: number): string =>
  `${stepName}.${position}`;
/** Names the message that a duplicate step creates. */
export const nameDuplicatedMessage = (stepName: string): string => `${stepName}.copy`;
/** Names a message that is initially in flight. */
export const nameInitialMessage = (position: number): string => nameSentMessage("start", position);

export interface DriverInitialClusterState {
  readonly name: string;
  readonly nodes: readonly NodeState[];
  readonly inFlight: readonly Message[];
}

interface DriverRequests {
  /** The driver's input, starting with the header. */
  readonly lines: readonly [RecordingHeader, ...JsonObject[]];
  /**
   * The new state of the node that was stepped last, or null if no node was stepped or the node
   * panicked.
   */
  readonly lastNode: NodeState | null;
  /** The messages that were sent in response to the last input to a node. */
  readonly lastSent: readonly Message[];
}

interface NumberedMessage {
  readonly id: number;
  readonly message: Message;
}

/**
 * Converts a schedule to input for the driver. This function runs the model to assign message IDs
 * and to count the randomized election timeouts that each step draws.
 */
export function convertScheduleToDriverRequests(
  start: DriverInitialClusterState,
  steps: readonly DriverScheduleStep[],
  rules: RaftRules,
): DriverRequests {
  const nodes = new Map(start.nodes.map((node) => [node.id, node]));
  const inFlight = new Map<string, NumberedMessage>();
  let lastId = 0;
  const send = (name: string, message: Message): void => {
    lastId += 1;
    inFlight.set(name, { id: lastId, message });
  };
  for (const [i, message] of start.inFlight.entries()) send(nameInitialMessage(i), message);
  const lines: [RecordingHeader, ...JsonObject[]] = [
    { ...createDriverSetStateRequest(start.nodes, start.inFlight, rules), trace: start.name },
  ];
  let lastNode: NodeState | null = null;
  let lastSent: readonly Message[] = [];
  for (const step of steps) {
    const selected = "message" in step ? inFlight.get(step.message) : null;
    if (selected === undefined) continue;
    if (step.type === "compact") {
      const compacted = tryCompact(nodes.get(step.node), step.to);
      if (compacted === null) continue;
      nodes.set(step.node, compacted);
      lastNode = compacted;
      lines.push({ action: { type: "compact", node: step.node, index: step.to } });
      continue;
    }

    if ("message" in step && step.type !== "duplicate") inFlight.delete(step.message);
    if (isNetworkStep(step)) {
      const { id, message } = selected!;
      lines.push({ action: toNetworkAction(step.type, id) });
      if (step.type === "duplicate") send(nameDuplicatedMessage(step.name), message);

      continue;
    }
    const { id, input } = toNodeInput(step, selected, nodes);
    const node = getNode(nodes, id);
    const { drawn } = stepNode(node, input, rules, step.hold);
    const draws = takeDraws(step.draws, drawn, rules);
    const result = stepNode(node, { ...input, draws }, rules, step.hold);
    nodes.set(id, result.node);
    lastSent = result.sent;
    for (const [i, message] of result.sent.entries()) send(nameSentMessage(step.name, i), message);
    lines.push({ action: toNodeAction(step, selected?.id ?? 0, id, draws) });
    lastNode = result.panic === null ? result.node : null;
    if (result.panic !== null) break;
  }
  return { lines, lastNode, lastSent };
}

function getNode(nodes: ReadonlyMap<NodeId, NodeState>, id: NodeId): NodeState {
  const node = nodes.get(id);
  if (node === undefined) throw new Error(`the schedule refers to the unknown node ${id}`);
  return node;
}

const takeDraws = (
  draws: readonly number[],
  count: number,
  { electionTick }: RaftRules,
): readonly number[] => Array.from({ length: count }, (_, i) => draws[i] ?? electionTick);

type NetworkStep = Extract<DriverScheduleStep, { readonly type: "drop" | "duplicate" }>;
type NodeStep = Exclude<DriverScheduleStep, NetworkStep | { readonly type: "compact" }>;

/** Tests whether the entry at index `to` has been applied and is not yet compacted. */
export const canCompactLogTo = (
  { log, commit, applied = commit }: NodeState,
  to: LogIndex,
): boolean => to > log.base.last && to <= applied;

const tryCompact = (node: NodeState | undefined, to: LogIndex): NodeState | null =>
  node !== undefined && canCompactLogTo(node, to)
    ? { ...node, log: compactLog(node.log, to) }
    : null;

const isNetworkStep = (step: DriverScheduleStep): step is NetworkStep =>
  step.type === "drop" || step.type === "duplicate";

function toNodeInput(
  step: NodeStep,
  selected: NumberedMessage | null,
  nodes: ReadonlyMap<NodeId, NodeState>,
): { readonly id: NodeId; readonly input: NodeInput } {
  const { draws } = step;
  switch (step.type) {
    case "tick":
      return { id: step.node, input: { kind: "tick", fires: false, draws } };
    case "propose":
      return { id: step.node, input: { kind: "propose", draws } };
    case "proposeChange":
      return { id: step.node, input: { kind: "propose", change: step.change, draws } };
    case "reportSnapshot": {
      const message = createSnapshotStatusMessage(getNode(nodes, step.node), step.of, step.reject);
      return { id: step.node, input: { kind: "deliver", message, draws } };
    }
    case "transferLeader":
      return { id: step.node, input: { kind: "transferLeader", to: step.to, draws } };
    case "restart":
      return {
        id: step.node,
        input: { kind: "restart", advance: step.advance, draws },
      };
    case "readIndex":
      return {
        id: step.node,
        input: { kind: "readIndex", context: step.context, draws },
      };
    case "deliver":
      if (selected === null) throw new Error("the message to deliver is not in flight");
      return {
        id: selected.message.to,
        input: { kind: "deliver", message: selected.message, draws },
      };
  }
}

const toNetworkAction = (type: "drop" | "duplicate", id: number): JsonObject =>
  type === "drop" ? { type, msgIds: [id] } : { type, msgId: id };

function toNodeAction(
  step: NodeStep,
  msgId: number,
  node: number,
  draws: readonly number[],
): JsonObject {
  const action = toNodeActionFields(step, msgId, node, draws);
  return step.hold === true ? { ...action, hold: true } : action;
}

function toNodeActionFields(
  step: NodeStep,
  msgId: number,
  node: number,
  draws: readonly number[],
): JsonObject {
  const { type } = step;
  switch (type) {
    case "proposeChange":
      return { type, node, change: toRecordedConfChange(step.change), draws };
    case "reportSnapshot":
      return { type, node, of: step.of, reject: step.reject, draws };
    case "tick":
    case "propose":
      return { type, node, draws };
    case "transferLeader":
      return { type, node, to: step.to, draws };
    case "restart":
      return { type, node, advance: step.advance, draws };
    case "readIndex":
      return { type, node, context: step.context, draws };
    case "deliver":
      return { type, node, msgId, draws };
  }
}
