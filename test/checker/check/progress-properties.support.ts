/** Shared by progress-properties.test.ts and progress-properties.slow.test.ts. */

import type { ModelConfig, UserProperty } from "../../../checker/api.ts";
import { check } from "../../support/api.ts";

export const healthy = {
  scenario: "leader-crash",
  electionTick: 3,
  crashes: 0,
  restarts: 0,
  proposals: 0,
};

export const listVerdicts = async (config: ModelConfig, ...properties: (string | UserProperty)[]) =>
  (await check(config, { properties })).results.map(({ verdict }) => verdict);

export const defineEventually = (
  eventually: NonNullable<UserProperty["eventually"]>,
): UserProperty => ({
  name: "Custom",
  description: "A condition is eventually true.",
  eventually,
});
