/**
 * Checks invariants on states with real terms, for any number of campaigns.
 *
 * A user's invariant may say "no term exceeds 160", so its search cannot simply renumber the terms. In a livelock
 * they grow forever, and the search would never end. It therefore allows only so many campaigns, and we
 * double that bound until no execution reaches it, every invariant is decided, or the search becomes too
 * large. In the last case the answer is "no violation within 32 campaigns", and not "holds".
 */

import { partition } from "es-toolkit";

import { overrideSearchConfig } from "#model/cluster/config.ts";
import {
  hasReason,
  isViolated,
  listReasons,
  weaken,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import type { InvariantRequest } from "./request.ts";

/** The state limit of a search beyond the first bound, unless the user sets one. It takes seconds. */
const maxStatesAfterDoubling = 150_000;

type Search = (request: InvariantRequest) => Promise<MethodOutcome>;

/**
 * @param request - Its setup must have the first bound on campaigns.
 * @param prove - Is tried once that bound is reached. It returns the invariants that hold without any bound.
 */
export async function searchWithGrowingBound(
  request: InvariantRequest,
  search: Search,
  prove?: Search,
): Promise<MethodOutcome> {
  const outcome = await search(request);
  const { stopReason, boundHits } = outcome.searches[0]!;
  if (stopReason !== null || !boundHits?.["campaigns"]) return outcome;

  const candidates = outcome.findings.filter(({ verdict }) => verdict === "holds");
  const proof = candidates.length > 0 ? await prove?.(narrowTo(candidates, request)) : undefined;
  if (!proof?.findings.length)
    return explainStoppedProof(await searchBeyondBound(request, search, outcome), proof);

  const isProved = ({ property }: Finding) =>
    proof.findings.some((each) => each.property === property);
  const [proved, others] = partition(outcome.findings, isProved);
  const rest = await searchBeyondBound(request, search, { ...outcome, findings: others });
  return {
    findings: [...proved, ...rest.findings],
    searches: [...proof.searches, ...rest.searches],
  };
}

/** Without this, a user would look for the cause in the invariant, and not in the size of the scenario. */
function explainStoppedProof(outcome: MethodOutcome, proof?: MethodOutcome): MethodOutcome {
  const stopped = proof?.searches.find(({ stopReason }) => stopReason === "states");
  if (stopped === undefined) return outcome;

  const explain = (reason: Reason): Reason =>
    reason.kind === "moreCampaigns" ? { ...reason, gaveUpAt: stopped.states } : reason;
  const findings = outcome.findings.map((each) => weaken(each, listReasons(each).map(explain)));
  return { ...outcome, findings };
}

/** @param outcome - That of the request's own bound, which some execution has reached. */
async function searchBeyondBound(
  request: InvariantRequest,
  search: Search,
  outcome: MethodOutcome,
): Promise<MethodOutcome> {
  const [violated, open] = partition(outcome.findings, isViolated);
  if (open.length === 0) return outcome;

  const bound = request.setup.searchConfig.bounds.maxCampaigns!;
  const doubled = withBound(narrowTo(open, request), 2 * bound);
  // Twice the campaigns are unlikely to fit where twice the states would not.
  const mayFit = 2 * outcome.searches[0]!.states <= doubled.limits.options.maxStates;
  const larger = mayFit ? await searchWithGrowingBound(doubled, search) : null;

  const findings = open.map((finding) => {
    const later = larger?.findings.find(({ property }) => property === finding.property);
    return selectWidest(finding, later, bound);
  });
  return { findings: [...violated, ...findings], searches: (larger ?? outcome).searches };
}

/** Returns a request for the properties of some findings. */
function narrowTo(open: readonly Finding[], request: InvariantRequest): InvariantRequest {
  const { properties, limits } = request;
  const hasLimit = limits.options.maxStates !== Infinity;
  return {
    ...request,
    properties: properties.filter((asked) => open.some(({ property }) => property === asked)),
    limits: hasLimit ? limits : limits.with({ maxStates: maxStatesAfterDoubling }),
  };
}

function withBound(request: InvariantRequest, maxCampaigns: number): InvariantRequest {
  const searchConfig = overrideSearchConfig(request.setup.searchConfig, { maxCampaigns });
  return { ...request, setup: { ...request.setup, searchConfig } };
}

/** Returns the finding of the largest bound whose search has finished. `finding` is that of `bound`. */
function selectWidest(finding: Finding, later: Finding | undefined, bound: number): Finding {
  if (later && (later.verdict !== "undecided" || hasReason(later, "moreCampaigns"))) return later;
  if (finding.verdict === "undecided") return finding;
  return weaken(finding, [{ kind: "moreCampaigns", searched: bound }]);
}
