/** Words the comparison of a change with its base. */

import { computeLatencyRange } from "#checker/methods/simulation/simulator.ts";
import type { BaseComparison, ComparedEvent } from "#checker/reports/base-comparison.ts";
import type { CheckReport } from "#checker/reports/check.ts";
import { endSentence, formatList, wrapText } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";

const eventNames = { rejoin: "a rejoin", deadLeader: "a dead leader", coldStart: "a cold start" };

type Wrap = typeof wrapText;

/** Returns a paragraph for each change that was compared. With `isNamed`, it begins with the change's name. */
export const formatBaseComparisons = (
  { baseComparisons = [] }: CheckReport,
  isNamed = false,
  wrap = wrapText,
) => baseComparisons.map((each) => formatBaseComparison(each, isNamed, wrap));

function formatBaseComparison(comparison: BaseComparison, isNamed: boolean, wrap: Wrap): string[] {
  const { variant, base, timeoutMs, latencyMs, events } = comparison;
  const settings = `timeout ${timeoutMs / 1000} s, latency ${computeLatencyRange(latencyMs).join(" to ")} ms`;
  const rest = events.filter((each) => listDifferences(each, wrap).length === 0);
  const byReason = groupToMap(rest, (each) => ("omitted" in each ? each.omitted : null));
  const remarks = [...byReason].map(([reason, group]) => {
    const names = formatList(
      group.map(({ event }) => eventNames[event]),
      "or",
    );
    return reason
      ? `Not compared after ${names}: ${reason}`
      : `No difference was seen after ${names}`;
  });
  if (events.length === 0)
    remarks.push("Not compared: the check ran out of time or memory, or was interrupted");
  return [
    ...wrap(
      `${isNamed ? `${variant} against` : "Against"} ${base} (simulated; ${settings})`,
      "",
      "  ",
    ),
    ...events.flatMap((each) => listDifferences(each, wrap)),
    ...remarks.flatMap((text) => wrap(endSentence(text), "  ", "  ")),
  ];
}

function listDifferences(compared: ComparedEvent, wrap: Wrap): string[] {
  if ("omitted" in compared) return [];
  const { event, figures, slowMs, horizonMs } = compared;
  const toSeconds = (ms: number) => `${Number((ms / 1000).toFixed(ms < 500 ? 3 : 2))} s`;
  const toPercent = (share: number) => Number((100 * share).toFixed(share < 0.1 ? 1 : 0));
  const phrases: Record<keyof typeof figures, (value: number, base: number) => string> = {
    meanMs: (value, base) =>
      `a mean recovery time of ${toSeconds(value)} instead of ${toSeconds(base)}`,
    slow: (value, base) =>
      `${toPercent(value)} % take over ${toSeconds(slowMs)} instead of ${toPercent(base)} %`,
    stepDowns: (value, base) =>
      `${toPercent(value)} step-downs in 100 runs instead of ${toPercent(base)}`,
    unrecovered: (value, base) =>
      `${toPercent(value)} % have no stable leader within ${toSeconds(horizonMs)} instead of ${toPercent(base)} %`,
  };
  return Object.entries(phrases).flatMap(([name, describe]) => {
    const { value, base, change } = figures[name as keyof typeof figures];
    // The slowest runs are news only if the mean does not say the same.
    if (change === null || (name === "slow" && change === figures.meanMs.change)) return [];
    const text = `after ${eventNames[event]}, ${describe(value!, base!)}`;
    return wrap(text, `  ${change}`.padEnd(10), " ".repeat(10));
  });
}
