/** Checks each remedy. */

import { checkModel } from "#checker/core/check.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { Method, MethodOutcome } from "#checker/core/findings/method.ts";
import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import { findProperty, safetyProperties } from "#checker/core/properties/properties.ts";
import { faultFreeLassoSearch } from "#checker/methods/sampling/lasso-search.ts";
import { recoverySimulation } from "#checker/methods/simulation/recovery-time.ts";
import { defaultSearchConfig, overrideSearchConfig } from "#model/cluster/config.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { Remedy } from "./list-remedies.ts";

export interface Result {
  readonly property: string;
  readonly verdict: string;
  readonly reason?: string;
  readonly basis?: string;
  readonly states?: number | undefined;
  readonly trace?: Trace;
  readonly worstCase?: { readonly bound: string; readonly value: number | "unbounded" };
  readonly picture?: MethodOutcome["folded"];
}

export interface CheckedRemedy extends Remedy {
  readonly stableLeader: Result;
  readonly rounds: Result;
  /** These are checked only for some remedies. */
  readonly safety: readonly Result[];
  readonly slowest: Result | undefined;
  readonly recovery: RecoveryTimeEstimate | undefined;
}

const searchConfig = overrideSearchConfig(defaultSearchConfig, { delay: "sync" });

export async function checkRemedies(
  remedies: readonly Remedy[],
  outageMs: number | null,
  limits: Limits,
): Promise<CheckedRemedy[]> {
  const checked: CheckedRemedy[] = [];
  for (const remedy of remedies) {
    const { id, variant, scenario } = remedy;
    const setup = { variant, scenario, searchConfig };
    const scope = { kind: "latency", latencyMs: 10, seed: 1, effort: 1 } as const;
    const time = findProperty(outageMs ? `RecoveryTime:${outageMs}ms` : "RecoveryTime")!;
    const simulation =
      id === "prevention"
        ? null
        : await checkModel({ scope, setup, properties: [time] }, limits, {
            methods: [recoverySimulation],
          });
    const estimated = simulation?.findings[0];

    const isEndpoint = id === "none" || id === "prevote";
    const names = [
      "EventuallyStableLeader",
      "ElectionRounds",
      ...(id === "prevote" ? ["TimeToStableLeader"] : []),
    ];
    const properties = [
      ...names.map((name) => findProperty(name)!),
      ...(isEndpoint ? safetyProperties : []),
    ];
    const methods = [
      ...(isEndpoint ? [] : [faultFreeLassoSearch]),
      progressSearch,
      invariantSearch,
    ] as Method[];
    const { findings, runs } = await checkModel(
      { scope: { kind: "scenario" }, setup, properties, foldsStates: isEndpoint },
      limits,
      { methods },
    );
    const run = runs.find(({ method }) => method === progressSearch.name);
    const results = findings.map((each) => ({
      ...each,
      property: each.property.name,
      basis: "exhaustive",
      states: run?.searches.at(-1)?.states,
      picture: run?.folded,
    }));
    const [stableLeader, rounds, slowest] = results.slice(0, names.length);
    const recovery = estimated?.verdict === "estimated" ? estimated.estimate : undefined;
    checked.push({
      ...remedy,
      stableLeader: stableLeader!,
      rounds: rounds!,
      slowest,
      safety: results.slice(names.length),
      recovery,
    });
  }
  return checked;
}
