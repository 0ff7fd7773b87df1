/**
 * Words the section "Note", which keeps a reader from reading too much into the table of results.
 * If the table says "Safety holds", for example, a note may add:
 *
 *     Note     No state exercises LeaderCompleteness.
 *
 * A "topic" is one line of that table. The "culprit" is the result that the headline describes.
 */

import { uniq } from "es-toolkit";

import { isOptional } from "#checker/plan/status.ts";
import type { Topic, VariantSummary } from "#checker/plan/summary.ts";
import { findStopReason, type SearchedResult, type TaskResult } from "#checker/plan/task-result.ts";
import type { CheckReport } from "#checker/reports/check-schema.ts";
import { formatList } from "#traces/util/format.ts";
import { hasEvidence, selectShown } from "./citations.ts";
import { explainUndecidedFaults, survivesFaults } from "./everyday-faults-text.ts";
import type { Remark } from "./rows.ts";

export function listNotes(variant: VariantSummary, report: CheckReport): Remark[] {
  const { name, topics, culprit } = variant;
  const texts: string[] = [];

  for (const topic of topics.filter(hasEvidence)) {
    for (const result of selectShown(topic).filter(allowsNotes)) {
      const isExplained = result.verdict !== "unknown" || result === culprit;
      if (isExplained) texts.push(...(result.notes ?? []));
      else if (wasExpectedToDecide(result) && !sharesHeadlineReason(result, culprit, report))
        texts.push(explainUnknown(result, topic));
    }

    texts.push(...topic.evidence.flatMap(({ task }) => task.notes));
    texts.push(...noteUntestedInvariants(topic));
    if (survivesFaults(topic)) texts.push(...explainUndecidedFaults(topic));
  }
  return uniq(texts).map((text) => ({ row: name, text }));
}

/** The details of a suspected violation, or of a failed everyday fault, appear only with --verbose. */
function allowsNotes({ status, task }: SearchedResult): boolean {
  const isFailedFault = task.kind === "everydayFault" && status.kind === "violated";
  return status.kind !== "suspected" && !isFailedFault;
}

/**
 * Tests whether a reader would wonder why a result is unknown. A random search can never show that a
 * property holds, and an optional proof is often inconclusive, so neither needs an explanation.
 */
function wasExpectedToDecide(result: SearchedResult): boolean {
  const isAboutScenario = result.task.kind === "scenario" || result.task.kind === "latency";
  return isAboutScenario || !isOptional(result);
}

/** A limit such as --max-seconds ends many searches at once. The headline says so for all of them. */
function sharesHeadlineReason(
  result: TaskResult,
  culprit: TaskResult | undefined,
  report: CheckReport,
): boolean {
  if (culprit?.verdict !== "unknown") return false;

  const findReason = (each: TaskResult) => findStopReason(each, report) ?? each.reason;
  return findReason(result) === findReason(culprit);
}

function explainUnknown({ task, reason }: SearchedResult, { title }: Topic): string {
  // One random search serves several topics. Naming the search merges their notes into one.
  const subject = task.kind === "sample" ? "random search" : title;
  return `${subject}: ${reason}`;
}

/** "Safety holds" would otherwise seem to include the invariants that the cited search never tested. */
function noteUntestedInvariants({ kind, evidence, results }: Topic): string[] {
  const [cited] = evidence;
  if (cited?.verdict !== "holds") return [];

  const untested = results
    .filter(({ taskId, verdict }) => taskId === cited.taskId && verdict === "vacuous")
    .map(({ property }) => property);
  if (untested.length === 0) return [];

  const note = `no state exercises ${formatList(untested)}`;
  return [kind === "everydayFaults" ? `${note} if ${cited.scope}` : note];
}
