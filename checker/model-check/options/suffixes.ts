/**
 * Implements the suffixes that change a rule of a variant. For example, "etcd-3.6+no-fsync" is etcd
 * 3.6 with the rule `fsync: "never"`.
 */

import { findKey } from "es-toolkit";

import { selectParallelFsync } from "#model/cluster/variants/releases.ts";
import {
  appendTimeRules,
  appendTimeSuffix,
  declaredSuffix,
  explainLackOfJoint,
  jointSuffix,
  leaseReadsSuffix,
  selectJointRules,
  withSetting,
  type RaftVariant,
} from "#model/cluster/variants/variants.ts";
import type {
  requiredRuleDefinitions,
  ruleDefinitionsAfterEtcd34,
  VersionRules,
} from "#model/raft/rules.ts";
import { formatUnknownNameError } from "#traces/util/suggest.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** Turns CheckQuorum off in a built-in variant, as programs other than etcd may. */
const noCheckQuorumSuffix = "+no-check-quorum";

/**
 * The rules that need no suffix, because they only distinguish releases. Every other rule must
 * appear in `suffixesByRule`, so forgetting a new one is a compile error.
 */
type ReleaseRule =
  | Exclude<
      keyof typeof requiredRuleDefinitions,
      "preVote" | "checkQuorum" | "restartTicks" | "higherTermLead"
    >
  | keyof typeof ruleDefinitionsAfterEtcd34
  | ("earlyRead" | "removedLeaderRead" | "heartbeatContext" | "repeatedRead")
  | ("firstChange" | "module" | "unsupported");

type Suffixes = Record<`+${string}`, (base: RaftVariant) => Partial<VersionRules>>;

const suffixesByRule: Record<Exclude<keyof VersionRules, ReleaseRule>, Suffixes> = {
  preVote: { "+prevote": () => ({ preVote: true }), "+no-prevote": () => ({ preVote: false }) },
  checkQuorum: { [noCheckQuorumSuffix]: () => ({ checkQuorum: false }) },
  restartTicks: { "+no-tick-advance": () => ({ restartTicks: "none" }) },
  lease: { "+no-lease": () => ({ lease: "none" }) },
  higherTermLead: { "+lead-fix": () => ({ higherTermLead: "leadersOnly" }) },
  timerReset: { "+paper-timer": () => ({ timerReset: "paper" }) },
  readOnly: { [leaseReadsSuffix]: () => ({ readOnly: "leaseBased" }) },
  changeCounts: { [appendTimeSuffix]: () => appendTimeRules },
  jointChanges: { [jointSuffix]: requireJointRules },
  fsync: { "+no-fsync": () => ({ fsync: "never" }), "+parallel-fsync": selectParallelFsync },
};

/** Each suffix, with a function that returns the rules which it sets in a variant. */
export const variantSuffixes = new Map(
  Object.values(suffixesByRule).flatMap((each) => Object.entries(each)),
);

/** Returns the rule that a suffix is mainly about, or undefined if there is no such suffix. */
export const findRuleOfSuffix = (suffix: string): string | undefined =>
  findKey(suffixesByRule, (suffixes) => suffix in suffixes);

/**
 * Applies a suffix such as "+no-fsync" to a variant and to its base.
 *
 * @throws UsageError if the suffix is unknown, or the variant is too old for it.
 */
export function withSuffix(variant: RaftVariant, suffix: string): RaftVariant {
  const rules = variantSuffixes.get(suffix)?.(variant);
  if (rules !== undefined) return withSetting(variant, suffix, rules);
  if (suffix === declaredSuffix)
    throw new UsageError(
      `${variant.name}${suffix} is the base of a module: ${variant.name} with that module's declarations. To check it, check a copy of the module without its step. To try a trace on it, use "quorate replay TRACE --variant FILE --on ${variant.name}${suffix}".`,
    );
  throw new UsageError(
    `${variant.name}: ${formatUnknownNameError("suffix", suffix, [...variantSuffixes.keys()])}${explainCheckQuorum(suffix, variant)}`,
  );
}

/**
 * Returns a hint for an unknown name such as "etcd-3.6-checkquorum", or "" if none applies. The
 * user probably wants CheckQuorum on, but the most similar name that we would suggest turns it off.
 */
export const explainCheckQuorum = (unknown: string, variant: RaftVariant | undefined): string =>
  variant?.rules.checkQuorum && /(?<!no.?)check.?quorum/i.test(unknown)
    ? ` For CheckQuorum, use plain ${variant.name}, which already has it.`
    : "";

function requireJointRules(variant: RaftVariant): Partial<VersionRules> {
  const problem = explainLackOfJoint(variant);
  if (problem === null) return selectJointRules(variant.rules);
  throw new UsageError(`${variant.name}${jointSuffix}: ${problem}; expected etcd 3.5 or later.`);
}
