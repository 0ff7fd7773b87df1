/**
 * Words the sections "Omitted" and "Note", which say what a reader might wrongly take a table to show:
 *
 *     Omitted  EventuallyStableLeader: progress needs a bound on the delay and on the clock skew.
 *     Note     No state exercises LeaderCompleteness.
 */

import { partition, uniq } from "es-toolkit";

import { isOptional, wasLeftOut } from "#checker/plan/status.ts";
import type { Topic, VariantSummary } from "#checker/plan/summary.ts";
import { findStopReason, type SearchedResult, type TaskResult } from "#checker/plan/task-result.ts";
import type { CheckReport } from "#checker/reports/check-schema.ts";
import { formatList } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { describeEvidence } from "./result-text.ts";
import type { Remark } from "./rows.ts";
import { hasEvidence, selectShown, survivesFaults } from "./topic-text.ts";

export const stoppedAtFailure =
  "the remaining searches did not run, because the check had already failed";

/** Tests whether a violation ended the check before it had decided this result. */
export const wasStoppedByFailure = (result: TaskResult): boolean =>
  result.isStopped && !wasLeftOut(result, "quick");

/** Says what was planned and left out, apart from what a failure has stopped. */
export function listOmissions({ name, topics, results, culprit }: VariantSummary): Remark[] {
  // Once a property is violated, it does not matter which of its other searches ran.
  const open = topics.filter(({ evidence }) => evidence[0]?.verdict !== "violated");
  const [answered, unanswered] = partition(open, hasEvidence);

  const texts = [
    ...explainOmissions(unanswered, culprit),
    ...explainOmissions(answered, culprit).map((text) => `further searches for ${text}`),
  ];
  const quickReason = results.find((result) => wasLeftOut(result, "quick"))?.reason;
  if (quickReason !== undefined) texts.push(quickReason);
  return texts.map((text) => ({ row: name, text }));
}

/** Returns a text "TITLES: REASON" for each reason. */
function explainOmissions(topics: readonly Topic[], culprit: TaskResult | undefined): string[] {
  const omitted = topics.flatMap(({ title, results }) =>
    results
      .filter((result) => isOmitted(result, culprit))
      .map((result) => ({ title, reason: describeEvidence(result) })),
  );
  return [...groupToMap(omitted, ({ reason }) => reason)].map(
    ([reason, alike]) => `${formatList(uniq(alike.map(({ title }) => title)))}: ${reason}`,
  );
}

function isOmitted(result: TaskResult, culprit: TaskResult | undefined): boolean {
  if (result.isStopped) return false;
  // The headline already gives the culprit's reason.
  if (result.status.kind === "notChecked") return result.reason !== culprit?.reason;
  return result.status.kind === "missedChange";
}

/** Lists the caveats of the topics that have a verdict. */
export function listNotes(
  { name, topics, culprit }: VariantSummary,
  report: CheckReport,
): Remark[] {
  const texts = topics
    .filter(hasEvidence)
    .flatMap((topic) => [
      ...selectShown(topic).flatMap((result) => explainResult(result, topic, culprit, report)),
      ...topic.evidence.flatMap(({ task }) => task.notes),
      ...noteVacuousInvariants(topic),
      ...noteUndecidedFaults(topic),
    ]);
  return texts.map((text) => ({ row: name, text }));
}

/** Returns the notes of a result, or the reason why it is unknown, unless the screen has that elsewhere. */
function explainResult(
  result: SearchedResult,
  topic: Topic,
  culprit: TaskResult | undefined,
  report: CheckReport,
): readonly string[] {
  const { verdict, status, reason, notes = [], task } = result;

  const isFailedFault = topic.kind === "everydayFaults" && verdict === "violated";
  if (status.kind === "suspected" || isFailedFault) return [];
  if (verdict !== "unknown" || result === culprit) return notes;

  // A limit ends many searches at once, and the headline says so for all of them.
  const getCause = (each: TaskResult) => findStopReason(each, report) ?? each.reason;
  if (culprit?.verdict === "unknown" && getCause(result) === getCause(culprit)) return [];

  // Why a proof has failed is for --verbose, and a random search is not expected to decide anything.
  if (isOptional(result) && task.kind !== "scenario" && task.kind !== "latency") return [];

  // The topics of one random search share their reason, which then appears once.
  return [`${task.kind === "sample" ? "random search" : topic.title}: ${reason}`];
}

/** "Safety holds" would otherwise seem to include the invariants that the cited search never tested. */
function noteVacuousInvariants({ kind, evidence: [cited], results }: Topic): string[] {
  if (cited?.verdict !== "holds") return [];

  const vacuous = results.filter(
    ({ taskId, verdict }) => taskId === cited.taskId && verdict === "vacuous",
  );
  if (vacuous.length === 0) return [];

  const note = `no state exercises ${formatList(vacuous.map(({ property }) => property))}`;
  return [kind === "everydayFaults" ? `${note} if ${cited.scope}` : note];
}

/** The everyday faults share one line of the table, which only counts those that stayed undecided. */
function noteUndecidedFaults(topic: Topic): string[] {
  if (!survivesFaults(topic)) return [];

  const undecided = topic.results.filter(({ verdict, basis }) => verdict === "unknown" && basis);
  return [...groupToMap(undecided, explainUndecidedFault)].map(([reason, alike]) => {
    const faults = uniq(alike.map(({ scope }) => `if ${scope}`));
    return `the check is undecided ${formatList(faults)}: ${reason}`;
  });
}

function explainUndecidedFault({ basis, reason }: TaskResult): string | undefined {
  if (basis?.kind === "sample")
    return "the module's invariants were tested only on some renumbered states";
  return basis?.isPartial ? "too many states" : reason;
}
