/**
 * Wraps a variant's step function, and notes which steps are unusual, so that the search can save the
 * states after them.
 *
 * If the base (the release that the variant modifies) is safe, every violation follows a step in which
 * the variant differs from it. For example, the variant grants a vote that the base would refuse. The
 * state after that is worth saving, but it exists only once the runner has finished the whole action,
 * which can have several steps. So the observations collect here until the search reads them and calls
 * `endAction`.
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
  // Totals for the whole search
  steps = 0;
  /** The steps in which the module's code behaved differently from the base. */
  differingSteps = 0;
  /**
   * Like `differingSteps`, but also counts the steps that differ only through a rule that the module
   * declares.
   */
  changedSteps = 0;
  /**
   * The first panic. If NoPanic is not being tested, the runner skips a step that panics, so we keep it
   * for the report.
   */
  panic: string | null = null;
  hasServedRead = false;
  /** True once the variant has served a read differently from its base. */
  hasChangedRead = false;

  // Observations about the current action
  /** The action's last step in which the variant differed from its base. */
  difference: DifferingStep | null = null;
  /** A label for anything else that was unusual. States with the same label are saved in one group. */
  rarity: string | null = null;
  /**
   * True if a leader has committed, or a differing step has changed a log. Either can break an
   * auxiliary invariant so briefly that a check at the end of the operation would miss it.
   */
  mayBreakAuxiliaryInvariant = false;

  constructor(readonly variantSteps: VariantSteps) {}

  readonly step: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const { unchecked, base, extended } = this.variantSteps;
    this.steps += 1;
    const result = unchecked(node, input, rules);
    this.panic ??= result.panic;
    const servesRead = (result.readStates?.length ?? 0) > 0;
    this.hasServedRead ||= servesRead;
    this.mayBreakAuxiliaryInvariant ||= node.role === "leader" && result.node.commit > node.commit;
    this.rarity = describeRarity(node, result) ?? this.rarity;

    // Compare with two references. `base` also obeys the module's declared rules, so it isolates the
    // module's code, for the coverage report. `extended` does not, so it shows every change, which
    // guides the search.
    const ofBase = base?.(node, input, rules) ?? result;
    const fromBase = listDifferences(result, ofBase);
    if (fromBase.length > 0) this.differingSteps += 1;

    const baseResult = extended?.(node, input, rules) ?? ofBase;
    const fields = extended ? listDifferences(result, baseResult) : fromBase;
    if (fields.length > 0) {
      this.changedSteps += 1;
      this.hasChangedRead ||= servesRead && !isJsonEqual(result.readStates, baseResult.readStates);
      this.mayBreakAuxiliaryInvariant ||= result.node.log !== node.log;
      this.difference = { node, input, rules, result, baseResult, fields };
    }
    return result;
  };

  endAction(): void {
    this.forgetUnusualSteps();
    this.mayBreakAuxiliaryInvariant = false;
  }

  /**
   * Clears the observations. An action that turns out not to be enabled never reaches `endAction`, so
   * it may have left some.
   */
  forgetUnusualSteps(): void {
    this.difference = null;
    this.rarity = null;
  }
}

/**
 * Returns a label if a step changes a module's custom state or sends a rare message, and otherwise
 * null.
 */
function describeRarity(before: NodeState, { node, sent }: RaftStepResult): string | null {
  if (before.own !== undefined) {
    const { own = {} } = node;
    // A counter has many values, so the name says only which fields are set, as in "true,false".
    if (!isJsonEqual(before.own, own)) return Object.values(own).map(Boolean).join();
  }
  return sent.some(isRare) ? "rare message" : null;
}
