/** Stale reads in each release. */

import assert from "node:assert/strict";
import test from "node:test";

import { check, replay } from "../../checker/api.ts";
import type { ModelConfig, CheckResult } from "../../checker/api.ts";
import { resolveSetup } from "../../checker/check/setup.ts";
import { compareReads } from "../../checker/commands/compare-reads.ts";
import { UsageError } from "../../checker/usage-error.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { isSlowSuite, slowTest } from "../support/suite.ts";

const asked = (
  variant: ModelConfig["variant"],
  budgets: Partial<ModelConfig> = {},
  searchConfig: Partial<ModelConfig> = {},
) => check({ variant, ...budgets, ...searchConfig }, { properties: ["LinearizableReads"] });

const withRules = (rules: Partial<VersionRules>) =>
  ({ format: "quorate-variant", version: 2, name: "other", extends: "etcd-3.4", rules }) as const;

/** The verdict and the length of the counterexample, which must replay. */
function verdictOf({ results: [result], traces }: CheckResult): string {
  const trace = traces["LinearizableReads"];
  if (trace !== undefined) assert.ok(replay(trace).ok);
  return `${result?.verdict ?? ""} ${result?.depth ?? ""}`.trim();
}

test("a leader that skips the quorum check serves a stale read (etcd#741)", async () => {
  const alone = withRules({ readOnly: "leaseBased", checkQuorum: false });
  assert.equal(verdictOf(await asked(alone, { reads: 1, readRetries: 0 })), "violated 6");
});

test("a new leader serves a stale read in 3.1.1 but not in 3.1.2 (etcd#7331)", async () => {
  const one = { reads: 1, readRetries: 0 };
  assert.equal(verdictOf(await asked("etcd-3.1.1", one)), "violated 8");
  assert.equal(verdictOf(await asked("etcd-3.1.2", one)), "holds");
});

slowTest("a repeated request may keep its id while there is one read", async () => {
  assert.equal(verdictOf(await asked("etcd-3.4.41", { reads: 1 })), "holds");
  assert.equal(verdictOf(await asked("etcd-3.4.42", { reads: 1 })), "holds");
});

slowTest(
  "an old answer to a repeated request confirms a later read of 3.4.41 (etcd#20418)",
  async () => {
    assert.equal(verdictOf(await asked("etcd-3.4.41")), "violated 14");
    assert.equal(verdictOf(await asked("etcd-3.4.42")), "holds");
  },
);

slowTest("compares the read modes across networks", async () => {
  const lines: string[] = [];
  const options = { property: "LinearizableReads", format: "md", quiet: true } as const;
  const exit = await compareReads(["etcd-3.1.1"], options, (text) => lines.push(text));
  assert.equal(exit, 1);
  const rows = lines.join("\n").split("\n").slice(2);
  assert.deepEqual(rows, [
    "| etcd-3.1.1 | quorum | vacuous | vacuous | stale (15 steps) | stale (8 steps) |",
    "| etcd-3.1.1 | lease | vacuous | vacuous | stale (11 steps) | stale (4 steps) |",
  ]);
  await assert.rejects(
    compareReads([], { ...options, property: "TimeToStableLeader" }, () => undefined),
    UsageError,
  );
  await assert.rejects(
    compareReads([], { ...options, ...{ members: 5 } }, () => undefined),
    UsageError,
  );
});

test("lease reads go stale as soon as a follower can time out, with clocks half an election timeout apart", async () => {
  const start = { variant: "etcd-3.4.42+lease-reads", reads: 1, readRetries: 0 };
  for (const electionTick of isSlowSuite ? [3, 4, 5, 10] : [3]) {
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

test("reductions change no verdict about reads", async () => {
  const one = { reads: 1, readRetries: 0 };
  const plain = {
    delay: "async",
    skew: "async",
    termNormalization: false,
    symmetry: false,
    abstraction: false,
  } as const;
  for (const [rules, verdict] of [
    [{}, "holds"],
    [{ earlyRead: "answered" }, "violated 8"],
  ] as const) {
    const [reduced, whole] = [
      await asked(withRules(rules), one),
      await asked(withRules(rules), one, plain),
    ];
    assert.deepEqual([reduced, whole].map(verdictOf), [verdict, verdict]);
    const [fewer, more] = [reduced, whole].map(({ explorations: [found] }) => found?.states ?? 0);
    assert.ok((fewer ?? 0) < (more ?? 0));
  }
});

test("a release has the rules of its version, but for what its patch changed", () => {
  const rulesOf = (name: string) => resolveSetup(name).variant.rules;
  assert.equal(resolveSetup("3.5.9").variant.name, "etcd-3.5.9");
  assert.deepEqual(rulesOf("etcd-3.4.45"), rulesOf("etcd-3.4"));
  assert.deepEqual(rulesOf("etcd-3.6.9+no-tick-advance"), rulesOf("etcd-3.6+no-tick-advance"));
  const repeated = ["3.4.19", "3.4.20", "3.4.41", "3.4.42", "3.5.27", "3.5.28", "3.6.8", "3.6.9"];
  assert.deepEqual(
    repeated.map((name) => rulesOf(name).repeatedRead ?? "newId"),
    ["none", "sameId", "sameId", "newId", "sameId", "newId", "sameId", "newId"],
  );
  const { earlyRead, repeatedRead } = rulesOf("3.3.10");
  assert.deepEqual([earlyRead, repeatedRead], ["dropped", "none"]);
});
