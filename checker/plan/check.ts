/**
 * Runs the plan of a check, several tasks at a time. The command line, the API, `quorate incident`
 * and sweep jobs all call {@link check}.
 */

import { intersection } from "es-toolkit";

import type { PropertyResult, SkipReason } from "../../traces/format/documents.ts";
import type { Limits } from "../explore/limits.ts";
import { isSampledScope } from "../methods/method.ts";
import { withPremises, type Property } from "../properties/properties.ts";
import { describeUnstarted, findBest, refutesSafety } from "./answer.ts";
import { answerWithBase, consultBase } from "./base.ts";
import { markAccepted } from "./expectations.ts";
import type { MethodRun, Outcome, Plan, PlannedTask } from "./planned-task.ts";
import { lastQuickStage, lastRound } from "./plan.ts";
import { buildCheckResult, listResults, type CheckResult } from "./results.ts";
import { hasExpectedVerdict, isSharedWithBase } from "./verdict.ts";

/** Calls `answerWithBase` on some thread. It is given one task at a time. */
export type TaskRunner = typeof answerWithBase;

/** The rest of the time is kept for the samples that follow the main tasks. */
const mainShare = 0.9;

/** Returns the result of a check that has not begun, in which every property is unknown. */
export const buildUnstartedResult = (plan: Plan): CheckResult => new PlanState(plan).buildResult();

/**
 * Checks one variant. It neither prints nor writes files. If a limit is reached or the check is
 * interrupted, the undecided properties get the verdict "unknown".
 *
 * Only the answers before a task can make the check skip it, and they discard its answer even if
 * that came sooner. So the result is the one that a single runner would reach.
 *
 * @param plan - The result of `resolvePlan`.
 * @param onPartial - Receives the result that stands if the current methods never return.
 * @throws UsageError if a variant module or a user's property breaks its contract.
 */
export async function check(
  plan: Plan,
  limits: Limits,
  runners: readonly TaskRunner[] = [answerWithBase],
  onPartial?: (result: CheckResult) => void,
): Promise<CheckResult> {
  const state = new PlanState(plan);
  const started = new Map<PlannedTask, Promise<void>>();
  const hasRest = plan.some(({ budgetClass }) => budgetClass === "rest");
  const budgets = { main: limits.share(hasRest ? mainShare : 1), rest: limits };

  function update(outcome: Outcome): void {
    state.update(outcome);
    onPartial?.(state.buildResult());
  }

  /** Divides the time as if the tasks ran in batches, with one task for each runner. */
  function allotLimits(task: PlannedTask, { maxStates = Infinity } = task): Limits {
    const { setup, scope, scopeName, budgetClass } = task;
    const rivals = plan.filter((each) => each.budgetClass === budgetClass);
    const batches = Math.ceil(rivals.length / runners.length);
    const later = rivals.slice(rivals.indexOf(task) + 1).filter((each) => !state.isSkipped(each));
    // A sample is bounded by its steps, so it cannot starve a later task.
    const laterBatches = isSampledScope(scope) ? 0 : Math.floor(later.length / runners.length);
    const { progress } = limits;
    return budgets[budgetClass].allot(batches, laterBatches).with({
      label: `${setup.variant.name}, ${scopeName}`,
      progress: { ...progress, note: (text) => progress.note(state.describeStanding() + text) },
      maxStates: limits.portable.maxStates === Infinity ? maxStates : limits.portable.maxStates,
      isInterrupted: () => state.isSkipped(task) || limits.options.isInterrupted(),
    });
  }

  async function runItem(task: PlannedTask, runner: TaskRunner): Promise<void> {
    if (task.unlessHolds !== undefined)
      await Promise.all(plan.slice(0, plan.indexOf(task)).map((earlier) => started.get(earlier)!));
    const askBase = (ofBase: PlannedTask) => runner(ofBase, allotLimits(task, ofBase));
    let runs: readonly MethodRun[] = [];
    for (let { properties } = task; properties.length > 0 && !state.isSkipped(task);) {
      const report = (later: readonly MethodRun[]) => update({ task, runs: [...runs, ...later] });
      const found = await runner({ ...task, properties }, allotLimits(task), report);
      report(found);
      if (state.isSkipped(task)) return;
      runs = [...runs, ...(await consultBase(task, found, askBase))];
      report([]);
      properties = listPropertiesToResample({ task, runs }, properties);
    }
    state.finish(task);
    onPartial?.(state.buildResult());
  }

  /**
   * A thread must compile the code that it runs, and compute a module's transitions. So after the quick
   * rounds, the second one takes the samples, the first the rest, and any others the longest samples.
   */
  function selectNext(position: number): PlannedTask {
    const waiting = plan.filter((task) => !started.has(task));
    if (runners.length === 1 || waiting[0]!.round <= lastQuickStage) return waiting[0]!;
    const suits = ({ scope, round }: PlannedTask): boolean =>
      position < 2 ? (scope.kind === "sample") === (position === 1) : round === lastRound;
    return waiting.find((task) => suits(task) && !task.unlessHolds) ?? waiting[0]!;
  }

  async function answerRemaining(runner: TaskRunner, position: number): Promise<void> {
    while (started.size < plan.length) {
      const task = selectNext(position);
      const answer = runItem(task, runner).catch((error: unknown) => state.abort(task, error));
      started.set(task, answer);
      await answer;
    }
  }

  await Promise.all(runners.map(answerRemaining));
  state.throwFirstError();
  return state.buildResult();
}

/**
 * Lists the violations after which a check does not go on. It goes on after one that the user expects,
 * and after one that the base has too, which must not hide a bug of the change itself.
 */
const listFinalViolations = (results: readonly PropertyResult[]): PropertyResult[] =>
  results.filter((result) => isFailure(result) && !isSharedWithBase(result));

const isFailure = (result: PropertyResult): boolean =>
  result.verdict === "violated" && !hasExpectedVerdict(result);

const listJudgedResults = (outcome: Outcome): PropertyResult[] =>
  markAccepted(listResults(outcome), outcome.task.accepted);

/** A random search ends at a violation. If the check goes on, it is taken again for the other properties. */
function listPropertiesToResample(outcome: Outcome, sampled: readonly Property[]): Property[] {
  const violated = sampled.filter((each) => findBest(each, outcome.runs)?.finding.violation);
  if (outcome.task.scope.kind !== "sample" || violated.length === 0) return [];
  if (listFinalViolations(listJudgedResults(outcome)).length > 0) return [];
  return sampled.filter((each) => intersection(withPremises([each]), violated).length === 0);
}

/** The outcomes of a plan so far, and the tasks that they make the check skip. */
class PlanState {
  readonly #outcomes = new Map<PlannedTask, Outcome>();
  readonly #finished = new Map<PlannedTask, readonly PropertyResult[]>();
  readonly #errors = new Map<PlannedTask, unknown>();
  readonly #skipped = new Map<PlannedTask, SkipReason>();

  constructor(readonly plan: Plan) {
    for (const task of plan) this.update({ task, runs: describeUnstarted(task) });
    this.#findSkippedItems();
  }

  isSkipped(task: PlannedTask): boolean {
    return this.#skipped.has(task);
  }

  /** Says what is known so far, at the start of a line of progress. */
  describeStanding(): string {
    const results = [...this.#finished.values()].flat();
    if (results.some(isFailure)) return "[fails; Ctrl-C shows how] ";
    if (results.some(({ verdict }) => verdict === "violated")) return "[violated, as expected] ";
    const isQuickPartOver = this.plan.every(
      (task) => task.round > lastQuickStage || this.#finished.has(task) || this.isSkipped(task),
    );
    return this.plan[0]!.isAboutChange && isQuickPartOver ? "[quick part: no violation] " : "";
  }

  update(outcome: Outcome): void {
    this.#outcomes.set(outcome.task, outcome);
  }

  finish(task: PlannedTask): void {
    this.#finished.set(task, listJudgedResults(this.#outcomes.get(task)!));
    this.#findSkippedItems();
  }

  abort(task: PlannedTask, error: unknown): void {
    this.#errors.set(task, error);
    this.#findSkippedItems();
  }

  throwFirstError(): void {
    const task = this.plan.find((task) => this.#errors.has(task) && !this.isSkipped(task));
    if (task !== undefined) throw this.#errors.get(task);
  }

  buildResult(): CheckResult {
    return buildCheckResult(
      this.plan.map((task) => {
        const skipped = this.#skipped.get(task);
        return skipped === undefined ? this.#outcomes.get(task)! : { task, runs: [], skipped };
      }),
    );
  }

  #findSkippedItems(): void {
    const [proved, settled] = [new Set<string | undefined>(), new Set<string>()];
    const found = new Set<PlannedTask["isCanceledBy"]>();
    for (const task of this.plan) {
      const { id, isCanceledBy, properties, unlessHolds, accepted = [], skipped } = task;
      if (skipped !== undefined) this.#skipped.set(task, skipped);
      else if (proved.has(unlessHolds)) this.#skipped.set(task, "proved");
      else if (found.has(isCanceledBy)) this.#skipped.set(task, "stopped");
      else if (properties.every(({ name }) => settled.has(name)))
        this.#skipped.set(task, "violatedElsewhere");
      if (this.isSkipped(task)) continue;

      if (this.#errors.has(task)) found.add("anyViolation").add("unsafety");
      const results = this.#finished.get(task);
      if (results === undefined) continue;
      if (results.every(({ verdict }) => verdict === "holds")) proved.add(id);
      for (const { property, verdict } of results.filter((each) => !isSharedWithBase(each)))
        if (verdict === "violated" && accepted.includes(property)) settled.add(property);
      if (listFinalViolations(results).length === 0) continue;
      found.add("anyViolation");
      if (refutesSafety(task, this.#outcomes.get(task)!.runs)) found.add("unsafety");
    }
  }
}
