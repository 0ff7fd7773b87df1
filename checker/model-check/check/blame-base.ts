/**
 * Finds out whether the base of a change that has failed fails too.
 *
 * Suppose that a harmless module extends raft-basic, in which a removed member can disrupt the cluster forever.
 * The check fails, and without a word about the base, the author would search the module for the cause.
 *
 * The base gets the question that `replay --on` would ask. Only a confirmed violation counts, so silence does
 * not clear the base. Nor does a failure of the base clear the change, which may have a bug of its own too.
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

/** The answer is only a remark, so its search gives up early, and at the same point on every machine. */
const maxStates = 50_000;

/** Says how the base violates the property of a row's counterexample, or returns null if that was not shown. */
export async function findBaseFailure(row: Row, execute: Executor): Promise<BaseFailure | null> {
  const culprit = findPrimaryFailure(row);
  if (culprit?.trace === undefined || !isViolation(culprit)) return null;
  const { variant } = row.question;
  // A mixture has no base, but the check of a rollout includes that of its new variant alone.
  if (variant.rollout !== undefined && culprit.search.kind !== "alone") return null;
  const change = variant.rollout?.to ?? variant;
  const { property } = culprit.trace.claim;
  // A module's own invariant may read state that the base does not have.
  const isOwnInvariant = listModuleInvariants(change).some(({ name }) => name === property);
  if (change.base === undefined || isOwnInvariant) return null;

  const violatesProperty = (result: Result): boolean =>
    isViolation(result) && result.trace.claim.property === property;
  const base = change.base.name;

  // The base's row of the table may already have the answer.
  const inTable = row.besideBase.filter(({ search }) => search.id === `base/${culprit.search.id}`);
  if (inTable.some(violatesProperty)) return { base, when: "sameInitialState" };
  if (inTable.some((each) => each.property === property && each.verdict === "holds")) return null;

  const results = await searchBase(culprit.trace, change.base, execute);
  if (!results.some(violatesProperty)) return null;
  return { base, when: isRepeatable(culprit.trace) ? "sameActions" : "sameInitialState" };
}

/** Returns no results if the base cannot run in the trace's scenario. No error here may cost the user a FAIL. */
async function searchBase(trace: Trace, base: RaftVariant, execute: Executor): Promise<Result[]> {
  const search = chooseSearch(trace, base);
  const [misfit] = attempt(() => {
    rejectBorrowedRules(search.setup, false);
    rejectImpossibleChanges(search.setup);
  });
  if (misfit !== null) return [];

  const properties = [trace.claim.property];
  const task = { ...search, properties, skipped: [], progressOptions: {}, maxStates };
  return await execute(task, new AbortController().signal).catch(() => []);
}

/**
 * A finite counterexample is repeated step by step. A cycle, a count or a match of logs depends on every
 * detail of the rules that made it, so another variant's failure to repeat it would show nothing. Its
 * scenario is searched instead.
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
