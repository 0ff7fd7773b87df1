/** Defines what one search for violations of invariants is asked, and builds the model that it explores. */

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
  readonly announce?: ReportPartialResult | undefined;
}

export interface InvariantModel extends InvariantRequest {
  /** Whether the search visits the cluster's usual states, or states that also remember their past. */
  readonly visits: "states" | "histories";
  readonly cluster: ClusterTransitionSystem;
  /** The form in which the explorer tests each property. It lists its violations in this order too. */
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
