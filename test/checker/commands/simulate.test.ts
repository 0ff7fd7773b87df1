/** Tests that `quorate simulate` is deterministic, finds violations and shrinks them. */

import assert from "node:assert/strict";
import test from "node:test";

import {
  createClusterForTrace,
  createUnreducedStateMachine,
  describeStepViolation,
} from "../../../checker/check/concretize.ts";
import { runSimulateCommand } from "../../../checker/commands/simulate.ts";
import type { SimulateCommandOptions } from "../../../checker/commands/simulate.ts";
import { findInvariant } from "../../../checker/properties/properties.ts";
import { createTransitionSystemForSetup, buildModelSetup } from "../../../checker/check/setup.ts";
import {
  createSeededRandom,
  generateRandomWalk,
  shrinkCounterexample,
} from "../../../checker/check/random-walks.ts";
import type { ClusterAction } from "../../../model/cluster/actions.ts";
import type { ClusterStepWithOutputs } from "../../../traces/trace/record.ts";
import { recordTrace } from "../../../traces/trace/record.ts";
import { replayTraceSteps } from "../../../traces/trace/replay.ts";
import { listRandomWalkActions } from "../searches/search-helpers.ts";
import { parseQuorateDocument } from "../../../traces/schema/read.ts";
import { serializeQuorateDocument } from "../../../traces/schema/write.ts";

test("createSeededRandom returns uniform numbers that depend on the seed", () => {
  const { below } = createSeededRandom(7);
  // Each of the ten values is expected 1,000 times; the tolerance is five standard deviations.
  const draws = Array.from({ length: 10_000 }, () => below(10));
  for (let value = 0; value < 10; value += 1) {
    const drawn = draws.filter((item) => item === value).length;
    assert.ok(Math.abs(drawn - 1000) < 150, `${value} was drawn ${drawn} times`);
  }
  const first = Array.from({ length: 2000 }, (_, seed) => createSeededRandom(seed).below(2 ** 32));
  assert.equal(new Set(first).size, first.length);
});

const findStep = (
  steps: readonly ClusterStepWithOutputs[],
  action: ClusterAction,
): ClusterStepWithOutputs | undefined =>
  steps.find((step) => JSON.stringify(step.action) === JSON.stringify(action));

const manyFaults = {
  budgets: {
    crashes: 99,
    restarts: 99,
    partitions: 99,
    heals: 99,
    soloCampaigns: 99,
    proposals: 99,
    transfers: 99,
  },
  searchConfig: { delay: "async", skew: "async", order: "any", loss: 99, dup: 99 },
} as const;

test("random walks are determined by their seed and cover every kind of enabled action", () => {
  const options = { scenario: "bootstrap", electionTick: 4, ...manyFaults };
  const machine = createUnreducedStateMachine(
    createTransitionSystemForSetup(buildModelSetup("etcd-3.4", options)),
  );
  const walks = Array.from({ length: 16 }, (_, seed) => listRandomWalkActions(machine, seed, 120));
  assert.deepEqual(walks[3], listRandomWalkActions(machine, 3, 150).slice(0, 120));
  assert.notDeepEqual(walks[3], walks[4]);
  const kinds = new Set(walks.flat().map(({ kind }) => kind));
  assert.deepEqual([...kinds].sort(), [
    "advance",
    "crash",
    "deliver",
    "duplicate",
    "heal",
    "isolate",
    "lose",
    "peersConnect",
    "propose",
    "restart",
    "tick",
    "transfer",
  ]);
  let state = machine.initial;
  for (const action of walks[3] ?? []) {
    const step = findStep(machine.successors(state), action);
    assert.ok(step !== undefined, `${action.kind} is not enabled`);
    state = step.after;
  }
});

const defaultOptions: SimulateCommandOptions = {
  seed: 1,
  walks: 60,
  steps: 200,
  property: [],
  expect: [],
  format: "json",
  quiet: true,
  out: false,
};

async function runSimulate(variant: string, options: Partial<SimulateCommandOptions>) {
  const printed: string[] = [];
  const code = await runSimulateCommand(variant, { ...defaultOptions, ...options }, (text) =>
    printed.push(text),
  );
  return { code, text: printed.join("\n") };
}

// These seeds find a violation within a few walks.
for (const [mutant, property, seed] of [
  ["mutant:vote-not-kept-over-restart", "VoteOncePerTerm", 1],
  ["mutant:minority-quorum", "ElectionSafety", 12],
  ["mutant:append-without-consistency-check", "LogMatching", 5],
  ["mutant:no-log-comparison-in-votes", "LeaderCompleteness", 8],
] as const) {
  test(`finds that ${mutant} violates ${property}, and reproduces it from the seed`, async () => {
    const options = { seed, property: [property], expect: [`${property}=violated`] };
    const { code, text } = await runSimulate(mutant, options);
    assert.equal(code, 0, text);
    const parsed = parseQuorateDocument("quorate-simulation", text);
    assert.ok(parsed.ok, parsed.ok ? "" : parsed.error);
    const [result] = parsed.value.results;
    assert.equal(result?.verdict, "violated");
    assert.ok(result.seed !== null && result.walkSteps !== null);
    assert.ok((result.depth ?? Infinity) <= result.walkSteps);
    // The reported seed reproduces the violation in one walk. Without --expect, the exit code is 1.
    const singleWalk = await runSimulate(mutant, {
      property: [property],
      seed: result.seed,
      walks: 1,
    });
    assert.equal(singleWalk.code, 1);
    const again = parseQuorateDocument("quorate-simulation", singleWalk.text);
    assert.ok(again.ok);
    assert.deepEqual({ ...again.value.results[0], expected: "violated" }, result);
  });
}

test("shrinks a violation to a minimal trace that replays", () => {
  const property = findInvariant("VoteOncePerTerm");
  assert.ok(property !== null);
  const mutant = "mutant:vote-not-kept-over-restart";
  const setup = buildModelSetup(mutant, { scenario: "bootstrap", ...manyFaults });
  const cluster = createTransitionSystemForSetup(setup);
  const machine = createUnreducedStateMachine(cluster);
  const checkViolation = (
    before: typeof machine.initial,
    after: typeof machine.initial,
  ): string | null => describeStepViolation(cluster, property, before, after);
  const path = [];
  let state = machine.initial;
  for (const step of generateRandomWalk(machine, 2)) {
    path.push(step);
    if (checkViolation(state, step.after) !== null || path.length > 2000) break;
    state = step.after;
  }
  const shrunk = shrinkCounterexample(machine, path, checkViolation);
  assert.ok(
    shrunk.length < path.length / 2,
    `the trace only shrank from ${path.length} to ${shrunk.length} steps`,
  );
  for (const omitted of shrunk.keys()) {
    assert.deepEqual(
      replayWithout(omitted),
      null,
      `the trace is not minimal: step ${omitted} can be removed`,
    );
  }
  const found = { kind: "counterexample", property: property.name, reason: "test" } as const;
  const trace = recordTrace({ ...setup, ...found }, machine, shrunk);
  const replayed = replayTraceSteps(
    trace,
    createUnreducedStateMachine(createClusterForTrace(trace)),
  );
  assert.ok(replayed.ok, replayed.ok ? "" : replayed.error);

  /**
   * Replays the shrunk trace without the step at index `omitted`. Returns the index of the
   * violating step, or null if a step is disabled or there is no violation.
   */
  function replayWithout(omitted: number): number | null {
    let current = machine.initial;
    for (const [number, { action }] of shrunk.entries()) {
      if (number === omitted) continue;
      const step = findStep(machine.successors(current), action);
      if (step === undefined) return null;
      if (checkViolation(current, step.after) !== null) return number;
      current = step.after;
    }
    return null;
  }
});

test("a simulation that finds no violation reports unknown and exits with 0", async () => {
  const options = { walks: 3, steps: 60, property: ["ElectionSafety", "NoPanic"] };
  const [first, second] = [
    await runSimulate("etcd-3.4", options),
    await runSimulate("etcd-3.4", options),
  ];
  const withoutRun = ({ text }: { text: string }): unknown => ({
    ...(JSON.parse(text) as object),
    run: null,
  });
  assert.equal(first.code, 0);
  assert.deepEqual(withoutRun(first), withoutRun(second));
  const parsed = parseQuorateDocument("quorate-simulation", first.text);
  assert.ok(parsed.ok);
  assert.deepEqual(
    [parsed.value.walks, parsed.value.steps, parsed.value.stopReason],
    [3, 180, null],
  );
  assert.deepEqual(
    parsed.value.results.map(({ verdict }) => verdict),
    ["unknown", "unknown"],
  );
  const forgedResults = parsed.value.results.map((item) => ({ ...item, verdict: "holds" }));
  const holds = { ...parsed.value, results: forgedResults };
  assert.ok(
    !parseQuorateDocument("quorate-simulation", serializeQuorateDocument(holds as never)).ok,
  );
  const expected = { ...options, expect: ["ElectionSafety=unknown", "NoPanic=unknown"] };
  assert.equal((await runSimulate("etcd-3.4", expected)).code, 0);
  const { text } = await runSimulate("etcd-3.4", { ...options, format: "text" });
  assert.match(text, /No violation was found in 3 walks \(seed 1, 180 steps\)/);
});

test("rejects unsupported properties and lists the supported ones", async () => {
  const assertRejected = async (property: string, expectedMessage: RegExp): Promise<void> =>
    assert.rejects(runSimulate("etcd-3.4", { property: [property] }), expectedMessage);
  await assertRejected("Luck", /unknown property "Luck"/);
  await assertRejected("ElectionRounds:3", /not guaranteed under unlimited faults/);
  await assertRejected("LinearizableReads", /no client reads/);
});

test("checks LinearizableReads by default if the scenario has client reads", async () => {
  const { code, text } = await runSimulate("etcd-3.4+lease-reads", {
    scenario: "reads",
    reads: 20,
    walks: 200,
    steps: 60,
    format: "text",
  });
  assert.equal(code, 1);
  assert.match(text, /LinearizableReads +violated/);
});

test("stops at the first violation", async () => {
  const { code, text } = await runSimulate("mutant:two-votes-in-one-term", {
    seed: 3,
    format: "text",
  });
  assert.equal(code, 1);
  assert.match(text, /Found 1 violation in 1 walk /);
});
