/**
 * Turns the outcomes of a plan into the verdict of the check. The exit code and every format get it
 * from {@link decideVerdict}, so they cannot disagree. README.md has the rules as a table.
 */

import { sortBy, uniq } from "es-toolkit";

import type {
  CheckReport,
  PropertyResult,
  SkipReason,
  Verdict,
} from "../../traces/format/documents.ts";
import { isSampledScope, type MethodRun } from "../methods/method.ts";
import type { Finding } from "../methods/finding.ts";
import {
  findInvariant,
  findProperty,
  rankByHarm,
  safetyProperties,
  visibleHarms,
} from "../properties/properties.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import type { PlannedTask } from "./planned-task.ts";
import { allowsPass } from "../methods/reasons.ts";

export const exitCodes = { pass: 0, fail: 1, unknown: 3 } as const;

/** Returns the verdict, and the result that best explains why it is not "pass". */
export function decideVerdict<T extends PropertyResult>(
  results: readonly T[],
): { verdict: CheckReport["verdict"]; culprit: T | undefined } {
  const [culprit] = sortByImportance(listUnexpectedResults(results));
  if (culprit === undefined) return { verdict: "pass", culprit };
  return { verdict: isInconclusiveVerdict(culprit.verdict) ? "unknown" : "fail", culprit };
}

/** For each reason to skip a task: its wording, and whether the check can pass all the same. */
export const skipRules: Readonly<
  Record<SkipReason, (task: PlannedTask) => { reason: string; mayPass: boolean }>
> = {
  stopped: () => ({ reason: "the check stopped at an earlier violation", mayPass: false }),
  violatedElsewhere: () => ({ reason: "the expected violation was already found", mayPass: true }),
  proved: () => ({ reason: "a proof has made it unnecessary", mayPass: true }),
  quick: () => ({ reason: "the check was quick", mayPass: true }),
  tooLarge: () => ({ reason: "slow with a delay; name it in --property", mayPass: true }),
  untimed: () => ({
    reason: "it needs a bound on the delay and on the clock skew",
    mayPass: true,
  }),
  unfair: ({ scopeName, setup: { scenario, searchConfig } }) => ({
    reason:
      `a timeout of ${scenario.electionTick} ticks is too short for etcd itself` +
      (searchConfig.network.delay === "sync" ? "" : ` if ${scopeName}`),
    mayPass: true,
  }),
  zeroBudget: ({ lackedBudget }) => ({
    reason: `--${lackedBudget} 0 omits the searches that need ${lackedBudget}`,
    mayPass: true,
  }),
  // A design may rule out the incident's start. But any cluster gets to those of the everyday faults,
  // and an empty sample has examined nothing.
  excluded: (task) => {
    const { setup, role, scope } = task;
    const isSample = isSampledScope(scope);
    return {
      reason: isSample
        ? `the module excludes every ${scope.kind === "starts" ? "generated" : "random"} start`
        : `the module excludes the start of ${setup.scenario.name}` +
          (isEverydayFault(task) ? "; allowsStart must allow a healthy cluster of three" : ""),
      mayPass: role !== "asked" && !isSample && scope.kind !== "trace" && !isEverydayFault(task),
    };
  },
  cannotHost: ({ setup, role, scope }) => ({
    reason: `${setup.scenario.name} cannot host this module`,
    mayPass: role !== "asked" && scope.kind !== "trace",
  }),
};

/** Tests whether a check can pass although `run` has left a property undecided. */
export function mayStayUndecided(
  { mayGiveUp, role, setup }: PlannedTask,
  finding: Finding,
  run: MethodRun,
): boolean {
  if (mayGiveUp === undefined || finding.verdict !== "unknown") return false;
  // A design may refuse a change that the check has planned. Its endless repetition then stops time.
  const mayRefuse = role === "added" && setup.scenario.steps !== undefined;
  const reasons = finding.reasons.filter(({ kind }) => !mayRefuse || kind !== "timelessCycle");
  if (!reasons.every(allowsPass)) return false;
  if (mayGiveUp.on?.includes(finding.property.name) === false) return false;
  return run.searches.every(
    ({ stopReason }) => stopReason === null || mayGiveUp.at.includes(stopReason),
  );
}

/** Tests whether the base has a violation too. It still fails the check, but comes after the others. */
export const isSharedWithBase = ({ base }: Pick<PropertyResult, "base">): boolean =>
  base?.verdict === "violated";

/**
 * Returns whether a verdict is the expected one. A property without an explicit expectation is
 * expected to hold, or to be estimated. A safety invariant may also be vacuous in a scenario,
 * because few scenarios exercise every invariant.
 */
export function hasExpectedVerdict(result: PropertyResult): boolean {
  const { verdict, expected } = result;
  if (expected !== undefined) return verdict === expected;
  if (verdict === "estimated" || (verdict === "unknown" && result.optional)) return true;
  return verdict === "holds" || (verdict === "vacuous" && mayBeVacuous(result));
}

const mayBeVacuous = (result: PropertyResult): boolean =>
  isSafetyResult(result) && !isVacuousOnAnyNetwork(result);

/** Tests whether no execution at all exercises a property, as when no entry is ever committed. */
const isVacuousOnAnyNetwork = ({ verdict, method }: Pick<PropertyResult, "verdict" | "method">) =>
  verdict === "vacuous" && method === "term-by-term";

/** Tests whether a search that the check has added never exercises a module's own invariant. */
export const isVacuousClaim = ({ verdict, role, property }: PropertyResult): boolean =>
  verdict === "vacuous" && role === "added" && findProperty(property) === null;

/** Returns whether a result is about one of the built-in safety invariants. */
export const isSafetyResult = ({ property }: PropertyResult): boolean =>
  findInvariant(property)?.kind === "safety";

/** Returns whether a verdict neither verifies nor refutes its property. */
export const isInconclusiveVerdict = (verdict: Verdict): boolean =>
  verdict === "unknown" || verdict === "vacuous";

/**
 * Returns the results that make a check fail: those without their expected verdict, and all results
 * of a variant for which every property is vacuous and none has an explicit expectation. A violation
 * stands for the tasks that it has stopped.
 */
export function listUnexpectedResults<T extends PropertyResult>(results: readonly T[]): T[] {
  const hasChecked = (variant: string): boolean =>
    results.some(
      (result) =>
        result.variant === variant &&
        !result.optional &&
        (result.verdict !== "vacuous" || result.expected !== undefined),
    );
  // Few scenarios exercise every invariant of a module, but one must, unless a quick check omits it.
  const mayHoldElsewhere = (result: PropertyResult): boolean =>
    isVacuousClaim(result) &&
    result.expected === undefined &&
    results.some(
      ({ variant, property, verdict, notChecked }) =>
        variant === result.variant &&
        property === result.property &&
        (verdict === "holds" || notChecked === "quick"),
    );
  const unexpected = results
    .filter((result) => !mayHoldElsewhere(result))
    .filter(
      (result) => !hasExpectedVerdict(result) || !(result.optional ?? hasChecked(result.variant)),
    );
  const hasFailed = (variant: string): boolean =>
    unexpected.some((result) => result.variant === variant && result.verdict === "violated");
  return unexpected.filter(
    ({ variant, notChecked }) => notChecked !== "stopped" || !hasFailed(variant),
  );
}

/** Harm that a client can see comes before a broken internal rule, and a cause before its effects. */
const propertiesByImportance = uniq([
  ...sortBy([...visibleHarms, ...safetyProperties], [rankByHarm]).map(({ name }) => name),
  ...["EventuallyRecovers", "EventuallyStableLeader"],
]).reverse();

export const sortByImportance = <T extends PropertyResult>(results: readonly T[]): T[] =>
  sortBy(results, [
    ({ verdict }) => isInconclusiveVerdict(verdict),
    ({ verdict }) => verdict !== "violated",
    isSharedWithBase,
    ({ suspected }) => !suspected,
    ({ basis }) => !basis?.states,
    ({ property }) => -propertiesByImportance.indexOf(property),
  ]);
