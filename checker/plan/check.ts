/**
 * Runs the plan of a check, several items at a time. The command line, the API, `quorate incident`
 * and sweep jobs all call {@link check}.
 */

import { intersection } from "es-toolkit";

import type { PropertyResult, SkipReason } from "../../traces/format/documents.ts";
import type { Limits } from "../explore/limits.ts";
import { isSampledScope } from "../methods/method.ts";
import { withPremises, type Property } from "../properties/properties.ts";
import { describeUnstarted, findBest, refutesSafety } from "./answer.ts";
import { answerItem, consultBase } from "./base.ts";
import { markAccepted } from "./expectations.ts";
import type { MethodRun, Outcome, Plan, PlannedTask } from "./plan-item.ts";
import { lastQuickRound, lastRound } from "./plan.ts";
import { buildCheckResult, listResults, type CheckResult } from "./results.ts";
import { hasExpectedVerdict, isSharedWithBase } from "./verdict.ts";

/** Calls `answerItem` on some thread. It is given one question at a time. */
export type TaskRunner = typeof answerItem;

/** The rest of the time is kept for the samples that follow the main questions. */
const mainShare = 0.9;

/** Returns the result of a check that has not begun, in which every property is unknown. */
export const buildUnstartedResult = (plan: Plan): CheckResult => new PlanState(plan).buildResult();

/**
 * Checks one variant. It neither prints nor writes files. If a limit is reached or the check is
 * interrupted, the undecided properties get the verdict "unknown".
 *
 * Only the answers before an item can make the check skip it, and they discard its answer even if
 * that came sooner. So the result is the one that a single runner would reach.
 *
 * @param plan - The result of `resolvePlan`.
 * @param onPartial - Receives the result that stands if the current methods never return.
 * @throws UsageError if a variant module or a user's property breaks its contract.
 */
export async function check(
  plan: Plan,
  limits: Limits,
  runners: readonly TaskRunner[] = [answerItem],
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

  /** Divides the time as if the items ran in batches, with one item for each runner. */
  function allotLimits(item: PlannedTask, { maxStates = Infinity } = item): Limits {
    const { setup, scope, scopeName, budgetClass } = item;
    const rivals = plan.filter((each) => each.budgetClass === budgetClass);
    const batches = Math.ceil(rivals.length / runners.length);
    const later = rivals.slice(rivals.indexOf(item) + 1).filter((each) => !state.isSkipped(each));
    // A sample is bounded by its steps, so it cannot starve a later item.
    const laterBatches = isSampledScope(scope) ? 0 : Math.floor(later.length / runners.length);
    const { progress } = limits;
    return budgets[budgetClass].allot(batches, laterBatches).with({
      label: `${setup.variant.name}, ${scopeName}`,
      progress: { ...progress, note: (text) => progress.note(state.describeStanding() + text) },
      maxStates: limits.portable.maxStates === Infinity ? maxStates : limits.portable.maxStates,
      isInterrupted: () => state.isSkipped(item) || limits.options.isInterrupted(),
    });
  }

  async function runItem(item: PlannedTask, runner: TaskRunner): Promise<void> {
    if (item.unlessHolds !== undefined)
      await Promise.all(plan.slice(0, plan.indexOf(item)).map((earlier) => started.get(earlier)!));
    const askBase = (question: PlannedTask) => runner(question, allotLimits(item, question));
    let runs: readonly MethodRun[] = [];
    for (let { properties } = item; properties.length > 0 && !state.isSkipped(item);) {
      const report = (later: readonly MethodRun[]) => update({ item, runs: [...runs, ...later] });
      const found = await runner({ ...item, properties }, allotLimits(item), report);
      report(found);
      if (state.isSkipped(item)) return;
      runs = [...runs, ...(await consultBase(item, found, askBase))];
      report([]);
      properties = listPropertiesToResample({ item, runs }, properties);
    }
    state.finish(item);
    onPartial?.(state.buildResult());
  }

  /**
   * A thread must compile the code that it runs, and compute a module's transitions. So after the quick
   * rounds, the second one takes the samples, the first the rest, and any others the longest samples.
   */
  function selectNext(position: number): PlannedTask {
    const waiting = plan.filter((item) => !started.has(item));
    if (runners.length === 1 || waiting[0]!.round <= lastQuickRound) return waiting[0]!;
    const suits = ({ scope, round }: PlannedTask): boolean =>
      position < 2 ? (scope.kind === "sample") === (position === 1) : round === lastRound;
    return waiting.find((item) => suits(item) && !item.unlessHolds) ?? waiting[0]!;
  }

  async function answerRemaining(runner: TaskRunner, position: number): Promise<void> {
    while (started.size < plan.length) {
      const item = selectNext(position);
      const answer = runItem(item, runner).catch((error: unknown) => state.abort(item, error));
      started.set(item, answer);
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
  markAccepted(listResults(outcome), outcome.item.accepted);

/** A random search ends at a violation. If the check goes on, it is taken again for the other properties. */
function listPropertiesToResample(outcome: Outcome, sampled: readonly Property[]): Property[] {
  const violated = sampled.filter((each) => findBest(each, outcome.runs)?.finding.violation);
  if (outcome.item.scope.kind !== "sample" || violated.length === 0) return [];
  if (listFinalViolations(listJudgedResults(outcome)).length > 0) return [];
  return sampled.filter((each) => intersection(withPremises([each]), violated).length === 0);
}

/** The outcomes of a plan so far, and the items that they make the check skip. */
class PlanState {
  readonly #outcomes = new Map<PlannedTask, Outcome>();
  readonly #finished = new Map<PlannedTask, readonly PropertyResult[]>();
  readonly #errors = new Map<PlannedTask, unknown>();
  readonly #skipped = new Map<PlannedTask, SkipReason>();

  constructor(readonly plan: Plan) {
    for (const item of plan) this.update({ item, runs: describeUnstarted(item) });
    this.#findSkippedItems();
  }

  isSkipped(item: PlannedTask): boolean {
    return this.#skipped.has(item);
  }

  /** Says what is known so far, at the start of a line of progress. */
  describeStanding(): string {
    const results = [...this.#finished.values()].flat();
    if (results.some(isFailure)) return "[fails; Ctrl-C shows how] ";
    if (results.some(({ verdict }) => verdict === "violated")) return "[violated, as expected] ";
    const isQuickPartOver = this.plan.every(
      (item) => item.round > lastQuickRound || this.#finished.has(item) || this.isSkipped(item),
    );
    return this.plan[0]!.isAboutChange && isQuickPartOver ? "[quick part: no violation] " : "";
  }

  update(outcome: Outcome): void {
    this.#outcomes.set(outcome.item, outcome);
  }

  finish(item: PlannedTask): void {
    this.#finished.set(item, listJudgedResults(this.#outcomes.get(item)!));
    this.#findSkippedItems();
  }

  abort(item: PlannedTask, error: unknown): void {
    this.#errors.set(item, error);
    this.#findSkippedItems();
  }

  throwFirstError(): void {
    const item = this.plan.find((item) => this.#errors.has(item) && !this.isSkipped(item));
    if (item !== undefined) throw this.#errors.get(item);
  }

  buildResult(): CheckResult {
    return buildCheckResult(
      this.plan.map((item) => {
        const skipped = this.#skipped.get(item);
        return skipped === undefined ? this.#outcomes.get(item)! : { item, runs: [], skipped };
      }),
    );
  }

  #findSkippedItems(): void {
    const [proved, settled] = [new Set<string | undefined>(), new Set<string>()];
    const found = new Set<PlannedTask["isCanceledBy"]>();
    for (const item of this.plan) {
      const { id, isCanceledBy, properties, unlessHolds, accepted = [], skipped } = item;
      if (skipped !== undefined) this.#skipped.set(item, skipped);
      else if (proved.has(unlessHolds)) this.#skipped.set(item, "proved");
      else if (found.has(isCanceledBy)) this.#skipped.set(item, "stopped");
      else if (properties.every(({ name }) => settled.has(name)))
        this.#skipped.set(item, "violatedElsewhere");
      if (this.isSkipped(item)) continue;

      if (this.#errors.has(item)) found.add("anyViolation").add("unsafety");
      const results = this.#finished.get(item);
      if (results === undefined) continue;
      if (results.every(({ verdict }) => verdict === "holds")) proved.add(id);
      for (const { property, verdict } of results.filter((each) => !isSharedWithBase(each)))
        if (verdict === "violated" && accepted.includes(property)) settled.add(property);
      if (listFinalViolations(results).length === 0) continue;
      found.add("anyViolation");
      if (refutesSafety(item, this.#outcomes.get(item)!.runs)) found.add("unsafety");
    }
  }
}
