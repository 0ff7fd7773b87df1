/**
 * Decides whether a rollout is to blame for a violation. The mixtures include the cluster of only old
 * members, so they have every bug of the old variant, and such a bug is the usual reason for a rollout.
 *
 * So each violation is followed by *controls*, which look for it in each variant alone:
 *
 *     the new one has it           FAIL, with the new variant's own counterexample
 *     the old one has it           it is *inherited*
 *     the old one is undecided     UNKNOWN, because more time might excuse it
 *     neither                      FAIL, and the mixture is to blame
 *
 * A search ends at its first violation, so an inherited one may hide others. The search is therefore repeated
 * without that property, which all other searches still check. An unsafe cluster can do anything afterwards,
 * so an inherited violation of safety leaves the answer UNKNOWN.
 */

import { compact, omit, union, without } from "es-toolkit";

import { findProperty } from "#checker/core/properties/properties.ts";
import { findProperties } from "#checker/options/property-files.ts";
import type { RaftVariant, Rollout } from "#model/cluster/variants.ts";
import type { Question } from "./question.ts";
import { isLivelock, isViolation, sortResults, type Result } from "./result.ts";
import { searchAlongTrace } from "./searches.ts";
import type { Executor, Task } from "./task.ts";

/** Answers the tasks of a rollout like `execute`, but says of each violation who is to blame. */
export const withControls =
  (execute: Executor, { variant, named, customProperties }: Question): Executor =>
  async (task, cancellation) => {
    const results = await execute(task, cancellation);
    if (!task.affectsAnswer) return results;
    // These would otherwise wait behind the whole suite, which a violation is about to cancel.
    const run = (next: Task) => execute({ ...next, isUrgent: true }, cancellation);
    const blamed = await assignBlame(task, results, variant.rollout!, run);

    // An excuse is no answer to `--max-rounds 2`, which the search that the user has asked for must decide.
    // The same goes for a property that the scenario lists.
    const asked = named.length > 0 ? named : (task.setup.scenario.properties ?? []);
    const isAsked = ({ property }: Result) =>
      task.endsAt === "unsafety" &&
      findProperties(asked, variant, customProperties).some(({ name }) => name === property);
    return blamed.map((result) =>
      result.cause === "inherited" && isAsked(result) ? { ...result, verdict: "unknown" } : result,
    );
  };

type Run = (task: Task) => Promise<Result[]>;
type Violation = Extract<Result, { verdict: "violated" }>;
type Controls = NonNullable<Result["controls"]>;

async function assignBlame(
  task: Task,
  results: readonly Result[],
  rollout: Rollout,
  run: Run,
): Promise<Result[]> {
  const violation = sortResults(results).find(isViolation);
  if (violation === undefined) return [...results];
  const controls = await runControls(task, violation, rollout, run);
  const [others, unviolated] = [
    without(results, violation),
    results.filter((each) => !isViolation(each)),
  ];
  const { property } = violation;
  const oldName = rollout.from.name;

  switch (decideBlame(controls)) {
    case "new":
      return [{ ...controls.new!, controls }, ...unviolated];
    case "mixture":
      return [{ ...violation, controls }, ...others];
    case "undecided": {
      const { cause, reason: why } = controls.old;
      const reason = `a counterexample to ${property} was found, but it is undecided whether ${oldName} has one alone, because ${why}`;
      const doubt = {
        reason,
        cause: cause === undefined || cause === "ended" ? "suspicion" : cause,
      } as const;
      return [{ ...violation, verdict: "unknown", ...doubt, controls }, ...unviolated];
    }
    case "old":
      break;
  }

  const reason = `${oldName} violates ${violation.trace.claim.property} by itself`;
  if (isAboutInvariant(violation)) {
    const doubt = { cause: "inherited", reason: `${reason}, which ends the search` } as const;
    const unknown = { ...violation, verdict: "unknown", ...doubt, controls } as const;
    return [unknown, ...(await assignBlame(task, others, rollout, run))];
  }

  const { excused, rest } = excuse(task, violation);
  const { trace, start, worstCase, ...searched } = violation;
  const inherited = {
    ...searched,
    verdict: "not checked",
    cause: "inherited",
    reason,
    controls,
  } as const;
  const later = rest.properties.length === 0 ? [] : await run(rest);
  return [
    ...excused.map((name) => ({ ...inherited, property: name })),
    ...(await assignBlame(rest, later, rollout, run)),
  ];
}

async function runControls(
  task: Task,
  violation: Violation,
  { from, to }: Rollout,
  run: Run,
): Promise<Controls> {
  const old = await searchAlone(from, task, violation, run);
  if (task.search.kind === "alone") return { old, new: violation };
  // The plain check of the new variant has samples of its own, so one more would add nothing to an excuse.
  if (isViolation(old) && task.scope.kind !== "scenario") return { old };
  return { old, new: await searchAlone(to, task, violation, run) };
}

function decideBlame({ old, new: next }: Controls) {
  if (next !== undefined && isViolation(next)) return "new";
  if (isViolation(old)) return "old";
  return isDecided(old) ? "mixture" : "undecided";
}

const isAboutInvariant = ({ property }: Result): boolean => {
  const kind = findProperty(property)?.kind;
  return kind === undefined || kind === "safety" || kind === "reads";
};

/** Tests whether a control has done all that it was meant to. */
export const isDecided = ({ verdict }: Result): boolean =>
  verdict !== "unknown" && verdict !== "not checked";

/**
 * Looks for a violation in one variant alone. A sample draws other executions for another variant, and may
 * miss a rare bug that it has just found. So the counterexample itself is tried first.
 */
async function searchAlone(
  variant: RaftVariant,
  task: Task,
  { property, trace }: Violation,
  run: Run,
): Promise<Result> {
  const search = {
    ...omit(task.search, ["scenario", "aside"]),
    kind: "alone",
    subject: variant.name,
  } as const;
  const same = { ...task, search, setup: { ...task.setup, variant }, properties: [property] };
  const alongTrace = task.scope.kind !== "scenario" && {
    ...same,
    ...searchAlongTrace(trace, variant),
    maxStates: maxStatesAlongTrace,
  };

  let result: Result | undefined;
  for (const control of compact([alongTrace, same])) {
    result = (await run(control)).find((each) => each.property === property);
    if (result && isViolation(result)) break;
  }
  return result ?? { search, property, verdict: "not checked", reason: "its search did not run" };
}

/** The counterexample began in a small cluster, whose search ends well within this size if it ends at all. */
const maxStatesAlongTrace = 20_000;

/**
 * Splits a task into the properties that an inherited violation excuses, and a task for all others. A livelock
 * excuses every property of progress, but the cluster must still never be stuck. After random faults,
 * EventuallyRecovers demands that.
 */
function excuse(task: Task, violation: Violation): { excused: string[]; rest: Task } {
  const { properties, skipped, scope } = task;
  const presupposesLeader = (name: string) =>
    name !== neverStuck && ["progress", "counter"].includes(findProperty(name)?.kind ?? "");
  const excused = union(
    [violation.property],
    isLivelock(violation) ? properties.filter(presupposesLeader) : [],
  );
  const needsFloor =
    isLivelock(violation) && scope.kind !== "sample" && !skipped.includes(neverStuck);
  const remaining = without(union(properties, needsFloor ? [neverStuck] : []), ...excused);
  return { excused, rest: { ...task, properties: remaining, skipped: union(skipped, excused) } };
}

export const neverStuck = "StableLeaderReachable";
