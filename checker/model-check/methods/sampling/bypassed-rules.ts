/**
 * Finds a rule that a module declares, but that its own code keeps from taking effect.
 *
 * A library resets its election timer on every higher term, so its port declares `rules: { timerReset: "etcd" }`.
 * But only `base` obeys a rule, and the port adopts higher terms by itself. It would pass without the habit that
 * makes its library livelock.
 *
 * So random steps are repeated without each declaration. A rule is *bypassed* if that changes what the base does,
 * but never what the module does.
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
import { usualSafetySteps } from "./safety-sample.ts";

type RuleName = keyof typeof passingByRule;

/** A module that obeys a rare rule may happen to handle a few of its steps in another way. */
const minBypassedSteps = 5;

/** Lists the declared rules that can take effect only through the module's calls of `base` and of the helpers. */
export function listRulesOfStep({ rules, replacedRules = {} }: RaftVariant): RuleName[] {
  const extended = { ...rules, ...replacedRules };
  // These decide what the suite demands, even if the module's own code provides them.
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

/** Takes random steps until each of those rules has had an effect, which usually takes a few hundred. */
export function findBypassedRule(setup: ModelSetup, scope: SampleScope): RuleName | undefined {
  const steps = loadVariantSteps(setup.variant);
  const probe = new RuleProbe(setup.variant, steps);
  const maxSteps = usualSafetySteps * scope.effort;
  const request = { ...scope, setup, properties: [], maxSteps };
  const source = new ExecutionSource(
    { ...request, steps: { ...steps, unchecked: probe.step } },
    new FailureCollector(request),
  );

  while (probe.bypassedSteps.size > 0 && source.watcher.steps < maxSteps)
    runGuidedExecution(source);
  return [...probe.bypassedSteps].find(([, count]) => count >= minBypassedSteps)?.[0];
}

class RuleProbe {
  /** For each rule that has yet to change a step of the module, the steps of the base that it has changed. */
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
    // A module may have pre-votes in its own code, which is what that declaration says.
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

  readonly #undeclare = memoize((rules: RaftRules) =>
    memoize((name: RuleName): RaftRules => ({
      ...rules,
      [name]: this.variant.replacedRules![name],
    })),
  );
}

const differ = (a: RaftStepResult, b: RaftStepResult): boolean => listDifferences(a, b).length > 0;
