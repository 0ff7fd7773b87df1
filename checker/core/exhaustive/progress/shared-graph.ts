/**
 * Lets the progress search also decide invariants, where their own search would visit the same states.
 *
 * Usually the two graphs differ, because invariants and progress allow different reductions. But a
 * rolling restart allows neither symmetry reduction nor abstraction, and has up to millions of states,
 * which we do not want to explore twice. Only "holds" is reported here. A violation, or an invariant
 * that needs a search of histories, is left to invariant-search.ts, which can confirm it.
 */

import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { recordFindings } from "#checker/core/exhaustive/invariants/counterexamples.ts";
import { PastMonitor } from "#checker/core/exhaustive/invariants/past-monitor.ts";
import { createModel, type InvariantRequest } from "#checker/core/exhaustive/invariants/request.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { isRollingRestart } from "#model/cluster/variants/upgrades.ts";

/** Tests whether the invariants and the progress of a model can be decided on one graph. */
export const hasSharedGraph = ({ scenario, searchConfig }: ModelSetup): boolean =>
  isRollingRestart(scenario) && searchConfig.network.delay === "sync";

/**
 * Selects the invariants that the progress search tests. A counter normally multiplies the states, so
 * only "no step-downs" qualifies: while that holds, its counter stays 0.
 */
export function selectSharedInvariants(
  setup: ModelSetup,
  properties: readonly Property[],
): ClusterInvariant[] {
  if (!hasSharedGraph(setup)) return [];
  return properties.filter(
    (property): property is ClusterInvariant =>
      property.kind === "safety" ||
      (property.kind === "counter" &&
        property.bound!.counter === "stepDowns" &&
        property.bound!.max === 0),
  );
}

/** Returns the cluster to explore, and a function that lists the invariants which hold in its graph. */
export function watchInvariants(request: InvariantRequest) {
  const { setup, properties } = request;
  const counts = properties.some(({ kind }) => kind === "counter");
  const searchConfig = overrideSearchConfig(setup.searchConfig, { countedStepDowns: 1 });
  const model = createModel(
    counts ? { ...request, setup: { ...setup, searchConfig } } : request,
    "states",
  );
  const monitor = new PastMonitor(model.cluster, setup.scenario, properties);

  function listHolding(explored: ClusterSearchResult): Finding[] {
    if (explored.violations.some((violation) => violation !== null)) return [];
    const findings = recordFindings(model, explored, new Map()) as Finding[];
    return findings
      .filter((_, i) => monitor.explainDoubt(properties[i]!, explored) === null)
      .map((finding) => monitor.ownVotes.qualify(finding))
      .filter(({ verdict }) => verdict === "holds");
  }
  const exceedsCount = ({ violations }: ClusterSearchResult) =>
    counts && !violations.includes(null);
  return { setup: model.setup, cluster: monitor.cluster, listHolding, exceedsCount };
}
