/** Checks safety on any network for the safe and unsafe modules in the corpus and the examples. */

import { once } from "es-toolkit";
import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { listReasons } from "#checker/core/findings/finding.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { describeReason, vacuityDescriptions } from "#checker/core/findings/reasons.ts";
import { termByTermProof } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { randomSearch } from "#checker/model-check/methods/sampling/safety-sample.ts";
import { findCase, listCases } from "#test/support/corpus.ts";
import { planFor, scaleSamples, selectTasks, toProblem } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart } from "./designs.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

const resolveModule = (name: string): string => findCase(`${name}.variant.mjs`);

/** Runs a single method, with logs of one entry in the proof. */
async function runMethod(
  method: Method,
  variant: string,
  property: string,
  options: ModelOptions = {},
  effort = 1,
) {
  const plan = planFor(variant, { ...options, maxEntries: 1, properties: [property] });
  const [task] = scaleSamples(selectTasks(plan, "any-network"), effort).tasks;
  return method.run(toProblem(task!), new Limits());
}

/** The unsafe modules, by an invariant that they violate. */
const unsafeModules = {
  ElectionSafety: [
    "leader-adopts-term",
    "prevote-as-vote",
    "prevotes-carried-over",
    "stale-vote",
    "term-not-bumped",
    "term-plus-one",
  ],
  LeaderCompleteness: [
    "ack-before-sync",
    "conflict-hint-as-match",
    "gap-three",
    "median-unsorted",
    "own-desperate",
    "short-log-term",
    "unsynced-entry",
    "uptodate-index-only",
    "uptodate-term-only",
  ],
  NoPanic: [
    "always-truncate",
    "heartbeat-commit-next",
    "match-is-log-length",
    "match-is-next",
    "match-starts-at-last",
  ],
  VoteOncePerTerm: [
    "long-timeout",
    "member-three-revotes",
    "mid-timer",
    "prevote-recorded",
    "vote-cleared",
  ],
};

extendedTest(
  "the random search finds a short trace for every unsafe module, and it replays",
  async () => {
    const listed = Object.values(unsafeModules).flat();
    expect(listed.map((name) => `${name}.variant.mjs`).sort()).toStrictEqual(
      listCases("fail/unsafe"),
    );
    for (const [property, names] of Object.entries(unsafeModules)) {
      for (const name of names) {
        const { findings } = await runMethod(randomSearch, resolveModule(name), property);
        const trace = findings[0]?.trace ?? expect.fail(`${name}: no violation`);
        expect(replay(trace).ok, name).toBe(true);
        expect(trace.steps.length, name).toBeLessThanOrEqual(80);
      }
    }
  },
);

slowTest("a duplicated vote that is counted twice is unsafe with five members", async () => {
  const variant = resolveModule("duplicate-vote");
  const { findings } = await runMethod(randomSearch, variant, "ElectionSafety", { members: 5 });
  expect(replay(findings[0]!.trace!).ok).toBe(true);
});

for (const name of ["gap-three", "long-timeout", "member-three-revotes", "own-desperate"]) {
  extendedTest(`the proof alone does not accept ${name}`, async () => {
    const { findings } = await runMethod(termByTermProof, resolveModule(name), "NoPanic");
    expect(findings[0]!.verdict).toBe("undecided");
  });
}

slowTest(
  "the proof does not accept a module that changes a step only beyond the bound on logs",
  async () => {
    const variant = resolveModule("older-term-commit");
    const { findings } = await runMethod(termByTermProof, variant, "LeaderCompleteness");
    expect(findings[0]!.verdict).toBe("undecided");
    expect(listReasons(findings[0]!).map(describeReason).join()).toMatch(
      /\(MsgAppResp\) only for longer logs/,
    );
  },
);

const safeModules = {
  "member IDs": resolveExampleVariantPath("priority.variant.ts"),
  "its own state": resolveModule("second-request"),
  "rejected votes, and is unsafe only with five members": resolveModule("duplicate-vote"),
};

const proveBaseVariant = once(() => runMethod(termByTermProof, "etcd-3.4", "safety", {}, 0.1));

for (const [dependency, variant] of Object.entries(safeModules)) {
  extendedTest(
    `safety holds after a full search of three members for a module that depends on ${dependency}`,
    async () => {
      const [actual, plain] = [
        await runMethod(termByTermProof, variant, "safety", {}, 0.2),
        await proveBaseVariant(),
      ];
      expect(new Set(actual.findings.map(({ verdict }) => verdict))).toStrictEqual(
        new Set(["holds"]),
      );
      expect(actual.searches[0]!.states).toBe(plain.searches[0]!.states);
    },
  );
}

const onAnyNetwork = { property: "safety", row: "any-network" };

extendedTest("an invariant that is vacuous on any network prevents a pass", async () => {
  const { verdict, culprit } = await checkPart(resolveModule("never-commits"), onAnyNetwork);
  expect([verdict, culprit!.reason]).toEqual(["unknown", vacuityDescriptions.onAnyNetwork]);
});

slowTest("an invariant that only the abstraction exercises is unknown", async () => {
  const variant = resolveModule("no-pre-votes");
  const { findings } = await runMethod(termByTermProof, variant, "ElectionSafety", {}, 0.1);
  expect(listReasons(findings[0]!).map(describeReason).join()).toMatch(/may be vacuous/);
});

slowTest("a module is not blamed for an input that the proof made up", async () => {
  const variant = resolveModule("throws-on-generated");
  const { findings } = await runMethod(termByTermProof, variant, "ElectionSafety", {}, 0.1);
  expect(findings[0]!.verdict).toBe("undecided");
});
