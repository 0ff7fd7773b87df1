/**
 * Finds a rule (a behavior flag) that a module declares, but that its own code keeps from taking
 * effect.
 *
 * For example, a library resets its election timer on every higher term, so the module that models it
 * declares `rules: { timerReset: "etcd" }`. But only the step function `base` obeys rules, and this
 * module handles higher terms without calling it. The check would pass, without ever testing the
 * behavior that makes the library livelock.
 *
 * To detect that, we take random steps, and repeat each with one declaration removed. A rule is
 * *bypassed* if removing it changes what `base` does, but never what the module does.
 */

import { memoize } from "es-toolkit";

import { listDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { SampleScope } from "#checker/model-check/methods/scopes.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { passingByRule } from "#checker/model-check/modules/step/known-rules.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { ConcreteTimeoutStepFunction, RaftStepResult } from "#model/raft/inputs.ts";
import { hasLease, type RaftRules } from "#model/raft/rules.ts";
import { ExecutionSource } from "./execution-source.ts";
import { FailureCollector } from "./failure-collector.ts";
import { runGuidedExecution } from "./guided-execution.ts";
import { defaultSafetySteps } from "./safety-sample.ts";

type RuleName = keyof typeof passingByRule;

/**
 * The evidence that we require. A module that does obey a rule may handle a few of the affected steps
 * in its own way.
 */
const minBypassedSteps = 5;

/** Lists the declared rules that can take effect only through the module's calls of `base` and of the helpers. */
export function listRulesOfStep({ rules, replacedRules = {} }: RaftVariant): RuleName[] {
  const extended = { ...rules, ...replacedRules };
  // These rules also select which checks run, so declaring them matters even if the module implements
  // them itself.
  const choosesSearches: Partial<Record<RuleName, boolean>> = {
    checkQuorum: true,
    jointChanges: true,
    preVote: hasLease(rules) || hasLease(extended),
    lease: rules.preVote || extended.preVote,
  };
  return (Object.keys(replacedRules) as RuleName[]).filter(
    (name) => passingByRule[name] === "allowed" && name !== "wording" && !choosesSearches[name],
  );
}

/**
 * Returns a bypassed rule, if there is one. It takes random steps until each declared rule has affected
 * the module, which usually takes a few hundred, or until the step budget is spent.
 */
export function findBypassedRule(setup: ModelSetup, scope: SampleScope): RuleName | undefined {
  const steps = loadVariantSteps(setup.variant);
  const probe = new RuleProbe(setup.variant, steps);
  const maxSteps = defaultSafetySteps * scope.effort;
  const request = { ...scope, setup, properties: [], maxSteps };
  const source = new ExecutionSource(
    { ...request, steps: { ...steps, unchecked: probe.step } },
    new FailureCollector(request),
  );

  while (probe.bypassedSteps.size > 0 && source.watcher.steps < maxSteps)
    runGuidedExecution(source);
  return [...probe.bypassedSteps].find(([, count]) => count >= minBypassedSteps)?.[0];
}

/** Wraps a module's step function, and repeats each step without each declared rule. */
class RuleProbe {
  /**
   * For each rule that has not affected the module yet, the number of steps in which it affected
   * `base`.
   */
  readonly bypassedSteps: Map<RuleName, number>;

  constructor(
    private readonly variant: RaftVariant,
    private readonly steps: VariantSteps,
  ) {
    this.bypassedSteps = new Map(listRulesOfStep(variant).map((name) => [name, 0]));
  }

  readonly step: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const { unchecked, base } = this.steps;
    const result = unchecked(node, input, rules);
    // A module that declares `preVote` may send its pre-votes itself. The declaration is then true as
    // well.
    if (rules.preVote && result.sent.some(({ type }) => type === "MsgPreVote"))
      this.bypassedSteps.delete("preVote");

    for (const [name, count] of this.bypassedSteps) {
      const undeclared = this.#undeclare(rules)(name);
      if (differ(result, unchecked(node, input, undeclared))) this.bypassedSteps.delete(name);
      else if (differ(base!(node, input, rules), base!(node, input, undeclared)))
        this.bypassedSteps.set(name, count + 1);
    }
    return result;
  };

  /** Returns the rules with one declaration undone. It is cached because every step needs it. */
  readonly #undeclare = memoize((rules: RaftRules) =>
    memoize((name: RuleName): RaftRules => ({
      ...rules,
      [name]: this.variant.replacedRules![name],
    })),
  );
}

const differ = (a: RaftStepResult, b: RaftStepResult): boolean => listDifferences(a, b).length > 0;
