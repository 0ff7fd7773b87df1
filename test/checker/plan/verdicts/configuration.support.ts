/** Shared by configuration.test.ts and configuration.slow.test.ts. */

import type { CheckOptions, ModelConfig, ScenarioFile } from "#checker/api.ts";
import { check } from "#test/support/api.ts";

export const scenarioFile = (fields: Partial<ScenarioFile>): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "mine",
  extends: "rejoin",
  ...fields,
});

export async function verdicts(
  config: Partial<ModelConfig>,
  ...properties: NonNullable<CheckOptions["properties"]>
): Promise<string> {
  const { results } = await check(
    { variant: "etcd-3.5", electionTick: 3, ...config },
    { properties, maxStates: 600_000 },
  );
  return results.map(({ verdict }) => verdict).join();
}
