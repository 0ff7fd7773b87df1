/** Names the known bug of a release, such as the stale read of etcd 3.5.21, and the release that fixes it. */

import { compact } from "es-toolkit";

import { isViolation, type Row } from "#checker/check/result.ts";
import { findCulprit } from "#checker/check/decide-answer.ts";
import { hasReason } from "#checker/core/findings/finding.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { isRepeatable, repeatCounterexample } from "#checker/methods/repetition.ts";
import {
  findImpliedBugFix,
  findNextBugFix,
  findReleaseVariant,
  type BugFix,
} from "#model/cluster/releases.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import type { Trace } from "#traces/format/documents.ts";

/** Returns a sentence for each reported bug that the rules of a release model. A change may have fixed any. */
export function listKnownBugs(variant: RaftVariant): string[] {
  const { base, release, rules } = variant;
  if (base !== undefined || release === undefined) return [];
  const missing = release.patch !== undefined && findNextBugFix(release.minor, release.patch);
  const implied = findImpliedBugFix(variant);
  return compact([
    !rules.preVote && "Without PreVote, a returning member disrupts elections (etcd#9464).",
    ...(rules.preVote ? listPreVoteBugs(variant) : []),
    rules.higherTermLead === "sender" &&
      "A member can mistake another for the leader (fixed in 3.3.0).",
    rules.timeoutNow !== "asTimeout" &&
      "A leader transfer during a membership change is unsafe (etcd#12134, fixed in 3.5.0).",
    rules.fsync === "parallelWithCommit" && "A sole voter can lose a write (etcd#14370).",
    rules.readOnly === "leaseBased" && "A read that relies on the lease can be stale.",
    missing && `It can ${missing.harm} (${missing.report}, fixed in ${missing.fixedIn}).`,
    implied &&
      `Some releases before ${implied.fixedIn} can ${implied.harm} (${implied.report}). This variant has the fix.`,
  ]);
}

function listPreVoteBugs({ rules }: RaftVariant): string[] {
  return compact([
    rules.preVoteGrantTerm === "voters" &&
      "A granted pre-vote can be dropped as stale (etcd#8243).",
    rules.lowerTermPreVote === "ignored" &&
      "PreVote can deadlock if the longest log has the lowest term (etcd#8501).",
    rules.preCandidateKeeps !== "neither" &&
      "A pre-candidate keeps the lease of a dead leader (etcd#10355).",
  ]);
}

/** Returns a sentence if a row's counterexample shows a known bug, or if a comparison would hide one. */
export function describeKnownBug(row: Row): string | null {
  const { name, base, release } = row.question.variant;
  if (base !== undefined || release?.patch === undefined) return null;
  const fix = findNextBugFix(release.minor, release.patch);
  if (fix === null) return null;

  if (row.question.isCompared)
    return `${name} can ${fix.harm} (${fix.report}, fixed in ${fix.fixedIn}).`;
  const culprit = findCulprit(row);
  if (culprit === undefined || !isViolation(culprit) || !isFixedBy(fix, culprit.trace, row))
    return null;
  return `This is the known bug ${fix.report}, which was fixed in ${fix.fixedIn}.`;
}

/** Tests whether the same actions are harmless once the variant has the rules that the fix has changed. */
function isFixedBy(fix: BugFix, trace: Trace, { question: { variant } }: Row): boolean {
  if (trace.claim.property !== fix.property || !isRepeatable(trace)) return false;
  const { earlyRead, repeatedRead, ...others } = variant.rules;
  const rules = { ...findReleaseVariant(fix.fixedIn)!.rules, ...others };
  const finding = repeatCounterexample(trace, { ...variant, rules }, findProperty(fix.property)!);
  return finding.trace === undefined && hasReason(finding, "otherActions");
}
