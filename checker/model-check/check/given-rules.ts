/**
 * Finds a rule that the user has given but that can have no effect. A PASS would then seem to cover
 * the rule, although it was never exercised. For example:
 *
 *     check etcd-3.6+no-fsync --scenario rejoin     UNKNOWN, because no member loses power in rejoin
 *     check my-port.mjs                             an error, if its own code bypasses a rule that it declares
 */

import { attempt, uniq, without } from "es-toolkit";

import type { GivenRule } from "#checker/verdict/gaps.ts";
import { listChangedRules } from "#checker/core/variant-steps/base-rules.ts";
import {
  findBypassedRule,
  listRulesOfStep,
} from "#checker/model-check/methods/sampling/bypassed-rules.ts";
import { getScopeTraits, type SampleScope } from "#checker/model-check/methods/scopes.ts";
import {
  findMissingOccasion,
  findUnsupportedOccasion,
} from "#checker/model-check/options/idle-rules.ts";
import { findRuleOfSuffix } from "#checker/model-check/options/suffixes.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { CheckRequest } from "./check-request.ts";
import { randomFaults, type Search } from "./suite/searches.ts";
import type { Task } from "./task.ts";

/** A rule as the user has written it, such as "+no-fsync" or "the rule fsync". */
interface WrittenRule {
  readonly text: string;
  readonly rule: string;
}

/**
 * The random search that looks for a bypassed rule. Only a rule that seldom matters needs all of
 * its steps.
 */
const probeSample = randomFaults({ steps: 30_000, stream: 6 });

/** @throws UsageError if a module declares a rule that its step never lets `base` apply. */
export function rejectBypassedRules(request: CheckRequest): void {
  const { rollout } = request.variant;
  for (const variant of rollout ? [rollout.to, rollout.from] : [request.variant]) {
    if (listRulesOfStep(variant).length === 0) continue;

    // The test is about the module alone, so ignore the options of the check.
    const [{ setup, scope }] = probeSample({ ...request, variant, options: {} }) as [Search];
    // Ignore an exception from the module here. The real searches will report it with the details.
    const [, rule] = attempt(() => findBypassedRule(setup, scope as SampleScope));
    if (rule)
      throw new UsageError(
        `${variant.name} declares the rule ${rule}, which has no effect: only base and the helpers obey a rule, and the step handles those inputs by itself. Write that behavior in the step, and remove the declaration.`,
      );
  }
}

/** @throws UsageError if a suffix is about a feature that its variant has declared unsupported. */
export function rejectUnsupportedSuffixes({ variant }: CheckRequest): void {
  for (const each of variant.rollout ? [variant.rollout.to, variant.rollout.from] : [variant]) {
    for (const { text, rule } of listSuffixes(each)) {
      const occasion = findUnsupportedOccasion(rule, each.rules);
      if (occasion !== undefined)
        throw new UsageError(
          `${each.name}: ${text} has no effect without ${occasion.noun}, and the variant declares "${occasion.feature}" unsupported.`,
        );
    }
  }
}

/**
 * Lists the user's rules, and whether each can take effect. It returns none unless all tasks are
 * limited to single scenarios, because any other search can exercise every rule.
 */
export function listGivenRules(variant: RaftVariant, tasks: readonly Task[]): GivenRule[] {
  const hasOnlyScenarios = tasks.every(({ scope }) => getScopeTraits(scope).keepsToScenario);
  if (tasks.length === 0 || !hasOnlyScenarios) return [];

  const setups = tasks.map(({ setup }) => setup);
  function examine({ text, rule }: WrittenRule, isSuffix: boolean): GivenRule {
    const occasion = findMissingOccasion(rule, setups);
    if (occasion === undefined) return { isSuffix };
    const idleReason = `${text} has no effect without ${occasion.noun}, so test it with ${occasion.options}`;
    return { isSuffix, idleReason };
  }
  return [
    ...listSuffixes(variant).map((each) => examine(each, true)),
    ...listDescribedRules(variant, setups[0]!).map((each) => examine(each, false)),
  ];
}

const listSuffixes = ({ name }: RaftVariant): WrittenRule[] =>
  (name.match(/\+[^+]+/g) ?? []).flatMap((text) => {
    const rule = findRuleOfSuffix(text);
    return rule === undefined ? [] : { text, rule };
  });

/**
 * Lists the rules that come from a JSON variant, a module or the scenario, as opposed to a suffix.
 */
function listDescribedRules(variant: RaftVariant, { scenario }: ModelSetup): WrittenRule[] {
  const names = uniq([
    ...listChangedRules(variant),
    ...Object.keys(variant.replacedRules ?? {}),
    ...Object.values(scenario.memberOverrides ?? {}).flatMap(Object.keys),
  ]);
  // Neither of these changes what a member does.
  return without(names, "wording", "unsupported").map((rule) => ({
    text: `the rule ${rule}`,
    rule,
  }));
}
