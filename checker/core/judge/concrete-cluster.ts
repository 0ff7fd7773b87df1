import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";

/** Creates the model in which the judge continues an execution. */
export const createConcreteCluster = (setup: ModelSetup) =>
  createUnreducedCluster({
    ...setup,
    searchConfig: overrideSearchConfig(setup.searchConfig, { termNormalization: false }),
  });
