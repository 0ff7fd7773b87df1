/**
 * Connects a failure to a reported bug of etcd. A user who checks etcd 3.5.21 and gets a stale read
 * should learn that this is the known bug etcd#20418, and which release fixes it.
 *
 * ../known-bugs.ts lists the bugs that a default check finds. This file writes the sentences about
 * them.
 */

import { compact } from "es-toolkit";

import { isAboutSafety, isViolation } from "#checker/verdict/result.ts";
import { findPrimaryFailure } from "#checker/model-check/check/primary-failure.ts";
import { describeBug, listFoundBugs } from "#checker/model-check/check/known-bugs.ts";
import type { Row } from "#checker/model-check/check/result.ts";
import { hasReason } from "#checker/core/findings/finding.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { isRepeatable, repeatCounterexample } from "#checker/model-check/methods/repetition.ts";
import {
  findImpliedBugFix,
  findNextBugFix,
  findReleaseVariant,
  type BugFix,
} from "#model/cluster/variants/releases.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatList } from "#traces/util/format.ts";
import { coversOneScenario } from "./table.ts";

const disruption = "Without PreVote, a returning member disrupts elections (etcd#9464).";

/** No default check finds this bug, so a rolling upgrade that reintroduces it must name it. */
export const removedLeaderBug =
  "can serve a stale read at a leader that has removed itself (etcd#22652, fixed only in 3.5, from 3.5.36 on)";

/**
 * Returns a sentence for each reported bug that a release has. A modified variant gets none,
 * because it may have fixed any.
 */
export function listKnownBugs(variant: RaftVariant): string[] {
  const { base, release, rules } = variant;
  if (base !== undefined || release === undefined) return [];
  const implied = findImpliedBugFix(variant);
  return compact([
    !rules.preVote && disruption,
    rules.higherTermLead === "sender" &&
      "A member can mistake another for the leader (fixed in 3.3.0).",
    rules.timeoutNow !== "asTimeout" &&
      "A leader transfer during a membership change is unsafe (etcd#12134, fixed in 3.5.0).",
    rules.readOnly === "leaseBased" && "A read that relies on the lease can be stale.",
    rules.removedLeaderRead !== "confirmed" && `It ${removedLeaderBug}.`,
    ...listFoundBugs(variant).map((bug) => `It ${describeBug(bug)}.`),
    implied &&
      `Some releases before ${implied.fixedIn} can ${implied.harm} (${implied.report}). This variant has the fix.`,
  ]);
}

/** Returns a sentence if a row's counterexample may show a known bug, or if a comparison would hide one. */
export function describeKnownBug(row: Row): string | null {
  const { request } = row;
  const { name, base, rules } = request.variant;
  const bugs = listFoundBugs(request.variant);
  const listAll = (some: readonly BugFix[]) =>
    some.length === 0 ? null : `${name} ${formatList(some.map(describeBug))}.`;
  if (coversOneScenario(row) && request.isCompared) return listAll(bugs);

  const shown = findShownBug(row);
  if (shown !== undefined)
    return `This is the known bug ${shown.report}, which was fixed in ${shown.fixedIn}.`;

  // We cannot attribute a livelock or a lost write to a single rule, so only list the bugs that may
  // be related.
  const failure = findPrimaryFailure(row);
  if (coversOneScenario(row) || failure === undefined) return null;
  const isLarge = base === undefined && request.options.members !== undefined;
  if (isLarge && !rules.preVote && !(isViolation(failure) && isAboutSafety(failure)))
    return `${disruption} PreVote fixes that.`;
  if (!isViolation(failure) || failure.property === "LinearizableReads") return null;
  if (isAboutSafety(failure)) return listAll(bugs.filter(isAboutSafety));
  return listAll(bugs.filter(({ property }) => property === eventuallyStableLeader.name));
}

/** Returns the known bug that a row's counterexample shows, if the next fix of its release makes it harmless. */
export function findShownBug(row: Row): BugFix | undefined {
  const { base, release } = row.request.variant;
  if (base !== undefined || release?.patch === undefined) return undefined;
  const fix = findNextBugFix(release.minor, release.patch);
  const failure = findPrimaryFailure(row);
  if (fix === null || failure === undefined || !isViolation(failure)) return undefined;
  return isFixedBy(fix, failure.trace, row) ? fix : undefined;
}

/** Tests whether the same actions are harmless once the variant has the rules that the fix has changed. */
function isFixedBy(fix: BugFix, trace: Trace, { request: { variant } }: Row): boolean {
  if (trace.claim.property !== fix.property || !isRepeatable(trace)) return false;
  const { earlyRead, repeatedRead, ...others } = variant.rules;
  const rules = { ...findReleaseVariant(fix.fixedIn)!.rules, ...others };
  const finding = repeatCounterexample(trace, { ...variant, rules }, findProperty(fix.property)!);
  return finding.trace === undefined && hasReason(finding, "otherActions");
}
