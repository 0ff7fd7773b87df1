/**
 * Checks each mitigation with the model checker. Each becomes a request like the one that a user could
 * type:
 *
 *     check etcd-3.4+prevote --scenario scenario.json --property EventuallyStableLeader,ElectionRounds,…
 */

import { isAboutSafety } from "#checker/verdict/result.ts";
import { planCheck } from "#checker/model-check/check/plan.ts";
import { runCheck } from "#checker/model-check/check/run-plan.ts";
import { createCheckRequest, type CheckRequest } from "#checker/model-check/check/check-request.ts";
import { hasUnrecoveredRuns } from "#checker/model-check/check/result.ts";
import type { Executor } from "#checker/model-check/check/task.ts";
import type { CheckedMitigation, Mitigation } from "#checker/analysis/incident/types.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";

/** @param outageMs - The real outage's length, if it is known. The chance of so long a one is estimated. */
export function checkMitigations(
  mitigations: readonly Mitigation[],
  outageMs: number | null,
  execute: Executor,
): Promise<CheckedMitigation[]> {
  const checks = mitigations.map(async (mitigation) => {
    const { results } = await runCheck(planCheck(createRequest(mitigation, outageMs)), execute);
    const findResult = (name: string) => results.find(({ property }) => property === name);
    return {
      ...mitigation,
      stableLeader: findResult("EventuallyStableLeader")!,
      rounds: findResult("ElectionRounds"),
      safety: results.filter(isAboutSafety),
      slowest: findResult("TimeToStableLeader"),
      recovery: results.find((each) => each.verdict === "estimated" || hasUnrecoveredRuns(each))
        ?.recovery,
    };
  });
  return Promise.all(checks);
}

/** The rows whose state spaces are drawn. The others change only the timing, or start elsewhere. */
const drawnMitigations: readonly Mitigation["id"][] = ["none", "upgrade", "prevote"];

/** The table shows tenths of a second, for which a quarter of the usual simulation is enough. */
const simulationEffort = 1 / 4;

function createRequest(mitigation: Mitigation, outageMs: number | null): CheckRequest {
  const { id, label, variant, scenario } = mitigation;
  const properties = ["EventuallyStableLeader", ...listFurtherProperties(mitigation, outageMs)];
  const request = createCheckRequest(variant, { scenario: toScenarioFile(scenario), properties });

  // The executor's deadline covers the whole table, so no task has a time limit of its own.
  const options = { ...request.options, maxSeconds: Infinity };
  if (properties.includes("RecoveryTime")) options.effort = simulationEffort;
  return { ...request, options, label, isCompared: drawnMitigations.includes(id) };
}

/** The slowest recovery needs the exact search, which takes minutes for more members. */
const maxMembersForSlowest = 3;

function listFurtherProperties({ id, scenario }: Mitigation, outageMs: number | null): string[] {
  switch (id) {
    case "none":
      return ["ElectionRounds", "safety", outageMs ? `RecoveryTime:${outageMs}ms` : "RecoveryTime"];
    case "timers":
      // Shorter ticks multiply the states, and counting the rounds would take all of them.
      return ["RecoveryTime"];
    case "upgrade":
      return ["ElectionRounds", "RecoveryTime"];
    case "prevote": {
      const slowest = scenario.members <= maxMembersForSlowest ? ["TimeToStableLeader"] : [];
      return ["ElectionRounds", "safety", "RecoveryTime", ...slowest];
    }
    case "prevention":
      // It starts before the fault, and may have no outage to time.
      return ["ElectionRounds"];
  }
}
