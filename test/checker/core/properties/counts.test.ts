/** Rounds and step-downs are counted from states and messages, whatever a module logs. */

import { expect, test } from "vitest";

import { writeModule } from "#test/checker/model-check/modules/modules.support.ts";
import { checkCore } from "#test/support/core.ts";
import { findCase } from "#test/support/corpus.ts";
import { slowTest } from "#test/support/suite.ts";

async function decide(variant: string, scenario: string, property: string): Promise<string> {
  const { verdicts } = await checkCore({ variant, scenario: findCase(scenario) }, [property]);
  return verdicts[0]!;
}

slowTest("a round counts if its winner resigns in the same step", async () => {
  const variant = findCase("resign-once.mjs");
  expect(await decide(variant, "sole-voter.json", "ElectionRounds:1")).toBe("violated");
  expect(await decide(variant, "sole-voter.json", "ElectionRounds:2")).toBe("holds");
});

slowTest("a failed quorum check is no step-down, even if it is not logged", async () => {
  const verdict = await decide(findCase("silent.mjs"), "leader-cut-off.json", "StepDowns:0");
  expect(verdict).toBe("holds");
});

test("a leader that resigns early steps down, even if it logs a failed quorum check", async () => {
  const variant = writeModule(`if (input.kind === "tick" && node.role === "leader" && node.id === 1)
    return base({ ...node, electionElapsed: 9, progress: [] }, input, rules)`);
  expect(await decide(variant, "leader-cut-off.json", "StepDowns:0")).toBe("violated");
});
