import type { SearchConfig } from "./config.ts";
import type { Scenario } from "./scenarios.ts";
import type { RaftVariant } from "./variants.ts";

/**
 * A fully resolved model: the protocol rules, the scenario, and the network, bounds and reductions.
 */
export interface ModelSetup {
  readonly variant: RaftVariant;
  readonly scenario: Scenario;
  readonly searchConfig: SearchConfig;
}
