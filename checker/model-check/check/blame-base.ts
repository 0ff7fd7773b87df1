/**
 * Finds out whether the base of a failing variant fails too. (The _base_ is the built-in variant
 * that a module or a JSON variant extends.)
 *
 * Suppose that a harmless module extends raft-basic, in which a removed member can disrupt the
 * cluster forever. The check fails, and without a word about the base, the author would search the
 * module for the cause.
 *
 * So we try the counterexample on the base, as `replay --on` would. Only a confirmed violation
 * counts, so finding none does not show that the base is correct. Nor does a failure of the base
 * show that the module is, since it may have a bug of its own too.
 */

import { attempt } from "es-toolkit";

import { isViolation } from "#checker/verdict/result.ts";
import { readAskedSetup } from "#checker/core/exhaustive/traces/asked-settings.ts";
import { readSetup } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { isRepeatable } from "#checker/model-check/methods/repetition.ts";
import {
  rejectBorrowedRules,
  rejectImpossibleChanges,
} from "#checker/model-check/options/ineffective-options.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Trace } from "#traces/format/documents.ts";
import { findPrimaryFailure } from "./primary-failure.ts";
import { policies } from "./policy.ts";
import type { BaseFailure, Result, Row } from "./result.ts";
import type { Executor, Task } from "./task.ts";

/**
 * The result is only a remark in the output, so its search gives up early. A limit on states,
 * unlike one on time, gives the same result on every machine.
 */
const maxStates = 50_000;

/** Says how the base violates the property of a row's counterexample, or returns null if that was not shown. */
export async function findBaseFailure(row: Row, execute: Executor): Promise<BaseFailure | null> {
  const failure = findPrimaryFailure(row);
  if (failure?.trace === undefined || !isViolation(failure)) return null;
  const { variant } = row.request;
  // A mixed-version cluster has no base. But a rolling upgrade also checks its new variant alone,
  // and that has one.
  if (variant.rollout !== undefined && failure.search.kind !== "alone") return null;
  const change = variant.rollout?.to ?? variant;
  const { property } = failure.trace.claim;
  // A module's own invariant may read state that the base does not have.
  const isOwnInvariant = listModuleInvariants(change).some(({ name }) => name === property);
  if (change.base === undefined || isOwnInvariant) return null;

  const violatesProperty = (result: Result): boolean =>
    isViolation(result) && result.trace.claim.property === property;
  const base = change.base.name;

  // The base may already have been searched in this scenario, for its row of the table.
  const inTable = row.advisoryResults.filter(
    ({ search }) => search.id === `base/${failure.search.id}`,
  );
  if (inTable.some(violatesProperty)) return { base, when: "sameInitialState" };
  if (inTable.some((each) => each.property === property && each.verdict === "holds")) return null;

  const results = await searchBase(failure.trace, change.base, execute);
  if (!results.some(violatesProperty)) return null;
  return { base, when: isRepeatable(failure.trace) ? "sameActions" : "sameInitialState" };
}

/**
 * Searches the base for the trace's violation. If that is impossible or throws, it returns no
 * results, because an error here must not replace the user's FAIL.
 */
async function searchBase(trace: Trace, base: RaftVariant, execute: Executor): Promise<Result[]> {
  const search = chooseSearch(trace, base);
  const [setupError] = attempt(() => {
    rejectBorrowedRules(search.setup, false);
    rejectImpossibleChanges(search.setup);
  });
  if (setupError !== null) return [];

  const properties = [trace.claim.property];
  const task = { ...search, properties, skipped: [], progressOptions: {}, maxStates };
  return await execute(task, new AbortController().signal).catch(() => []);
}

/**
 * Chooses how to try a counterexample on another variant. A finite counterexample is repeated step
 * by step. But a cycle, a count or a match of logs depends on every detail of the rules, so failing
 * to repeat it would show nothing. For those, the trace's scenario is searched instead.
 */
export function chooseSearch(
  trace: Trace,
  variant: RaftVariant,
): Omit<Task, "properties" | "skipped" | "progressOptions"> {
  const name = { kind: "trace", id: "trace" } as const;
  if (isRepeatable(trace)) {
    const search = { ...name, where: "with the actions of the trace" };
    const setup = { ...readSetup(trace), variant };
    return { search, scope: { kind: "trace", trace }, setup, ...policies.extra };
  }
  const search = { ...name, where: "from the trace's initial state" };
  const setup = { ...readAskedSetup(trace), variant };
  return { search, scope: { kind: "scenario" }, setup, ...policies.main };
}
