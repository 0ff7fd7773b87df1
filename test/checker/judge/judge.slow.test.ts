/** Tests that every invariant is judged on every trace. */

import { expect, test } from "vitest";

import { Limits } from "#checker/explore/limits.ts";
import { check } from "#checker/plan/check.ts";
import { resolveProperties } from "#checker/plan/options/user-files.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { decideVerdict } from "#checker/plan/verdict.ts";
import { verifyTrace } from "#checker/replay/verify.ts";
import { findCase } from "#test/support/corpus.ts";

const variant = findCase("panics-on-heartbeat.mjs");
const options = { scenario: "bootstrap", members: 2, electionTick: 3, crashes: 0, restarts: 0 };
const plan = (name: string) => resolvePlan(variant, options, resolveProperties([name]));

test("an invariant that a livelock violates makes the headline, although no search tested it", async () => {
  const skipped = { ...plan("NoPanic")[0]!, id: "other", skipped: "quick" } as const;
  const { results, traces } = await check(
    [...plan("EventuallyStableLeader"), skipped],
    new Limits(),
  );
  expect(decideVerdict(results).culprit).toMatchObject({
    property: "NoPanic",
    verdict: "violated",
  });
  expect(verifyTrace(traces["NoPanic"]!)).toMatchObject({
    ok: true,
    isViolation: true,
    others: [],
  });
});

test("an invariant that nobody asked for gets a note, and replay names it", async () => {
  const { results, traces } = await check(plan("EventuallyStableLeader"), new Limits());
  expect(results).toHaveLength(1);
  expect(results[0]!.notes).toContain("the trace of EventuallyStableLeader also violates NoPanic");
  expect(verifyTrace(traces["EventuallyStableLeader"]!)).toMatchObject({
    others: [{ claim: { property: "NoPanic" } }],
  });
});
