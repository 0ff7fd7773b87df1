import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";

/**
 * Creates the model in which the judge continues an execution. It has no reductions, so that a bug in
 * one cannot confirm a false counterexample.
 */
export const createConcreteCluster = (setup: ModelSetup) =>
  createUnreducedCluster({
    ...setup,
    searchConfig: overrideSearchConfig(setup.searchConfig, { termNormalization: false }),
  });
