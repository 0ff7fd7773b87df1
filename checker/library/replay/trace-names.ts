/**
 * Prevents a trace from using a built-in name for something else.
 *
 * A trace is a JSON file, which anyone can edit. One that says `"variant": "etcd-3.6"` but has other
 * rules would replay, and seem to show a bug in etcd. So a built-in name must match the built-in
 * definition, and a name that only looks like one is replaced.
 */

import { compact } from "es-toolkit";

import { findProperty } from "#checker/core/properties/properties.ts";
import { findBuiltInVariant } from "#checker/model-check/options/variant-files.ts";
import { joinRules } from "#checker/model-check/modules/loading/join-variants.ts";
import { hasUserModule, mutantVariants } from "#checker/model-check/modules/mutants.ts";
import { findReservedScenario } from "#model/cluster/scenarios/catalog.ts";
import type { Trace } from "#traces/format/documents.ts";
import { findClosestVariant } from "#traces/render/configuration.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

/**
 * The fields that identify a built-in scenario. Options and searches may change the others, which a
 * replay prints.
 */
const definingFields = ["start", "cluster", "memberOverrides", "voters", "learners"] as const;

/** Describes a built-in name that a trace gives to something else. Returns null if there is none. */
export function findMisusedName({
  variant,
  rules,
  rollout,
  scenarioSettings,
  claim,
}: Trace): string | null {
  for (const named of compact([{ name: variant, rules }, rollout?.from, rollout?.to])) {
    const builtIn = findBuiltInVariant(named.name);
    if (builtIn !== null && !hasUserModule(named.rules) && !isJsonEqual(builtIn.rules, named.rules))
      return `the trace's rules do not match the variant ${named.name}; correct either "rules" or "variant".`;
  }
  if (rollout && !isJsonEqual(rules, joinRules(rollout)))
    return `"rules" does not match "rollout"; expected the rules of the new variant, with the hash of both.`;
  const scenario = findReservedScenario(scenarioSettings.name);
  const field =
    scenario && definingFields.find((name) => !isJsonEqual(scenario[name], scenarioSettings[name]));
  if (field !== undefined)
    return `scenarioSettings.${field}: this is not the built-in scenario ${scenarioSettings.name}; expected another name.`;
  if (claim.propertyFile !== undefined && findProperty(claim.property) !== null)
    return `claim.propertyFile: ${claim.property} is a built-in property; expected no file.`;
  return null;
}

/** Matches the letters and digits of a name that reads as a built-in one, such as "etcd 3.6.14". */
const builtInLookalike =
  /^etcdlibrary|^((etcd)?v?3\d{1,3}|etcd|raftbasic)((no|late|parallel)?(fsync|prevote|tickadvance|checkquorum|leasereads|leadfix))*$/;

/**
 * Returns the name under which to show a trace's variant. If the file's name belongs to a mutant (a
 * variant with a seeded bug), or could be mistaken for a built-in one, the name is derived from the
 * rules.
 */
export function nameVariant({ variant: name, rules }: Trace): string {
  if (isJsonEqual(findBuiltInVariant(name)?.rules, rules)) return name;
  const mutant = mutantVariants.find((known) => known.rules.module === rules.module);
  if (mutant !== undefined)
    return isJsonEqual(mutant.rules, rules) ? mutant.name : `a change of ${mutant.name}`;
  // Outside ASCII, a character can be invisible, or look like another.
  const isMistakable =
    /[^ -~]|^mutant:/i.test(name) ||
    builtInLookalike.test(name.toLowerCase().replaceAll(/[\W_]/g, ""));
  if (!isMistakable) return name;
  const closest = findClosestVariant(rules);
  const isChanged = closest.changes.length > 0 || rules.module !== undefined;
  return isChanged ? `a change of ${closest.name}` : closest.name;
}
