/** Tests broken and flapping links, process pauses, per-member rules and `quorate links`. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { setImmediate } from "node:timers/promises";

import { runBrokenLinksCommand } from "../../../checker/commands/links.ts";
import { check, replay } from "../../../checker/api.ts";
import type { ModelConfig, ScenarioFile } from "../../../checker/api.ts";
import type { BrokenLinksRow } from "../../../traces/schema/documents.ts";
import { parseQuorateDocument } from "../../../traces/schema/read.ts";
import { runQuorate } from "./in-process.ts";
import { slowTest } from "../../support/suite.ts";

/**
 * A healthy cluster of the members mn-0, mn-1 and sn-2 (the leader), with short timeouts and no
 * faults.
 */
const healthy: ScenarioFile = {
  format: "quorate-scenario",
  version: 2,
  name: "links",
  extends: "leader-crash",
  electionTick: 3,
  budgets: { crashes: 0, restarts: 0, proposals: 0 },
};

/** This limit suffices to find every livelock and to complete every other search in this file. */
const maxStates = 60_000;

async function checkWithOverrides(
  variant: ModelConfig["variant"],
  overrides: Partial<ScenarioFile>,
  properties: readonly string[],
): Promise<Readonly<Record<string, string | number>>> {
  const scenario = { ...healthy, ...overrides } as ScenarioFile;
  const found = await check({ variant, scenario, delay: "sync" }, { properties, maxStates });
  for (const trace of Object.values(found.traces)) assert.ok(replay(trace).ok, trace.property);
  return Object.fromEntries(
    found.results.map((result) => [result.property, result.worst ?? result.verdict]),
  );
}

test("a follower cut off from the leader campaigns forever, but cannot depose it", async () => {
  const overrides = { broken: ["mn-0--sn-2"] };
  const found = await checkWithOverrides("etcd-3.4", overrides, [
    "StepDowns",
    "EventuallyStableLeader",
    "EventuallyFollowed",
    "ElectionRounds",
  ]);
  assert.deepEqual(found, {
    StepDowns: 0,
    EventuallyStableLeader: "holds",
    EventuallyFollowed: "violated",
    ElectionRounds: "unbounded",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4", {}, ["EventuallyFollowed"]), {
    EventuallyFollowed: "holds",
  });
});

slowTest("one cut link livelocks basic Raft, but not Raft with PreVote and leases", async () => {
  const overrides = { broken: ["mn-0--sn-2"] };
  assert.deepEqual(await checkWithOverrides("raft-basic", overrides, ["StepDowns"]), {
    StepDowns: "unbounded",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", overrides, ["StepDowns"]), {
    StepDowns: 0,
  });
});

slowTest("a flapping link deposes the leader only without PreVote", async () => {
  const overrides = { flappingLinks: ["mn-0--sn-2"], unlimitedFaults: true } as const;
  assert.deepEqual(await checkWithOverrides("etcd-3.4", overrides, ["StepDowns"]), {
    StepDowns: "unbounded",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", overrides, ["StepDowns"]), {
    StepDowns: 0,
  });
});

test("one-way link failures toward and away from the leader have different outcomes", async () => {
  const properties = ["Elections"];
  const inboundBroken = await checkWithOverrides(
    "etcd-3.4+prevote",
    { broken: ["mn-0->sn-2", "mn-1->sn-2"] },
    properties,
  );
  const outboundBroken = await checkWithOverrides(
    "etcd-3.4+prevote",
    { broken: ["sn-2->mn-0"] },
    properties,
  );
  assert.notDeepEqual(inboundBroken, outboundBroken);
  assert.deepEqual(outboundBroken, { Elections: 0 });
});

test("with an election timeout of 5 ticks, a pause of 3 ticks can depose the leader but a pause of 2 cannot", async () => {
  const paused = (pauseTicks: number): Partial<ScenarioFile> => ({
    electionTick: 5,
    pauseTicks,
    targets: ["sn-2"],
    budgets: { ...healthy.budgets, partitions: 1 },
  });
  const checkPause = async (ticks: number) =>
    await checkWithOverrides("etcd-3.4+prevote", paused(ticks), ["StepDowns"]);
  assert.deepEqual(await checkPause(2), { StepDowns: 0 });
  assert.deepEqual(await checkPause(3), { StepDowns: 1 });
});

test("applies per-member rules and timeouts", async () => {
  const flapping = { flappingLinks: ["mn-0--sn-2"], unlimitedFaults: true } as const;
  const properties = ["StepDowns:0"];
  const onFlappingMember = { ...flapping, memberOverrides: { "mn-0": { preVote: false } } };
  const onOtherMember = { ...flapping, memberOverrides: { "mn-1": { preVote: false } } };
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", onFlappingMember, properties), {
    "StepDowns:0": "violated",
  });
  assert.deepEqual(await checkWithOverrides("etcd-3.4+prevote", onOtherMember, properties), {
    "StepDowns:0": "holds",
  });
  const slow = {
    broken: ["sn-2--mn-0", "sn-2--mn-1"],
    memberOverrides: { "mn-0": { electionTick: 8 } },
  };
  const found = await checkWithOverrides("etcd-3.4+prevote", slow, [
    "Elections",
    "TimeToStableLeader",
  ]);
  assert.deepEqual(found["Elections"], 1);
});

test("rejects a malformed link and shows an example", async () => {
  const checkLink = async (broken: string) =>
    await checkWithOverrides("etcd-3.4", { broken: [broken] }, ["ElectionRounds"]);
  await assert.rejects(
    checkLink("mn-0"),
    /"mn-0" is not a link; expected a form such as mn-0--mn-1/,
  );
  await assert.rejects(checkLink("mn-0--mn-7"), /unknown member "mn-7"/);
  await assert.rejects(checkLink("mn-0--1"), /links a member to itself/);
});

/**
 * The [mean, standard error] of the tick of the last election, by variant and broken links. Each
 * pair was measured in 2,000 runs of etcd's Raft library.
 */
const sampled: Readonly<Record<string, readonly [number, number]>> = {
  "etcd-3.4: mn-0--sn-2,mn-1--sn-2": [7.207, 0.05486],
  "etcd-3.4: mn-0->sn-2,mn-1->sn-2": [15.152, 0.089378],
  "etcd-3.4: mn-0->sn-2,mn-1--sn-2": [15.086, 0.058922],
  "etcd-3.4+prevote: mn-0--sn-2,mn-1--sn-2": [6.21, 0.028946],
  "etcd-3.4+prevote: mn-0->sn-2,mn-1->sn-2": [13.183, 0.041541],
  "etcd-3.4+prevote: mn-0->sn-2,mn-1--sn-2": [13.073, 0.042608],
  // Five members.
  "etcd-3.4: 1--3,2--3,3--4": [7.861, 0.058805],
  "etcd-3.4: 1--2,1--3,2--3,3--4,3--5": [7.2545, 0.056652],
  "etcd-3.4+prevote: 1--3,2--3,3--4": [5.998, 0.025126],
  "etcd-3.4+prevote: 1--2,1--3,1--4,2--3,2--4,3--4": [13.471, 0.04557],
};

/**
 * Runs `quorate links` with an election timeout of 5 ticks. Asserts that each row agrees with its
 * entry in `sampled`, if any, and that the cluster stabilizes if and only if some member has
 * two-way links to a majority.
 */
async function runLinksAndCompare(...args: readonly string[]): Promise<readonly BrokenLinksRow[]> {
  const { out } = await runQuorate("links", ...args, "--election-tick", "5", "--format", "json");
  const parsed = parseQuorateDocument("quorate-links", out);
  assert.ok(parsed.ok, parsed.ok ? "" : parsed.error);
  const { rows, names, members } = parsed.value;
  for (const { variant, broken, meanTicks, outcome, possibleLeaders, stopReason } of rows) {
    assert.equal(outcome === "neverStable", possibleLeaders.length === 0, broken.join());
    assert.equal(stopReason, null);
    const numbered = broken.join().replace(/[\w]+-\d+/g, (name) => String(names.indexOf(name) + 1));
    const reference = sampled[`${variant}: ${members === 3 ? broken.join() : numbered}`];
    if (reference === undefined) continue;
    const [expected, error] = reference;
    assert.ok(
      Math.abs((meanTicks ?? 0) - expected) < 4 * error,
      `${variant}: ${broken.join()}: ${meanTicks}`,
    );
  }
  return rows;
}

test("`quorate links` covers every pattern of cut links, and agrees with runs of etcd's library", async () => {
  const rows = await runLinksAndCompare("etcd-3.4", "etcd-3.4+prevote", "--one-way");
  assert.equal(rows.length, 2 * 36);
  const exact = rows.find(
    (row) => row.variant === "etcd-3.4+prevote" && row.broken.join() === "mn-0--sn-2,mn-1--sn-2",
  );
  assert.ok(Math.abs((exact?.meanTicks ?? 0) - 31 / 5) < 1e-9);
  // With PreVote the worst case is finite whenever some member can become leader.
  const recoverableRows = rows.filter(
    ({ variant, possibleLeaders }) => variant.endsWith("+prevote") && possibleLeaders.length > 0,
  );
  assert.ok(recoverableRows.every(({ worst }) => typeof worst === "number"));
});

test("marks an outcome as derived analytically when the state space is too large to confirm it by search", async () => {
  const broken = ["--members", "5", "--broken", "1--2,1--3,1--4,2--3,3--4"];
  const parsed = parseQuorateDocument(
    "quorate-links",
    (await runQuorate("links", "etcd-3.4", ...broken, "--format", "json")).out,
  );
  assert.ok(parsed.ok);
  assert.deepEqual(
    parsed.value.rows.map(({ isAnalytic, stopReason }) => [isAnalytic, stopReason]),
    [[true, null]],
  );
});

test("`quorate links` rejects unsupported rules and suggests the equivalent `quorate check`", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-links-"));
  const variantPath = join(directory, "once.json");
  const variant = { format: "quorate-variant", version: 2, name: "once", extends: "etcd-3.4" };
  writeFileSync(variantPath, JSON.stringify({ ...variant, rules: { timeoutDrawn: "once" } }));
  const { code, err } = await runQuorate(
    "links",
    variantPath,
    "--election-tick",
    "4",
    "--broken",
    "mn-0--sn-2",
  );
  assert.equal(code, 2);
  assert.match(
    err,
    /only etcd's value of the rule "timeoutDrawn".* check .*--election-tick 4 .*--broken mn-0--sn-2/,
  );
  rmSync(directory, { recursive: true });
});

slowTest("five members elect the only member that reaches a majority", async () => {
  const variants = ["etcd-3.4", "etcd-3.4+prevote"];
  const rows = await runLinksAndCompare(...variants, "--members", "5");
  assert.equal(rows.length, 2 * 90);
  assert.ok(rows.every(({ variant, worst }) => variant === "etcd-3.4" || worst !== "unbounded"));
  const [row] = await runLinksAndCompare(
    "etcd-3.4",
    "--members",
    "5",
    "--broken",
    "1--3,2--3,3--4",
  );
  assert.deepEqual([row?.outcome, row?.worst], ["recovers", 14]);
  const star = ["--members", "5", "--broken", "1--2,1--3,1--4,2--3,2--4,3--4"];
  const [hub] = await runLinksAndCompare("etcd-3.4+prevote", ...star);
  assert.deepEqual([hub?.possibleLeaders, hub?.worst], [["sn-4"], 18]);
});

test("`quorate links` rejects a variant without CheckQuorum", async () => {
  const { code, err } = await runQuorate("links", "raft-basic");
  assert.equal(code, 2);
  assert.match(err, /raft-basic does not use CheckQuorum/);
});

test("Ctrl-C prints the link patterns that were completed and exits with 3", async () => {
  const output: string[] = [];
  const options = {
    members: 3,
    electionTick: 3,
    oneWay: false,
    maxStates: 10_000,
    quiet: true,
    format: "text",
  } as const;
  const running = runBrokenLinksCommand(["etcd-3.5"], options, (line) => output.push(line));
  // The command searches one pattern per turn of the event loop, so wait for one turn. Then call
  // its SIGINT listener directly, because a real signal would also reach the test runner.
  await setImmediate();
  process.listeners("SIGINT").at(-1)?.("SIGINT");
  assert.equal(await running, 3);
  assert.match(output.join("\n"), /^none +no disruption[^]*interrupted after 1 of 6 searches/m);
});
