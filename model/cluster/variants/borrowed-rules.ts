/**
 * Finds the combinations of variant and scenario for which the model would silently use ("borrow") the
 * rules of another release.
 *
 * For example, the model has the membership changes of etcd 3.4. Earlier libraries send other messages
 * after a change and count other votes, so a verdict on `etcd-3.3 --scenario replace-member` would
 * really be about 3.4. Such a check is refused, and the random searches of those releases make no
 * membership changes.
 */

import {
  resolveMemberRules,
  scenarioHasMembershipChanges,
} from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { allowsJointChanges } from "#model/raft/rules.ts";
import { findUnsupportedUse, supports } from "./unsupported.ts";
import { explainLackOfJoint, isReleaseBefore, type RaftVariant } from "./variants.ts";

/** Tests whether the model has the learners and the membership changes of a variant. */
export const modelsMembership = (variant: RaftVariant): boolean =>
  variant.rules.wording !== "3.1" &&
  !isReleaseBefore(variant, "3.4") &&
  supports(variant.rules, "membership");

/**
 * Tests whether the model knows what a release does with a second copy of a forwarded read. Up to
 * 3.1.4, a leader never forgets the ID of a read that it has served, and so ignores the copy
 * (read_only.go `advance`).
 */
export const modelsDuplicatedReads = ({ release }: RaftVariant): boolean =>
  release?.minor !== "3.1" || (release.patch ?? Infinity) > 4;

/** The two parts of the error message, each without a final period. */
interface Borrowing {
  readonly problem: string;
  /** What to check instead, such as "etcd 3.5 or later". */
  readonly expected: string;
}

/**
 * Describes the rules that a model would have to borrow from another release, or returns null if there
 * are none.
 *
 * @param duplicatesReads - Whether the network may deliver a forwarded read twice.
 */
export function findBorrowedRules(
  setup: Pick<ModelSetup, "variant" | "scenario">,
  duplicatesReads = false,
): Borrowing | null {
  const { variant, scenario } = setup;
  const unsupported = findUnsupportedUse(setup);
  if (unsupported !== null)
    return {
      problem: unsupported,
      expected: "a scenario and options that use none",
    };

  // A scenario or `--set` can give each member other rules than the variant's.
  const members = resolveMemberRules(resolveSetupRules(setup), scenario).map((rules) => ({
    ...variant,
    rules,
  }));

  const hasNonVoter = scenario.voters !== undefined && scenario.voters.length < scenario.members;
  const needsMembership = hasNonVoter || scenarioHasMembershipChanges(scenario);
  if (needsMembership && !members.every(modelsMembership))
    return {
      problem: `scenario ${scenario.name} has learners or membership changes, which etcd handles differently before 3.4, and the model has only the later rules`,
      expected: "etcd 3.4 or later at every member",
    };

  for (const member of members.filter(({ rules }) => allowsJointChanges(rules))) {
    const lack = explainLackOfJoint(member);
    if (lack !== null)
      return {
        problem: `${variant.name} with the rule jointChanges: ${lack}`,
        expected: "etcd 3.5 or later",
      };
  }

  if (duplicatesReads && !modelsDuplicatedReads(variant))
    return {
      problem: `${variant.name}: up to 3.1.4, etcd handles a duplicated read differently, and the model has only the later rule`,
      expected: "etcd 3.1.5 or later, or reads without duplicated messages",
    };

  const isRelease = variant.release !== undefined && variant.base === undefined;
  if (
    isRelease &&
    members.some(({ rules }) => rules.readOnly === "leaseBased" && !rules.checkQuorum)
  )
    return {
      problem: `${variant.name}: etcd has no lease reads without CheckQuorum. Its library refuses that from 3.3 on, and before that answers with index 0`,
      expected: "CheckQuorum at every member with lease reads",
    };
  return null;
}
