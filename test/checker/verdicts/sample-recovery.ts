/**
 * What `quorate odds` solves, simulated: the rules, with timeouts drawn by chance.
 */

import type { ModelSetup } from "../../../checker/check/setup.ts";
import { hasLeaderWithQuorum } from "../../../checker/properties/invariants.ts";
import { isLinkUp } from "../../../model/cluster/member.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { defaultSearchConfig, zeroFaultBudgets } from "../../../model/cluster/config.ts";
import {
  createInitialState,
  resolveMemberRules,
  clusterSettingsOf,
} from "../../../model/cluster/scenarios.ts";
import type { Message } from "../../../model/raft/message.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { stepNode } from "../../../model/raft/step.ts";

/** Of each run the tick of the last election; 0: there was none; Infinity: the leader never stayed. */
export type SampledRecoveryTicks = readonly number[];

export interface RecoverySamplingOptions {
  readonly runs: number;
  readonly seed: number;
  /** A leader stays if nobody is elected or deposed for so many of the longest timeouts. */
  readonly patience: number;
}

/** Numbers from 0 up to 1 (mulberry32). */
function randomFrom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

type InputWithoutDraws =
  | { readonly kind: "tick"; readonly fires: false }
  | { readonly kind: "deliver"; readonly message: Message };

/** In a run all members tick in one order, and every message arrives before the next one ticks. */
export function sampleRecoveryTicks(
  { variant, scenario }: ModelSetup,
  { runs, seed, patience }: RecoverySamplingOptions,
): SampledRecoveryTicks {
  const random = randomFrom(seed);
  const rules = { ...variant.rules, ...clusterSettingsOf(scenario) };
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

/** After so many quiet times without a stable leader there will be none. */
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
  let [now, last, lastChange] = [1, 0, 0];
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
    } = stepNode(member.node, { ...input, draws }, rules);
    members[processIndex] = panic === null ? { ...member, node } : { ...member, up: false };
    if (events.some(({ kind }) => kind === "becameLeader")) last = lastChange = now;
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
    members[processIndex] = { ...(members[processIndex] as Member), pendingAdvanceTicks: 0 };
    deliverAll();
  }
  for (; now <= maxQuietPeriods * quietTicks; now += 1) {
    for (const [, processIndex] of order) {
      applyInput(processIndex, { kind: "tick", fires: false });
      deliverAll();
    }
    if (now - lastChange > quietTicks && hasLeaderWithQuorum(members)) return last;
  }
  return Infinity;
}

/**
 * The most by which the share of runs that ended within some ticks may differ from its probability, but in
 * one of `rarity` samples (Dvoretzky, Kiefer and Wolfowitz; Massart's constant).
 */
export const computeMaxSamplingError = (runs: number, rarity: number): number =>
  Math.sqrt(Math.log(2 * rarity) / (2 * runs));

/** The greatest such difference. `pairs`: the probability of each last election's tick, ascending. */
export function computeKsDistance(
  ticks: SampledRecoveryTicks,
  pairs: readonly (readonly [tick: number, probability: number])[],
): number {
  const shares = new Map<number, number>();
  for (const tick of ticks) shares.set(tick, (shares.get(tick) ?? 0) + 1 / ticks.length);
  const solved = new Map(pairs);
  const all = [...new Set([...shares.keys(), ...solved.keys()])].filter(Number.isFinite);
  all.sort((a, b) => a - b);
  let [sum, distance] = [0, 0];
  for (const tick of all) {
    sum += (shares.get(tick) ?? 0) - (solved.get(tick) ?? 0);
    distance = Math.max(distance, Math.abs(sum));
  }
  return distance;
}
