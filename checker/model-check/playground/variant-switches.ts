/**
 * Chooses the variant in which a branch continues when the reader picks another release, or switches PreVote.
 * For example, a branch in etcd-3.4 continues in etcd-3.4+prevote. No member restarts for that.
 */

import { readSetup } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import {
  appendTimeRules,
  appendTimeSuffix,
  etcdVariants,
  explainLackOfJoint,
  jointSuffix,
  selectJointRules,
  withSetting,
  type RaftVariant,
} from "#model/cluster/variants/variants.ts";
import { allowsJointChanges } from "#model/raft/rules.ts";
import { findClosestVariant } from "#traces/render/configuration.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { getTip, switchVariant, type Branch } from "./branch.ts";

/** In a link, this name stands for the trace's own variant, which need not be a built-in one. */
export const originalVariant = "original";

/** The first release whose servers can enable PreVote. */
export const preVoteRelease = "etcd-3.4+prevote";

export const needsUpgradeForPreVote = ({ rules }: RaftVariant): boolean =>
  rules.wording === "3.1" && rules.module === undefined;

/** @throws UsageError if the release is unknown, or cannot continue the branch's membership changes. */
export function switchRelease(branch: Branch, name: string): Branch {
  if (name === originalVariant)
    return switchVariant(branch, readSetup(branch.trace).variant, "timers");

  const release = etcdVariants.find((known) => known.name === name);
  if (release === undefined) throw new UsageError("There is no such release.");
  return switchVariant(branch, keepMembershipRules(branch, release), "timers");
}

export function switchPreVote(branch: Branch, preVote: boolean): Branch {
  const { variant } = getTip(branch).setup;
  const rules = { ...variant.rules, preVote };

  const closest = findClosestVariant(rules);
  const isBuiltIn = closest.changes.length === 0 && rules.module === undefined;
  const suffix = preVote ? "+prevote" : "+no-prevote";
  const name = isBuiltIn ? closest.name : variant.name.replace(/\+(no-)?prevote$/, "") + suffix;
  return switchVariant(branch, { ...variant, name, rules }, "allButPreVote");
}

/** Adds the suffixes that a release needs in order to continue the membership changes of the branch. */
function keepMembershipRules(branch: Branch, release: RaftVariant): RaftVariant {
  const { state, cluster } = getTip(branch);
  const nodes = state.localStates.map(({ node }) => node);
  const hasMembershipChanges = nodes[0]!.applied !== undefined;
  if (!hasMembershipChanges) return release;
  if (!modelsMembership(release))
    throw new UsageError("The model has no learners or membership changes before etcd 3.4.");

  // A change takes effect either when it is applied, as in etcd, or when it is appended, as in the paper.
  const countsAppended = release.rules.changeCounts === "onceAppended";
  const isAppendTime = nodes.every(({ membership }) => membership !== undefined);
  if (!isAppendTime && (countsAppended || nodes.some(({ membership }) => membership)))
    throw new UsageError("A running member cannot switch when its membership changes take effect.");
  const variant =
    isAppendTime && !countsAppended
      ? withSetting(release, appendTimeSuffix, appendTimeRules)
      : release;

  if (!cluster.memberRules.some(allowsJointChanges)) return variant;
  const problem = explainLackOfJoint(release);
  if (problem !== null)
    throw new UsageError(`${release.name} cannot continue this run: ${problem}.`);
  return withSetting(variant, jointSuffix, selectJointRules(release.rules));
}
