/**
 * Turns the model checker's results into the table "What would have helped", with its assumptions:
 *
 *     What would have helped                worst case  mean outage  99th percentile
 *       etcd 3.1.4, as it was               livelock          3.6 s            9.7 s
 *       PreVote, added as the outage began  1 round           2.1 s            3.0 s
 *
 * The worst case comes from an exhaustive search, and the times from a simulation.
 */

import { compact, pick, sumBy } from "es-toolkit";

import { listPhrases } from "#checker/model-check/check/bounds.ts";
import { formatChance } from "#checker/model-check/check/report/estimate.ts";
import { describeMean, formatSeconds } from "#checker/model-check/check/report/table.ts";
import { boundsNewEntries } from "#checker/model-check/check/result.ts";
import type { MitigationRow, MitigationTable } from "#checker/analysis/incident/schema.ts";
import type { CheckedMitigation } from "#checker/analysis/incident/types.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import {
  formatCountWithNoun,
  formatList,
  formatWithThousandsSeparators,
} from "#traces/util/format.ts";
import { describeChanges } from "./advice.ts";

/**
 * @param mitigations - The first is the cluster as it was.
 * @param cluster - The advice that follows from its logs alone, and whether every member has PreVote. If the
 *   cause is unknown, it may be a slow disk, which shorter timers would make worse.
 */
export function describeMitigations(
  mitigations: readonly CheckedMitigation[],
  cluster: {
    readonly fixes: readonly string[];
    readonly hasPreVote: boolean;
    readonly isCauseUnknown?: boolean;
    /** Such as "13 s". */
    readonly outageLength?: string | undefined;
  },
): MitigationTable {
  const unchanged = mitigations[0]!;
  const safety = judgeSafety(mitigations);
  const latencyMs = mitigations.find(({ recovery }) => recovery !== undefined)?.recovery?.latencyMs;
  const timersHelp = doDefaultTimersHelp(mitigations);
  const advisesTimers =
    timersHelp && cluster.hasPreVote && !cluster.isCauseUnknown && cluster.fixes.length === 0;
  const advice = advisesTimers ? describeChanges([{ kind: "defaultTimers" }]) : null;
  return {
    rows: mitigations.map(toRow),
    safety: safety.verdict,
    chance: describeChance(unchanged, cluster.outageLength),
    warning: timersHelp && !cluster.hasPreVote ? warningAboutTimers : null,
    fix: advice && advice.fixes.join(" "),
    steps: advice?.steps ?? [],
    checked: [
      describeExtent(unchanged),
      compact([safety.text, describeLivelock(unchanged)]).join(" "),
      ...explainUnknownRows(mitigations),
    ],
    assumed: compact([
      describeBounds(unchanged),
      latencyMs !== undefined &&
        `Outage times come from a simulation with ${latencyMs} ms latency.`,
      mitigations.some(({ id }) => id === "prevention") &&
        "The last row begins with a healthy cluster, which one follower leaves and rejoins.",
    ]),
  };
}

function toRow(mitigation: CheckedMitigation): MitigationRow {
  const { id, label, variant, recovery } = mitigation;
  return {
    id,
    label: toPlainLine(label),
    variant: variant.name,
    ...describeWorstCase(mitigation),
    mean: recovery === undefined ? null : describeMean(recovery),
    p99: recovery?.p99Ms ? formatSeconds(recovery.p99Ms) : null,
  };
}

function describeWorstCase({
  stableLeader,
  rounds,
}: CheckedMitigation): Pick<MitigationRow, "verdict" | "worstCase"> {
  if (stableLeader.verdict === "violated") return { verdict: "violated", worstCase: "livelock" };
  if (stableLeader.verdict !== "holds") return { verdict: "unknown", worstCase: "unknown" };

  const worst = rounds?.verdict === "holds" ? rounds.worstCase : undefined;
  if (typeof worst?.value !== "number") return { verdict: "holds", worstCase: "recovers" };
  if (worst.value === 0) return { verdict: "holds", worstCase: "no outage" };
  const count = formatCountWithNoun(worst.value, "round");
  return { verdict: "holds", worstCase: worst.bound === "exact" ? count : `≤ ${count}` };
}

/**
 * Combines the safety results. A vacuous invariant proves nothing, so at least one other must hold.
 */
function judgeSafety(mitigations: readonly CheckedMitigation[]): {
  verdict: MitigationTable["safety"];
  text: string;
} {
  const results = mitigations.flatMap(({ safety }) => safety);
  const violation = results.find(({ verdict }) => verdict === "violated");
  if (violation !== undefined)
    return { verdict: "violated", text: `${violation.property} is violated.` };

  const tested = results.filter(({ verdict }) => verdict !== "vacuous");
  if (tested.length === 0)
    return { verdict: "unknown", text: "No execution exercises the safety properties." };
  // A proof that bounds the number of new entries is not enough, because the table cannot state that
  // bound.
  if (tested.every((result) => result.verdict === "holds" && !boundsNewEntries(result)))
    return { verdict: "holds", text: "Safety holds." };
  return { verdict: "unknown", text: "Safety is unknown." };
}

/**
 * Says how much of the state space was searched. A search may stop at its first livelock, unless it
 * must go on to draw the whole state space.
 */
function describeExtent({ stableLeader: { verdict, picture } }: CheckedMitigation): string {
  if (picture !== undefined) {
    const states = formatWithThousandsSeparators(
      sumBy(picture.stateSpace.boxes, (box) => box.states),
    );
    return `Every interleaving from the start of the outage (${states} states).`;
  }
  if (verdict === "violated")
    return "Interleavings from the start of the outage, up to the first livelock.";
  const extent = verdict === "holds" ? "Every interleaving" : "Some interleavings";
  return `${extent} from the start of the outage.`;
}

/** The report says elsewhere how many members there are, and which timers they have. */
function describeBounds({ stableLeader: { bounds } }: CheckedMitigation): string | null {
  if (bounds === undefined) return null;
  const phrases = listPhrases(pick(bounds, ["delay", "order", "skew", "events"]));
  return `The searches have ${formatList(phrases)}.`;
}

function describeLivelock({ stableLeader: { verdict } }: CheckedMitigation): string | null {
  return verdict === "violated"
    ? "A counterexample for the first row shows a livelock: elections repeat forever."
    : null;
}

function explainUnknownRows(mitigations: readonly CheckedMitigation[]): string[] {
  const results = mitigations.flatMap(({ stableLeader, safety }) => [stableLeader, ...safety]);
  const reasons = results.flatMap(({ verdict, reason }) => (verdict === "unknown" && reason) || []);
  return reasons.slice(0, 1).map((reason) => `Some results are unknown: ${reason}.`);
}

/** Says how the real outage compares with the simulated ones, since the table's figures can be far below it. */
function describeChance(
  { recovery }: CheckedMitigation,
  length: string | undefined,
): string | null {
  const tail = recovery?.atLeast[0];
  if (tail === undefined || length === undefined) return null;
  const chance = `the chance of ${length} or more is ${formatChance(tail.chance)}`;
  if (tail.chance.value === 0)
    return `The simulation may lack something that prolonged this outage: in the first row, ${chance}.`;
  if (tail.ms > (recovery!.p99Ms?.value ?? Infinity))
    return `This outage was a rare one, but fits the first row: ${chance}.`;
  return `In the first row, ${chance}.`;
}

/** A change counts as helpful if it cuts the mean outage to at most this fraction. */
const helpfulFraction = 0.8;

function doDefaultTimersHelp(mitigations: readonly CheckedMitigation[]): boolean {
  const [beforeMs, afterMs] = ["none", "timers"].map(
    (wanted) => mitigations.find(({ id }) => id === wanted)?.recovery?.meanMs?.value,
  );
  return beforeMs !== undefined && afterMs !== undefined && afterMs <= helpfulFraction * beforeMs;
}

const warningAboutTimers =
  "Do not shorten the timers until every member has PreVote. Without it, changing them member by member can block all elections.";
