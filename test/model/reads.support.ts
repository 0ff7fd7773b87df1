/** Shared by reads.test.ts and reads.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { replay, type ModelConfig, type CheckResult } from "../../checker/api.ts";
import { check } from "../support/api.ts";
import type { VersionRules } from "../../model/raft/rules.ts";

export const checkReads = (
  variant: ModelConfig["variant"],
  budgets: Partial<ModelConfig> = {},
  searchConfig: Partial<ModelConfig> = {},
) => check({ variant, ...budgets, ...searchConfig }, { properties: ["LinearizableReads"] });

export const withRules = (rules: Partial<VersionRules>) =>
  ({ format: "quorate-variant", version: 2, name: "other", extends: "etcd-3.4", rules }) as const;

/**
 * Returns the verdict and the length of any counterexample, and asserts that the counterexample
 * replays.
 */
export function verdictOf({ results: [result], traces }: CheckResult): string {
  const trace = traces["LinearizableReads"];
  if (trace !== undefined) assert.ok(replay(trace).ok);
  return `${result?.verdict ?? ""} ${result?.depth ?? ""}`.trim();
}

export function testStaleLeaseReads(electionTicks: readonly number[]): void {
  test("lease-based reads can be stale once the clock skew reaches half an election timeout", async () => {
    const start = { variant: "etcd-3.4.42+lease-reads", reads: 1, readRetries: 0 };
    for (const electionTick of electionTicks) {
      const half = Math.ceil(electionTick / 2);
      for (const [skew, verdict] of [
        [half - 1, /^vacuous/],
        [half, /^violated/],
      ] as const) {
        const searchConfig = { delay: "sync", skew } as const;
        assert.match(
          verdictOf(
            await check(
              { ...start, electionTick, ...searchConfig },
              { properties: ["LinearizableReads"] },
            ),
          ),
          verdict,
        );
      }
    }
  });
}
