/**
 * Compares the behavior flags (`rules`) of a variant with those of its base.
 *
 * For example, a JSON variant may extend etcd-3.6 and turn off CheckQuorum. To show which steps that
 * affects, we need the same rules with just that change undone.
 */

import { omit, pick, union } from "es-toolkit";

import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { VersionRules } from "#model/raft/rules.ts";

type RuleName = keyof VersionRules;

/** Lists the rules that a JSON variant sets to other values than its base has. */
export function listChangedRules({ rules, base }: RaftVariant): RuleName[] {
  if (base === undefined) return [];
  const names = union(Object.keys(rules), Object.keys(base.rules)) as RuleName[];
  return names.filter((name) => name !== "module" && rules[name] !== base.rules[name]);
}

/** Returns `rules`, which derive from the variant's, with the values of its base. */
export function undoChangedRules<Rules extends VersionRules>(
  rules: Rules,
  variant: RaftVariant,
): Rules {
  const changed = listChangedRules(variant);
  return { ...omit(rules, changed), ...pick(variant.base!.rules, changed) } as Rules;
}
