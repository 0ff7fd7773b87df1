/**
 * Validates the object that a module exports as `variant`. Nothing type-checks a user's module, and
 * a misspelled field such as `invariant` would otherwise be ignored, so that the check passes
 * without it.
 *
 * Each `find…Problem` function checks some fields, and returns a message or null. The caller puts
 * the file name and "variant." before it:
 *
 *     mine.mjs: variant.description: expected a string.
 */

import { isPlainObject } from "es-toolkit";

import {
  describeUnknownRule,
  ruleDefinitions,
  settingFields,
} from "#checker/model-check/modules/step/known-rules.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { optionalFeatures } from "#model/cluster/variants/unsupported.ts";
import { findDeclarationProblem } from "./declarations.ts";
import { findInvariantsProblem } from "./property-fields.ts";
import { findQuorumProblem } from "./quorum.ts";
import { findStorageProblem } from "./storage.ts";
import { findTimingProblem } from "./timing.ts";

type UncheckedModule = Partial<Record<keyof VariantModule, unknown>>;

export const moduleFields: readonly string[] = [
  "extends",
  "rules",
  "unsupported",
  "step",
  "own",
  "init",
  "durable",
  "messages",
  "inputs",
  "quorum",
  "timing",
  "storage",
  "invariants",
  "allowsStart",
  "name",
  "description",
] satisfies (keyof VariantModule)[];

/** Describes the first malformed field, beginning with its name, or returns null. */
export function findModuleProblem(module: UncheckedModule): string | null {
  const { own, messages, inputs, invariants = [] } = module;
  return (
    findUnknownField(module) ??
    findBaseProblem(module) ??
    findRulesProblem(module) ??
    findUnsupportedProblem(module) ??
    findFunctionProblem(module) ??
    findLabelProblem(module) ??
    findDurableProblem(module) ??
    findDeclarationProblem({ own, messages, inputs }) ??
    findQuorumProblem(module.quorum) ??
    findTimingProblem(module.timing) ??
    findStorageProblem(module.storage) ??
    findInvariantsProblem(invariants) ??
    findMissingInit(module)
  );
}

function findUnknownField(module: UncheckedModule): string | null {
  const unknown = Object.keys(module).find((field) => !moduleFields.includes(field));
  if (unknown === undefined) return null;
  const expected = `${moduleFields.slice(0, -1).join(", ")} or ${moduleFields.at(-1)}`;
  return `${unknown}: unknown field; expected ${expected}`;
}

function findBaseProblem({ extends: base }: UncheckedModule): string | null {
  // A file may be followed by suffixes, as in "other.mjs+prevote".
  const isBuiltIn = typeof base === "string" && !/\.(json|[cm]?[jt]s)(\+|$)/.test(base);
  return isBuiltIn ? null : 'extends: expected the name of a built-in variant, such as "etcd-3.4"';
}

function findRulesProblem({ rules, storage }: UncheckedModule): string | null {
  if (rules === undefined) return null;
  if (!isPlainObject(rules)) return "rules: expected an object, such as { preVote: true }";

  for (const [name, value] of Object.entries<unknown>(rules)) {
    const allowed: readonly unknown[] | undefined = ruleDefinitions.get(name)?.values;
    if (settingFields.includes(name))
      return `rules.${name}: this is a setting of the cluster, which the searches vary; expected a rule from "quorate list rules". ${adviseOnSetting(name)}`;
    if (allowed === undefined)
      return `rules: ${describeUnknownRule(name, [...ruleDefinitions.keys()])}`;
    if (value !== undefined && !allowed.includes(value))
      return `rules.${name}: expected one of ${allowed.map((each) => JSON.stringify(each)).join(", ")}`;
  }
  if (storage !== undefined && rules["fsync"] === "instant")
    return 'rules.fsync: with "instant", storage has no effect; remove one of them';
  if (isPlainObject(storage) && storage["sync"] !== undefined && rules["fsync"] !== undefined)
    return "rules.fsync: it has no effect, because storage.sync says when to sync; remove one of them";
  return null;
}

function adviseOnSetting(name: string): string {
  if (name === "members") return "Choose the size with --members";
  if (name === "electionTick") return "Choose the timeout with --election-tick";
  return `A step can pass it, as in base(node, input, { ...rules, ${name}: … })`;
}

function findUnsupportedProblem({ unsupported = [] }: UncheckedModule): string | null {
  const known: readonly unknown[] = optionalFeatures;
  if (Array.isArray(unsupported) && unsupported.every((each) => known.includes(each))) return null;
  return 'unsupported: expected an array with some of "reads", "snapshots", "membership" and "duplicates"';
}

function findFunctionProblem(module: UncheckedModule): string | null {
  const { step, init, allowsStart, rules, unsupported, storage, quorum, timing } = module;
  // Each of these fields changes the protocol or its assumptions by itself, so no step is needed.
  const mayOmitStep = [rules, unsupported, storage, quorum, timing].some(
    (field) => field !== undefined,
  );

  if (typeof step !== "function" && !(step === undefined && mayOmitStep))
    return "step: expected a function (node, input, rules, base)";
  if (init !== undefined && typeof init !== "function")
    return "init: expected a function (node, rules)";
  if (allowsStart !== undefined && typeof allowsStart !== "function")
    return "allowsStart: expected a function (nodes, rules)";
  return null;
}

function findLabelProblem({ name, description }: UncheckedModule): string | null {
  const isValidName = typeof name === "string" && /^\w[\w.+-]{0,59}$/.test(name);
  if (name !== undefined && !isValidName)
    return "name: expected up to 60 letters, digits and the characters _ . + -";
  if (description !== undefined && typeof description !== "string")
    return "description: expected a string";
  return null;
}

function findDurableProblem({ own, durable = [] }: UncheckedModule): string | null {
  const fields: unknown[] = Object.keys(own ?? {});
  if (Array.isArray(durable) && durable.every((field) => fields.includes(field))) return null;
  return `durable: expected an array of fields of own, which has ${fields.join(", ") || "none"}`;
}

/**
 * A module with custom state needs an `init`. Scenarios begin with running members, for which the
 * declared value may be impossible, such as an applied index of 0 after many commits.
 */
function findMissingInit({ own, init }: UncheckedModule): string | null {
  if (init !== undefined || Object.keys(own ?? {}).length === 0) return null;
  return "init: the module declares own; expected an init that says how a running member begins, as in init: (node) => ({ own: { appliedIndex: node.commit } }). If the declared own is possible in every state, write init: () => ({})";
}
