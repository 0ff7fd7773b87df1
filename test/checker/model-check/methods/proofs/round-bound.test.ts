/** Compares the proof with relaxed timers with the exact model. */

import * as fc from "fast-check";
import { expect, test, vi } from "vitest";

import { replay, type ModelOptions } from "#checker/api.ts";
import { LimitReachedError, Limits } from "#checker/core/explore/limits.ts";
import { exploreStateGraph } from "#checker/core/exhaustive/search-snapshot.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import * as relaxed from "#checker/model-check/methods/proofs/round-bound/relaxed-cluster.ts";
import {
  proveUpperBounds,
  roundBoundProof,
} from "#checker/model-check/methods/proofs/round-bound/round-bound-proof.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { progressProperties } from "#checker/core/properties/progress-properties.ts";
import { edgeLabelFlags, leaderChangeLabels } from "#model/cluster/edge-labels.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { check } from "#test/support/api.ts";
import { findProofFailure, isAnyStateProofApplicable, tryProof } from "#test/support/proofs.ts";
import { arbitraryCluster } from "#test/support/random-cluster.ts";
import {
  memberNames,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "#test/support/random-config.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import * as worstCases from "#checker/core/graph/worst-case.ts";
import * as judge from "#checker/core/judge/collisions.ts";

const { createRelaxedCluster } = relaxed;
const counts = progressProperties.filter((property) => "label" in property);
const ask = (setup: ModelSetup) =>
  ({ scope: { kind: "scenario" }, setup, properties: counts }) as const;

test.for<[string, ModelOptions, string]>([
  ["etcd-3.4", {}, "needs PreVote"],
  ["etcd-3.6", { electionTick: 4 }, "needs --election-tick 5"],
  ["etcd-3.6", { order: "any" }, "reordered"],
  ["etcd-3.6", { dup: 1 }, "duplicated"],
  ["etcd-3.6", { transfers: 1 }, "transfers"],
  ["etcd-3.6", { capacity: 1, delay: 0, electionTick: 3 }, "reaches a bound"],
  ["etcd-3.6+paper-timer", {}, "election timer"],
])("declines %s with %j", async ([variant, options, reason]) => {
  const setup = buildModel(variant, { delay: 1, ...options });
  expect(await findProofFailure(roundBoundProof.run(ask(setup), new Limits()))).toContain(reason);
});

test.for([{}, { delay: 0, fairTimeouts: false }])(
  "with %j, leaves a count with collisions to the exact search",
  async (options) => {
    const running = roundBoundProof.run(ask(buildModel("etcd-3.6", options)), new Limits());
    expect(await findProofFailure(running)).toMatch(/concurrent elections|elections that overlap/);
  },
);

const leaderDown = () =>
  buildModel("etcd-3.6", {
    scenario: "leader-down",
    delay: 0,
    electionTick: 3,
  });

test("a bound comes with an execution that attains it", async () => {
  const { findings } = await roundBoundProof.run(
    ask(leaderDown()),
    new Limits({ maxStates: 1000 }),
  );
  expect(findings).toMatchObject(
    [1, 0].map((value) => ({
      verdict: "holds",
      worstCase: { bound: "exact", value },
      trace: { claim: { count: value } },
    })),
  );
  for (const { trace } of findings) expect(replay(trace!).ok).toBe(true);
});

test.for([2, Infinity])(
  "a bound of %d, which no execution attains, is not reported",
  async (bound) => {
    // This clock starts once the bound is known, and advances whenever it is read.
    const count = vi.spyOn(worstCases, "countMostEdges").mockReturnValue(bound);
    let now = 0;
    const limits = new Limits({ nowMs: () => (now += count.mock.calls.length), deadlineMs: 40 });
    expect((await roundBoundProof.run(ask(leaderDown()), limits)).findings).toEqual([]);
  },
);

test("an execution with a collision attains no bound", async () => {
  const isCollision = vi.spyOn(judge, "isCollision").mockReturnValue(true);
  const limits = new Limits({ nowMs: () => isCollision.mock.calls.length, deadlineMs: 40 });
  const task = { ...ask(leaderDown()), properties: counts.slice(0, 1) };
  expect((await roundBoundProof.run(task, limits)).findings).toEqual([]);
});

test("an unfinished search gives no bound", async () => {
  await expect(
    proveUpperBounds(leaderDown(), counts, new Limits({ maxStates: 2 })),
  ).rejects.toThrow(LimitReachedError);
});

test("a panic gives no bound", async () => {
  const cluster = createRelaxedCluster(leaderDown());
  const [{ localStates, shared }] = cluster.initial;
  const panicked = localStates.map((member) => (member.up ? member : { ...member, panic: "bad" }));
  vi.spyOn(relaxed, "createRelaxedCluster").mockReturnValue({
    ...cluster,
    initial: [{ localStates: panicked, shared }],
  });
  await expect(
    proveUpperBounds(leaderDown(), counts, new Limits({ maxStates: 1000 })),
  ).rejects.toThrow("may panic");
});

const arbitraryConfig = fc
  .tuple(
    fc.constantFrom(
      "etcd-3.1.4+prevote",
      "etcd-3.4+prevote",
      "etcd-3.6",
      "etcd-3.6+no-check-quorum",
    ),
    fc.oneof(
      fc.record({ extends: fc.constantFrom("rejoin", "bootstrap", "leader-crash", "partition") }),
      fc.record({ cluster: arbitraryCluster(memberNames) }),
    ),
    fc.constantFrom(
      { delay: 0, electionTick: 3 },
      { delay: 0, electionTick: 4 },
      { delay: 1, electionTick: 5 },
    ),
    fc.constantFrom<ModelOptions[]>(
      {},
      {},
      { loss: 1 },
      { proposals: 1 },
      { crashes: 1 },
      { crashes: 1, restarts: 1 },
      { crashes: 1, restarts: 1, proposals: 1 },
      { partitions: 1, heals: 1 },
    ),
  )
  .map(([variant, start, timing, faults]) => {
    const scenario = { format: "quorate-scenario", version: 2, name: "random", ...start } as const;
    return { variant, ...timing, ...faults, scenario };
  })
  .filter((config) => {
    const setup = tryResolveModel(config);
    return setup !== null && isAnyStateProofApplicable(setup);
  });

extendedTest(
  "no bound is below what the exact search finds, and a reported one is exact",
  async (context) => {
    const limits = new Limits({ maxStates: 50_000 });
    let confirmed = 0;
    await runComparisonOnGeneratedInputs(context, arbitraryConfig, 10, async (config) => {
      const setup = tryResolveModel(config)!;
      const proof = await tryProof(proveUpperBounds(setup, counts, limits));
      if (proof === null) return 0;
      const { findings: exact } = await progressSearch.run(ask(setup), limits);
      const { findings } = await roundBoundProof.run(ask(setup), limits);
      for (const [i, { property, verdict, worstCase }] of exact.entries()) {
        const value = worstCase!.value === "unbounded" ? Infinity : worstCase!.value;
        expect(proof.bounds[i]).toBeGreaterThanOrEqual(value);
        const reported = findings.find((finding) => finding.property === property);
        if (reported === undefined || verdict !== "holds") continue;
        expect(reported.worstCase).toEqual(worstCase);
        expect(replay(reported.trace!).ok).toBe(true);
        if (value > 0) confirmed += 1;
      }
      return exact.length;
    });
    expect(confirmed).toBeGreaterThan(3);
  },
);

slowTest("nothing that is counted follows a state at which the proof stops", async (context) => {
  const runs = selectBySuite({ fast: 5, slow: 5, extended: 15 });
  await runComparisonOnGeneratedInputs(context, arbitraryConfig, runs, async (config) => {
    const cluster = createRelaxedCluster(tryResolveModel(config)!);
    const endless = { ...cluster, isTerminal: () => false };
    const { graph, stateAt } = await exploreStateGraph(endless, new Limits({ maxStates: 50_000 }));
    const { states, starts, targets, edgeLabels } = graph!;
    const reached = new Set<number>();
    for (let state = 0; state < states; state += 1)
      if (cluster.isTerminal(stateAt(state))) reached.add(state);
    let labels = 0;
    for (const state of reached) {
      for (let edge = starts[state]!; edge < starts[state + 1]!; edge += 1) {
        labels |= edgeLabels[edge]!;
        if (targets[edge]! < states) reached.add(targets[edge]!);
      }
    }
    expect(labels & (edgeLabelFlags.campaign | leaderChangeLabels)).toBe(0);
    return reached.size;
  });
});

slowTest(
  "a leader that goes first after the last write loses no campaign or step-down",
  async () => {
    const options = { scenario: "leader-crash", delay: 0, electionTick: 3, restarts: 0 };
    const cluster = createRelaxedCluster(buildModel("etcd-3.1.4+prevote", options));
    const measure = async (system: typeof cluster) => {
      const { graph, states } = await exploreStateGraph(system, new Limits());
      return {
        states,
        bounds: counts.map(({ label }) => worstCases.countMostEdges(graph!, label)),
      };
    };
    const reduced = await measure(cluster);
    const whole = await measure({ ...cluster, findAmpleProcess: () => -1 });
    expect(reduced.bounds).toEqual(whole.bounds);
    expect(reduced.states).toBeLessThan(whole.states);
  },
);

slowTest("a check reports the bound as exact, with a trace that ends with the leader", async () => {
  const options = { delay: 1, electionTick: 10, properties: ["ElectionRounds"] };
  const { results, traces } = await check("etcd-3.4+prevote", options);
  expect(results).toMatchObject([
    { verdict: "holds", worstCase: { bound: "exact", value: 1 }, method: "round-bound" },
  ]);
  expect(traces["ElectionRounds"]!.events.at(-1)!.text).toContain("elected");
});

extendedTest("a bound of two rounds is that of the exact search", async () => {
  const task = ask(buildModel("etcd-3.1.4+prevote", { delay: 0, electionTick: 3, crashes: 1 }));
  for (const method of [roundBoundProof, progressSearch]) {
    const { findings } = await method.run(task, new Limits());
    expect(findings.map(({ worstCase }) => worstCase)).toMatchObject([
      { bound: "exact", value: 2 },
      { bound: "exact", value: 1 },
    ]);
  }
});

extendedTest(
  "a bound that is too high is not reported, and costs only half of the remaining time",
  async () => {
    // The relaxed model has two rounds, and the exact one has one.
    const task = ask(buildModel("etcd-3.6+no-check-quorum", { delay: 0, skew: 2 }));
    // This clock advances whenever it is read.
    let now = 0;
    const nowMs = () => (now += 1);
    const { bounds } = await proveUpperBounds(task.setup, counts, new Limits({ nowMs }));
    expect(bounds).toEqual([2, 2]);
    const half = now + 100;
    now = 0;
    const { findings } = await roundBoundProof.run(
      task,
      new Limits({ nowMs, deadlineMs: 2 * half }),
    );
    expect(findings).toEqual([]);
    expect(now).toBeLessThan(1.5 * half);
  },
);
