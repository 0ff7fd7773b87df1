/** The panel that explains a failure of real code. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { compact } from "es-toolkit";
import { expect, test } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { explainRun } from "#checker/real-code/report/timeline/explain.ts";
import { buildRunTimeline } from "#checker/real-code/report/timeline/from-run.ts";
import { recheckRun } from "#checker/real-code/report/timeline/involved-members.ts";
import { nameStep } from "#traces/render/timeline.ts";
import { elect, ScriptedRun, scriptFullWindow } from "./scripted-run.ts";

/** Writes each line of the panel with its step, its votes and its marked indexes. */
function explain(run: SavedRun): string[] {
  const { involvedMembers, conclusion } = explainRun(run, buildRunTimeline(run), recheckRun(run));
  const facts = involvedMembers.map(({ step, member, text, election, indexes }) =>
    compact([
      `${nameStep(step!)}: ${member} ${text}`,
      election && `by ${election.voters.join()}`,
      indexes && `@${indexes.join()}`,
    ]).join(" "),
  );
  return conclusion ? [...facts, `${nameStep(conclusion.step!)}: ${conclusion.text}`] : facts;
}

test("a leader without a committed entry is explained as in the model, with the votes that reached it", () => {
  const run = new ScriptedRun();
  run.take("propose", 2, { log: [1], commit: 1 });
  run.take("restart", 2, { commit: 0 });
  run.take("timeout", 2, { term: 2, vote: 1, sends: ["Granted 1"] });
  elect(run);
  expect(explain({ ...run.finish(), property: "LeaderCompleteness" })).toStrictEqual([
    "step 1: n2 commits entry 1 of term 1 @1",
    "step 6: n1 leads term 2 without entry 1 of term 1 by n1,n3 @1",
  ]);
});

test("a commit without a majority marks its entry", () => {
  const run = new ScriptedRun();
  run.take("propose", 2, { log: [1], commit: 1 });
  expect(explain({ ...run.finish(), property: "CommittedOnMajority" })).toStrictEqual([
    "step 1: n2 commits entry 1 of term 1 @1",
    "step 1: it has gone wrong.",
  ]);
});

test("a vote that a stalled disk forgets is not taken for the violation", () => {
  const run = new ScriptedRun();
  run.take("stall", 1);
  run.take("timeout", 1, { vote: 3, sends: ["Granted 3"] });
  run.take("restart", 1, { vote: 0 });
  run.take("timeout", 2, { vote: 1 });
  run.take("timeout", 2, { vote: 3 });
  expect(explain({ ...run.finish(), property: "VoteOncePerTerm" })).toStrictEqual([
    "step 4: n2 votes for n1 in term 1",
    "step 5: n2 votes for n3 in term 1",
  ]);
});

test.for([
  ["StateMachineSafety", "applies"],
  ["AckedWritesSurvive", "acknowledges"],
] as const)("%s names the step that the last one contradicts", ([property, verb]) => {
  const run = new ScriptedRun();
  run.take("propose", 1, { applied: [4], acked: [4] });
  run.take("propose", 1, { applied: [4, 5], acked: [5] });
  run.take("propose", 2, { applied: [4, 6] });
  expect(explain({ ...run.finish(), property })).toStrictEqual([
    `step 2: n1 ${verb} v5`,
    "step 3: it has gone wrong.",
  ]);
});

test("an entry that is not passed on is marked at both ends", () => {
  expect(explain(scriptFullWindow())).toStrictEqual([
    "end: n1 is the leader, and has index 9 @9",
    "end: n1 is the leader, and has committed index 1 @1",
    "end: n2 still lacks the leader's entry at index 9 @9",
    "end: n3 still does not know that index 1 is committed @1",
    "end: it has gone wrong.",
  ]);
});

test.for([
  ["ElectionSafety", "step 4: n2 leads term 1", "step 7: n3 leads term 1"],
  ["TermMonotonic", "step 1: n2 is in term 1", "step 2: n2 falls back to term 0"],
  [
    "LinearizableReads",
    "step 9: n2 acknowledges v1",
    "step 10: n1 serves a read with the result [], which lacks v1",
  ],
  ["NoPanic", "step 10: the adapter exited with code 2: panic: cannot cut 3 entries."],
  [
    "EventuallyRecovers",
    "end: no new write is applied within 300 election timeouts after the last fault.",
  ],
])("the archived %s is explained", ([name, ...lines]) => {
  const text = readFileSync(join(import.meta.dirname, "archive", `${name}.json`), "utf8");
  expect(explain(JSON.parse(text) as SavedRun)).toStrictEqual(lines);
});
