/**
 * Keeps a check from passing a rule that the user has given, and that has had no effect.
 *
 *     check etcd-3.6+no-fsync --scenario rejoin     UNKNOWN, because no member loses power in rejoin
 *     check my-port.mjs                             an error, if its own code bypasses a rule that it declares
 */

import { attempt, uniq, without } from "es-toolkit";

import { listChangedRules } from "#checker/core/variant-steps/base-rules.ts";
import { findBypassedRule, listRulesOfStep } from "#checker/methods/sampling/bypassed-rules.ts";
import type { SampleScope } from "#checker/methods/scopes.ts";
import {
  findMissingOccasion,
  findUnsupportedOccasion,
  type Occasion,
} from "#checker/options/idle-rules.ts";
import { findRuleOfSuffix } from "#checker/options/suffixes.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { isChangeInCode } from "./coverage.ts";
import { codeCoverage, findCulprit, wholeCheck } from "./decide-answer.ts";
import type { Question } from "./question.ts";
import type { Result, Row } from "./result.ts";
import { randomFaults, type Search } from "./suite/searches.ts";
import type { Task } from "./task.ts";

/** A rule as the user has written it, such as "+no-fsync" or "the rule fsync". */
interface GivenRule {
  readonly text: string;
  readonly rule: string;
}

/** The steps that look for a bypassed rule. Only a rule that seldom matters needs them all. */
const probeSample = randomFaults({ steps: 30_000, stream: 6 });

/** @throws UsageError if a module declares a rule that its step never lets `base` apply. */
export function rejectBypassedRules(question: Question): void {
  const { rollout } = question.variant;
  for (const variant of rollout ? [rollout.to, rollout.from] : [question.variant]) {
    if (listRulesOfStep(variant).length === 0) continue;

    // The answer is about the module alone, so no option of the check may change it.
    const [{ setup, scope }] = probeSample({ ...question, variant, options: {} }) as [Search];
    // If the module throws, the searches say so with the details.
    const [, rule] = attempt(() => findBypassedRule(setup, scope as SampleScope));
    if (rule)
      throw new UsageError(
        `${variant.name} declares the rule ${rule}, which has no effect: only base and the helpers obey a rule, and the step handles those inputs by itself. Write that behavior in the step, and remove the declaration.`,
      );
  }
}

/** @throws UsageError if a suffix is about a feature that its variant has declared unsupported. */
export function rejectUnsupportedSuffixes({ variant }: Question): void {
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
 * Returns a result for a rule whose occasion was missing, if the tasks were all about single scenarios.
 *
 * A suffix is a question by itself, so each must be tested. A JSON variant, a module and a scenario file describe
 * a whole library or release, of which no scenario tests every rule. They are UNKNOWN only if nothing else is left.
 */
export function assessGivenRules(row: Row, tasks: readonly Task[]): Result[] {
  const hasOnlyScenarios = tasks.every(({ scope }) => ["scenario", "latency"].includes(scope.kind));
  if (tasks.length === 0 || !hasOnlyScenarios || findCulprit(row) !== undefined) return [];

  const { variant } = row.question;
  const setups = tasks.map(({ setup }) => setup);
  const listIdle = (rules: readonly GivenRule[]) =>
    rules.flatMap(({ text, rule }) => {
      const occasion = findMissingOccasion(rule, setups);
      return occasion === undefined ? [] : { text, occasion };
    });

  const [suffix] = listIdle(listSuffixes(variant));
  if (suffix !== undefined) return [report(suffix, "unknown")];

  const described = listDescribedRules(variant, setups[0]!);
  const idle = listIdle(described);
  if (idle.length === 0) return [];
  const isWholeChange = idle.length === described.length && !isChangeInCode(variant);
  return [report(idle[0]!, isWholeChange ? "unknown" : "not checked")];
}

const listSuffixes = ({ name }: RaftVariant): GivenRule[] =>
  (name.match(/\+[^+]+/g) ?? []).flatMap((text) => {
    const rule = findRuleOfSuffix(text);
    return rule === undefined ? [] : { text, rule };
  });

function listDescribedRules(variant: RaftVariant, { scenario }: ModelSetup): GivenRule[] {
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

function report(
  { text, occasion }: { text: string; occasion: Occasion },
  verdict: "unknown" | "not checked",
): Result {
  const reason = `${text} has no effect without ${occasion.noun}, so test it with ${occasion.options}`;
  return { search: wholeCheck, property: codeCoverage, verdict, reason, cause: "idleRule" };
}
