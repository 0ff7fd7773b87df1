/**
 * Runs a mutant or a user's module in a page. The loader in checker/model-check/modules needs Node.js, so this one
 * registers the same steps without it. The module's contract is checked by a search or a replay, not here.
 */

import { markDifferences } from "#checker/core/variant-steps/differences.ts";
import { registerVariantModuleTransitions } from "#checker/core/variant-steps/loaded-module.ts";
import { findStepCall } from "#checker/core/variant-steps/recover-call.ts";
import { callStepForAllTimeouts, listOutcomes } from "#checker/core/variant-steps/timeouts.ts";
import * as helpers from "#checker/model-check/modules/helpers.ts";
import { completeModule } from "#checker/model-check/modules/loading/complete-module.ts";
import { createModuleStart } from "#checker/model-check/modules/loading/module-start.ts";
import { findMutantModule } from "#checker/model-check/modules/mutants.ts";
import {
  createFrozenBase,
  stepWithBoundedTimer,
} from "#checker/model-check/modules/step/base-step.ts";
import { OwnStateCodec } from "#checker/model-check/modules/step/own-state.ts";
import { watchDraws } from "#checker/model-check/modules/step/watch-draws.ts";
import type { CompleteModule, VariantModule } from "#checker/model-check/modules/types.ts";
import type { VariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import type { Trace } from "#traces/format/documents.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { toPlainData } from "#traces/util/plain-data.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { Branch } from "./branch.ts";

/** The CommonJS code of a user's module, as `renderTracePage` embeds it. */
export type EmbeddedModule = (
  module: object,
  exports: object,
  require: (name: string) => unknown,
) => void;

/** The step function of each loaded module, by the hash that `rules.module` holds. */
const loadedSteps = new Map<string | undefined, ConcreteTimeoutStepFunction>();

/** Registers the module of a trace, if it has one. Throws `UsageError` if the page lacks its code. */
export function loadPageModule(
  { rules: { module: hash }, rollout }: Trace,
  embedded?: EmbeddedModule,
): void {
  if (hash === undefined) return;
  if (rollout !== undefined)
    throw new UsageError("The page of a rolling upgrade cannot try other steps.");
  const mutant = findMutantModule(hash);
  const module = completeModule(toPlainData(mutant ?? evaluate(embedded), "variant"));
  const step = createStep(module);
  const branches: VariantModuleTransitions["branches"] = (node, given, rules, { timeouts }) => {
    // A module times out by its own code, for each value of the timeout, so no tick is told to fire.
    const input = given.kind === "tick" ? { ...given, fires: false } : given;
    return listOutcomes(callStepForAllTimeouts(step, node, input, rules), timeouts);
  };
  loadedSteps.set(hash, step);
  registerVariantModuleTransitions(hash, {
    branches,
    own: new OwnStateCodec(module).initialOwn,
    ...pickDefined(module, ["durable", "quorum", "messages", "inputs"]),
    ...(!mutant && { start: createModuleStart(module, branches) }),
  });
}

function evaluate(embedded: EmbeddedModule | undefined): VariantModule<unknown> {
  if (embedded === undefined) {
    throw new UsageError(
      "To try other steps, write a page that holds the module's code: quorate export TRACE --to html --variant FILE --with-code",
    );
  }
  const module = { exports: {} as { variant: VariantModule<unknown> } };
  embedded(module, module.exports, (name) => {
    if (name === "quorate") return helpers;
    throw new UsageError(`The module imports ${name}, which a browser does not have.`);
  });
  return module.exports.variant;
}

function createStep(module: CompleteModule): ConcreteTimeoutStepFunction {
  const codec = new OwnStateCodec(module);
  const base = createFrozenBase(codec.initialOwn);
  return (before, input, rules) => {
    const { countedInput, countDrawn } = watchDraws(input);
    const node = { ...before, own: before.own ?? codec.initialOwn };
    return codec.completeResult(before, module.step(node, countedInput, rules, base), countDrawn());
  };
}

/** A branch is presented again after every move, so the call behind each step is found only once. */
const callsByStep = new WeakMap<object, ReturnType<typeof findStepCall>>();

/** Marks the steps of a branch in which a module differs from its base variant. */
export function markModuleSteps(trace: Trace, { stages, steps }: Branch): Trace {
  const calls = steps.map((step, i) => {
    const { cluster, start } = stages.findLast(({ from }) => from <= i)!;
    const moduleStep = loadedSteps.get(cluster.rules.module);
    if (moduleStep === undefined) return {};
    if (!callsByStep.has(step)) {
      const before = steps[i - 1]?.after ?? start;
      const rules = cluster.memberRules[step.action.member - 1]!;
      callsByStep.set(step, findStepCall({ ...step, before }, rules, moduleStep));
    }
    return callsByStep.get(step)!;
  });
  return markDifferences(trace, calls, { base: stepWithBoundedTimer });
}
