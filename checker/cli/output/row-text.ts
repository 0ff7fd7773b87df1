/** Words what a check has found about one property or group: its verdict, its basis and its caveats. */

import { compact, partition, uniq, uniqBy } from "es-toolkit";

import { isSampledScope } from "#checker/methods/scopes.ts";
import {
  findStopReason,
  isLeftToFullCheck,
  type SummaryRow,
  type TaskResult,
  type VariantSummary,
} from "#checker/plan/summary.ts";
import { isVacuousClaim } from "#checker/plan/verdict.ts";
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

export const hasEvidence = ({ evidence }: SummaryRow): boolean => evidence.length > 0;

/** Says what was planned and left out, with one entry for each reason that the first line does not give. */
export function listOmissions({ name: variant, rows, results, culprit }: VariantSummary) {
  const isOmitted = ({ isStopped, notChecked, basis, reason }: TaskResult) =>
    !isStopped && (notChecked ? reason !== culprit?.reason : basis?.missesChange);
  function describe(some: readonly SummaryRow[], opening: string): string[] {
    const omitted = some.flatMap(({ title, results }) =>
      results.filter(isOmitted).map((each) => ({ ...each, title })),
    );
    return [...groupToMap(omitted, (each) => describeEvidence(each))].map(
      ([reason, group]) =>
        `${opening}${formatList(uniq(group.map(({ title }) => title)))}: ${reason}`,
    );
  }
  const open = rows.filter(({ evidence }) => evidence[0]?.verdict !== "violated");
  const [answered, unanswered] = partition(open, hasEvidence);
  const texts = [...describe(unanswered, ""), ...describe(answered, "further searches for ")];
  const quick = results.find(isLeftToFullCheck)?.reason;
  return compact([...texts, quick]).map((text) => ({ variant, text }));
}

/** Tests whether a row has everyday faults, and none of them keeps the check from passing. */
export const survivesFaults = ({ topic, results }: SummaryRow): boolean =>
  topic === "everydayFaults" &&
  results.every((each) => each.optional ?? (each.verdict === "holds" || isVacuousClaim(each)));

export const selectShown = (row: SummaryRow): readonly TaskResult[] =>
  survivesFaults(row) ? [] : row.evidence;

/** Returns the verdict of a row, and what that rests on: one phrase for each search. */
export function describeRow(row: SummaryRow): VerdictCell & { bases: string[] } {
  if (survivesFaults(row)) return describeEverydayFaults(row);
  const [first] = row.evidence as [TaskResult];
  const text = describeVerdict(first);
  // The samples that the check has added, and that found nothing, share one phrase.
  const samples = row.evidence.filter(({ optional, task }) => optional && isSampledScope(task!));
  const bases = row.evidence.flatMap((result) => {
    if (samples.indexOf(result) > 0) return [];
    const evidence = result === samples[0] ? describeSamples(samples) : describeEvidence(result);
    const own = describeVerdict(result);
    const isNamed = row.topic !== "property" && result.verdict === "violated";
    const isProved =
      result.verdict === "holds" && result.basis?.kind === "proof" && !result.assumes;
    let start = own === text || isProved ? "" : `${own} `;
    if (isNamed) start = `${result.property}, `;
    return [start + evidence, ...listQualifications(result), ...notePowerLosses(result)].join("; ");
  });
  return { ...toVerdictCell(first, text), bases };
}

function describeEverydayFaults({ results }: SummaryRow): ReturnType<typeof describeRow> {
  const count = (some: readonly TaskResult[]) => uniqBy(some, ({ taskId }) => taskId).length;
  const planned = results.filter(
    ({ notChecked }) => !["excluded", "zeroBudget", "noQuorum"].some((each) => each === notChecked),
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

/** Lists the caveats of a row. */
export function listNotes(row: SummaryRow, culprit: TaskResult | undefined, report: CheckReport) {
  const { variant, taskId, verdict, scope } = row.evidence[0]!;
  // A limit ends many searches at once, and the first line says so for all of them.
  const getCause = (result: TaskResult) => findStopReason(result, report) ?? result.reason;
  const texts = selectShown(row).flatMap((result) => {
    const { reason, notes = [], task, optional, suspected } = result;
    if (suspected || (row.topic === "everydayFaults" && result.verdict === "violated")) return [];
    if (result.verdict !== "unknown" || result === culprit) return notes;
    if (culprit?.verdict === "unknown" && getCause(result) === getCause(culprit)) return [];
    // Why a proof has failed is for --verbose, and a sample is not expected to decide anything.
    if (optional && task?.kind !== "scenario" && task?.kind !== "latency") return [];
    // The rows of one sample share their reason, which then appears once.
    return [`${task?.kind === "sample" ? "sample" : row.title}: ${reason}`];
  });
  texts.push(...row.evidence.flatMap(({ task }) => task?.notes ?? []));
  const vacuous = row.results.filter(
    (each) => each.taskId === taskId && each.verdict === "vacuous",
  );
  if (verdict === "holds" && vacuous.length > 0) {
    const where = row.topic === "everydayFaults" ? ` if ${scope}` : "";
    texts.push(`no state exercises ${formatList(vacuous.map(({ property }) => property))}${where}`);
  }
  const open = row.results.filter((each) => survivesFaults(row) && isUndecided(each) && each.basis);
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
