/** Tests the rules on results of no particular engine. check/verdict.test.ts has those that only a check meets. */

import { expect, test } from "vitest";

import { decide } from "#checker/verdict/decide.ts";
import { formatResultsAsJunit, type ResultGroup } from "#checker/verdict/junit.ts";
import { judgeNonReproduction } from "#checker/verdict/real-code.ts";
import { verdicts, type PropertyResult, type Verdict } from "#checker/verdict/result.ts";

const about = (property: string, verdict: Verdict) => ({ property, verdict, message: verdict });

test("no results are no PASS", () => {
  expect(decide([]).verdict).toBe("unknown");
});

test("an unknown result prevents a PASS even beside a violation of the same property", () => {
  const [holds, doubt, violation] = (["holds", "unknown", "violated"] as const).map((verdict) =>
    about("NoPanic", verdict),
  ) as PropertyResult[];
  expect(decide([holds!, doubt!, violation!])).toEqual({
    verdict: "fail",
    blockingResults: [doubt, violation],
  });
});

test.for(["holds", "none found"] as const)(
  "JUnit has a failure exactly if the answer is no PASS, and a success only for %s",
  (success) => {
    for (const first of verdicts)
      for (const second of verdicts) {
        const results = [about("NoPanic", first), about("LinearizableReads", second)];
        const group: ResultGroup = { label: "mine", results, success };
        const xml = formatResultsAsJunit([group], 0);
        const count = (tag: string) => xml.split(`<${tag} `).length - 1;

        const { verdict: answer } = decide(results);
        const successes = results.filter(({ verdict }) => verdict === success);
        expect(count("failure") === 0, `${first}, ${second}`).toBe(answer === "pass");
        expect(count("testcase") - count("failure") - count("skipped")).toBe(successes.length);
      }
  },
);

const evidence = {
  replays: { count: 10, reproduced: 10 },
  isExempt: false,
  isAbandoned: false,
  nearbyFailures: [],
  isIncomplete: false,
  isChecked: true,
  divergence: null,
};
const divergence = {
  isInResponse: true,
  isAtLastStep: false,
  isAtRestart: false,
  isSelective: false,
};
const seen = (reproduced: number) => ({ replays: { count: 10, reproduced } });

test.for([
  ["fixed", {}],
  ["fixed", { divergence: { ...divergence, isAtLastStep: true } }],
  ["fixed", { divergence: { ...divergence, isAtRestart: true } }],
  ["fixed", { divergence: { ...divergence, isSelective: true } }],
  ["fixed", seen(5)],
  ["flaky", seen(4)],
  ["diverged", { divergence }],
  ["diverged", { divergence: { ...divergence, isInResponse: false, isAtLastStep: true } }],
  ["stopped", { isIncomplete: true }],
  ["exempt", { isExempt: true }],
  ["abandoned", { isAbandoned: true }],
  ["notChecked", { isChecked: false }],
  ["suspectedNearby", { nearbyFailures: [seen(0)] }],
  ["failedNearby", { nearbyFailures: [seen(0), seen(1)], isIncomplete: true }],
] as const)("a saved failure that stays away is %s with %j", ([outcome, facts]) => {
  expect(judgeNonReproduction({ ...evidence, ...facts })).toBe(outcome);
});
