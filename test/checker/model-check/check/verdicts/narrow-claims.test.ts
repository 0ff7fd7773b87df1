/**
 * Tests checks that pass for a reason which a reader would not guess. Each test establishes that reason by other
 * means, and requires the screen or the guide to give it.
 */

import { join } from "node:path";

import { expect, test } from "vitest";

import { createCluster, type ScenarioFile, type UserProperty } from "#checker/api.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { describeChangedRecords } from "#checker/model-check/check/report/changed-records.ts";
import { saveDirectory } from "#checker/model-check/check/report/files.ts";
import type { Row } from "#checker/model-check/check/result.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { buildModel, resolveVariant } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { listScenarioMembers } from "#model/cluster/scenarios/scenarios.ts";
import {
  buildRow,
  mine,
  moveTo,
  readExample,
  searched,
} from "#test/checker/model-check/check/report/rows.ts";
import { formatScreen } from "#test/checker/model-check/modules/designs.support.ts";
import { readDocument } from "#test/documents/markdown.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";

const ask = (variant: string, options: CheckRequestOptions) => runPlan(planFor(variant, options));
const locateExample = (name: string) => join(repositoryRoot, "checker/examples", name);

// The leader's record of a member

const lostDisk = locateExample("lost-disk.json");

/** Returns the leader's record of each other member, from the initial state that a search begins with. */
function readRecords(options: CheckRequestOptions): Map<string, string> {
  const setup = buildModel("etcd-3.6", options);
  const members = listScenarioMembers(setup.scenario);
  const nodes = createUnreducedCluster(setup).initial[0].localStates.map(({ node }) => node);
  const leader = nodes.find(({ role }) => role === "leader");
  const records = leader?.progress.filter(({ id }) => id !== leader.id) ?? [];
  return new Map(records.map((record) => [members[record.id - 1]!.name, JSON.stringify(record)]));
}

test.for([
  ["leader-stalls", "mn-1.index=0,mn-1.term=0", "lowered from 2603551 to 0"],
  ["leader-stalls", "mn-0.index=2603550", "lowered from 2603551 to 2603550"],
  ["leader-stalls", "mn-1.condition=down", '"not recently active"'],
  ["leader-stalls", "sn-2.index=2603552", "of mn-0 and mn-1"],
  ["rejoin", "mn-1.index=2603551", "raised"],
  ["rejoin", "mn-1.term=151", null],
  ["rejoin", "mn-1.preVote=false", null],
  ["leader-down", "mn-1.index=0,mn-1.term=0", null],
  [lostDisk, "infra-2.index=5,infra-2.term=5", null],
] as const)(
  "a note names the members whose record changes: %s with %s",
  ([scenario, set, text]) => {
    const options = { scenario, set: set.split(",") };
    const [before, after] = [readRecords({ scenario }), readRecords(options)];
    const changed = [...after.keys()].filter((name) => after.get(name) !== before.get(name));

    const notes = describeChangedRecords(
      createCheckRequest(resolveVariant("etcd-3.6"), options),
    ).join();
    expect([...after.keys()].filter((name) => notes.includes(name))).toEqual(changed);
    if (text === null) expect(notes).toBe("");
    else expect(notes).toContain(text);
  },
);

slowTest("an empty log passes with a note, whereas a lost disk panics", async () => {
  const set = ["partitions=0", "mn-1.index=0", "mn-1.term=0"];
  const emptied = await ask("etcd-3.6", { scenario: "leader-stalls", set, properties: ["safety"] });
  expect(formatScreen(emptied)).toMatch(/^PASS .* remembers of mn-1\. .* lowered .*lost-disk/);

  const lost = await ask("etcd-3.6", { scenario: lostDisk, properties: ["safety"] });
  expect(formatScreen(lost)).toMatch(/^FAIL etcd-3.6 violates NoPanic/);
});

// A replacement through a learner

const readLearnerScenario = () =>
  JSON.parse(
    readDocument("checker/docs/cluster.md").split("file=learner-first.json\n")[1]!.split("```")[0]!,
  ) as ScenarioFile;

const forbidPromotion = (isUp: boolean): UserProperty => ({
  name: "NoPromotion",
  description: "",
  checkState: ({ members }) =>
    members.some(({ log }) => log.runs.some(({ change }) => change?.kind === "addVoter")) &&
    members[3]!.up === isUp
      ? "mn-3 is promoted"
      : null,
});

extendedTest("the guide's learner is promoted only while it runs", async () => {
  const scenario = readLearnerScenario();
  const decide = async (isUp: boolean) =>
    (await ask("etcd-3.6", { scenario, properties: [forbidPromotion(isUp)] })).verdict;
  expect([await decide(false), await decide(true)]).toEqual(["pass", "fail"]);
});

extendedTest("the quorum is lost if the guide's learner fails after its promotion", async () => {
  const row = await ask("etcd-3.6", {
    scenario: readLearnerScenario(),
    crashes: 1,
    targets: ["mn-3"],
    electionTick: 3,
    properties: ["EventuallyStableLeader"],
  });
  expect(formatScreen(row)).toMatch(/can lose its quorum .* only 2 of 4 voters/);
});

// The comparison with the base

/** Counts the snapshots that a healthy cluster with compacted logs delivers in its first steps. */
function countSnapshots(variant: string): number {
  const member = { term: 2, commit: 2, compacted: 2, log: [{ term: 2, last: 2 }] };
  const members = [
    { ...member, name: "a", role: "leader" as const },
    { ...member, name: "b" },
    { ...member, name: "c" },
  ];
  const cluster = createCluster(variant, {
    scenario: { format: "quorate-scenario", version: 2, electionTick: 5, cluster: members },
  });
  let [state, snapshots] = [cluster.initial, 0];
  for (let i = 0; i < 200; i += 1) {
    const action = cluster.listActions(state)[0]!;
    if (action.kind === "deliver" && action.message.type === "MsgSnap") snapshots += 1;
    state = cluster.step(state, action);
  }
  return snapshots;
}

extendedTest("a flood of snapshots is worse", async () => {
  const variant = findCase("ratis-1305");
  expect(countSnapshots("etcd-3.6")).toBe(0);
  expect(countSnapshots(variant)).toBeGreaterThan(20);

  const screen = formatScreen(await ask(variant, { members: 3, properties: ["BaseComparison"] }));
  expect(screen).toMatch(/is worse than .* snapshots are sent instead of/s);
});

// Lucky timeouts

test("the way into a state that needs luck is saved, and the screen names its file", async (context) => {
  const walk = () => ({
    ...readExample("prevote"),
    claim: { kind: "walk", property: "EventuallyRecovers" } as const,
  });
  const worstCase = searched("ElectionRounds", "holds", { trace: readExample("prevote") });
  const stuck = searched("EventuallyRecovers", "none found", { trace: walk() });
  const suspected = searched("EventuallyRecovers", "unknown", {
    trace: walk(),
    cause: "suspicion",
    reason: "it may be stuck",
  });

  async function findFile(row: Row) {
    const saved = await saveDirectory([row], new OutputFolder(createTempDirectory(context)), () =>
      Promise.resolve(""),
    );
    const file = saved.traces.get(stuck.trace!)!;
    expect(formatCheckOutput([row], { elapsedMs: 0, saved })).toContain(file);
    return file;
  }
  const sampled = moveTo("randomFaults", stuck);
  expect(await findFile(buildRow(mine, [worstCase, sampled]))).toBe("trace.json");
  expect(await findFile(buildRow(mine, [suspected, sampled]))).toBe("stuck.json");
});

extendedTest.for([
  ["etcd-3.4", "fail"],
  [locateExample("variants/keep-timer.variant.ts"), "fail"],
  ["etcd-3.4+prevote", "pass"],
] as const)("after a missed promotion, a stable leader of %s: %s", async ([variant, verdict]) => {
  const scenario = locateExample("missed-promotion.json");
  const row = await ask(variant, { scenario, properties: ["EventuallyStableLeader"] });
  expect(row.verdict).toBe(verdict);
});

// A full channel

slowTest("a full channel suggests a capacity above the one in effect", async () => {
  const row = await ask("etcd-3.6", {
    scenario: "leader-crash",
    crashes: 0,
    restarts: 0,
    capacity: 1,
    delay: 1,
    properties: ["StepDowns:0"],
  });
  expect(formatScreen(row)).toMatch(
    /^UNKNOWN .* more than 1, use --set capacity=4, which checks only one scenario/,
  );
});
