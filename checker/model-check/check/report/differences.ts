/**
 * Explains how the variants of a comparison differ, so that a reader can tell why their verdicts
 * do. For example: "etcd-3.5 has PreVote, unlike etcd-3.4, and differs from it in 4 other rules."
 */

import { partition, uniqBy, windowed, without } from "es-toolkit";

import type { Row } from "#checker/model-check/check/result.ts";
import {
  featureNouns,
  listUnsupported,
  type OptionalFeature,
} from "#model/cluster/variants/unsupported.ts";
import { declaredSuffix, type RaftVariant } from "#model/cluster/variants/variants.ts";
import { listRuleValues } from "#model/raft/rules.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";

/**
 * Relates each built-in variant of a comparison to the one before it, and each change to its base.
 *
 * @param verbose - Whether to list the rules that are otherwise only counted.
 */
export function contrastRows(rows: readonly Row[], verbose = false): string[] {
  const variants = uniqBy(
    rows.map(({ request }) => request.variant),
    ({ name }) => name,
  );
  if (variants.length === 1) return [];

  const [builtIn, changes] = partition(variants, ({ base }) => base === undefined);
  const pairs = windowed(builtIn, 2).filter(([a, b]) => verbose || !isToldByNames(a!, b!));
  return [
    ...pairs.map(([previous, variant]) => contrastVariants(variant!, previous!, verbose)),
    ...changes.map((variant) => contrastVariants(variant, variant.base!, verbose)),
  ];
}

/**
 * Tests whether the names of two variants already say how they differ, as with "etcd-3.6" and
 * "etcd-3.6+no-fsync". A difference in PreVote is still spelled out, because it is the main fix for
 * livelocks.
 */
const isToldByNames = (a: RaftVariant, b: RaftVariant): boolean =>
  a.name.split("+")[0] === b.name.split("+")[0] && a.rules.preVote === b.rules.preVote;

/** More rules than this are only counted. */
const maxNamedRules = 2;

export function contrastVariants(
  variant: RaftVariant,
  other: RaftVariant,
  verbose = false,
): string {
  const { name, rules, rollout, description } = variant;
  if (rollout !== undefined) return `${name} is ${description}.`;

  const lacks = listUnsupported(rules);
  const lack = lacks.length > 0 ? ` It declares ${formatLacks(lacks)}.` : "";
  if (rules.module === undefined) return describeRules(variant, other, verbose) + lack;
  const relation = other.name.includes(declaredSuffix) ? "whose base is" : "that extends";
  return `${name} is a module ${relation} ${other.name}.${lack}`;
}

/** Returns a phrase such as "no reads and no snapshots". */
export const formatLacks = (features: readonly OptionalFeature[]): string =>
  formatList(features.map((feature) => `no ${featureNouns[feature]}`));

function describeRules({ name, rules }: RaftVariant, other: RaftVariant, verbose: boolean): string {
  const otherValues = listRuleValues(other.rules);
  const changed = [...listRuleValues(rules)]
    // The wording of log lines does not affect behavior.
    .filter(([rule, value]) => rule !== "wording" && value !== otherValues.get(rule))
    .map(([rule, value]) => `${rule}=${value}`);
  if (changed.length === 0) return `${name} has the same rules as ${other.name}.`;

  const list = (some: readonly string[]) => (verbose ? `: ${some.join(", ")}` : "");
  if (rules.preVote !== other.rules.preVote) {
    const others = without(changed, `preVote=${rules.preVote}`);
    if (others.length === 0)
      return `${name} ${rules.preVote ? "adds PreVote to" : "removes PreVote from"} ${other.name}, and changes nothing else.`;
    // To say "adds" would claim that it has all that the other has.
    return `${name} ${rules.preVote ? "has" : "lacks"} PreVote, unlike ${other.name}, and differs from it in ${formatCountWithNoun(others.length, "other rule")}${list(others)}.`;
  }
  if (changed.length <= maxNamedRules)
    return `${name} is ${other.name} with ${formatList(changed)}.`;
  return `${name} changes ${changed.length} rules of ${other.name}${list(changed)}.`;
}
