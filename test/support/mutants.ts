/**
 * Runs a mutant's bug as if it were an edit of model/raft. Reductions and proofs decline modules,
 * so this is how a test shows that they preserve a violation.
 */

import { expect } from "vitest";

import { findMutantModule, mutantVariants } from "#checker/model-check/modules/mutants.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";

type Step = typeof stepNodeUnfrozen;

/** Returns `base` with the bug of the mutant that has this name. */
export function createMutantStep(name: string, base: Step = stepNodeUnfrozen): Step {
  const hash = mutantVariants.find((mutant) => mutant.name === name)?.rules.module;
  const { step } = (findMutantModule(hash ?? "") ??
    expect.fail(`no mutant ${name}`)) as unknown as {
    step: (...args: [...Parameters<Step>, base: Step]) => ReturnType<Step>;
  };
  return (node, input, rules) => step(node, input, rules, base);
}

/** Returns a setup with the built-in rules on which its module is based. */
export function withoutModule(setup: ModelSetup): ModelSetup {
  const { module, ...rules } = setup.variant.rules;
  return { ...setup, variant: { ...setup.variant, rules } };
}
