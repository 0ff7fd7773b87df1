/**
 * Calls the `step` of a variant module without the checks of contract.ts, for the random searches, which
 * take millions of steps. They repeat with the checked step whatever they report.
 *
 * The two forms compute the same steps, but this one skips what only a stored state needs. Its nodes keep
 * `own` even at the declared value, with its fields in any order, and its `drawn` means nothing.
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

/** Returns the forms of a module's step. If the module throws in the unchecked one, `checked` says why. */
export function createVariantSteps(
  module: CompleteModule,
  checked: ConcreteTimeoutStepFunction,
): VariantSteps {
  const own = (module.own ?? {}) as VariantModuleState;

  // A search asks for the base's result to compare it, and the module has usually just computed that.
  let last: StepFunctionCall | undefined;
  const base: ConcreteTimeoutStepFunction = (node, input, rules) => {
    // A wrong rule can hide a violation, so this check cannot wait for one.
    if (last?.rules !== rules) assertKnownRulesOnce(rules);
    if (last?.node !== node || last.input !== input || last.rules !== rules)
      last = { node, input, rules, result: stepBase(node, input, rules, own) };
    return last.result;
  };

  const unchecked: ConcreteTimeoutStepFunction = (before, input, rules) => {
    const node = before.own === undefined ? withOwn(before, own) : before;
    try {
      const result = module.step(node, input, rules, base);
      const ofBase = last?.node === node ? last.result : null;
      return ofBase !== null && result === ofBase ? result : completeResult(node, result, ofBase);
    } catch {
      return checked(before, input, rules);
    }
  };
  return { checked, unchecked, base };
}

/**
 * Gives a result that a module has built the defaults and the shape of a built-in one. It throws on most
 * malformed results.
 *
 * @param ofBase - What `base` has returned for the same node, if anything.
 */
function completeResult(
  before: NodeState,
  result: RaftStepResult,
  ofBase: RaftStepResult | null,
): RaftStepResult {
  // The checked step rejects a promise, unless its rejection ends the process first.
  if (result instanceof Promise) result.catch(() => undefined);

  const { events, readStates, error = null, panic = null } = result;
  if (panic !== null)
    return { node: before, sent: [], events, drawn: 0, error, panic: toPlainLine(panic) };

  const node =
    ofBase !== null && result.node === ofBase.node ? result.node : tidy(result.node, before);
  const sent = [...result.sent];
  if (!readStates) return { node, sent, events, drawn: 0, error, panic };
  return { node, sent, events, drawn: 0, error, panic, readStates };
}

/** Copies a node into the shape that all others have, and merges the runs of its log if that has changed. */
function tidy(node: NodeState, before: NodeState): NodeState {
  const copy = copyNode(node);
  const { log } = node;
  if (log !== before.log) copy.log = { base: log.base, runs: mergeEntryRuns(log.runs) };
  return copy;
}
