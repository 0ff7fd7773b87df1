/**
 * Defines the input of one invariant search, and builds the model that it explores.
 *
 * A request says what to check, such as ElectionSafety after a reboot. Its model adds the transition
 * system. One request can have two models: the ordinary states, and the states with a history
 * (history-search.ts).
 */

import type { Limits } from "#checker/core/explore/limits.ts";
import type { ReportPartialResult } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { withObservationFor } from "#checker/core/properties/user-code/user-property.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { withHistory } from "./history-cluster.ts";

export interface InvariantRequest {
  readonly setup: ModelSetup;
  readonly properties: readonly ClusterInvariant[];
  readonly limits: Limits;
  /** Receives each violation as soon as it is found, before the search ends. */
  readonly announce?: ReportPartialResult | undefined;
}

export interface InvariantModel extends InvariantRequest {
  /** Whether the search visits the cluster's usual states, or states that also remember their past. */
  readonly visits: "states" | "histories";
  readonly cluster: ClusterTransitionSystem;
  /** The form in which the search tests each property. It lists its violations in this order too. */
  readonly tests: readonly ClusterInvariant[];
}

export function createModel(
  request: InvariantRequest,
  visits: InvariantModel["visits"],
): InvariantModel {
  const { setup, properties } = request;
  const plain = createReducedCluster(setup);
  if (visits === "histories") return { ...request, visits, ...withHistory(plain, properties) };
  return { ...request, visits, cluster: withObservationFor(properties, plain), tests: properties };
}
