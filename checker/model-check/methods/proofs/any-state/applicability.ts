/**
 * Tests whether the proof of a stable leader from any state (README.md) applies to a model.
 *
 * The proof assumes that a majority stays connected, and that messages are fast compared with the
 * election timeout. For example, with a delay of 2 ticks and a skew of 1, three members need a timeout
 * of at least 7 ticks.
 */

import { assertCovered, ProofFailure } from "#checker/core/findings/method.ts";
import { getMaxMessageDelayTicks } from "#model/cluster/config.ts";
import { featureGroups, type Feature } from "#model/cluster/features.ts";
import type { Member } from "#model/cluster/member.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { quorumSize } from "#model/raft/quorum.ts";

/** Returns the largest delay with 2 × delay + 2 × skew < the election timeout. It may be negative. */
export const computeMaxCoveredDelay = (electionTick: number, skew: number): number =>
  Math.floor((electionTick - 1) / 2) - skew;

/**
 * Returns how many message delays must fit into an election timeout, so that some choice of random
 * timeouts can end a split vote. README.md has the argument, under "Why chance ends the collisions".
 */
export const countHopsToEndSplitVote = (members: number): number => (members <= 3 ? 2 : 3);

/** Returns the largest delay that the proof accepts for a cluster's size and timeout. It may be negative. */
export const computeMaxProvedDelay = (
  { electionTick, members }: Pick<Scenario, "electionTick" | "members">,
  skew: number,
): number => Math.floor((electionTick - 1) / countHopsToEndSplitVote(members)) - skew;

/**
 * The model features that the proof covers. Losses, duplicates, pauses and requests all have finite
 * budgets, so the argument can start after the last one.
 */
const coveredFeatures: readonly Feature[] = [
  ...featureGroups.memberFaults,
  ...featureGroups.requests,
  "loss",
  "dup",
  "delay",
  "pauseTicks",
  "expiries",
];

/** @throws ProofFailure with the first assumption that the model may not satisfy. */
export function assertAnyStateProofApplies(setup: ModelSetup): void {
  assertCovered(setup, coveredFeatures);
  const { variant, scenario, searchConfig } = setup;
  if (!variant.rules.preVote) throw new ProofFailure("it needs PreVote", "inapplicable");
  const delay = getMaxMessageDelayTicks(searchConfig.network)!;
  const skew = searchConfig.network.skew as number;
  // On a synchronous network no timeouts collide, so only a heartbeat's round trip must fit.
  const hops = assumesFairTimeouts(searchConfig.network)
    ? countHopsToEndSplitVote(scenario.members)
    : 2;
  const minElectionTick = hops * (delay + skew) + 1;
  if (scenario.electionTick < minElectionTick) {
    throw new ProofFailure(
      `for this delay and skew, it needs --election-tick ${minElectionTick} or more`,
    );
  }

  const rules = resolveSetupRules({ variant, scenario });
  const { localStates } = createInitialState(rules, scenario, searchConfig);
  if (!keepsMajority(localStates, scenario))
    throw new ProofFailure("the faults may leave no majority running and connected");
}

/** Tests whether a majority remains even if no member restarts and no partition heals. */
function keepsMajority(members: readonly Member[], scenario: Scenario): boolean {
  const { budgets, targets, pauseTicks } = scenario;
  const present = members.filter(({ up, isolated }) => up && !isolated);
  const faults = budgets.crashes + (pauseTicks === undefined ? budgets.partitions : 0);
  const exposed = present.filter(({ node }) => targets.includes(node.id));
  return present.length - Math.min(faults, exposed.length) >= quorumSize(members.length);
}
