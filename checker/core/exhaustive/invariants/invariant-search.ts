/**
 * Decides invariants by visiting every reachable state of a scenario.
 *
 * Take ElectionSafety, which says that no term ever has two leaders. The search tests each state for
 * two leaders of one term. If it finds such a state, the path to it becomes the counterexample.
 *
 * Two things can make a further search necessary:
 * - The search merges similar states, so the path may be _spurious_: no real execution follows it. We
 *   then search again with fewer reductions.
 * - The two leaders may lead at different times, so that no single state shows both. history-search.ts
 *   rules that out, or searches again with states that remember their past.
 */

import { orderDeliveries } from "#checker/core/exhaustive/delivery-order.ts";
import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { searchWithModuleSafeguards } from "#checker/core/exhaustive/module-safeguards.ts";
import {
  withInvariantReductions,
  withoutRelabeling,
  withoutTermNormalization,
} from "#checker/core/exhaustive/reductions.ts";
import { toStatistics } from "#checker/core/exhaustive/search-snapshot.ts";
import { withoutAbstraction } from "#checker/core/exhaustive/traces/progress-path.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { addReasons } from "#checker/core/findings/finding.ts";
import { ofKind, type Method, type MethodOutcome } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { isUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { createAnnouncer, recordFindings, shortenViolations } from "./counterexamples.ts";
import { searchWithGrowingBound } from "./growing-bound.ts";
import { HistorySearch } from "./history-search.ts";
import { searchRenumberedStates } from "./renumbered-search.ts";
import { createModel, type InvariantModel, type InvariantRequest } from "./request.ts";

export const invariantSearch: Method<ClusterInvariant> = {
  name: "exact-invariants",
  kind: "exhaustive",
  accepts: ofKind("safety", "reads", "transfer", "counter", "user"),
  // Each kind of invariant allows different reductions. A counter multiplies the number of states,
  // so each invariant that needs one is checked in a separate search.
  nameGroup: ({ kind, name }) => (kind === "counter" ? name : kind),

  run({ setup, properties }, limits, announce) {
    const ofThisKind = properties[0]!;
    const searchConfig = withInvariantReductions(setup, ofThisKind);
    // A user's invariant sees the real terms, so its search needs a bound on campaigns to be finite.
    const needsBound = isUserProperty(ofThisKind) && !boundsCampaigns(setup);

    return searchWithModuleSafeguards({ ...setup, searchConfig }, (model) => {
      const request = { setup: model, properties, limits, announce };
      if (!needsBound) return searchInvariants(request);
      const mayRenumber = setup.searchConfig.reductions.termNormalization;
      return searchWithGrowingBound(
        request,
        searchExactly,
        mayRenumber ? searchRenumberedStates : undefined,
      );
    });
  },
};

const boundsCampaigns = ({ searchConfig }: ModelSetup): boolean =>
  searchConfig.bounds.maxCampaigns !== null;

/**
 * Checks invariants with the reductions that `setup` enables, and with fewer after a spurious
 * violation.
 */
export async function searchInvariants(request: InvariantRequest): Promise<MethodOutcome> {
  const { setup } = request;
  const outcome = await searchStatesAndHistories(request);
  if (outcome !== "spurious") return outcome;

  const searchConfig = withoutAbstraction(withoutTermNormalization(setup.searchConfig));
  const exact = { ...request, setup: { ...setup, searchConfig } };
  if (boundsCampaigns(setup)) return await searchExactly(exact);
  // Without renumbering, the terms can grow forever, so we need a bound on campaigns. It must be able
  // to grow: a real violation may first require one member to catch up with another's much higher
  // term.
  return await searchWithGrowingBound(exact, searchExactly);
}

/**
 * Explores a model, tests the invariants on each state and step, and records a trace for each violation.
 *
 * @param isDecided - It is called between breadth-first levels, and can end the search.
 * @returns "spurious" if no real execution follows the path to one of the violations.
 */
async function searchOnce(
  model: InvariantModel,
  isDecided?: (soFar: ClusterSearchResult) => Promise<boolean>,
): Promise<{ outcome: MethodOutcome; explored: ClusterSearchResult } | "spurious"> {
  const { setup, cluster, tests, limits } = model;
  const reportNewViolations = createAnnouncer(model);

  const system = { ...cluster, ...orderDeliveries(setup, cluster) };
  const explored = await exploreStateSpace(system, {
    properties: tests,
    limits,
    isDecided(soFar) {
      reportNewViolations(soFar);
      return isDecided?.(soFar) ?? false;
    },
  });

  const violations = await shortenViolations(model, explored);
  const findings = recordFindings(model, explored, violations);
  if (findings === "spurious") return "spurious";
  const searches = [toStatistics({ setup, cluster, explored })];
  return { outcome: { findings, searches }, explored };
}

/**
 * Searches the ordinary states, and then the histories for any invariant that those cannot establish.
 */
async function searchStatesAndHistories(
  request: InvariantRequest,
): Promise<MethodOutcome | "spurious"> {
  const model = createModel(request, "states");
  const histories = new HistorySearch(model, searchHistories);

  const monitored = { ...model, cluster: histories.monitoredCluster };
  const first = await searchOnce(monitored, (soFar) => histories.refutesAllEarly(soFar));
  if (first === "spurious") return "spurious";
  return await histories.settleDoubts(first.outcome, first.explored);
}

/** Checks the full definitions of invariants, on states that remember their past. */
async function searchHistories(request: InvariantRequest): Promise<MethodOutcome> {
  const setup = { ...request.setup, searchConfig: withoutRelabeling(request.setup.searchConfig) };
  const searched = await searchOnce(createModel({ ...request, setup }, "histories"));
  return assertReal(searched).outcome;
}

/** Searches a model that neither renumbers terms nor abstracts, so that each of its paths is real. */
async function searchExactly(request: InvariantRequest): Promise<MethodOutcome> {
  return assertReal(await searchStatesAndHistories(request));
}

function assertReal<Result>(result: Result | "spurious"): Result {
  if (result === "spurious") throw new Error("a search of exact states has found a spurious path");
  return result;
}

/** The state limit of {@link reducedInvariantSearch}, which should take only a few seconds. */
const maxReducedStates = 30_000;

/**
 * Looks for violations of a user's invariants in a scenario that is too large for {@link invariantSearch}.
 * It renumbers the terms and leaves out some orders of steps, although such an invariant may tell the
 * difference. So it never shows that one holds, and a violation counts only if its concrete path has it.
 */
export const reducedInvariantSearch: Method<ClusterInvariant> = {
  ...invariantSearch,
  kind: "sample",
  accepts: ofKind("user"),

  async run({ setup, properties }, limits, announce) {
    const { findings, searches } = await searchWithModuleSafeguards(setup, (model) =>
      searchInvariants({
        setup: model,
        properties,
        limits: limits.withinStates(maxReducedStates),
        announce,
      }),
    );
    return {
      findings: findings.map((each) => addReasons(each, [{ kind: "renumbered" }])),
      searches,
    };
  },
};
