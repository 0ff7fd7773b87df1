/**
 * Runs the checks that plan/rejoin-beside-base.ts has planned, and formats them as a comparison:
 *
 *     In the scenario rejoin, beside its base:
 *
 *                 Eventually    Election   RecoveryTime
 *                 StableLeader  Rounds     mean / 99%
 *       retake    holds         at most 3  0.19 s / 0.34 s
 *       etcd-3.4  violated      unbounded  3.5 s / 8.1 s
 */

import { joinParagraphs } from "#checker/cli/output/layout.ts";
import { formatComparison } from "#checker/cli/output/comparison.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { Plan } from "#checker/plan/planned-task.ts";
import { buildCheckReport } from "#checker/plan/results.ts";
import type { Scheduler } from "#checker/plan/scheduler.ts";
import { summarizeCheck } from "#checker/plan/summary.ts";
import { toPlainLine } from "#traces/util/format.ts";

/** A failure is waiting to be printed, so each search stays small. This is enough for etcd 3.1.4. */
const maxStates = 50_000;

/** Returns the lines that follow the report. There are none without plans, or if a limit has been reached. */
export async function compareInRejoin(
  plans: readonly Plan[],
  scheduler: Scheduler,
  limits: Limits,
): Promise<string[]> {
  if (plans.length === 0 || limits.isReached()) return [];

  // An error in this addition must not hide the failure.
  const outcomes = await Promise.allSettled(scheduler.add(plans, limits.withinStates(maxStates)));
  const results = [];
  for (const outcome of outcomes) {
    if (outcome.status === "rejected") return ["", describeError(outcome.reason as Error)];
    results.push(outcome.value);
  }

  const report = buildCheckReport(results);
  const rows = summarizeCheck(report).variants.map((each) => ({ ...each, report }));
  const title = ["In the scenario rejoin, beside its base:"];
  return ["", ...joinParagraphs([title, ...formatComparison(rows)])];
}

const describeError = ({ message }: Error): string =>
  `Not compared with its base in the scenario rejoin: ${toPlainLine(message.split("\n")[0]!)}`;
