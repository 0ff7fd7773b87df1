/** Shared by reads.test.ts and reads.slow.test.ts. */

import assert from "node:assert/strict";

import { replay, type ModelConfig, type CheckResult } from "#checker/api.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { check } from "#test/support/api.ts";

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
