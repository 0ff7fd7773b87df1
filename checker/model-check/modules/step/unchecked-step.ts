/**
 * Calls the `step` of a variant module without the checks of contract.ts. Random searches take
 * millions of steps, and the checks would take most of their time. Whatever such a search finds is
 * repeated with the checked step before it is reported.
 *
 * Both forms compute the same steps, but this one does not canonicalize its results. Its nodes keep
 * `own` even at the declared value, with the fields in any order, and its `drawn` is meaningless.
 */

import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { CompleteModule } from "#checker/model-check/modules/types.ts";
import type {
  ConcreteTimeoutStepFunction,
  StepFunctionCall,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import { mergeEntryRuns } from "#model/raft/log.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import { copyNode, withOwn } from "#model/raft/update.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { stepBase } from "./base-step.ts";
import { assertKnownRulesOnce } from "./known-rules.ts";

/**
 * Returns the checked, unchecked and base forms of a module's step. If the unchecked form throws,
 * it repeats the call with `checked`, which gives a proper error.
 */
export function createVariantSteps(
  module: CompleteModule,
  checked: ConcreteTimeoutStepFunction,
): VariantSteps {
  const own = (module.own ?? {}) as VariantModuleState;

  // Cache the last call of `base`. A search compares each step with the base's result, which the
  // module has usually just computed.
  let last: StepFunctionCall | undefined;
  const base: ConcreteTimeoutStepFunction = (node, input, rules) => {
    // A misspelled rule can hide a violation, so this check cannot be left to the replay of a
    // counterexample.
    if (last?.rules !== rules) assertKnownRulesOnce(rules);
    if (last?.node !== node || last.input !== input || last.rules !== rules)
      last = { node, input, rules, result: stepBase(node, input, rules, own) };
    return last.result;
  };

  const unchecked: ConcreteTimeoutStepFunction = (before, input, rules) => {
    const node = before.own === undefined ? withOwn(before, own) : before;
    try {
      const result = module.step(node, input, rules, base);
      const baseResult = last?.node === node ? last.result : null;
      return baseResult !== null && result === baseResult
        ? result
        : completeResult(node, result, baseResult);
    } catch {
      return checked(before, input, rules);
    }
  };
  return { checked, unchecked, base };
}

/**
 * Fills in the optional fields of a result that a module has built. It throws on most malformed
 * results.
 *
 * @param baseResult - What `base` has returned for the same node, if it was called.
 */
function completeResult(
  before: NodeState,
  result: RaftStepResult,
  baseResult: RaftStepResult | null,
): RaftStepResult {
  // An async step is an error, which the checked step reports. Until then, keep an unhandled
  // rejection from ending the process.
  if (result instanceof Promise) result.catch(() => undefined);

  const { events, readStates, error = null, panic = null } = result;
  if (panic !== null)
    return { node: before, sent: [], events, drawn: 0, error, panic: toPlainLine(panic) };

  const node =
    baseResult !== null && result.node === baseResult.node
      ? result.node
      : normalizeNode(result.node, before);
  const sent = [...result.sent];
  if (!readStates) return { node, sent, events, drawn: 0, error, panic };
  return { node, sent, events, drawn: 0, error, panic, readStates };
}

/** Copies a node into the shape that all others have, and merges the runs of its log if that has changed. */
function normalizeNode(node: NodeState, before: NodeState): NodeState {
  const copy = copyNode(node);
  const { log } = node;
  if (log !== before.log) copy.log = { base: log.base, runs: mergeEntryRuns(log.runs) };
  return copy;
}
