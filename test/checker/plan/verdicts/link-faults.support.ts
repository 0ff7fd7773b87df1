/** Shared by link-faults.test.ts and link-faults.slow.test.ts. */

import assert from "node:assert/strict";

import { replay, type ModelConfig, type ScenarioFile } from "#checker/api.ts";
import { check } from "#test/support/api.ts";

/**
 * A healthy cluster of the members mn-0, mn-1 and sn-2 (the leader), with short timeouts and no
 * faults.
 */
export const healthy: ScenarioFile = {
  format: "quorate-scenario",
  version: 2,
  name: "links",
  extends: "leader-crash",
  electionTick: 3,
  budgets: { crashes: 0, restarts: 0, proposals: 0 },
};

/** This limit suffices to find every livelock and to complete every other search in this file. */
const maxStates = 60_000;

export async function checkWithOverrides(
  variant: ModelConfig["variant"],
  overrides: Partial<ScenarioFile>,
  properties: readonly string[],
): Promise<Readonly<Record<string, string | number>>> {
  const scenario = { ...healthy, ...overrides } as ScenarioFile;
  const found = await check({ variant, scenario, delay: "sync" }, { properties, maxStates });
  for (const trace of Object.values(found.traces))
    assert.ok(replay(trace).ok, trace.claim.property);
  return Object.fromEntries(
    found.results.map((result) => [
      result.property,
      result.worst ?? result.worstDespiteLivelock ?? result.verdict,
    ]),
  );
}
