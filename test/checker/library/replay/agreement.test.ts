/** Sets `check`, `replay`, `replay --on` and `export` against each other, on random questions. */

import { join } from "node:path";

import { countBy, kebabCase, omit } from "es-toolkit";
import * as fc from "fast-check";
import { expect } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { decideOverallVerdict } from "#checker/model-check/check/primary-failure.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { verifyAndExportTrace } from "#checker/library/export-trace.ts";
import { progressProperties } from "#checker/core/properties/progress-properties.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import type { Trace } from "#traces/format/documents.ts";

const find = (path: string): string => join(repositoryRoot, path);
const survivor = find("checker/examples/variants/one-down.json");

const anyVariant = fc.constantFrom(
  ...["etcd-3.1.4", "etcd-3.1.4+prevote", "etcd-3.4", "etcd-3.6", "raft-basic"],
  ...["mutant:minority-quorum", "mutant:pre-vote-changes-term"],
  find("checker/examples/variants/witness.variant.ts"),
  findCase("fixed-timeout.variant.mjs"),
  findCase("always.mjs"),
);

const anyOptions = fc
  .tuple(
    fc.constantFrom<ModelOptions>(
      { scenario: "rejoin" },
      { scenario: survivor },
      { scenario: survivor, delay: 1 },
      { scenario: survivor, proposals: 1 },
      { scenario: findCase("fav-down.json") },
      { scenario: findCase("fav-down.json"), loss: 1 },
      { scenario: "bootstrap", members: 2, crashes: 2, restarts: 1 },
    ),
    fc.constantFrom(2, 3),
  )
  .map(([options, electionTick]) => ({ ...options, electionTick }));

const progressNames = [...progressProperties.map(({ name }) => name), "TimeToStableLeader:2"];
const maxStates = 4000;

/** Returns the verdict of `replay --on`. */
async function replayOn(trace: Trace, variant: string) {
  const request = createCheckRequest(resolveVariant(variant));
  const task = { ...planForVariant(trace, request.variant)!, maxStates };
  const results = await runTask(task, { limits: new Limits() });
  return decideOverallVerdict({ request, results, advisoryResults: [] });
}

const allDown = {
  format: "quorate-scenario",
  version: 2,
  cluster: ["a", "b"].map((name) => ({ name, term: 1, log: [], condition: "down" as const })),
} as const;

/** Questions whose answers are the rarer kinds of trace. */
const directed: [string, ModelOptions, string][] = [
  [findCase("always.mjs"), { scenario: findCase("fav-down.json") }, findCase("once.mjs")],
  ["etcd-3.4", { scenario: "bootstrap", members: 2, crashes: 2, electionTick: 2 }, "etcd-3.6"],
  ["etcd-3.6", { scenario: allDown }, "etcd-3.4"],
  ["etcd-3.4", { scenario: survivor, electionTick: 3 }, "etcd-3.4+prevote"],
  ["mutant:minority-quorum", { scenario: "bootstrap", electionTick: 2, delay: 0 }, "etcd-3.6"],
];

extendedTest(
  "what check finds replays, and what replays is never said to hold",
  async (context) => {
    const met: string[] = [];
    const agree = fc.property(
      anyVariant,
      anyOptions,
      anyVariant,
      async (variant, options, other) => {
        const properties = [...progressNames, "ElectionSafety", "ElectionRounds:1"];
        const { results, traces } = await check({ variant, ...options }, { properties, maxStates });
        const getVerdict = (name: string) =>
          results.find(({ property }) => property === name)!.verdict;
        const entries = Object.entries(traces);
        for (const [name, trace] of entries) {
          const verified = verifyTrace(trace);
          if (getVerdict(name) !== "violated") {
            expect(verified.ok && verified.isViolation, name).toBe(false);
            continue;
          }
          expect(verified, name).toMatchObject({ ok: true, isViolation: true });
          expect(verified, name).not.toHaveProperty("unverified");
          expect(await replayOn(trace, variant), name).toBe("fail");
          met.push(trace.claim.kind, `${name} ${trace.claim.kind}`);
        }

        const lasso = entries.findLast(([, { claim }]) => claim.kind === "lasso")?.[1];
        if (lasso === undefined) return;
        for (const property of progressNames) {
          // The asked settings would give the forgery away before the judge has seen it.
          const forged = { ...omit(lasso, ["asked"]), claim: { ...lasso.claim, property } };
          const verified = verifyTrace(forged);
          if (getVerdict(property) !== "holds") continue;
          expect(verified.ok, `${lasso.claim.property} as ${property}`).toBe(false);
          await expect(verifyAndExportTrace(forged, "json")).rejects.toThrow(/does not violate/);
          met.push("forged");
        }
        const asked = { properties: [lasso.claim.property], maxStates };
        const { verdict } = await check({ variant: other, ...options }, asked);
        expect(await replayOn(lasso, other)).toBe(verdict);
        met.push(`other ${verdict}`);
      },
    );
    await fc.assert(agree, {
      ...createSeededFastCheckOptions(context, 12),
      examples: directed as never,
      endOnFailure: true,
    });
    expect(Object.keys(countBy(met, String))).toEqual(
      expect.arrayContaining([
        ...["counterexample", "witness", "deadlock", "forged", "other pass", "other fail"],
        ...["EventuallyCommitted lasso", "StableLeaderReachable lasso", "TimeToStableLeader lasso"],
      ]),
    );
  },
);

extendedTest("the exit code does not depend on --jobs", async (context) => {
  const cases = fc.tuple(fc.uniqueArray(anyVariant, { minLength: 2, maxLength: 2 }), anyOptions);
  for (const [variants, options] of await fc.sample(
    cases,
    createSeededFastCheckOptions(context, 1),
  )) {
    const flags = Object.entries({ ...options, maxStates }).flatMap(([name, value]) =>
      ["loss", "proposals", "restarts"].includes(name)
        ? ["--set", `${name}=${value as number}`]
        : [`--${kebabCase(name)}`, `${value as string | number}`],
    );
    const args = ["check", ...variants, ...flags, "--json", "--jobs"];
    const [one, two] = [await runQuorate(...args, "1"), await runQuorate(...args, "2")];
    expect([two.code, two.out]).toEqual([one.code, one.out]);
  }
});
