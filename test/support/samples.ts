/** Builds tasks for the random searches and the proof on any network, whatever sizes the suite gives them. */

import { findProperties } from "#checker/model-check/options/property-files.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import type { AnyNetworkScope, SampleScope } from "#checker/model-check/methods/scopes.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { testSeed } from "./seeded.ts";

type Variant = Parameters<typeof buildModel>[0];

const sampling = { seed: testSeed, electionTicks: [2, 2, 2, 2, 3, 4, 5, 10], effort: 1 };

/** Returns a new cluster on a network that may delay and reorder any message. */
export function buildEmptyCluster(variant: Variant): ModelSetup {
  const setup = buildModel(variant, { scenario: "bootstrap", delay: "async", order: "any" });
  return { ...setup, searchConfig: withoutStateSpaceReductions(setup.searchConfig) };
}

export function askSample(variant: Variant, names: string[], fields: Partial<SampleScope> = {}) {
  const setup = buildEmptyCluster(variant);
  const scope: SampleScope = { kind: "sample", sizes: [3, 3, 3, 4, 5, 5], ...sampling, ...fields };
  return { scope, setup, properties: findProperties(names, setup.variant) };
}

export function askAnyNetwork(
  variant: Variant,
  names: string[],
  fields: Partial<AnyNetworkScope> = {},
) {
  const scope: AnyNetworkScope = { kind: "anyNetwork", maxEntries: 1, ...sampling, ...fields };
  return { ...askSample(variant, names), scope };
}
