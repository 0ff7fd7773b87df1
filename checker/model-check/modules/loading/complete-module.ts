/**
 * Turns a module as its author wrote it into one whose `step` also does what its other fields say. For
 * example, `durable: ["votedTerm"]` means that a restart keeps that field of `own` and resets the others,
 * although the author's step does neither.
 *
 * Each field adds a wrapper around the step. This file uses nothing of Node.js, so that a page computes
 * the same steps as a search.
 */

import { pick } from "es-toolkit";

import { withStorage } from "#checker/model-check/modules/declarations/storage.ts";
import { update } from "#checker/model-check/modules/helpers.ts";
import { findMutantStep, mutantVariants } from "#checker/model-check/modules/mutants.ts";
import { refuseCall, runningModule } from "#checker/model-check/modules/step/helper-calls.ts";
import {
  assertChangeableRules,
  assertEffectiveElectionTick,
} from "#checker/model-check/modules/step/known-rules.ts";
import type {
  CompleteModule,
  ModuleDeclarations,
  ModuleStep,
  VariantModule,
} from "#checker/model-check/modules/types.ts";
import { clearedVolatileState } from "#model/cluster/faults/crash.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type {
  ConcreteTimeoutStepFunction,
  InputWithChosenTimeouts,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";
import { freeze } from "#traces/util/freeze.ts";

export function completeModule(module: VariantModule<unknown>): CompleteModule {
  // Each wrapper surrounds the previous ones. The author's call of `base` therefore passes through
  // them from top to bottom.
  let step = adaptAuthorsStep(module);
  step = withExtendedBase(step, module);
  step = withNamedInputs(step, module);
  // A disk stores the result of the whole step, so this must surround every wrapper that changes a
  // result.
  step = withStorage(step, module);
  step = withQuorum(step, module);
  return { ...module, step };
}

/** Calls the step that the author wrote, or `base` if there is none. */
function adaptAuthorsStep(module: VariantModule<unknown>): ModuleStep {
  const { messages = {} } = module;
  // The public types differ from the model's only in that they have plain numbers instead of branded ones.
  const authorsStep = module.step?.bind(module) as ModuleStep | undefined;

  return (before, input, rules, base) => {
    const node = input.kind === "restart" ? loseMemory(before, module) : before;
    if (authorsStep === undefined) return base(node, input, rules);

    // The helpers that the step imports read these values to validate their arguments.
    runningModule.messages = messages;
    runningModule.rules = rules;
    runningModule.draws = input.draws;
    try {
      const result = authorsStep(node, input, rules, guardBase(base, input, rules));
      // Rethrow a refused call, in case the step has caught the error and carried on.
      if (runningModule.refusal !== null) throw runningModule.refusal;
      return withEvents(result);
    } finally {
      runningModule.messages = null;
      runningModule.rules = null;
      runningModule.refusal = null;
    }
  };
}

/** Returns a `base` that refuses the calls which contradict the module's declarations. */
function guardBase(
  base: ConcreteTimeoutStepFunction,
  stepInput: InputWithChosenTimeouts,
  stepRules: RaftRules,
): ConcreteTimeoutStepFunction {
  return (node, input, rules) => {
    // Call `base` before the checks below, because it gives better errors for malformed arguments.
    const result = base(node, input, rules);
    assertChangeableRules(rules);
    if (rules !== stepRules)
      assertEffectiveElectionTick(rules, input.draws, findUseOfElectionTick(node, input));
    // Without support for membership changes, no member tracks the membership, so the change would
    // silently do nothing.
    if (!supports(stepRules, "membership") && requestsChange(input) && !requestsChange(stepInput))
      refuseCall(
        'the module declares "membership" as unsupported, but its step proposes a membership change',
      );
    return result;
  };
}

/** Says what the built-in step would read `electionTick` for, given this input, or returns null. */
function findUseOfElectionTick({ role }: NodeState, { kind }: InputWithChosenTimeouts) {
  if (kind === "tick") return role === "leader" ? "quorumCheck" : null;
  return "lease";
}

const requestsChange = (input: InputWithChosenTimeouts): boolean =>
  input.kind === "propose" && input.change !== undefined;

/**
 * Returns a node as it is after a crash, with its volatile state cleared. The election timeout is
 * kept, so that the node has one even if the module's restart step chooses none.
 */
function loseMemory(before: NodeState, module: ModuleDeclarations): NodeState {
  const { reads, ...node } = before;
  const own = reloadOwn(before, module);
  const cleared = copyNode(node, freeze(clearedVolatileState));
  return Object.freeze(Object.assign(cleared, { timeout: node.timeout, own }));
}

/** Returns a node's `own` after a crash, in which only the durable fields have kept their values. */
const reloadOwn = (node: NodeState, { own, durable = [] }: ModuleDeclarations) =>
  freeze({ ...(own as VariantModuleState), ...pick(node.own ?? {}, durable) });

/**
 * Adds `events: []` to a result that omits it. Any other mistake is left for contract.ts to report.
 */
function withEvents(result: RaftStepResult): RaftStepResult {
  const unchecked = result as Partial<RaftStepResult> | null | undefined;
  const lacksEvents = unchecked?.node !== undefined && unchecked.events === undefined;
  return lacksEvents ? { ...result, events: [] } : result;
}

/**
 * Adapts the `base` that a step calls, in two ways:
 *
 * - If the module extends a mutant, `base` has the mutant's bug.
 * - A restart keeps the durable fields of `own`. The built-in one resets them all (see
 *   base-step.ts).
 */
function withExtendedBase(step: ModuleStep, module: ModuleDeclarations): ModuleStep {
  const [baseName] = module.extends.split("+");
  const mutant = mutantVariants.find(({ name }) => name === baseName);
  const mutantStep = mutant && findMutantStep(mutant.hash);
  const { durable = [] } = module;
  if (mutantStep === undefined && durable.length === 0) return step;

  return (outerNode, outerInput, outerRules, base) =>
    step(outerNode, outerInput, outerRules, (node, input, rules) => {
      const result = mutantStep ? mutantStep(node, input, rules, base) : base(node, input, rules);
      return input.kind === "restart" ? update(result, { own: reloadOwn(node, module) }) : result;
    });
}

/**
 * Lets a step see one of its own inputs as `{ kind: "promote" }`, where the model has
 * `{ kind: "input", name: "promote" }`. `base` gets the model's form again, and ignores it.
 */
function withNamedInputs(step: ModuleStep, { inputs }: ModuleDeclarations): ModuleStep {
  if (inputs === undefined) return step;

  return (node, input, rules, base) => {
    if (input.kind !== "input") return step(node, input, rules, base);

    const { kind, name, ...details } = input;
    const named = Object.freeze({ kind: name, ...details }) as InputWithChosenTimeouts;
    return step(node, named, rules, (givenNode, given, givenRules) =>
      base(givenNode, Object.hasOwn(inputs, given.kind) ? input : given, givenRules),
    );
  };
}

/** Adds a module's quorums to the rules of each step, where `base` and the helpers find them. */
function withQuorum(step: ModuleStep, { quorum }: ModuleDeclarations): ModuleStep {
  if (quorum === undefined) return step;

  const addQuorum = memoizeByObject((rules: RaftRules) => Object.freeze({ ...rules, quorum }));
  return (node, input, rules, base) => step(node, input, addQuorum(rules), base);
}
