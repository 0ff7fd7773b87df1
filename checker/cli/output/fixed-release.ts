/**
 * Finds the release of etcd that fixes a counterexample, by repeating its actions on later releases.
 *
 * For example, etcd 3.5.21 can serve a stale read. The same actions do not violate LinearizableReads in
 * 3.5.28, whose only change in the model is the fix for etcd#20418. So the counterexample shows that bug.
 *
 * Only a finite counterexample can be repeated. A livelock gets no answer here.
 */

import { takeRightWhile } from "es-toolkit";

import { hasReason } from "#checker/core/findings/finding.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { isRepeatable, repeatCounterexample } from "#checker/methods/repetition.ts";
import { resolveVariant, withPreVote } from "#checker/check/options/setup.ts";
import { describeMissingFlag } from "#checker/check/options/suffixes.ts";
import { findNextBugFix, latestKnownPatchVersions, type BugFix } from "#model/cluster/releases.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import type { Trace } from "#traces/format/documents.ts";

/** Returns the reported bug that a counterexample shows, if the next patch to the rules fixes it. */
export function findKnownBug(trace: Trace): BugFix | null {
  const release = parsePlainRelease(trace.variant);
  if (release?.patch === undefined) return null;

  const fix = findNextBugFix(release.minor, Number(release.patch));
  if (fix === null || fix.property !== trace.claim.property) return null;
  return isFixedIn(resolveLike(trace, fix.fixedIn), trace) ? fix : null;
}

/**
 * Names the first minor version from which on a counterexample is fixed, as in "etcd-3.4+prevote". Only
 * the latest patch of each is tried, and only if its server offers the trace's setting of PreVote.
 */
export function findFixedRelease(trace: Trace): string | null {
  const release = parsePlainRelease(trace.variant);
  if (release === null) return null;

  const minors = Object.keys(latestKnownPatchVersions);
  const candidates = minors
    .slice(minors.indexOf(release.minor))
    // To a user of 3.5.21, "etcd-3.5" would seem to be the release that has just failed.
    .map((minor) =>
      minor === release.minor ? `${minor}.${latestKnownPatchVersions[minor]}` : minor,
    )
    .map((version) => resolveLike(trace, version))
    .filter((variant) => describeMissingFlag(variant) === undefined);

  const [first] = takeRightWhile(candidates, (variant) => isFixedIn(variant, trace));
  return first?.name ?? null;
}

/** Returns null for any variant but a release with or without PreVote, since we could not carry its changes over. */
function parsePlainRelease(name: string): { minor: string; patch: string | undefined } | null {
  const [, minor, patch] = /^etcd-(3\.\d+)(?:\.(\d+))?(?:\+(?:no-)?prevote)?$/.exec(name) ?? [];
  return minor === undefined ? null : { minor, patch };
}

const resolveLike = (trace: Trace, version: string): RaftVariant =>
  withPreVote(resolveVariant(`etcd-${version}`), trace.rules.preVote);

function isFixedIn(variant: RaftVariant, trace: Trace): boolean {
  const property = findProperty(trace.claim.property);
  if (property === null || !isRepeatable(trace)) return false;

  const finding = repeatCounterexample(trace, variant, property);
  return finding.trace === undefined && hasReason(finding, "otherActions");
}
