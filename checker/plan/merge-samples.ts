/** Combines the parts in which a sample was taken. */

import { sortBy, sumBy } from "es-toolkit";

import { groupToMap } from "../../traces/util/group.ts";
import { isSampledScope, type Finding } from "../methods/method.ts";
import type { MethodRun, Outcome, PlannedTask } from "./planned-task.ts";
import { isSharedWithBase } from "./verdict.ts";

/** The figures that give the size of a sample, apart from its states or steps. */
export const sampleCounts = ["executions", "differingSteps", "starts", "undecidedStarts"] as const;

/** Returns one outcome for each task. A sample then has a single run, unless it was skipped. */
export const mergeSamples = (outcomes: readonly Outcome[]): Outcome[] =>
  [...groupToMap(outcomes, ({ task }) => task.id).values()].map((parts) => {
    const { task } = parts[0]!;
    const runs = parts.flatMap((part) => part.runs);
    if (!isSampledScope(task.scope) || runs.length === 0) return parts[0]!;
    const skipped = parts.find((part) => part.skipped)?.skipped;
    return { task, runs: [mergeRuns(runs, task)], ...(skipped && { skipped }) };
  });

/** Adds up the sizes and the coverage, and keeps for each property the finding that says most. */
function mergeRuns(runs: readonly MethodRun[], { userSeed }: PlannedTask): MethodRun {
  const searches = runs.flatMap((run) => run.searches);
  const stopped = runs.find((run) => run.searches.some(({ stopReason }) => stopReason !== null));
  const total = { ...searches[0]!, stopReason: stopped?.searches[0]!.stopReason ?? null };
  if (userSeed !== undefined) total.seed = userSeed;
  for (const count of ["states", ...sampleCounts] as const)
    if (count in total) total[count] = sumBy(searches, (search) => search[count] ?? 0);

  const all = runs.flatMap((run) => run.findings);
  const selectBest = (findings: readonly Finding[]): Finding =>
    findings.find((finding) => finding.violation !== null && !isSharedWithBase(finding)) ??
    findings.find(({ violation }) => violation !== null) ??
    sortBy(findings, [
      ({ suspected }) => suspected === true,
      (finding) => stopped?.findings.includes(finding) === true,
      ({ notes = [] }) => notes.length > 0,
    ]).at(-1)!;
  const findings = [...groupToMap(all, ({ property }) => property).values()].map(selectBest);

  const records = runs.flatMap(({ coverage }) => coverage ?? []);
  const statements = records.reduce((union, record) => union | record.statements, 0n);
  const coverage = { statements, differs: records.some(({ differs }) => differs) };
  return { ...runs[0]!, findings, searches: [total], coverage: records[0] ? coverage : null };
}
