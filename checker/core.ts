/**
 * The core of quorate: the model, its exact search, and the analysis of the state graph. It can be read
 * alone, and the tour in README.md uses nothing else. Import rules keep it from the loader of modules,
 * from the other methods and from the plan.
 */

export { defaultSearchConfig, overrideSearchConfig } from "#model/cluster/config.ts";
export { builtInScenarios } from "#model/cluster/scenarios.ts";
export { etcdVariants } from "#model/cluster/variants.ts";
export { createCluster } from "#model/reductions/compose.ts";
export { Limits } from "./core/explore/limits.ts";
export { exploreStateGraph } from "./core/exhaustive/finished-search.ts";
export { analyzeProgressProperties } from "./core/exhaustive/progress/progress-analysis.ts";
export { concretizeExecution, recordExecution } from "./core/exhaustive/traces/progress-path.ts";
export { eventuallyStableLeader } from "./core/properties/progress-properties.ts";
