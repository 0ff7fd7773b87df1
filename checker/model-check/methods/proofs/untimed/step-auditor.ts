/**
 * Runs the expensive checks of the untimed proof (prove.ts), each no more often than necessary.
 *
 * step-runner.ts calls the step function many times for each step, once for each value of the timer.
 * Some checks take many more calls, such as repeating the step under other member IDs. We therefore
 * make them only once for each node, or for each distinct result. A failed check throws `ProofFailure`.
 */

import { withTimeoutDraws, type InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import type { MonitoredStep } from "#checker/core/exhaustive/invariants/step-rules.ts";
import { isMessageTrigger, type Trigger, type UntimedNode, type UntimedStep } from "./interner.ts";
import { assertQuietTicks, assertSymmetric, type UntimedStepFunction } from "./step-assumptions.ts";

/** The code that the proof runs: the built-in rules, or a user's module (module.ts). */
export interface UntimedProtocol {
  readonly step: UntimedStepFunction;
  /** Tests a step further, for example for determinism. Only a module has this function. */
  readonly audit?: UntimedStepFunction<void>;
}

export const builtInProtocol: UntimedProtocol = {
  step: (node, input, rules) => stepNodeUnfrozen(node, withTimeoutDraws(input, "open"), rules),
};

/** Checks the invariants on a step. `wasUp` is false for a restart. */
export type StepListener = (step: MonitoredStep, wasUp: boolean) => void;

/** The arguments of one call of the step function. `before` has a particular value of the timer. */
export interface TimedCall {
  readonly before: NodeState;
  readonly input: InputWithoutTimeoutDraws;
  readonly rules: RaftRules;
}

export class StepAuditor {
  readonly isModule: boolean;
  readonly #checkedNodes = new Set<UntimedNode>();
  readonly #symmetricShapes = new Set<string>();

  constructor(
    private readonly protocol: UntimedProtocol,
    private readonly isSymmetric: boolean,
    private readonly onStep: StepListener,
  ) {
    this.isModule = protocol.audit !== undefined;
  }

  /**
   * Checks that a non-leader's ticks before its timeout only advance the timer, since the model omits
   * those ticks.
   */
  checkOmittedTicks(node: UntimedNode, rules: RaftRules): void {
    if (node.isLeader || this.#checkedNodes.has(node)) return;
    this.protocol.audit?.(node.state, { kind: "tick", fires: false }, rules);
    assertQuietTicks(this.protocol.step, node.state, rules);
    this.#checkedNodes.add(node);
  }

  /** Checks a result that no earlier call for this node and trigger has had. */
  checkNewStep(node: UntimedNode, trigger: Trigger, call: TimedCall, step: UntimedStep): void {
    const { before, input, rules } = call;
    const received = isMessageTrigger(trigger) ? trigger.message : undefined;
    const sent = step.sent.map(({ message }) => message);
    this.onStep({ before, received, after: step.node.state, sent }, trigger !== "restart");
    this.protocol.audit?.(before, input, rules);

    // module.ts tests every call of a module for symmetry. For the built-in rules, one test covers all
    // nodes and messages with the same *shape*, which is their content apart from member IDs.
    if (!this.isSymmetric || this.isModule) return;
    const shapes = `${node.shape} ${isMessageTrigger(trigger) ? trigger.shape : trigger}`;
    if (this.#symmetricShapes.has(shapes)) return;
    this.#symmetricShapes.add(shapes);
    assertSymmetric(this.protocol.step, before, input, rules);
  }
}
