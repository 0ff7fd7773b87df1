/**
 * Words the section "Omitted", which lists the searches that were planned but did not run:
 *
 *     Omitted  EventuallyStableLeader: progress needs a bound on the delay and on the clock skew.
 *
 * A "topic" is a property, or a group of properties, with one line in the table of results.
 */

import { partition, uniq } from "es-toolkit";

import { wasLeftOut } from "#checker/plan/status.ts";
import type { Topic, VariantSummary } from "#checker/plan/summary.ts";
import { isFromEverydayFault, type TaskResult } from "#checker/plan/task-result.ts";
import { formatList } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { hasEvidence } from "./citations.ts";
import { describeEvidence } from "./evidence-text.ts";
import type { Remark } from "./rows.ts";

/** Lists a variant's omissions. For searches that a failure stopped, see {@link stoppedAtFailure}. */
export function listOmissions({ name, topics, results, culprit }: VariantSummary): Remark[] {
  // Once a property is violated, it does not matter which of its other searches ran.
  const notViolated = topics.filter(({ evidence }) => evidence[0]?.verdict !== "violated");
  const [inTable, missingFromTable] = partition(notViolated, hasEvidence);

  const headlineReason = culprit?.reason;
  const texts = [
    ...explainOmissions(missingFromTable, headlineReason),
    ...explainOmissions(inTable, headlineReason).map((text) => `further searches for ${text}`),
  ];

  // --quick drops searches of many topics, and one sentence stands for all of them.
  const quickReason = results.find((result) => wasLeftOut(result, "quick"))?.reason;
  if (quickReason !== undefined) texts.push(quickReason);

  return texts.map((text) => ({ row: name, text }));
}

/** Returns one text for each reason, as in "ElectionRounds and RecoveryTime: REASON". */
function explainOmissions(topics: readonly Topic[], headlineReason: string | undefined): string[] {
  const omissions = topics.flatMap(({ title, results }) =>
    results
      .filter((result) => needsExplanation(result, headlineReason))
      .map((result) => ({ title, reason: describeReason(result) })),
  );

  return [...groupToMap(omissions, ({ reason }) => reason)].map(([reason, group]) => {
    const titles = uniq(group.map(({ title }) => title));
    return `${formatList(titles)}: ${reason}`;
  });
}

/**
 * If the timeout is too short for the delay, the reason names the search, as in "if mn-0 stays down and
 * messages are late". Only the delay matters, so the everyday faults share one sentence.
 */
function describeReason(result: TaskResult): string {
  const reason = describeEvidence(result);
  if (!wasLeftOut(result, "unfair") || !isFromEverydayFault(result)) return reason;
  return reason.replace(`if ${result.scope}`, "if messages are late");
}

function needsExplanation(result: TaskResult, headlineReason: string | undefined): boolean {
  // A failure and --quick each have a sentence of their own.
  if (result.isStopped) return false;

  // The search ran, but never reached the user's change, so the change itself was not checked.
  if (result.status.kind === "missedChange") return true;

  return result.status.kind === "notChecked" && result.reason !== headlineReason;
}

export const stoppedAtFailure =
  "the remaining searches did not run, because the check had already failed";

/** Tests whether a violation ended the check before this result was decided. */
export const wasStoppedByFailure = (result: TaskResult): boolean =>
  result.isStopped && !wasLeftOut(result, "quick");
