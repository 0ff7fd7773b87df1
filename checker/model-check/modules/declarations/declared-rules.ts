/**
 * Applies a module's `rules` and `unsupported` fields to the variant that it extends. It also
 * chooses the module's _base_, which is the variant that a check compares it with:
 *
 *     { extends: "raft-basic", rules: { preVote: true }, step }   the base is raft-basic with PreVote
 *     { extends: "raft-basic", rules: { preVote: true } }         the base is raft-basic
 *
 * In the first module, the change under test is the step. If its base lacked PreVote, every
 * election would differ from the base, and even a step that does nothing would count as tested. In
 * the second module, the rule itself is the change, as in a JSON variant.
 */

import { mapValues, pickBy } from "es-toolkit";

import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { declareUnsupported } from "#model/cluster/variants/unsupported.ts";
import { declaredSuffix, withSetting, type RaftVariant } from "#model/cluster/variants/variants.ts";
import { listRuleValues, type VersionRules } from "#model/raft/rules.ts";

/** Returns the rules and the base of a module. `hash` identifies its code. */
export function applyDeclarations(
  module: VariantModule<unknown>,
  extended: RaftVariant,
  hash: string,
): Pick<RaftVariant, "rules" | "base" | "replacedRules"> {
  // Drop the rules that only repeat an inherited value, so that they are not treated as changes.
  const inherited = listRuleValues(extended.rules);
  const changed: Partial<VersionRules> = pickBy(
    module.rules ?? {},
    (value, name) => value !== undefined && value !== inherited.get(name),
  );
  const declared = { ...changed, ...declareUnsupported(module.unsupported ?? []) };
  const rules = { ...extended.rules, ...declared, ...(hasCode(module) && { module: hash }) };

  // A module that extends a mutant is compared with the mutant's correct base.
  const plainBase = extended.base ?? extended;
  if (module.step === undefined || Object.keys(declared).length === 0)
    return { rules, base: plainBase };

  const base = withSetting(plainBase, declaredSuffix, declared);
  if (Object.keys(changed).length === 0) return { rules, base };
  const replacedRules = mapValues(changed, (_, name) => inherited.get(name));
  return { rules, base, replacedRules: replacedRules as Partial<VersionRules> };
}

const fieldsWithoutCode = ["extends", "name", "description", "rules", "unsupported"];

/**
 * Tests whether a module has more than rules and labels. If not, the built-in step runs it, and
 * every proof and reduction applies.
 */
const hasCode = (module: VariantModule<unknown>): boolean =>
  Object.entries(module).some(
    ([field, value]) => value !== undefined && !fieldsWithoutCode.includes(field),
  );
