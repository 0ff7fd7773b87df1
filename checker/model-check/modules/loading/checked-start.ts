/**
 * Validates a module's `init` while a search builds its initial state. For example, an `init` that
 * returns `{ timeout: 0 }`, or omits a field of `own`, gets an error instead of producing an
 * impossible state.
 *
 * module-start.ts has the logic itself, which the playground shares. This file wraps it in what
 * only a search needs: that validation, and the bookkeeping for code coverage.
 */

import { isEqual, isPlainObject, uniq, xor } from "es-toolkit";

import { GuardedCalls } from "#checker/core/properties/user-code/guarded-calls.ts";
import {
  recordDifference,
  runWithoutCoverage,
} from "#checker/model-check/modules/coverage/coverage.ts";
import type { FirstTimeoutGuard } from "#checker/model-check/modules/lint/own-timeouts.ts";
import type { ModuleCode } from "#checker/model-check/modules/step/contract.ts";
import { findModuleCustomStateProblem } from "#checker/model-check/modules/step/result-schema.ts";
import type { ModuleDeclarations, VariantStart } from "#checker/model-check/modules/types.ts";
import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import type {
  ModuleStart,
  VariantModuleTransitions,
} from "#model/cluster/variants/variant-modules.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { freeze } from "#traces/util/freeze.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { createModuleStart } from "./module-start.ts";

type Init = NonNullable<ModuleDeclarations["init"]>;

/**
 * Returns the functions that set up a module's members. They throw `UsageError` if `init` throws,
 * returns a malformed result, or omits a timeout that it must give.
 */
export function createCheckedStart(
  code: ModuleCode,
  branches: VariantModuleTransitions["branches"],
  timeoutGuard: FirstTimeoutGuard,
): ModuleStart {
  const start = createModuleStart(withCheckedInit(code, timeoutGuard), branches);

  function prepare(described: NodeState, rules: RaftRules, given?: NodeState["own"]): NodeState {
    if (code.module.init === undefined) {
      timeoutGuard.acceptEtcdTimeout(described.id);
      return start.prepare(described, rules);
    }
    const prepared = runWithoutCoverage(() => start.prepare(described, rules, given));
    // Different first timeouts count as a difference from the base, even if no later step differs.
    if (!isEqual(listTimeouts(prepared, rules), listTimeouts(described, rules))) recordDifference();
    return prepared;
  }

  return { prepare, restart: start.restart };
}

const listTimeouts = (node: NodeState, { electionTick }: RaftRules): number[] =>
  uniq(listDrawnNodes(node, electionTick).map(({ timeout }) => timeout));

/** Wraps a module's `init` in the guards for a user's code, and validates what it returns. */
function withCheckedInit(
  { file, module, evaluated }: ModuleCode,
  timeoutGuard: FirstTimeoutGuard,
): ModuleDeclarations {
  if (module.init === undefined) return module;
  const calls = new GuardedCalls("variant", file, evaluated);

  function listChoices(...[node, rules]: Parameters<Init>): VariantStart[] {
    const choices = [
      calls.callAudited("init", () => module.init!(freeze(node), freeze(rules))),
    ].flat();
    const problem = findChoicesProblem(choices, module);
    if (problem === null) return choices as VariantStart[];
    throw new UsageError(`${file}: init() returned a malformed result: ${problem}.`);
  }

  return {
    ...module,
    init(node, rules) {
      const choices = listChoices(node, rules);
      if (choices.some(({ timeout }) => timeout === undefined))
        timeoutGuard.acceptEtcdTimeout(node.id);
      return choices;
    },
  };
}

const expectedShape = "expected { own }, { timeout } or both, or a non-empty list of such objects";

/** Describes the first mistake in the choices that `init` has returned, or returns null. */
function findChoicesProblem(choices: unknown[], module: ModuleDeclarations): string | null {
  if (choices.length === 0) return expectedShape;
  const declared = (module.own ?? {}) as VariantModuleState;
  for (const choice of choices) {
    const problem = findChoiceProblem(choice, declared);
    if (problem !== null) return problem;
  }

  // If `init` returns several choices, they wait in `node.undrawn` until the member's first step. A
  // search does not renumber the values in there, and a crash discards them. So the choices must
  // agree on terms, indexes and durable fields.
  const owns = (choices as VariantStart[]).map(({ own = declared }) => own);
  for (const name of Object.keys(declared)) {
    const mustAgree = classifyOwnField(name) || module.durable?.includes(name);
    if (mustAgree && owns.some((own) => !isEqual(own[name], owns[0]?.[name])))
      return `own.${name}: expected one value for a term, an index or a durable field`;
  }
  return null;
}

function findChoiceProblem(choice: unknown, declared: VariantModuleState): string | null {
  if (!isPlainObject(choice)) return expectedShape;
  const { own, timeout, ...others } = choice as VariantStart;
  if (Object.keys(others).length > 0) return expectedShape;

  if (timeout !== undefined && !(Number.isSafeInteger(timeout) && timeout > 0))
    return "timeout: expected a positive whole number of ticks";

  if (own === undefined) return null;
  const problem = findModuleCustomStateProblem(own);
  if (problem !== null) return problem;
  const fields = Object.keys(declared);
  if (xor(Object.keys(own), fields).length === 0) return null;
  return `own: expected the fields of variant.own, which has ${fields.join(", ") || "none"}`;
}
