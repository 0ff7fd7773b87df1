/**
 * Checks invariants on states with real terms, for any number of campaigns.
 *
 * A user's invariant may say "no term exceeds 160", so its search cannot renumber the terms. In a livelock
 * they grow forever, and the search would never end. It therefore allows only so many campaigns, and we
 * double that bound until no execution reaches it, every invariant is violated, or the search becomes too
 * large. In the last case the answer is "no violation within 32 campaigns", and not "holds".
 */

import { partition } from "es-toolkit";

import { overrideSearchConfig } from "#model/cluster/config.ts";
import { hasReason, isViolated, weaken, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { InvariantRequest } from "./request.ts";

/** The state limit of a search with a doubled bound, unless the user sets one. It takes seconds. */
const maxStatesAfterDoubling = 150_000;

/** @param request - Its setup must have the first bound on campaigns. */
export async function searchWithGrowingBound(
  request: InvariantRequest,
  search: (request: InvariantRequest) => Promise<MethodOutcome>,
): Promise<MethodOutcome> {
  const outcome = await search(request);
  const [violated, open] = partition(outcome.findings, isViolated);
  const { states, stopReason, boundHits } = outcome.searches[0]!;
  const hasReachedBound = Boolean(boundHits?.["campaigns"]);
  if (open.length === 0 || stopReason !== null || !hasReachedBound) return outcome;

  const bound = request.setup.searchConfig.bounds.maxCampaigns!;
  const doubled = doubleBound(request, bound, open);
  // Twice the campaigns are unlikely to fit where twice the states would not.
  const mayFit = 2 * states <= doubled.limits.options.maxStates;
  const larger = mayFit ? await searchWithGrowingBound(doubled, search) : null;

  const findings = open.map((finding) => {
    const later = larger?.findings.find(({ property }) => property === finding.property);
    return selectWidest(finding, later, bound);
  });
  return { findings: [...violated, ...findings], searches: (larger ?? outcome).searches };
}

function doubleBound(
  { setup, properties, limits, announce }: InvariantRequest,
  bound: number,
  open: readonly Finding[],
): InvariantRequest {
  const searchConfig = overrideSearchConfig(setup.searchConfig, { maxCampaigns: 2 * bound });
  const hasLimit = limits.options.maxStates !== Infinity;
  return {
    setup: { ...setup, searchConfig },
    properties: properties.filter((asked) => open.some(({ property }) => property === asked)),
    limits: hasLimit ? limits : limits.with({ maxStates: maxStatesAfterDoubling }),
    announce,
  };
}

/** Returns the finding of the largest bound whose search has finished. `finding` is that of `bound`. */
function selectWidest(finding: Finding, later: Finding | undefined, bound: number): Finding {
  if (later && (later.verdict !== "undecided" || hasReason(later, "moreCampaigns"))) return later;
  if (finding.verdict === "undecided") return finding;
  return weaken(finding, [{ kind: "moreCampaigns", searched: bound }]);
}
