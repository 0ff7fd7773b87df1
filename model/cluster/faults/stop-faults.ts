/**
 * Defines the step at which all faults stop, and the network becomes synchronous. That is the global
 * stabilization time of Dwork, Lynch and Stockmeyer (1988).
 *
 * To test recovery, we run a cluster with random faults, take this step, and then ask whether it can
 * still, say, elect a leader. The step concerns all members at once, so it is not among the transitions
 * of a search.
 */

import { minBy, omit } from "es-toolkit";

import { defaultSearchConfig, overrideSearchConfig } from "#model/cluster/config.ts";
import { createInitialEnvironment } from "#model/cluster/environment.ts";
import { createMember, type Member } from "#model/cluster/member.ts";
import { zeroFaultBudgets, type FaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import { noIndex, maxIndex } from "#model/raft/ids.ts";

/** Returns the model after faults have stopped, in which only the given requests can still occur. */
export const withoutFaults = (
  { variant, scenario }: Pick<ModelSetup, "variant" | "scenario">,
  requests: Partial<FaultBudgets>,
): ModelSetup => ({
  variant,
  scenario: {
    ...omit(scenario, ["appliesLate", "snapshotIndexes"]),
    budgets: { ...zeroFaultBudgets, ...requests },
  },
  searchConfig: overrideSearchConfig(defaultSearchConfig, { delay: "sync", capacity: 32 }),
});

/**
 * Returns the state in which faults have just stopped. The messages in flight are lost, clients have
 * given up on their pending reads, and all links work. A member that is down stays down.
 *
 * @param setup - The result of {@link withoutFaults}.
 */
export function stopFaults(
  members: readonly Member[],
  { scenario, searchConfig }: ModelSetup,
): ClusterTransitionSystem["initial"][0] {
  const localStates = members.map(({ node, up, serverReads }) => ({
    ...createMember(node),
    up,
    ...(serverReads && { serverReads: { count: serverReads.count, waiting: [] } }),
  }));
  const committed = members.reduce(
    (highest, { up, node }) => (up ? maxIndex(highest, node.commit) : highest),
    noIndex,
  );
  const isUp = members.map(({ up }) => up);
  const shared = createInitialEnvironment(isUp, scenario.budgets, searchConfig, committed);
  return { localStates, shared };
}

/** Fixes an election timeout that is still a range, at the value nearest to `ticks`. */
export function drawOpenTimeout(member: Member, ticks: number, electionTick: number): Member {
  const nodes = listDrawnNodes(member.node, electionTick);
  return { ...member, node: minBy(nodes, ({ timeout }) => Math.abs(timeout - ticks))! };
}
