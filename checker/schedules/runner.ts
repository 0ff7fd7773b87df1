/**
 * Runs schedules against a step function, with concrete terms, timers and flow control. The members
 * start with empty logs, and the network may delay, lose, duplicate and reorder every message.
 */

import { createMember, toObservableMemberState } from "../../model/cluster/member.ts";
import type { ObservableMemberState } from "../../model/cluster/member.ts";
import { getScenarioClusterSettings } from "../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { asTerm, noIndex, noNode, noTerm } from "../../model/raft/ids.ts";
import type { NodeId } from "../../model/raft/ids.ts";
import type { RaftStepResult } from "../../model/raft/inputs.ts";
import type { Message } from "../../model/raft/message.ts";
import type { NodeState, RaftLog } from "../../model/raft/node.ts";
import { createNode } from "../../model/raft/restart.ts";
import type { RaftRules } from "../../model/raft/rules.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import type {
  ConcreteTimeoutStepFunction,
  InputWithChosenTimeouts,
} from "../variants/step-call.ts";
import { isPlainDataEqual } from "./plain-data.ts";

/**
 * One action of a schedule. On "timeout" the member ticks until it sends a message or changes its
 * role. On "restart" it crashes, which drops the messages in flight to it, and starts again. A lost
 * message is one that is never delivered.
 */
export type ScheduleAction = {
  readonly member: NodeId;
  /** Selects the election timeouts that the action draws. 0 selects the shortest ones. */
  readonly draw: number;
} & (
  | { readonly kind: "tick" | "timeout" | "restart" | "propose" }
  | { readonly kind: "deliver"; readonly message: Message }
);

/** The initial state of a schedule. */
export interface ScheduleStart {
  /** A model of the bootstrap scenario, which gives the rules, the timers and the initial term. */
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
  /** An invariant that the last action violated, or null. */
  readonly violated: ClusterInvariant | null;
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
  { node, panic }: RaftStepResult,
  others: readonly NodeState[] = [],
): ClusterInvariant[] {
  if (properties.length === 0) return [];
  const [earlier, after] = [observeNode(before), { ...observeNode(node), panic }];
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

export const resolveSetupRules = ({ variant, scenario }: ModelSetup): RaftRules => ({
  ...variant.rules,
  ...getScenarioClusterSettings(scenario),
});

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
    const term = asTerm(start.setup.scenario.term);
    const persistent = { term, vote: noNode, commit: noIndex, log: emptyLog };
    const timeouts = drawTimeouts(start.draw, rules, rules.members.length);
    const nodes = rules.members.map((id, i) => createNode(id, persistent, rules, timeouts[i]!));
    this.rules = rules;
    this.initial = { nodes, inFlight: [], schedule: [], lastSent: [], violated: null };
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
  apply({ nodes, inFlight, schedule }: Execution, requested: ScheduleAction): Execution | null {
    const action = requested.kind === "deliver" ? resolveDelivery(requested, inFlight) : requested;
    if (action === null) return null;
    const { rules } = this;
    const i = action.member - 1;
    const before = nodes[i]!;
    // As in the exact model, only a variant module gets proposals while it knows no leader.
    if (action.kind === "propose" && before.lead === noNode && rules.module === undefined)
      return null;

    const input = createInput(action, rules);
    const others = nodes.toSpliced(i, 1);
    let node = before;
    let stepsLeft = action.kind === "timeout" ? maxTimeoutsWithoutOutput * rules.electionTick : 1;
    let result: RaftStepResult;
    let violated: ClusterInvariant | undefined;
    do {
      result = this.step(node, input, rules);
      [violated] = listViolatedInvariants(this.properties, node, result, others);
      if (result.panic !== null && violated === undefined) return null;
      node = result.node;
      stepsLeft -= 1;
    } while (stepsLeft > 0 && !violated && result.sent.length === 0 && node.role === before.role);

    const kept =
      action.kind === "restart" ? inFlight.filter(({ to }) => to !== action.member) : inFlight;
    return {
      nodes: nodes.with(i, node),
      inFlight: result.sent.length === 0 ? kept : kept.concat(result.sent),
      schedule: schedule.concat(action),
      lastSent: result.sent,
      violated: violated ?? null,
    };
  }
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

function createInput(action: ScheduleAction, rules: RaftRules): InputWithChosenTimeouts {
  const draws = drawTimeouts(action.draw, rules);
  switch (action.kind) {
    case "deliver":
      return { kind: "deliver", message: action.message, draws };
    case "propose":
      return { kind: "propose", draws };
    case "restart": {
      const advance = rules.restartTicks === "electionTickLess1AtOnce" ? rules.electionTick - 1 : 0;
      return { kind: "restart", advance, draws };
    }
    default:
      return { kind: "tick", fires: false, draws };
  }
}
