/** Tests the search limits and how incomplete searches are reported. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import test from "node:test";

import { evaluateProperties } from "../../../checker/check/evaluate.ts";
import { createSilentSearchContext } from "../../../checker/explore/search-context.ts";
import { buildModelSetup } from "../../../checker/check/setup.ts";
import { resolveProperties } from "../../../checker/check/user-files.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import type { SearchProgress } from "../../../checker/explore/explore.ts";
import { exploreWithTestDefaults } from "../explore/search-helpers.ts";
import { createCountersSystem } from "../explore/toys/closed-form-systems.ts";
import { slowTest } from "../../support/suite.ts";

const wideSystem = createCountersSystem(3, 40);
const states = 41 ** 3;

/** Creates a clock that advances by `ms` each time it is read. */
function createSteppingClock(ms: number): () => number {
  let now = 0;
  return () => {
    now += ms;
    return now;
  };
}

test("a search stops at the state limit", async () => {
  for (const maxStates of [1, 100, 4096, 4097, states - 1]) {
    const explored = await exploreWithTestDefaults(wideSystem, {
      limits: { ...noSearchLimits, maxStates },
    });
    assert.equal(explored.stopReason, "states");
    assert.ok(explored.states >= maxStates && explored.states <= states);
    assert.ok(explored.frontier > 0);
  }
});

test("a search with one state per level stops exactly at the state limit", async () => {
  for (const maxStates of [1, 7, 30]) {
    const explored = await exploreWithTestDefaults(createCountersSystem(1, 40), {
      limits: { ...noSearchLimits, maxStates },
    });
    assert.deepEqual([explored.stopReason, explored.states], ["states", maxStates]);
  }
});

test("a search is complete if its state limit is one more than the number of states", async () => {
  const explored = await exploreWithTestDefaults(wideSystem, {
    limits: { ...noSearchLimits, maxStates: states + 1 },
  });
  assert.equal(explored.stopReason, null);
  assert.equal(explored.states, states);
  assert.equal(explored.frontier, 0);
});

test("a search stops at the time limit", async () => {
  const limits = { ...noSearchLimits, maxSeconds: 0.5 };
  const explored = await exploreWithTestDefaults(wideSystem, {
    limits,
    nowMs: createSteppingClock(100),
  });
  assert.equal(explored.stopReason, "time");
  assert.ok(explored.states < states && explored.frontier > 0);
});

test("an interrupted search returns its partial graph", async () => {
  for (const interruptAt of [1, 2, 4]) {
    let polls = 0;
    const isInterrupted = (): boolean => {
      polls += 1;
      return polls === interruptAt;
    };
    const explored = await exploreWithTestDefaults(wideSystem, { isInterrupted, keepsGraph: true });
    assert.equal(explored.stopReason, "interrupted");
    assert.ok(explored.states < states && explored.frontier > 0);
    const expanded = explored.states - explored.frontier;
    assert.equal(explored.graph?.states, expanded);
    assert.equal(explored.graph?.targets.length, explored.transitions);
  }
});

test("a search reports progress and yields to the event loop", async () => {
  const reports: SearchProgress[] = [];
  let turns = 0;
  const timer = setInterval(() => {
    turns += 1;
  }, 0);
  await exploreWithTestDefaults(wideSystem, {
    nowMs: createSteppingClock(40),
    onProgress: (progress) => reports.push(progress),
  });
  clearInterval(timer);
  assert.ok(reports.length > 3);
  assert.ok(turns > 0);
  reports
    .slice(1)
    .forEach((progress, i) => assert.ok(progress.states >= (reports[i]?.states ?? 0)));
  assert.ok(reports.every(({ depth, frontier, bytes }) => depth > 0 && frontier >= 0 && bytes > 0));
});

test("the frontier counts the states that were found but not expanded", async () => {
  const explored = await exploreWithTestDefaults(wideSystem, {
    limits: { ...noSearchLimits, maxStates: 5000 },
    keepsGraph: true,
  });
  const { graph } = explored;
  assert.ok(graph !== null);
  const maxTarget = graph.targets.reduce((largest, target) => Math.max(largest, target), 0);
  assert.equal(maxTarget, explored.states - 1);
  assert.equal(graph.states, explored.states - explored.frontier);
});

test("all searches in one check share a single time limit", async () => {
  const nowMs = createSteppingClock(10);
  const startMs = nowMs();
  const context = { ...createSilentSearchContext({ ...noSearchLimits, maxSeconds: 2 }), nowMs };
  const setup = buildModelSetup("etcd-3.4", { searchConfig: { delay: 2, loss: 1 } });
  const { explorations } = await evaluateProperties(
    setup,
    resolveProperties(["ElectionRounds", "safety", "StepDowns:9"]),
    context,
  );
  assert.ok(nowMs() - startMs < 3000);
  assert.ok(explorations.length >= 3);
  for (const { stopReason, states } of explorations)
    assert.ok(stopReason === "time" && states > 1, `${stopReason} after ${states} states`);
});

slowTest("quorate check reports the memory limit and exits with 3 when the heap is full", () => {
  const args = ["check", "etcd-3.4", "--delay", "1", "--no-abstraction", "--no-por", "--quiet"];
  const { status, stdout } = spawnSync(
    process.execPath,
    [
      "--max-old-space-size=60",
      "--import",
      "tsx",
      "checker/cli.ts",
      ...args,
      "--property",
      "ElectionSafety",
    ],
    { encoding: "utf8" },
  );
  assert.equal(status, 3);
  assert.match(stdout, /reached the memory limit/);
});
