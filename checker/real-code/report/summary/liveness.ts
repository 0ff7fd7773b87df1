/**
 * Describes how the cluster recovered once the faults stopped. For example:
 *
 *     The cluster recovered 158 times after faults stopped. It never needed more than 3 elections
 *     or 20 ticks to elect a leader.
 */

import { compact } from "es-toolkit";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { formatTimesOccurred, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { formatAmount } from "./quantities.ts";

export function describeLivenessChecks(report: TestReport): string[] {
  const { recoveries } = report;
  const { runs, stuck, abandoned = 0 } = recoveries;
  const worstCase =
    recoveries.elections === 0 && recoveries.ticks === 0
      ? "It never had to wait for a leader."
      : `It never needed more than ${formatWorstCase(report, recoveries)} to elect a leader.`;
  return compact([
    runs > 0 &&
      `The cluster recovered ${formatTimesOccurred(runs)} after faults stopped. ${worstCase}`,
    stuck > 0 &&
      `${formatAmount(stuck, "run")} got stuck in a way that --skip or the adapter's "limits" allow.`,
    abandoned > 0 &&
      `${formatAmount(abandoned, "run")} could not be judged, because a membership change may have left the running members without a quorum.`,
  ]);
}

const rejoinSubjects = {
  partition: "A follower that returned from a partition",
  followerReboot: "A rebooted follower",
  leaderReboot: "A rebooted former leader",
};

/** Says whether a member that returns from an outage disrupts the leader, which PreVote should prevent. */
export function describeRejoins(report: TestReport): string[] {
  return Object.entries(rejoinSubjects).flatMap(([kind, subject]) => {
    const counts = report.incidentsByKind?.find((each) => each.kind === kind);
    if (counts === undefined) return [];
    const attempts = formatAmount(counts.runs, "attempt");
    if (counts.deposed === 0)
      return `${subject} never forced the leader to step down, in ${attempts}.`;
    return (
      `${subject} forced the leader to step down in ${formatWithThousandsSeparators(counts.deposed)} of ${attempts}. ` +
      `Electing a leader again never took more than ${formatWorstCase(report, counts)}.`
    );
  });
}

function formatWorstCase(
  { fields }: TestReport,
  { elections, ticks }: Pick<TestReport["recoveries"], "elections" | "ticks">,
): string {
  const time = formatAmount(ticks, "tick");
  // We count elections by the terms that they start, so we cannot if the adapter reports no terms.
  return fields?.includes("term") ? `${formatAmount(elections, "election")} or ${time}` : time;
}
