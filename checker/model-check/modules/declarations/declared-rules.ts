/**
 * Applies a module's `rules` and `unsupported` to the variant that it extends, and chooses its base: the variant
 * with which a check compares it.
 *
 *     { extends: "raft-basic", rules: { preVote: true }, step }   the base is raft-basic with PreVote
 *     { extends: "raft-basic", rules: { preVote: true } }         the base is raft-basic
 *
 * In the first module, the change is the step. If its base lacked PreVote, every election would be marked as a
 * difference, and a step that does nothing would count as tested. In the second, the rule is the change, as in a
 * JSON variant.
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
  // A rule that `extends` already has would look like a change.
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

/** A module without code is run by the built-in step, so every proof and reduction applies to it. */
const hasCode = (module: VariantModule<unknown>): boolean =>
  Object.entries(module).some(
    ([field, value]) => value !== undefined && !fieldsWithoutCode.includes(field),
  );
