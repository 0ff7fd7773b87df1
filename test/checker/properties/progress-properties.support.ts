/** Shared by progress-properties.test.ts and progress-properties.slow.test.ts. */

import type { ModelConfig, UserProperty, VariantModule } from "#checker/api.ts";
import { check } from "#test/support/api.ts";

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

/** One member campaigns forever, because its only peer is down. */
export const loneCandidate = {
  variant: "etcd-3.4",
  scenario: {
    format: "quorate-scenario",
    version: 2,
    name: "lone",
    extends: "rejoin",
    electionTick: 2,
    cluster: [
      { name: "a", term: 1, log: [] },
      { name: "b", condition: "down", term: 1, log: [] },
    ],
  },
} as const;

export const afterLeaderCrash = {
  format: "quorate-scenario",
  version: 2,
  name: "leader-down",
  extends: "rejoin",
  electionTick: 5,
  cluster: (["up", "up", "down"] as const).map((condition, i) => ({
    name: ["mn-0", "mn-1", "sn-2"][i]!,
    condition,
    term: 4,
    commit: 9,
    log: [{ term: 4, last: 9 }],
  })),
} as const;

export const fixTimeoutOf = (...roles: string[]): VariantModule => ({
  extends: "etcd-3.5",
  step(before, input, rules, base) {
    const { node, ...result } = base(before, input, rules);
    const timeout = roles.includes(node.role) ? rules.electionTick : node.timeout;
    return { ...result, node: { ...node, timeout } };
  },
});
