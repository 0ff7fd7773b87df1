/** Shared by progress-properties.test.ts and progress-properties.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import {
  replay,
  type ModelConfig,
  type UserProperty,
  type VariantModule,
} from "../../../checker/api.ts";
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

export const neverCommits: VariantModule = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const sent = result.sent.map((message) => ({
      ...message,
      commit: message.commit > node.commit ? node.commit : message.commit,
    }));
    return { ...result, node: { ...result.node, commit: node.commit }, sent };
  },
};

export function testEventuallyCommitted(
  variants: readonly (readonly [name: string, variant: typeof neverCommits])[],
): void {
  for (const [name, variant] of variants) {
    test(`EventuallyCommitted is violated by a variant that ${name}, and the trace shows the write`, async () => {
      const { traces } = await check(
        { variant, ...healthy },
        { properties: ["EventuallyCommitted"] },
      );
      const trace = traces["EventuallyCommitted"]!;
      assert.equal(trace.claim.kind, "lasso");
      assert.equal(trace.steps.filter(({ action }) => action.kind === "propose").length, 1);
      assert.ok(replay(trace, null, variant).ok);
    });
  }
}

export const defineEventually = (
  eventually: NonNullable<UserProperty["eventually"]>,
): UserProperty => ({
  name: "Custom",
  description: "A condition is eventually true.",
  eventually,
});
