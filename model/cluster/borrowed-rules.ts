/**
 * Finds the combinations for which the model would answer with the rules of another release.
 *
 * For example, the model has the membership changes of etcd 3.4. Earlier libraries send other messages
 * after a change and count other votes, so a verdict on `etcd-3.3 --scenario replace-member` would really
 * be about 3.4. Such a question is refused, and the random searches of those releases keep their members.
 */

import type { VersionRules } from "#model/raft/rules.ts";
import { resolveMemberRules, scenarioHasMembershipChanges } from "./scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "./setup.ts";
import type { RaftVariant } from "./variants.ts";

/** Tests whether the model has the learners and the membership changes of a release. */
export const modelsMembership = ({ wording }: VersionRules): boolean => wording !== "3.1";

/**
 * Tests whether the model knows what a release does with a second copy of a forwarded read. Up to 3.1.4, a
 * leader never forgets the ID of a read that it has answered, and so ignores the copy (read_only.go `advance`).
 */
export const modelsDuplicatedReads = ({ release }: RaftVariant): boolean =>
  release?.minor !== "3.1" || (release.patch ?? Infinity) > 4;

/**
 * Says what a model would have to borrow, and what to check instead. Returns null if it needs nothing.
 *
 * @param duplicatesReads - Whether the network may deliver a forwarded read twice.
 */
export function describeBorrowedRules(
  setup: Pick<ModelSetup, "variant" | "scenario">,
  duplicatesReads = false,
): string | null {
  const { variant, scenario } = setup;
  const memberRules = resolveMemberRules(resolveSetupRules(setup), scenario);

  const hasNonVoter = scenario.voters !== undefined && scenario.voters.length < scenario.members;
  const needsMembership = hasNonVoter || scenarioHasMembershipChanges(scenario);
  if (needsMembership && !memberRules.every(modelsMembership))
    return `scenario ${scenario.name} has learners or membership changes, which etcd handles differently before 3.4, and the model has only the later rules; expected etcd 3.4 or later at every member.`;

  if (duplicatesReads && !modelsDuplicatedReads(variant))
    return `${variant.name}: up to 3.1.4, etcd handles a duplicated read differently, and the model has only the later rule; expected etcd 3.1.5 or later, or reads without duplicated messages.`;

  const isRelease = variant.release !== undefined && variant.base === undefined;
  if (isRelease && variant.rules.readOnly === "leaseBased" && !variant.rules.checkQuorum)
    return `${variant.name}: etcd has no lease reads without CheckQuorum. Its library refuses that from 3.3 on, and before that answers with index 0; expected only one of +lease-reads and +no-check-quorum.`;
  return null;
}
