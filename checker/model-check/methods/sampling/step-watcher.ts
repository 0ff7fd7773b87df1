/**
 * Wraps a variant's step function, and notes what is unusual about its steps.
 *
 * If the base is safe, every violation follows a step in which the variant differs from it. So the state
 * after such a step is worth saving, but that state exists only once the runner has finished the action. An
 * action can have several steps, such as the ticks of a timeout. The notes therefore collect here, until the
 * search reads them and calls `endAction`.
 */

import { listDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type {
  ConcreteTimeoutStepFunction,
  StepFunctionCall,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { isRare } from "./nemesis/network.ts";

/** A step whose result differs from that of the base. */
export interface DifferingStep extends StepFunctionCall {
  readonly baseResult: RaftStepResult;
  /** The outputs and the fields of the member that differ. */
  readonly fields: readonly string[];
}

export class StepWatcher {
  // About the whole search
  steps = 0;
  differingSteps = 0;
  /** The same, but a step also counts if only a rule that a module declares has changed it. */
  changedSteps = 0;
  /** The first panic. An execution that does not test NoPanic only leaves out that step. */
  panic: string | null = null;
  hasAnsweredRead = false;
  /** Whether the variant has answered a read that its base would not have answered in that way. */
  hasChangedRead = false;

  // About the current action
  /** Its last step that has differed. */
  difference: DifferingStep | null = null;
  /** Names what else was unusual about it. The states with the same name are saved together. */
  rarity: string | null = null;
  /**
   * Whether it may have broken an auxiliary invariant for so short a time that a test after the move would
   * miss that: a leader has committed, or a differing step has changed a log.
   */
  isRisky = false;

  constructor(readonly variantSteps: VariantSteps) {}

  readonly step: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const { unchecked, base, extended } = this.variantSteps;
    this.steps += 1;
    const result = unchecked(node, input, rules);
    this.panic ??= result.panic;
    const answersRead = (result.readStates?.length ?? 0) > 0;
    this.hasAnsweredRead ||= answersRead;
    this.isRisky ||= node.role === "leader" && result.node.commit > node.commit;
    this.rarity = describeRarity(node, result) ?? this.rarity;

    // The coverage of a module is about its code alone, but the search is guided by its declared rules too.
    const ofBase = base?.(node, input, rules) ?? result;
    const fromBase = listDifferences(result, ofBase);
    if (fromBase.length > 0) this.differingSteps += 1;

    const baseResult = extended?.(node, input, rules) ?? ofBase;
    const fields = extended ? listDifferences(result, baseResult) : fromBase;
    if (fields.length > 0) {
      this.changedSteps += 1;
      this.hasChangedRead ||= answersRead && !isJsonEqual(result.readStates, baseResult.readStates);
      this.isRisky ||= result.node.log !== node.log;
      this.difference = { node, input, rules, result, baseResult, fields };
    }
    return result;
  };

  endAction(): void {
    this.forgetUnusualSteps();
    this.isRisky = false;
  }

  /** An action that turns out not to be enabled never ends, so its steps may still be noted. */
  forgetUnusualSteps(): void {
    this.difference = null;
    this.rarity = null;
  }
}

/** A step is unusual if it changes a module's own state, or sends a rare message. */
function describeRarity(before: NodeState, { node, sent }: RaftStepResult): string | null {
  if (before.own !== undefined) {
    const { own = {} } = node;
    // A counter has many values, so the name says only which fields are set, as in "true,false".
    if (!isJsonEqual(before.own, own)) return Object.values(own).map(Boolean).join();
  }
  return sent.some(isRare) ? "rare message" : null;
}
