/**
 * Takes a whole execution of the model in a real library, and finds the first step in which they differ.
 *
 * A difference is no cure: the library may have the same bug a few steps later, or a worse one. So it takes
 * the remaining actions too, as far as it can, and its own states are tested for safety.
 */

import { mapValues, omit, pick, sortBy } from "es-toolkit";

import { findViolations } from "#checker/core/judge/invariants.ts";
import { safetyProperties } from "#checker/core/properties/invariants.ts";
import { comparedNodeFields } from "#checker/core/variant-steps/compare-steps.ts";
import { selectLiveValues } from "#model/cluster/member-transition.ts";
import { createMember, toObservableMemberState } from "#model/cluster/member.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import { listScenarioMembers, resolveMemberRules } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import type { NodeState } from "#model/raft/node.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { EtcdDriver } from "./connection.ts";
import type { Execution, Outcome } from "./executions.ts";
import { LibraryCluster } from "./library-cluster.ts";
import { createLogCutter } from "./long-logs.ts";

/** A step in which the library does not do what the model does. */
export interface Difference {
  /** Its number, from 1. */
  readonly step: number;
  /** The library's member before the step. */
  readonly before: OutcomeView;
  readonly model: OutcomeView;
  readonly library: OutcomeView;
}

/** A violation of safety by the library's own states. */
export interface Harm {
  readonly property: string;
  /** The number of the step, or 0 for the initial state. */
  readonly step: number;
  readonly reason: string;
}

export interface Comparison {
  readonly difference: Difference | null;
  /** It is empty if there is no difference, because the model's verdict then applies to the library. */
  readonly harms: readonly Harm[];
}

/** @throws UsageError if the logs are too long, or the driver cannot run the library. */
export function compareExecution(execution: Execution, driver: EtcdDriver): Comparison {
  const { setup, steps } = execution;
  const hasFreeTimers = setup.searchConfig.network.timers === "free";
  const cutLog = createLogCutter(execution);
  const members = execution.members.map(({ node, up }) => ({ node: cutLog(node), up }));
  const rules = resolveMemberRules(resolveSetupRules(setup), setup.scenario);
  const cluster = new LibraryCluster(driver, members, rules, hasFreeTimers);

  let difference: Difference | null = null;
  const outcomes = steps.map((step, i) => {
    const before = { ...cluster.stateOf(step.member), sent: [], panic: null };
    const outcome = cluster.take(step);
    if (difference !== null || step.raft === undefined) return outcome;

    // Until the first difference, the library can take every step.
    const { after } = step.raft;
    const all = { before, model: { ...after, node: cutLog(after.node) }, library: outcome! };
    const views = mapValues(all, (each) => viewOutcome(each, hasFreeTimers));
    if (!isJsonEqual(views.model, views.library)) difference = { step: i + 1, ...views };
    return outcome;
  });

  if (difference === null) return { difference, harms: [] };
  const harms = [
    ...findUnsafeStates(execution, members, outcomes),
    ...findStaleReads(execution, outcomes).slice(0, 1),
  ];
  return { difference, harms };
}

/** The part of an outcome that must be the same in the model and the library. */
export type OutcomeView = ReturnType<typeof viewOutcome>;

function viewOutcome({ node, up, panic, sent, readStates = [] }: Outcome, hasFreeTimers: boolean) {
  // The driver adds the place of a runtime error.
  if (panic !== null) return { panic: panic.replace(/ \(\S+:\d+\)$/, "") };

  // Before 3.4, the library visits its peers in a random order. Only the order on each link matters.
  const messages = sortBy([...sent], ["to"]).map((message) => omit(message, ["own"]));
  if (!up) return { node: pick(node, ["term", "vote", "commit", "log"]), sent: messages };
  return { node: viewNode(node, hasFreeTimers), sent: messages, readStates };
}

function viewNode(node: NodeState, hasFreeTimers: boolean): object {
  // The driver cannot tell 0 from an absent index, and no step reads whether a leader itself is active.
  const progress = node.progress.map(({ sentCommit = 0, pendingSnapshot = 0, ...peer }) => {
    const isActivityKnown = !hasFreeTimers && peer.id !== node.id;
    const recentActive = isActivityKnown ? peer.recentActive : undefined;
    return { ...peer, sentCommit, pendingSnapshot, recentActive };
  });
  const view = { ...pick(node, comparedNodeFields), ...selectLiveValues(node), progress };
  return hasFreeTimers ? omit(view, ["electionElapsed", "heartbeatElapsed", "timeout"]) : view;
}

/** Asks the judge about the library's states. The invariants of safety read no shared state. */
function findUnsafeStates(
  { setup, steps }: Execution,
  members: readonly Pick<Outcome, "node" | "up">[],
  outcomes: readonly (Outcome | null)[],
): Harm[] {
  const localStates = members.map(({ node, up }) => ({ ...createMember(node), up }));
  const initial = { localStates } as unknown as ClusterState;
  let after = initial;
  const taken = outcomes.map((outcome, i) => {
    const { member } = steps[i]!;
    if (outcome !== null) {
      const panic = outcome.isObjection ? null : outcome.panic;
      const state = { ...createMember(outcome.node), up: outcome.up, panic };
      after = { ...after, localStates: after.localStates.with(member - 1, state) };
    }
    return { action: { member }, sent: outcome?.sent ?? [], after } as ClusterStep;
  });

  const cluster: Parameters<typeof findViolations>[0] = {
    members: listScenarioMembers(setup.scenario),
    pastNodes: members.map(({ node }) => node),
    observe: (_, member) => toObservableMemberState(member),
    observeShared: () => ({}) as never,
  };
  return findViolations(cluster, { initial, steps: taken }, safetyProperties).map(
    ({ claim: { property, step }, reason }) => ({ property, step: step!, reason }),
  );
}

/** Lists the answers that lack an entry which was committed before their read began. */
function findStaleReads(
  { setup, members, steps }: Execution,
  outcomes: readonly (Outcome | null)[],
): Harm[] {
  let committed = Math.max(...members.map(({ node }) => node.commit));
  const floorByMember = new Map<number, number>();
  const floorByRequest = new Map<string, number>();
  const harms: Harm[] = [];

  for (const [i, { kind, member, raft }] of steps.entries()) {
    // A retry is a further request for the member's last read.
    if (kind === "read") floorByMember.set(member, committed);
    if (raft?.input.kind === "readIndex")
      floorByRequest.set(raft.input.context, floorByMember.get(member)!);

    const { node, readStates = [] } = outcomes[i] ?? {};
    for (const { context, index } of readStates) {
      const floor = floorByRequest.get(context);
      if (floor === undefined || index >= floor) continue;
      const { name } = listScenarioMembers(setup.scenario)[member - 1]!;
      const reason = `${name} gets the read index ${index}, but index ${floor} was committed before the read began`;
      harms.push({ property: "LinearizableReads", step: i + 1, reason });
    }
    committed = Math.max(committed, node?.commit ?? 0);
  }
  return harms;
}
