/**
 * Asks what the base of a custom variant does. The answer is a remark in the report, and tells the check
 * whether to go on looking for a bug of the variant itself. It never affects a verdict.
 */

import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { PropertyResult } from "../../traces/format/documents.ts";
import { pickDefined } from "../../traces/format/options.ts";
import type { Limits } from "../explore/limits.ts";
import { isViolated, type Finding } from "../methods/finding.ts";
import { presupposesStableLeader, type Property, withPremises } from "../properties/properties.ts";
import { answerTask } from "./answer.ts";
import { resolveModelOptions } from "./options/setup.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import type { PlannedTask } from "./planned-task.ts";
import { planAlone } from "./plan.ts";
import { askAboutTrace, askInScenario, maxAddedStates } from "./tasks.ts";
import { listResults } from "./results.ts";
import { isSharedWithBase } from "./verdict.ts";
import type { MethodRun } from "../methods/method.ts";

/**
 * Answers a task on this thread. A method that can go on after a violation learns which ones the
 * user expects, and which ones the base has too, so that those do not hide any other.
 */
export const answerWithBase: typeof answerTask = (task, limits, onPartial) => {
  async function rankViolation(finding: Finding): Promise<number> {
    const answer = (ofBase: PlannedTask) => answerTask(ofBase, limitTo(ofBase, limits));
    const answers = await askBase(task, [finding], answer);
    const isShared = isSharedWithBase(addRemark(finding, answers));
    return (isShared ? 2 : 0) + (task.accepted?.includes(finding.property.name) ? 1 : 0);
  }
  return answerTask({ ...task, rankViolation }, limits, onPartial);
};

const limitTo = ({ maxStates = Infinity }: PlannedTask, limits: Limits): Limits =>
  limits.with({ maxStates: Math.min(maxStates, limits.portable.maxStates) });

/** Returns the runs of a task, with the base's answer in each finding for which it was asked. */
export async function consultBase(
  task: PlannedTask,
  runs: readonly MethodRun[],
  answer: (task: PlannedTask) => Promise<MethodRun[]>,
): Promise<MethodRun[]> {
  const findings = runs.flatMap((run) => run.findings);
  const answers = await askBase(task, findings, answer);
  const annotate = (finding: Finding): Finding =>
    !isViolated(finding) && task.role === "added" ? finding : addRemark(finding, answers);
  return runs.map((run) => ({ ...run, findings: run.findings.map(annotate) }));
}

async function askBase(
  task: PlannedTask,
  findings: readonly Finding[],
  answer: (task: PlannedTask) => Promise<MethodRun[]>,
): Promise<PropertyResult[]> {
  const answers: PropertyResult[] = [];
  const isRefuted = ({ name }: Property) =>
    answers.some(({ property, verdict }) => property === name && verdict === "violated");
  for (const ofBase of task.checkKind === "customVariant" ? listTasks(task, findings) : [])
    if (!ofBase.properties.every(isRefuted))
      answers.push(...listResults(ofBase, await answer(ofBase)));
  return answers;
}

function addRemark(finding: Finding, answers: readonly PropertyResult[]): Finding {
  const theirs = answers.findLast(({ property }) => property === finding.property.name);
  if (theirs === undefined) return finding;
  // A base that never gets a stable leader says nothing about what happens under one.
  const isUnrelated = theirs.cause !== undefined && presupposesStableLeader(finding.property);
  if (isViolated(finding) && isUnrelated) return finding;
  const { variant, verdict } = theirs;
  return { ...finding, base: { variant, verdict, ...pickDefined(theirs, ["worst"]) } };
}

/** The stale reads of the releases that have any are found within 2,500 states. */
const maxReadStates = 5_000;

/**
 * The base gets the same task about progress in a scenario, and each other counterexample. Some
 * releases serve stale reads, and may need other actions for one, so their reads are also searched.
 * It never claimed a module's own invariants.
 */
function listTasks(task: PlannedTask, findings: readonly Finding[]): PlannedTask[] {
  const variant = task.setup.variant.base!;
  const violations = findings.filter(isViolated).filter(({ property }) => property.kind !== "user");
  const { askedSetup, properties } = task;
  const isCompared = askedSetup !== undefined && (violations.length > 0 || !isEverydayFault(task));
  const compared = isCompared
    ? withPremises(properties.filter(({ kind }) => kind !== "safety" && kind !== "user"))
    : [];
  const tasks = violations
    .filter(({ property }) => !compared.includes(property))
    .flatMap(({ trace, property }) => [
      { ...askAboutTrace(trace, variant, property), maxStates: maxAddedStates },
      ...(property.kind === "reads" ? [askAboutReads(variant, property)] : []),
    ])
    .map(planAlone);
  if (compared.length === 0) return tasks;
  const { setup } = askInScenario({ ...askedSetup!, variant }, compared);
  return [planAlone({ ...task, setup, properties: compared }), ...tasks];
}

const askAboutReads = (variant: RaftVariant, property: Property) => ({
  ...askInScenario(resolveModelOptions(variant, {}, "reads"), [property]),
  maxStates: maxReadStates,
});
