/** Tests that a scenario's joint consensus must end by itself. */

import { expect } from "vitest";

import { verifyTrace } from "#checker/library/replay/verify.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest } from "#test/support/suite.ts";

const scenario = findCase("swap-auto.json");
const properties = ["EventuallyCommitted"];

extendedTest(
  "EventuallyCommitted is violated if joint consensus never ends by itself",
  async () => {
    const variant = findCase("never-leaves.variant.mjs");
    const trace = (await check({ variant, scenario }, { properties })).traces[
      "EventuallyCommitted"
    ]!;
    expect(trace.reason).toMatch(/joint consensus never ends by itself/);
    const verified = verifyTrace(trace);
    expect(verified.ok && verified.reason).toBe(trace.reason);
  },
);

extendedTest.for(["etcd-3.5+joint", "etcd-3.6+joint", "etcd-3.6+joint+append-time"])(
  "%s leaves it, also if its leader starts idle and needs a write for that",
  async (variant) => {
    const change = { kind: "enterJoint", changes: [{ kind: "remove", member: "a" }] } as const;
    const common = { term: 1, commit: 2, log: [{ term: 1, last: 2, change }] };
    const cluster = [
      { name: "a", role: "leader", ...common },
      { name: "b", ...common },
    ] as const;
    const idle = { format: "quorate-scenario", version: 2, electionTick: 3, cluster } as const;
    for (const each of [scenario, idle]) {
      const { results } = await check({ variant, scenario: each }, { properties });
      expect(results[0]!.verdict).toBe("holds");
    }
  },
);
