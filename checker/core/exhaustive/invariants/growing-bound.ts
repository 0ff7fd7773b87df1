/**
 * Checks invariants on states with real terms, by raising a bound on campaigns step by step.
 *
 * A user's invariant may say "no term exceeds 160", so its search cannot simply renumber the terms. In
 * a livelock they grow forever, and the search would never end. It therefore allows only a fixed
 * number of campaigns. If some execution reaches that bound, renumbered-search.ts tries to do without
 * one. For the invariants that it leaves open, we double the bound until no execution reaches it, all
 * are violated, or the search becomes too large.
 *
 * In the last case, we report that an invariant "holds up to 16 election rounds", but only if it also
 * passed on the renumbered states. Otherwise it stays undecided, or "no term exceeds 1,000" would
 * pass.
 */

import { partition } from "es-toolkit";

import { isResourceLimit } from "#checker/core/explore/limits.ts";
import { isViolated, listReasons, weaken, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { RenumberedOutcome } from "./renumbered-search.ts";
import type { InvariantRequest } from "./request.ts";

// These limits on states apply unless the user or the suite sets one.

/** Enough for the livelock of etcd 3.1.4, which has 650,000 states within eight campaigns. */
const maxStatesAfterDoubling = 700_000;
/**
 * The same livelock has 210,000 renumbered states, or 1.3 million if the terms of old entries matter.
 */
const maxRenumberedStates = 1_500_000;

type Search<Outcome = MethodOutcome> = (request: InvariantRequest) => Promise<Outcome>;

/**
 * Runs `search`, and continues past its bound on campaigns if some execution reaches that.
 *
 * @param request - Its setup must have the first bound on campaigns.
 * @param searchRenumbered - A search without a bound, which is tried before the bound is doubled.
 */
export async function searchWithGrowingBound(
  request: InvariantRequest,
  search: Search,
  searchRenumbered?: Search<RenumberedOutcome>,
): Promise<MethodOutcome> {
  // If no execution reaches the bound, the first search is complete.
  const outcome = await search(request);
  const { stopReason, boundHits } = outcome.searches[0]!;
  if (stopReason !== null || !boundHits?.["campaigns"]) return outcome;

  const candidates = outcome.findings.filter(({ verdict }) => verdict === "holds");
  if (searchRenumbered === undefined || candidates.length === 0)
    return await searchBeyondBound(request, search, outcome);

  // Try to prove the unviolated invariants for any number of campaigns, and raise the bound for the rest.
  const renumbered = await searchRenumbered(narrowTo(candidates, request, maxRenumberedStates));
  const [proved, others] = partition(outcome.findings, isAmong(renumbered.proved));
  const rest = await searchBeyondBound(request, search, { ...outcome, findings: others });

  // A search that has run out of time might have found a violation on a faster machine.
  const allSearches = [...renumbered.searches, ...rest.searches];
  const isCutShort = allSearches.some(({ stopReason }) => isResourceLimit(stopReason));
  const mayHold = isAmong(isCutShort ? [] : renumbered.unrefuted);
  return {
    findings: [...proved, ...rest.findings.map((each) => (mayHold(each) ? holdUpTo(each) : each))],
    searches: proved.length > 0 || isCutShort ? allSearches : rest.searches,
  };
}

const isAmong =
  (properties: readonly Property[]) =>
  ({ property }: Finding): boolean =>
    properties.includes(property);

/** If a finding is undecided only because more campaigns are possible, it holds for those that were searched. */
function holdUpTo(finding: Finding): Finding {
  const searchedCampaigns = findSearchedCampaigns(finding);
  if (searchedCampaigns === undefined) return finding;
  const note = `the cluster can campaign forever, so its terms grow without end. To search further, use --set maxCampaigns=${2 * searchedCampaigns}`;
  const notes = [...(finding.notes ?? []), note];
  return { property: finding.property, verdict: "holds", searchedCampaigns, notes };
}

const findSearchedCampaigns = (finding: Finding): number | undefined =>
  listReasons(finding).find((reason) => reason.kind === "moreCampaigns")?.searched;

/**
 * Searches again with twice the bound, for the invariants that are not yet violated.
 *
 * @param outcome - The outcome at the request's own bound, which some execution has reached.
 */
async function searchBeyondBound(
  request: InvariantRequest,
  search: Search,
  outcome: MethodOutcome,
): Promise<MethodOutcome> {
  const [violated, open] = partition(outcome.findings, isViolated);
  if (open.length === 0) return outcome;

  const bound = request.setup.searchConfig.bounds.maxCampaigns!;
  const doubled = withBound(narrowTo(open, request, maxStatesAfterDoubling), 2 * bound);
  // Twice the campaigns usually need at least twice the states, so skip a search that would not fit.
  const mayFit = 2 * outcome.searches[0]!.states <= doubled.limits.options.maxStates;
  const larger = mayFit ? await searchWithGrowingBound(doubled, search) : null;

  const findings = open.map((finding) => {
    const later = larger?.findings.find(({ property }) => property === finding.property);
    return selectWidest(finding, later, bound);
  });
  return { findings: [...violated, ...findings], searches: (larger ?? outcome).searches };
}

/**
 * Restricts a request to the properties of `open`. `maxStates` applies unless it already has a state
 * limit.
 */
function narrowTo(
  open: readonly Finding[],
  request: InvariantRequest,
  maxStates: number,
): InvariantRequest {
  const { properties, limits } = request;
  return {
    ...request,
    properties: properties.filter((asked) => open.some(({ property }) => property === asked)),
    limits: limits.options.maxStates === Infinity ? limits.with({ maxStates }) : limits,
  };
}

function withBound(request: InvariantRequest, maxCampaigns: number): InvariantRequest {
  const searchConfig = overrideSearchConfig(request.setup.searchConfig, { maxCampaigns });
  return { ...request, setup: { ...request.setup, searchConfig } };
}

/**
 * Returns the finding of the largest bound whose search finished: `later`, or else `finding` at
 * `bound`.
 */
function selectWidest(finding: Finding, later: Finding | undefined, bound: number): Finding {
  if (later && (later.verdict !== "undecided" || findSearchedCampaigns(later))) return later;
  if (finding.verdict === "undecided") return finding;
  return weaken(finding, [{ kind: "moreCampaigns", searched: bound }]);
}
