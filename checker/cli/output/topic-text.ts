/** Words what a check has found about one property or group: its verdict, its basis and its caveats. */

import { compact, partition, uniq, uniqBy } from "es-toolkit";

import { isSampledScope } from "#checker/methods/scopes.ts";
import { isOptional, wasLeftOut } from "#checker/plan/status.ts";
import type { Topic, VariantSummary } from "#checker/plan/summary.ts";
import { findStopReason, type SearchedResult, type TaskResult } from "#checker/plan/task-result.ts";
import type { CheckReport } from "#checker/reports/check.ts";
import { formatList, wrapText } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import {
  describeEvidence,
  describeSamples,
  describeVerdict,
  listQualifications,
  notePowerLosses,
  toVerdictCell,
} from "./result-text.ts";
import type { VerdictCell } from "./table.ts";

export const hasEvidence = ({ evidence }: Topic): boolean => evidence.length > 0;

/** Says what was planned and left out, with one entry for each reason that the first line does not give. */
export function listOmissions({ name: variant, topics, results, culprit }: VariantSummary) {
  function isOmitted({ isStopped, status, reason }: TaskResult): boolean {
    if (isStopped) return false;
    return status.kind === "notChecked"
      ? reason !== culprit?.reason
      : status.kind === "missedChange";
  }
  function describe(some: readonly Topic[], opening: string): string[] {
    const omitted = some.flatMap(({ title, results }) =>
      results.filter(isOmitted).map((each) => ({ ...each, title })),
    );
    return [...groupToMap(omitted, (each) => describeEvidence(each))].map(
      ([reason, group]) =>
        `${opening}${formatList(uniq(group.map(({ title }) => title)))}: ${reason}`,
    );
  }
  const open = topics.filter(({ evidence }) => evidence[0]?.verdict !== "violated");
  const [answered, unanswered] = partition(open, hasEvidence);
  const texts = [...describe(unanswered, ""), ...describe(answered, "further searches for ")];
  const quick = results.find((result) => wasLeftOut(result, "quick"))?.reason;
  return compact([...texts, quick]).map((text) => ({ variant, text }));
}

/** Tests whether a topic has everyday faults, and none of them keeps the check from passing. */
export const survivesFaults = ({ kind, results }: Topic): boolean =>
  kind === "everydayFaults" &&
  results.every((each) => isOptional(each) || each.verdict === "holds" || isLeftToOtherTasks(each));

/** A module's invariant need not be exercised by every everyday fault. */
const isLeftToOtherTasks = ({ status }: TaskResult): boolean =>
  status.kind === "vacuous" && status.excusedBy === "sameProperty";

export const selectShown = (topic: Topic): readonly SearchedResult[] =>
  survivesFaults(topic) ? [] : topic.evidence;

/** Returns the verdict of a topic, and what that rests on: one phrase for each search. */
export function describeTopic(topic: Topic): VerdictCell & { bases: string[] } {
  if (survivesFaults(topic)) return describeEverydayFaults(topic);
  const [first] = topic.evidence as [SearchedResult];
  const text = describeVerdict(first);
  // The samples that the check has added, and that found nothing, share one phrase.
  const samples = topic.evidence.filter(isFruitlessSample);
  const bases = topic.evidence.flatMap((result) => {
    if (samples.indexOf(result) > 0) return [];
    const evidence = result === samples[0] ? describeSamples(samples) : describeEvidence(result);
    const own = describeVerdict(result);
    const isNamed = topic.kind !== "property" && result.verdict === "violated";
    const isProved = result.verdict === "holds" && result.basis.kind === "proof" && !result.assumes;
    let start = own === text || isProved ? "" : `${own} `;
    if (isNamed) start = `${result.property}, `;
    return [start + evidence, ...listQualifications(result), ...notePowerLosses(result)].join("; ");
  });
  return { ...toVerdictCell(first, text), bases };
}

export const isFruitlessSample = ({ status, task }: SearchedResult): boolean =>
  status.kind === "noneFound" && isSampledScope(task);

function describeEverydayFaults({ results }: Topic): ReturnType<typeof describeTopic> {
  const count = (some: readonly TaskResult[]) => uniqBy(some, ({ taskId }) => taskId).length;
  const planned = results.filter(
    (result) => !wasLeftOut(result, "excluded", "zeroBudget", "noQuorum"),
  );
  const [all, open] = [count(planned), count(planned.filter(isCutShort))];
  if (open === all) return { text: "not decided", bases: [`in ${all} searches of 2 or 3 members`] };
  const searches = `${all} exhaustive ${all === 1 ? "search" : "searches"} of 2 or 3 members`;
  const scope = `in ${open > 0 ? `${all - open} of ` : ""}${searches}`;
  const bases = [[scope, ...uniq(planned.flatMap(notePowerLosses))].join("; ")];
  if (planned.some(isUndecided)) return { text: "none found", bases };
  const mark = results.some(({ assumes }) => assumes) ? "*" : "";
  return { text: `holds${mark}`, verdict: "holds", bases };
}

const isUndecided = ({ verdict }: TaskResult): boolean => verdict === "unknown";

/** A large everyday fault only samples a module's invariants, but its search is complete all the same. */
const isCutShort = (each: TaskResult): boolean =>
  isUndecided(each) && each.basis?.kind !== "sample";

/** Lists the caveats of a topic. */
export function listNotes(topic: Topic, culprit: TaskResult | undefined, report: CheckReport) {
  const { variant, taskId, verdict, scope } = topic.evidence[0]!;
  // A limit ends many searches at once, and the first line says so for all of them.
  const getCause = (result: TaskResult) => findStopReason(result, report) ?? result.reason;
  const texts = selectShown(topic).flatMap((result) => {
    const { reason, notes = [], task, status } = result;
    if (
      status.kind === "suspected" ||
      (topic.kind === "everydayFaults" && result.verdict === "violated")
    )
      return [];
    if (result.verdict !== "unknown" || result === culprit) return notes;
    if (culprit?.verdict === "unknown" && getCause(result) === getCause(culprit)) return [];
    // Why a proof has failed is for --verbose, and a sample is not expected to decide anything.
    if (isOptional(result) && task.kind !== "scenario" && task.kind !== "latency") return [];
    // The topics of one sample share their reason, which then appears once.
    return [`${task.kind === "sample" ? "sample" : topic.title}: ${reason}`];
  });
  texts.push(...topic.evidence.flatMap(({ task }) => task.notes));
  const vacuous = topic.results.filter(
    (each) => each.taskId === taskId && each.verdict === "vacuous",
  );
  if (verdict === "holds" && vacuous.length > 0) {
    const where = topic.kind === "everydayFaults" ? ` if ${scope}` : "";
    texts.push(`no state exercises ${formatList(vacuous.map(({ property }) => property))}${where}`);
  }
  const open = topic.results.filter(
    (each) => survivesFaults(topic) && isUndecided(each) && each.basis,
  );
  for (const [reason, group] of groupToMap(open, explainEverydayFault))
    texts.push(`undecided ${formatList(uniq(group.map((each) => `if ${each.scope}`)))}: ${reason}`);
  return texts.map((text) => ({ variant, text }));
}

function explainEverydayFault({ basis, reason }: TaskResult): string {
  if (basis!.kind === "sample")
    return "the module's invariants were tested only on some renumbered states";
  return basis!.isPartial ? "too many states" : reason!;
}

/** Formats a titled list at the end of a report. */
export const formatFooter = (title: string, entries: readonly string[]): string[] =>
  entries.flatMap((text, i) => wrapText(text, (i === 0 ? title : "").padEnd(8), " ".repeat(10)));
