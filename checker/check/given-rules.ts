/**
 * Keeps a check of one scenario from passing a rule that the user has given, and that had no effect there.
 *
 *     check etcd-3.6+no-fsync --scenario rejoin     UNKNOWN, because no member loses power in rejoin
 *
 * A suffix is a question by itself, so each must be tested. A JSON variant, a module and a scenario file describe
 * a whole library or release, of which no scenario tests every rule. They are UNKNOWN only if nothing else is left.
 */

import { uniq, without } from "es-toolkit";

import { listChangedRules } from "#checker/core/variant-steps/base-rules.ts";
import { findMissingOccasion, type Occasion } from "#checker/options/idle-rules.ts";
import { findRuleOfSuffix } from "#checker/options/suffixes.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { isChangeInCode } from "./coverage.ts";
import { codeCoverage, findCulprit, wholeCheck } from "./decide-answer.ts";
import type { Result, Row } from "./result.ts";
import type { Task } from "./task.ts";

/** A rule as the user has written it, such as "+no-fsync" or "the rule fsync". */
interface GivenRule {
  readonly text: string;
  readonly rule: string;
}

/** Returns a result for the first such rule, if the tasks were all about single scenarios. */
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
