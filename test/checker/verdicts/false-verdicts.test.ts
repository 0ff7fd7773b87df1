/**
 * A search for false verdicts: random questions, each answered in two ways. A difference is shrunk to its
 * smallest question, and printed with its seed. `npm test` asks a few; `npm run test:slow` goes on for
 * QUORATE_DEEP_SECONDS. QUORATE_SEED repeats a run.
 */

import assert from "node:assert/strict";
import test from "node:test";
import type { TestContext } from "node:test";

import fc from "fast-check";

import { anyLinks, anyQuestion } from "./any-question.ts";
import { kinds, linksJudge, oddsJudge, reductionsJudge } from "./judges.ts";
import { isSlowSuite } from "../../support/suite.ts";

const deepSeconds = Number(process.env["QUORATE_DEEP_SECONDS"] ?? 2400);
const maxStates = isSlowSuite ? 1000 : 200;
const tests = 4;

/** Rounds of questions, with seeds that count up, until enough are answered. `judge`: how many agree. */
async function forAny<Question>(
  context: TestContext,
  questions: fc.Arbitrary<Question>,
  judge: (question: Question) => Promise<number>,
): Promise<void> {
  const first = Number(
    process.env["QUORATE_SEED"] ?? (isSlowSuite ? Math.floor(Math.random() * 2 ** 30) : 1),
  );
  const endMs = performance.now() + (isSlowSuite ? (1000 * deepSeconds) / tests : 0);
  let [seed, answered, answers] = [first, 0, 0];
  for (; answered < (isSlowSuite ? 3 : 2) || performance.now() < endMs; seed += 1) {
    const agrees = fc.asyncProperty(questions, async (question) => {
      const compared = await judge(question);
      answers += compared;
      if (compared > 0) answered += 1;
    });
    // A difference is shrunk for so long at most.
    const interruptAfterTimeLimit = isSlowSuite ? 600_000 : 60_000;
    await fc.assert(agrees, {
      seed,
      numRuns: isSlowSuite ? 6 : 3,
      includeErrorInReport: true,
      interruptAfterTimeLimit,
    });
    assert.ok(seed < first + 50 || answered > 0, "no question was answered both ways");
  }
  context.diagnostic(
    `seeds ${first} to ${seed - 1}: ${answers} answers to ${answered} questions agree`,
  );
}

for (const [name, kind] of Object.entries(kinds)) {
  test(`no reduction changes an answer about ${name}`, async (context) => {
    await forAny(context, anyQuestion, reductionsJudge(kind, maxStates));
  });
}

test("odds are those of a simulation", async (context) => {
  await forAny(context, anyQuestion, oddsJudge(isSlowSuite ? 400 : 60));
});

test("links says what check does, from the end of any round", async (context) => {
  await forAny(context, anyLinks, linksJudge);
});
