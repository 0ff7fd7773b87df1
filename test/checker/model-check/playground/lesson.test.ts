/** Tests that each lesson answers its own question from its run. */

import { expect } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { cutBranch, openBranch } from "#checker/model-check/playground/branch.ts";
import { runLesson } from "#checker/model-check/playground/lesson.tsx";
import { presentBranch } from "#checker/model-check/playground/record.ts";
import { listStarts } from "#checker/model-check/playground/starts.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { incidentTrace } from "./traces.ts";

/** Returns the slides of a lesson. `script` replaces its moves. */
function teach(number: number, script?: string) {
  const lesson = listStarts(resolveVariant("raft-basic"), {})[number]!;
  const branch = cutBranch(openBranch(lesson.trace), lesson.opensAfter ?? Infinity);
  const steps = script ? [[script, ""] as const] : lesson.steps!;
  return runLesson({ ...lesson, steps }, { branch, moves: [] });
}

extendedTest.for([
  [1, /^S1 won term 1 after 1.0 s, with 2 of 3 votes \(S1 and S[23]\)\.$/],
  [2, /^S[23] won term 2 after 1.\d s/],
  [3, /^The vote split: S2 and S3 both campaigned in term 2, .* won term 3/],
  [4, /^A minority \(S1 and S2\) held entry 2, and it was overwritten .* Nobody had committed/],
  [
    5,
    /forced 3 leaders to step down .* 3 of its campaigns .* 12.8 s and 9 election rounds.* none of its/,
  ],
  [
    6,
    /^No, it is not safe\. A majority \(S1, S2 and S3\) held entry 2, and it was overwritten .* committed it\.$/,
  ],
  [7, /S1 had committed it\. The run violates LeaderCompleteness and StateMachineSafety/],
] as const)("lesson %i answers its question", ([number, answer]) => {
  const slides = teach(number);
  expect(slides[0]!.texts[0]!).toMatch(/\?$/);
  expect(slides.at(-1)!.texts.join(" ")).toMatch(answer);
});

slowTest.for([
  [2, "crash 1, crash 2, run 0", /^Nobody was elected/],
  [3, "timeout 2, deliver", /^The vote did not split/],
  [6, "deliver", /^This run does not decide that\..* is still there\. S1 had committed/],
] as const)("lesson %i has another answer after %s", ([number, script, answer]) => {
  expect(teach(number, script).at(-1)!.texts[0]!).toMatch(answer);
});

slowTest(
  "the incident's lesson follows the log's trace, and stops at the events that it names",
  () => {
    const runs = teach(5)
      .slice(1, 5)
      .map(({ position }) => presentBranch(position.branch));
    const counts = runs.map(({ timeline }) => {
      const kinds = timeline.steps.flatMap(({ events }) => events.map(({ kind }) => kind));
      const count = (wanted: string) => kinds.filter((kind) => kind === wanted).length;
      return ["ignoredInLease", "deposed", "rejected", "elected"].map(count).join(" ");
    });
    expect(counts).toStrictEqual(["2 1 0 0", "4 3 0 2", "6 3 6 2", "6 3 6 3"]);
    const { trace, timeline } = runs.at(-1)!;
    expect(trace.steps).toStrictEqual(incidentTrace.steps.slice(0, trace.steps.length));
    expect(timeline.markers).toStrictEqual([]);
  },
);

slowTest.for([
  [3, /is elected/],
  [4, /overwrites its entry 2/],
  [5, /is elected/],
] as const)("lesson %i ends at its decisive step", ([number, event]) => {
  const { timeline } = presentBranch(teach(number).at(-1)!.position.branch);
  expect(timeline.steps.at(-1)!.description).toMatch(event);
});
