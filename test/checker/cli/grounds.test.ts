/** Tests that the sentences under "Checked" and "Assumed" claim no more than the results show. */

import { expect, test } from "vitest";

import { describeAssumed } from "#checker/cli/output/assumed.ts";
import { describeChecked } from "#checker/cli/output/checked.ts";
import type { Citation } from "#checker/cli/output/citations.ts";
import { listScenarios } from "#checker/cli/output/introductions.ts";
import { anyTimers, summarizeMembers } from "#checker/plan/assumptions/model.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { resolveProperties } from "#checker/check/options/property-files.ts";
import { findKnownBug } from "#checker/check/report/known-bugs.ts";
import { check } from "#test/support/api.ts";
import { runQuorate } from "./in-process.ts";

function cite(row: string, column: string, task: object = {}, result: object = {}): Citation {
  const fields = { variant: row, verdict: "holds", basis: { kind: "exhaustive" }, ...result };
  const full = { ...fields, task: { kind: "scenario", label: "rejoin", ...task } };
  return { column, result: full as Citation["result"] };
}

const covered = "the results cover every interleaving of the scenario rejoin.";

test("a search that has not finished, or is of another scenario, is not said to be covered", () => {
  const citations = [
    cite("a", "Safety"),
    cite("a", "Reads", { label: "reads" }, { verdict: "violated", basis: { isPartial: true } }),
    cite("b", "Safety", {}, { verdict: "unknown" }),
  ];
  expect(describeChecked(citations, ["a", "b"])).toStrictEqual([
    `For Safety of a, ${covered}`,
    "For Reads of a, a counterexample was found in the scenario reads.",
    "For b, the search of the scenario rejoin did not decide.",
  ]);
});

test("each bound is stated for the tasks that have it, and for no other", () => {
  const bounded = (kind: string, ...brief: string[]) => ({ kind, assumptions: { brief } });
  const citations = [
    cite("a", "Safety", bounded("scenario", "all hold", "it is instant", "there are 3")),
    cite("a", "Time", bounded("latency", "all hold", "there are 3")),
    cite("b", "Safety", bounded("scenario", "all hold", "it is instant", "nobody writes")),
    cite("b", "Rounds", bounded("scenario", "all hold", "it is instant")),
    cite("b", "Time", bounded("latency", "all hold")),
  ];
  expect(describeAssumed(citations, ["a", "b"])).toStrictEqual([
    "All hold.",
    "In the search, it is instant.",
    "For a, there are 3.",
    "In the search for Safety of b, nobody writes.",
  ]);
});

const size = "the cluster has 3 members";
const timeout = "the election timeout is 1.5 s (5 ticks)";
const scenarioSettings = {
  name: "rejoin",
  start: "rejoin",
  members: 3,
  electionTick: 5,
  tickMs: 300,
};

test("a counterexample from an added scenario keeps its network, and loses its limits", () => {
  const rejoin = { assumptions: { brief: [size, "messages are instant"] } };
  const brief = [size, "messages may take any time", "no client writes"];
  const reads = {
    label: "reads",
    scenarioSettings,
    network: { delay: "async" },
    assumptions: { brief },
  };
  const describe = (result: object) =>
    describeAssumed([cite("a", "Safety", rejoin), cite("a", "Reads", reads, result)], ["a"]);

  expect(describe({ role: "added", verdict: "violated" })).toStrictEqual([
    "The cluster has 3 members.",
    "In the search of rejoin, messages are instant.",
    "In the search of reads, messages may take any time.",
  ]);
  expect(describe({ role: "added" }).join()).toContain("no client writes");
  expect(describe({ role: "asked", verdict: "violated" }).join()).toContain("no client writes");
});

test("the timeout is stated for all tasks only if the proof of safety covers every timeout", () => {
  const search = cite("a", "Safety", { scenarioSettings, assumptions: { brief: [timeout] } });
  const describe = (clocks: string) => {
    const proof = { kind: "anyNetwork", assumptions: { brief: [], clocks } };
    return describeAssumed([search, cite("a", "Safety", proof)], ["a"]);
  };
  expect(describe(anyTimers)).toStrictEqual(["The election timeout is 1.5 s (5 ticks)."]);
  expect(describe("timeouts of 2 ticks")).toStrictEqual([`In the search of rejoin, ${timeout}.`]);
});

test("a bound on rounds says that it leaves out split votes only if messages are instant", () => {
  const describe = (delay: "sync" | number, verdict: string) => {
    const task = { network: { delay }, assumptions: { brief: [] } };
    return describeAssumed(
      [cite("a", "Rounds", task, { property: "ElectionRounds", verdict })],
      ["a"],
    );
  };
  expect(describe("sync", "holds").join()).toContain("rule out the split votes");
  expect(describe("sync", "violated")).toStrictEqual([]);
  expect(describe(1, "holds")).toStrictEqual([]);
});

test("a scenario is outlined only if no row has changed its initial state", () => {
  const usual = cite("a", "Safety", { scenarioSettings }).result;
  const changed = cite("b", "Safety", {
    scenarioSettings: { ...scenarioSettings, cluster: [] },
  }).result;
  expect(listScenarios([usual, usual])).toMatchObject([{ name: "rejoin" }]);
  expect(listScenarios([usual, changed])).toStrictEqual([]);
});

test("an override is stated for every member only if all have the same one", () => {
  const { scenario } = resolvePlan("etcd-3.6", { scenario: "rejoin" })[0]!.setup;
  const [on, off] = [{ preVote: true }, { preVote: false }];
  const summarize = (memberOverrides: Record<number, typeof on>) =>
    summarizeMembers({ ...scenario, memberOverrides });

  expect(summarize({ 1: off, 2: off, 3: off })).toEqual([size, "every member has preVote=false"]);
  expect(summarize({ 1: off, 2: on, 3: off })).toContain("mn-1 has preVote=true");
  expect(summarize({ 2: off })).toEqual([size, "mn-1 has preVote=false"]);
});

test("the proof of safety notes the bug of transfers, in a release that has it", () => {
  const listNotes = (variant: string) =>
    resolvePlan(variant, {}, resolveProperties(["safety"]))
      .filter(({ scope }) => scope.kind === "anyNetwork")
      .flatMap(({ notes = [] }) => notes);
  expect(listNotes("etcd-3.2").join()).toMatch(/etcd#12134\), with or without PreVote/);
  expect(listNotes("etcd-3.6")).toStrictEqual([]);
});

test.for([
  ["etcd-3.6", "LinearizableReads", true],
  ["etcd-3.6", "ElectionSafety", false],
  ["etcd-3.6 --set mn-1.repeatedRead=sameId", "LinearizableReads", false],
  ["etcd-3.6.8", "LinearizableReads", false],
] as const)("%s with %s assumes a patch release: %s", async ([variant, property, isAssumed]) => {
  const args = ["--scenario", "reads", "--property", property, "--max-states", "10"];
  const { out } = await runQuorate("check", ...variant.split(" "), ...args);
  expect(out).toContain("Assumed");
  expect(out.includes("The release is 3.6.9 or later")).toBe(isAssumed);
});

test("the screen names the base of a custom variant, and a release has none", async () => {
  const args = ["--scenario", "rejoin", "--property", "ElectionSafety", "--max-states", "10"];
  const custom = await runQuorate("check", "checker/examples/without-lead-fix.json", ...args);
  expect(custom.out).toMatch(/^Checked +The variant \S+, whose base is etcd-3\.4\.$/m);
  expect((await runQuorate("check", "etcd-3.4+prevote", ...args)).out).not.toContain("base");
});

test("a stale read is a known bug only if the release with that fix does not have it", async () => {
  const findStaleRead = async (variant: string) => {
    const config = { variant, scenario: "reads", reads: 1, readRetries: 0 };
    const { traces } = await check(config, { properties: ["LinearizableReads"] });
    return traces["LinearizableReads"]!;
  };
  const trace = await findStaleRead("etcd-3.1.1");
  expect(findKnownBug(trace)).toMatchObject({ report: "etcd#7331", fixedIn: "3.1.2" });
  expect(findKnownBug({ ...trace, variant: "etcd-3.1.4" })).toBeNull();
});
