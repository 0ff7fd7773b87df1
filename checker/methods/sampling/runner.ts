/**
 * Runs schedules against a step function, with concrete terms, timers and flow control. The network
 * may delay, lose, duplicate and reorder every message. A removed member keeps running.
 */

import { advanceClients } from "../../../model/cluster/environment.ts";
import type { ReadLinearizabilityState } from "../../../model/cluster/environment.ts";
import { createMember, toObservableMemberState } from "../../../model/cluster/member.ts";
import type { Member, ObservableMemberState } from "../../../model/cluster/member.ts";
import { listArbitraryChanges } from "../../../model/cluster/membership-changes.ts";
import { advanceReadLoop, createNextReadIndexRequest } from "../../../model/cluster/reads.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import { resolveSetupRules } from "../../../model/cluster/setup.ts";
import { createInitialState } from "../../../model/cluster/initial-state.ts";
import { noIndex, noNode, noTerm } from "../../../model/raft/ids.ts";
import type { NodeId } from "../../../model/raft/ids.ts";
import { withTimeoutDraws } from "../../../model/raft/inputs.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "../../../model/raft/inputs.ts";
import { compactNode } from "../../../model/raft/membership.ts";
import type { Message } from "../../../model/raft/message.ts";
import type { ConfChange, NodeState, RaftLog } from "../../../model/raft/node.ts";
import { countImmediateRestartTicks } from "../../../model/raft/restart.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { createSnapshotStatusMessage } from "../../../model/raft/step.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import type { ConcreteTimeoutStepFunction, StepFunctionCall } from "../../variants/step-call.ts";
import { isPlainDataEqual } from "./plain-data.ts";

/**
 * One action of a schedule. On "timeout" the member ticks until it sends a message or changes its
 * role. On "restart" it crashes, which drops the messages in flight to it, and starts again. A lost
 * message is one that is never delivered. A "read" is a retry if the member has a pending read.
 */
export type ScheduleAction = {
  readonly member: NodeId;
  /** Selects the election timeouts that the action draws. 0 selects the shortest ones. */
  readonly draw: number;
} & (
  | { readonly kind: "tick" | "timeout" | "restart" | "propose" | "read" | "compact" }
  | { readonly kind: "transfer"; readonly to: NodeId }
  | { readonly kind: "change"; readonly change: ConfChange }
  | { readonly kind: "reportSnapshot"; readonly to: NodeId; readonly hasFailed: boolean }
  | { readonly kind: "deliver"; readonly message: Message }
);

/** The initial state of a schedule. */
export interface ScheduleStart {
  /** Gives the rules, the timers and the initial state. Reads need a budget above 0. */
  readonly setup: ModelSetup;
  /** Selects the initial election timeouts, like `ScheduleAction.draw`. */
  readonly draw: number;
}

/** The state of the cluster after a schedule. */
export interface Execution {
  readonly nodes: readonly NodeState[];
  /** The messages in the network, oldest first. A delivered message stays, as its own duplicate. */
  readonly inFlight: readonly Message[];
  readonly schedule: readonly ScheduleAction[];
  readonly lastSent: readonly Message[];
  /** The state of reads, or null if the scenario has none. */
  readonly reads: Reads | null;
  /** An invariant that the last action violated, or null. */
  readonly violated: ClusterInvariant | null;
}

interface Reads {
  /** The read loop of each member's server. */
  readonly loops: readonly Member["serverReads"][];
  readonly clients: ReadLinearizabilityState;
}

export const emptyLog: RaftLog = { base: { term: noTerm, last: noIndex }, runs: [] };

/**
 * The maximum duration of a "timeout" action, in election timeouts. A member that sends nothing for
 * this long is assumed to have no running timer.
 */
const maxTimeoutsWithoutOutput = 8;

/** A placeholder for the shared state, which the safety invariants never read. */
export const unreadSharedState = { campaigns: 0, stepDowns: 0 };

export const observeNode = (node: NodeState): ObservableMemberState =>
  toObservableMemberState(createMember(node));

/**
 * Returns the invariants that a member's step, or its new state together with `others`, violates.
 * The state before the step is assumed to satisfy them.
 */
export function listViolatedInvariants(
  properties: readonly ClusterInvariant[],
  before: NodeState,
  input: InputWithoutTimeoutDraws,
  { node, panic }: RaftStepResult,
  others: readonly NodeState[] = [],
): ClusterInvariant[] {
  if (properties.length === 0) return [];
  const earlier = { ...observeNode(before), up: input.kind !== "restart" };
  const after = { ...observeNode(node), panic };
  if (isPlainDataEqual(earlier, after)) return [];
  const state = { localStates: [after, ...others.map(observeNode)], shared: unreadSharedState };
  return properties.filter(
    (property) => property.checkTransition?.(earlier, after) ?? property.checkState?.(state),
  );
}

/** Returns `count` election timeouts, from the digits of `draw` in base `electionTick`. */
export function drawTimeouts(draw: number, { electionTick }: RaftRules, count = 4): number[] {
  const timeouts: number[] = [];
  for (let rest = draw; timeouts.length < count; rest = Math.floor(rest / electionTick))
    timeouts.push(electionTick + (rest % electionTick));
  return timeouts;
}

/** Applies actions to a cluster, and checks invariants after each of them. */
export class ScheduleRunner {
  readonly rules: RaftRules;
  readonly initial: Execution;

  constructor(
    readonly start: ScheduleStart,
    readonly step: ConcreteTimeoutStepFunction,
    readonly properties: readonly ClusterInvariant[],
  ) {
    const rules = resolveSetupRules(start.setup);
    const { localStates, shared } = createInitialState(
      rules,
      start.setup.scenario,
      start.setup.searchConfig,
    );
    const timeouts = drawTimeouts(start.draw, rules, rules.members.length);
    const nodes = localStates.map(({ node }, i) => ({
      ...node,
      timeout: timeouts[i]!,
      timeoutOpen: false,
    }));
    const { clients } = shared;
    const reads = clients === undefined ? null : { loops: nodes.map(() => undefined), clients };
    this.rules = rules;
    this.initial = { nodes, inFlight: [], schedule: [], lastSent: [], reads, violated: null };
  }

  /** Applies actions up to the first violation, skipping those that are not enabled. */
  run(actions: readonly ScheduleAction[], from = this.initial): Execution {
    let execution = from;
    for (const action of actions) {
      if (execution.violated !== null) break;
      execution = this.apply(execution, action) ?? execution;
    }
    return execution;
  }

  /**
   * Applies one action. Returns null if it is not enabled, or ends in a panic that violates none of
   * the properties.
   */
  apply(execution: Execution, requested: ScheduleAction): Execution | null {
    const { nodes, inFlight } = execution;
    const action = requested.kind === "deliver" ? resolveDelivery(requested, inFlight) : requested;
    if (action === null) return null;
    const { rules } = this;
    const i = action.member - 1;
    const before = nodes[i]!;
    const schedule = execution.schedule.concat(action);
    if (action.kind === "compact") {
      const node = compactNode(before);
      return node && { ...execution, nodes: nodes.with(i, node), schedule, lastSent: [] };
    }
    const request = createInput(action, execution, rules);
    if (request === null) return null;

    const input = withTimeoutDraws(request, drawTimeouts(action.draw, rules));
    const others = nodes.toSpliced(i, 1);
    let { reads } = execution;
    let node = before;
    let stepsLeft = action.kind === "timeout" ? maxTimeoutsWithoutOutput * rules.electionTick : 1;
    let result: RaftStepResult;
    let violated: ClusterInvariant | undefined;
    do {
      result = this.step(node, input, rules);
      reads &&= advanceReads(reads, { node, input, rules, result });
      [violated] = listViolatedInvariants(this.properties, node, input, result, others);
      if (reads?.clients.stale) violated ??= this.properties.find(({ kind }) => kind === "reads");
      if (result.panic !== null && violated === undefined) return null;
      node = result.node;
      stepsLeft -= 1;
    } while (stepsLeft > 0 && !violated && result.sent.length === 0 && node.role === before.role);

    const kept = listRemainingMessages(inFlight, action);
    return {
      nodes: nodes.with(i, node),
      inFlight: result.sent.length === 0 ? kept : kept.concat(result.sent),
      schedule,
      lastSent: result.sent,
      reads,
      violated: violated ?? null,
    };
  }
}

/**
 * Returns the messages that can still be delivered after an action. MsgReadIndex is never
 * duplicated, because etcd's own rules could then serve a stale read (as in etcd#20418).
 */
function listRemainingMessages(
  inFlight: readonly Message[],
  action: ScheduleAction,
): readonly Message[] {
  if (action.kind === "restart") return inFlight.filter(({ to }) => to !== action.member);
  const isConsumed = action.kind === "deliver" && action.message.type === "MsgReadIndex";
  return isConsumed ? inFlight.toSpliced(inFlight.indexOf(action.message), 1) : inFlight;
}

const createServer = (node: NodeState, { loops }: Reads): Member =>
  Object.assign(createMember(node), { serverReads: loops[node.id - 1] });

/** Applies a step to the read loop of the member's server, and to the history of the clients. */
function advanceReads(reads: Reads, { node, input, rules, result }: StepFunctionCall): Reads {
  const before = createServer(node, reads);
  const request = input.kind === "readIndex" ? createNextReadIndexRequest(before, rules) : null;
  const { next, read } = advanceReadLoop(before, {
    kind: request?.kind ?? "deliver",
    localState: { ...(request?.member ?? before), node: result.node, up: input.kind !== "restart" },
    readStates: result.readStates ?? [],
  });
  const processIndex = node.id - 1;
  return {
    loops: reads.loops.with(processIndex, next.serverReads),
    clients: advanceClients(reads.clients, { processIndex, read }),
  };
}

/**
 * Finds the message of a delivery in the network. If it is missing, the latest message of the same
 * kind on the same link takes its place. A schedule therefore keeps its meaning when an earlier
 * election is removed from it, although that changes all later terms.
 */
function resolveDelivery(
  action: ScheduleAction & { readonly kind: "deliver" },
  inFlight: readonly Message[],
): ScheduleAction | null {
  if (inFlight.lastIndexOf(action.message) !== -1) return action;
  const { type, from, to, reject } = action.message;
  const similar = inFlight.filter(
    (sent) => sent.type === type && sent.from === from && sent.to === to && sent.reject === reject,
  );
  const message = similar.find((sent) => isPlainDataEqual(sent, action.message)) ?? similar.at(-1);
  return message === undefined ? null : { ...action, message };
}

/** Returns the input of an action's Raft steps, or null if the exact model does not enable it. */
function createInput(
  action: ScheduleAction,
  { nodes, reads }: Execution,
  rules: RaftRules,
): InputWithoutTimeoutDraws | null {
  const node = nodes[action.member - 1]!;
  // A variant module also gets the requests that the built-in rules would drop or forward.
  const isModule = rules.module !== undefined;
  switch (action.kind) {
    case "deliver":
      return { kind: "deliver", message: action.message };
    case "propose":
      return isModule || node.lead !== noNode ? { kind: "propose" } : null;
    case "restart":
      return { kind: "restart", advance: countImmediateRestartTicks(rules) };
    case "transfer": {
      const isEnabled = isModule || (node.role === "leader" && action.to !== node.id);
      return isEnabled ? { kind: "transferLeader", to: action.to } : null;
    }
    case "read": {
      const request = reads && createNextReadIndexRequest(createServer(node, reads), rules);
      return request && { kind: "readIndex", context: request.context };
    }
    case "change": {
      const isEnabled = listArbitraryChanges(node, rules).some((change) =>
        isPlainDataEqual(change, action.change),
      );
      return isEnabled ? { kind: "propose", change: action.change } : null;
    }
    case "reportSnapshot": {
      const peer = node.progress.find(({ id }) => id === action.to);
      const message = createSnapshotStatusMessage(node, action.to, action.hasFailed);
      return peer?.state === "snapshot" ? { kind: "deliver", message } : null;
    }
    default:
      return { kind: "tick", fires: false };
  }
}
