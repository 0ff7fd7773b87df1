/** Tests the line that each kind of search has on the screen. */

import { expect, test } from "vitest";

import { listSearchLines } from "#checker/model-check/check/report/search-lines.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { afterEnd, afterLimit } from "#checker/verdict/decide-verdict.ts";
import { mapTasks, planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";
import {
  buildRow,
  mine,
  missingChange,
  moveTo,
  notChecked,
  notRun,
  panic,
  safe,
  sampled,
  searched,
  skipped,
  stable,
  undecided,
} from "./rows.ts";

const everyday = (...results: Result[]) =>
  results.map((result, i) => moveTo("everydayFault", result, `fault-${i}`));
const proof = moveTo("anyNetwork", { ...safe, bounds: { members: [3], maxEntries: 2 } });
const gaveUp = {
  ...proof,
  property: "NoPanic",
  verdict: "not checked",
  reason: "it gave up",
} as const;

test.for<[string, Result[]]>([
  [
    "Small scenarios | hold* | in every interleaving, with 3 members",
    everyday(stable, { ...stable, assumes: ["it is pure"] }),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members",
    everyday(stable, searched("LinearizableReads", "none found", { isFullySearched: true })),
  ],
  [
    "Small scenarios | none found | in 1 scenario with 3 members; 1 not searched completely",
    [
      searched("LinearizableReads", "none found", { isFullySearched: true }),
      searched("StepDowns", "none found"),
    ].map((result) => moveTo("everydayFault", result, "fault")),
  ],
  [
    "Small scenarios | none found | in 2 scenarios with 3 members; 1 not searched completely",
    everyday(stable, searched("StepDowns", "none found")),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members; 1 left out, because it needs all members",
    everyday(
      stable,
      notRun("StepDowns", { verdict: "not checked", reason: "it needs all members" }),
    ),
  ],
  [
    "Small scenarios | not checked | it refuses",
    everyday(searched("NoTransferTimeoutOrStaleTarget", "not checked", { reason: "it refuses" })),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members; the change never ran there",
    everyday({
      ...stable,
      coverage: { differs: false, isExact: true, triesEveryStep: false, unreached: [] },
    }),
  ],
  [
    "Small scenarios | unknown | the search reached the time limit",
    everyday(stable, notRun("StepDowns", afterLimit("time"))),
  ],
  ["", everyday(skipped("StepDowns"), notRun("NoPanic", afterEnd))],
  [
    "Other scenarios | hold | in every interleaving of reads with 3 members",
    [moveTo("otherScenario", safe, "reads")],
  ],
  [
    "Random searches | none found | in 100,000 steps that avoid some known bugs",
    [sampled, { ...sampled, property: "NoPanic" }, moveTo("randomFaults", sampled, "second")],
  ],
  [
    "Random searches | none found | in 1.4 million steps that avoid some known bugs",
    [{ ...sampled, states: 1_380_000 }, moveTo("randomStarts", sampled, "starts")],
  ],
  [
    "Random searches | none found | in 50,000 steps that avoid some known bugs,Initial states | unknown | it is too large",
    [sampled, moveTo("randomStarts", undecided("NoPanic"))],
  ],
  ["Safety proof | holds | on any network, for 3 members and logs of up to 2 entries", [proof]],
  ["Safety proof | not proved | it gave up", [proof, gaveUp]],
  [
    "Safety proof | holds* | for 3 members and logs of up to 2 entries",
    [missingChange(proof), { ...proof, property: "NoPanic", assumes: ["it is pure"] }],
  ],
  ["", [moveTo("anyNetwork", notChecked("NoPanic", "it reads clocks"))]],
  ["", [{ ...gaveUp, isInapplicable: true }]],
  ["Safety proof | not proved | too large", [{ ...gaveUp, shortReason: "too large" }]],
  [
    "Safety proof | unknown | it gave up",
    [{ ...gaveUp, verdict: "unknown", isInapplicable: true }],
  ],
  [
    "Liveness proof | not proved | it is incomplete",
    [moveTo("anyState", searched("EventuallyStableLeader", "none found"))],
  ],
  ["Random searches | violated | mn-1 panics", [sampled, moveTo("randomFaults", panic)]],
  [
    "Random searches | suspected | it is too large",
    [moveTo("randomFaults", undecided("NoPanic", { cause: "suspicion" }))],
  ],
  [
    "Random searches | none found | in 50,000 steps that avoid some known bugs; the change never ran there",
    [missingChange(sampled), moveTo("randomFaults", notChecked("NoPanic", "no start"), "second")],
  ],
  [
    "Initial states | none found | in 50,007 states",
    [
      moveTo("randomStarts", missingChange(sampled)),
      moveTo("randomStarts", { ...sampled, states: 7, bounds: { members: [2] } }, "second"),
    ],
  ],
  [
    "Small scenarios | vacuous | nobody leads",
    everyday(searched("StepDowns", "vacuous", { reason: "nobody leads" })),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members",
    everyday(missingChange(stable), searched("StepDowns", "vacuous")),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members",
    [stable, notChecked("StepDowns", "nobody leads")].map((each) => moveTo("everydayFault", each)),
  ],
  [
    "Small scenarios | none found | in 1 scenario with 3 to 5 members; 1 not searched completely",
    [stable, sampled].map((each) => moveTo("everydayFault", each)),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members; 1 left out, because it is too large",
    everyday(stable, searched("StepDowns", "not checked", { reason: "it is too large" })),
  ],
  [
    "Small scenarios | hold | in every interleaving, with 3 members; 3 left out, because A, or B; the change never ran there",
    everyday(
      missingChange(stable),
      ...["A", "B", "A"].map((reason) => notChecked("StepDowns", reason)),
    ),
  ],
  [
    "Other scenarios | hold | in every interleaving of reads and writes with 3 members",
    ["reads", "writes"].map((id) => moveTo("otherScenario", safe, id)),
  ],
  [
    "Undecided | not checked | line 7 never ran",
    [moveTo("wholeCheck", notChecked("CodeCoverage", "line 7 never ran"))],
  ],
])("the line is '%s'", ([expected, results]) => {
  const lines = listSearchLines(buildRow(mine, [safe, ...results]));
  expect(lines.map(({ title, status, text }) => `${title} | ${status} | ${text}`).join()).toBe(
    expected,
  );
});

test("the liveness proof has no line for a release without PreVote", async () => {
  const row = await runPlan(selectTasks(planFor("etcd-3.4"), "any-state"));
  expect(row.results).toMatchObject([{ verdict: "not checked" }]);
  expect(listSearchLines(row)).toEqual([]);
});

slowTest("a proof that outgrows its share of the suite says so in a few words", async () => {
  const plan = selectTasks(planFor("etcd-3.6", { members: 5 }), "any-network");
  const small = mapTasks(plan, (task) => ({
    ...task,
    scope: { ...task.scope, maxProofStates: 5 },
  }));
  expect(listSearchLines(await runPlan(small))).toMatchObject([
    { status: "not proved", text: "too large for 5 members; try --property safety" },
  ]);
});

test("each line has the results of its kind and their weakest verdict, even beside the base", () => {
  const faults = everyday(stable, sampled);
  const advisoryResults = [moveTo("baseComparison", undecided("BaseComparison"))];
  expect(listSearchLines({ ...buildRow(mine, [safe, ...faults]), advisoryResults })).toMatchObject([
    { verdict: "none found", results: faults },
    { verdict: "unknown", results: advisoryResults },
  ]);
});
