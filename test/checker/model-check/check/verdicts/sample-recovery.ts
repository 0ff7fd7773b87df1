/**
 * Samples recovery times by running the protocol with random timeouts, as an independent check of
 * `RecoveryTime`.
 */

import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import { defaultSearchConfig } from "#model/cluster/config.ts";
import { isLinkUp, type Member } from "#model/cluster/member.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import { resolveMemberRules } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { Message } from "#model/raft/message.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { createSeededRandom } from "#test/support/random-walks.ts";

/**
 * The tick of the last election in each run. It is 0 if the run had no election, and Infinity if no
 * leader became stable.
 */
export type SampledRecoveryTicks = readonly number[];

export interface RecoverySamplingOptions {
  readonly runs: number;
  readonly seed: number;
  /**
   * The length of the quiet period, in multiples of the maximum election timeout. A leader counts
   * as stable after a quiet period without an election or step-down.
   */
  readonly patience: number;
}

type InputWithoutDraws =
  | { readonly kind: "tick"; readonly fires: false }
  | { readonly kind: "deliver"; readonly message: Message };

/**
 * Samples recovery times. In each run the members tick in one fixed order, and all messages are
 * delivered after each member's tick.
 */
export function sampleRecoveryTicks(
  { variant, scenario }: ModelSetup,
  { runs, seed, patience }: RecoverySamplingOptions,
): SampledRecoveryTicks {
  const { below } = createSeededRandom(seed);
  const random = (): number => below(2 ** 32) / 2 ** 32;
  const rules = resolveSetupRules({ variant, scenario });
  const memberRules = resolveMemberRules(rules, scenario);
  const start = createInitialState(
    rules,
    { ...scenario, budgets: zeroFaultBudgets },
    defaultSearchConfig,
  ).localStates;
  const quietTicks =
    patience * 2 * Math.max(...memberRules.map(({ electionTick }) => electionTick));
  return Array.from({ length: runs }, () =>
    simulateLastElection(start, memberRules, random, quietTicks),
  );
}

/** A run that has no stable leader after this many quiet periods is assumed never to have one. */
const maxQuietPeriods = 12;

function simulateLastElection(
  start: readonly Member[],
  memberRules: readonly RaftRules[],
  random: () => number,
  quietTicks: number,
): number {
  const drawFor = (processIndex: number): number => {
    const { electionTick = 0 } = memberRules[processIndex] ?? {};
    return electionTick + Math.floor(random() * electionTick);
  };
  const members = start.map((member, processIndex): Member => ({
    ...member,
    node: { ...member.node, timeout: drawFor(processIndex), timeoutOpen: false },
  }));
  const order = members
    .map((_, processIndex) => [random(), processIndex] as const)
    .sort(([a], [b]) => a - b);
  let [now, lastElection, lastChange] = [1, 0, 0];
  const sent: Message[] = [];
  const applyInput = (processIndex: number, input: InputWithoutDraws): void => {
    const member = members[processIndex];
    const rules = memberRules[processIndex];
    if (member === undefined || rules === undefined || !member.up) return;
    const draws = Array.from({ length: 4 }, () => drawFor(processIndex));
    const {
      node,
      events,
      sent: outgoing,
      panic,
    } = stepNodeUnfrozen(member.node, { ...input, draws }, rules);
    members[processIndex] = panic === null ? { ...member, node } : { ...member, up: false };
    if (events.some(({ kind }) => kind === "becameLeader")) lastElection = lastChange = now;
    if (member.node.role === "leader" && node.role !== "leader") lastChange = now;
    if (panic === null) sent.push(...outgoing.filter(({ from, to }) => isLinkUp(member, from, to)));
  };
  const deliverAll = (): void => {
    for (let message = sent.shift(); message !== undefined; message = sent.shift()) {
      const { from, to } = message;
      const receiver = members[to - 1];
      if (receiver !== undefined && isLinkUp(receiver, from, to))
        applyInput(to - 1, { kind: "deliver", message });
    }
  };
  for (const [processIndex, { pendingAdvanceTicks, isolated }] of members.entries()) {
    if (isolated) continue;
    for (let tick = 0; tick < pendingAdvanceTicks; tick += 1)
      applyInput(processIndex, { kind: "tick", fires: false });
    members[processIndex] = { ...members[processIndex]!, pendingAdvanceTicks: 0 };
    deliverAll();
  }
  for (; now <= maxQuietPeriods * quietTicks; now += 1) {
    for (const [, processIndex] of order) {
      applyInput(processIndex, { kind: "tick", fires: false });
      deliverAll();
    }
    if (now - lastChange > quietTicks && hasLeaderWithQuorum(members)) return lastElection;
  }
  return Infinity;
}

/**
 * Returns the Kolmogorov-Smirnov distance that a sample of this size exceeds with probability at
 * most 1 / `rarity` (the Dvoretzky-Kiefer-Wolfowitz inequality with Massart's constant).
 */
export const computeMaxSamplingError = (runs: number, rarity: number): number =>
  Math.sqrt(Math.log(2 * rarity) / (2 * runs));

/**
 * Returns the Kolmogorov-Smirnov distance: the largest difference between the sample's cumulative
 * distribution and that of `pairs`.
 */
export function computeKsDistance(
  ticks: SampledRecoveryTicks,
  pairs: readonly (readonly [tick: number, probability: number])[],
): number {
  const frequencies = new Map<number, number>();
  for (const tick of ticks) frequencies.set(tick, (frequencies.get(tick) ?? 0) + 1 / ticks.length);
  const probabilities = new Map(pairs);
  const all = [...new Set([...frequencies.keys(), ...probabilities.keys()])].filter(
    Number.isFinite,
  );
  all.sort((a, b) => a - b);
  let [sum, distance] = [0, 0];
  for (const tick of all) {
    sum += (frequencies.get(tick) ?? 0) - (probabilities.get(tick) ?? 0);
    distance = Math.max(distance, Math.abs(sum));
  }
  return distance;
}
