/** Each method must decide an invariant for histories, or decline. */

import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import type { Method, Problem } from "#checker/core/findings/method.ts";
import { termByTermProof } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { randomSearch } from "#checker/model-check/methods/sampling/safety-sample.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveProperties } from "#checker/model-check/options/property-files.ts";
import { writeModule } from "#test/checker/model-check/modules/modules.support.ts";
import { findCase } from "#test/support/corpus.ts";
import { tryProof } from "#test/support/proofs.ts";
import { askAnyNetwork } from "#test/support/samples.ts";
import { slowTest } from "#test/support/suite.ts";

const volatileCommit = findCase("volatile-commit.variant.mjs");

/** Runs one method, and returns its verdict on each property with the sizes of its searches. */
async function decide(method: Method, task: Problem) {
  const outcome = await tryProof(method.run(task, new Limits()));
  for (const { trace } of outcome?.findings ?? [])
    expect(trace === undefined || replay(trace).ok).toBe(true);
  const verdicts = task.properties.map((asked) => {
    const finding = outcome?.findings.find(({ property }) => property === asked);
    return finding === undefined ? "undecided" : finding.verdict;
  });
  return { verdicts: [...new Set(verdicts)].join(), searches: outcome?.searches.length };
}

const inScenario = (variant: string, names: string, options: ModelOptions): Problem => ({
  scope: { kind: "scenario" },
  setup: buildModel(variant, options),
  properties: resolveProperties(names.split(",")),
});

const onAnyNetwork = (variant: string, names: string, maxEntries = 1): Problem =>
  askAnyNetwork(variant, names.split(","), { maxEntries, effort: 0.2 });

const leaderCrash = { scenario: "leader-crash", electionTick: 3, proposals: 0 };
const commitProperties = "StateMachineSafety,LeaderCompleteness,CommittedEntriesSurvive";

/** Modules whose violation no single state or step shows. */
const brokenModules: [string, string, ModelOptions][] = [
  ["amnesia.mjs", commitProperties, { scenario: findCase("committed-pair.json") }],
  ["take-over.mjs", "ElectionSafety", leaderCrash],
  ["late-voted-take-over.mjs", "ElectionSafety", leaderCrash],
  ["rewrite.mjs", "LeaderAppendOnly,LogMatching", { scenario: findCase("led-pair.json") }],
  ["unrecorded-vote.mjs", "VoteOncePerTerm", { scenario: findCase("three-equal.json"), delay: 1 }],
];

for (const [name, properties, options] of brokenModules) {
  slowTest(`the exact search refutes ${name}, and no proof accepts it`, async () => {
    const variant = findCase(name);
    const task = inScenario(variant, properties, options);
    expect((await decide(invariantSearch, task)).verdicts).toBe("violated");
    expect((await decide(untimedProof, task)).verdicts).toBe("undecided");
    // That module loses nothing from a log of one entry.
    const maxEntries = name === "amnesia.mjs" ? 2 : 1;
    const proof = await decide(termByTermProof, onAnyNetwork(variant, properties, maxEntries));
    expect(proof.verdicts).not.toMatch(/holds/);
  });
}

slowTest.for([
  ["amnesia.mjs", "StateMachineSafety"],
  ["rewrite.mjs", "LeaderAppendOnly"],
  ["rewrite.mjs", "LogMatching"],
  ["unrecorded-vote.mjs", "VoteOncePerTerm"],
] as const)("a sample refutes %s for %s", async ([name, property]) => {
  const task = onAnyNetwork(findCase(name), property);
  expect((await decide(randomSearch, task)).verdicts).toBe("violated");
});

slowTest(
  "a restart may forget the commit index, and no method needs a history to see that",
  async () => {
    const options = {
      scenario: findCase("committed-pair.json"),
      preVote: true,
      crashes: 1,
      restarts: 1,
    };
    const outcomes = [
      await decide(invariantSearch, inScenario(volatileCommit, commitProperties, options)),
      await decide(termByTermProof, onAnyNetwork(volatileCommit, commitProperties)),
    ];
    for (const outcome of outcomes)
      expect(outcome).toStrictEqual({ verdicts: "holds", searches: 1 });
  },
);

slowTest("a rule that is broken without harm is no violation", async () => {
  // This member does not record the votes that it grants, but a pair has only one other candidate.
  const variant =
    writeModule(`if (input.message?.type === "MsgVote" && r.node.vote !== node.id && r.node.term > node.term)
    return set({ vote: 0, lead: input.message.from })`);
  const options = {
    scenario: findCase("committed-pair.json"),
    crashes: 0,
    restarts: 0,
    preVote: true,
  };
  const outcome = await decide(invariantSearch, inScenario(variant, "VoteOncePerTerm", options));
  expect(outcome).toStrictEqual({ verdicts: "holds", searches: 2 });
});
