/** Compares the simulation of a timeline with results that can be derived by hand, and with `RecoveryTime`. */

import { range } from "es-toolkit";
import { expect } from "vitest";

import { check, replay, type ScenarioFile } from "#checker/api.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { planTimeline } from "#checker/model-check/check/suite/timeline-search.ts";
import { recordTimelineRun } from "#checker/model-check/methods/simulation/timeline/record-timeline-run.ts";
import { TimelineSimulator } from "#checker/model-check/methods/simulation/timeline/timeline-simulator.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { selectBySuite, slowTest } from "#test/support/suite.ts";
import { simulateRecovery } from "./simulate.support.ts";

type Fields = Partial<ScenarioFile>;

const threeZones = {
  zones: { a: ["a1", "a2"], b: ["b1", "b2"], c: ["c1"] },
  roundTrips: { "a--b": "30ms", c: "70ms" },
} as const;
const noDelay = { roundTrips: { "*": "0ms" } } as const;

function createSimulator(variant: string, fields: Fields): TimelineSimulator {
  const request = createCheckRequest(resolveVariant(variant), { scenario: fields as ScenarioFile });
  const { setup, timeline } = planTimeline(request)!;
  return new TimelineSimulator(setup, timeline);
}

function simulate(variant: string, fields: Fields, runs: number) {
  const simulator = createSimulator(variant, fields);
  const outcomes = range(runs).map((seed) => simulator.simulate(seed));
  return {
    outagesMs: outcomes.map(({ ms }) => ms),
    meanMs: outcomes.reduce((sum, { ms }) => sum + ms, 0) / runs,
    chance: outcomes.filter(({ hasElection }) => hasElection).length / runs,
    steps: simulator.shared.steps,
  };
}

slowTest.for<[string, number, Fields]>([
  ["a short pause of the leader", 600, { timeline: [{ pause: "leader", for: "600ms" }] }],
  ["a short disk stall", 600, { timeline: [{ stallDisk: "leader", for: "600ms" }] }],
  ["the loss of two followers", 0, { timeline: [{ crash: "follower" }, { pause: "follower" }] }],
  ["a partitioned follower", 0, { timeline: [{ partition: "follower", for: "20s" }] }],
  [
    "two overlapping pauses",
    500,
    {
      timeline: [
        { pause: "leader", for: "300ms" },
        { at: "200ms", pause: "leader", for: "300ms" },
      ],
    },
  ],
  [
    "a crash of one zone and a pause of another",
    400,
    { leader: "a", timeline: [{ crash: "b" }, { at: "3s", pause: "c", for: "400ms" }] },
  ],
])("%s stops commits for exactly %i ms, without an election", ([, outageMs, fields]) => {
  const { outagesMs, chance } = simulate("etcd-3.6", { ...threeZones, ...fields }, 40);
  expect([new Set(outagesMs), chance]).toEqual([new Set([outageMs]), 0]);
});

// A follower times out on its 10th to 19th tick, so its timer expires uniformly between 900 and 1900 ms after
// the last heartbeat. When a fault begins, that heartbeat is uniformly between 0 and 100 ms old.

slowTest("without PreVote, a pause costs the leader if any timer expires during it", () => {
  // Each of two followers survives 1200 ms with a chance that is uniform between 0.6 and 0.7.
  const expected = 1 - (0.7 ** 3 - 0.6 ** 3) / (3 * 0.1);
  const timeline = [{ pause: "leader", for: "1200ms" }] as const;
  const { chance } = simulate("etcd-3.4", { ...noDelay, timeline }, 3000);
  expect(Math.abs(chance - expected)).toBeLessThan(0.03);
});

slowTest("without a lease, a crash stops commits until the first timer expires", () => {
  const fields = { ...noDelay, timeline: [{ crash: "leader" }] };
  const { meanMs, chance } = simulate("etcd-3.4+no-check-quorum", fields, 3000);
  expect(chance).toBe(1);
  expect(Math.abs(meanMs - (900 + 1000 / 3 - 50))).toBeLessThan(15);
});

slowTest("a transfer takes one message, a vote and an append", () => {
  const fields = { roundTrips: { "*": "100ms" }, timeline: [{ transfer: "follower" }] } as const;
  const { meanMs, chance } = simulate("etcd-3.6", fields, 200);
  expect(chance).toBe(1);
  expect(Math.abs(meanMs - (50 + 100 + 100))).toBeLessThan(12);
});

slowTest("a short partition lasts until TCP retransmits the first lost heartbeat", () => {
  // That heartbeat is sent after 50 ms on average. Its retransmissions follow 200 and 400 ms later.
  const timeline = [{ partition: "leader", for: "300ms" }] as const;
  const { meanMs, chance } = simulate("etcd-3.6", { ...noDelay, timeline }, 500);
  expect(chance).toBe(0);
  expect(Math.abs(meanMs - 450)).toBeLessThan(5);
});

slowTest("a leader that receives nothing is replaced only with CheckQuorum", () => {
  const fields = { timeline: [{ partition: "*->leader" }] };
  expect(simulate("etcd-3.6", fields, 20)).toMatchObject({ chance: 1 });
  expect(simulate("etcd-3.6+no-check-quorum", fields, 20)).toMatchObject({
    chance: 0,
    meanMs: Infinity,
  });
});

slowTest("a round trip above the election timeout fails the leader's quorum check", () => {
  const slow = (roundTrip: "500ms" | "3s") =>
    simulate("etcd-3.6", { timeline: [{ slow: "leader", roundTrip, for: "20s" }] }, 20).chance;
  expect([slow("500ms"), slow("3s")]).toEqual([0, 1]);
});

slowTest("a leader that is replaced before its first slow commit counts as partitioned", () => {
  const measure = (...timeline: NonNullable<Fields["timeline"]>) =>
    simulate("etcd-3.6", { ...threeZones, leader: "c", timeline }, 60).meanMs;
  const partitionedMs = measure({ partition: "c", for: "6s" });
  const slowMs = measure({ slow: "c", roundTrip: "8s", for: "6s" });
  expect(Math.abs(slowMs - partitionedMs)).toBeLessThan(200);
});

slowTest.for<[string, Fields["leader"], "3s" | "100ms"]>([
  ["after the first slow commit", "c", "3s"],
  ["beside a slow link that the quorum does not need", "a", "100ms"],
])("a pause %s stops commits only while it lasts", ([, leader, at]) => {
  const timeline = [
    { slow: "c", roundTrip: "400ms" },
    { at, pause: "leader", for: "200ms" },
  ] as const;
  const { outagesMs } = simulate("etcd-3.6", { ...threeZones, leader: leader!, timeline }, 20);
  expect(new Set(outagesMs)).toEqual(new Set([200]));
});

slowTest("writes leave a restarted member with a stale log, so it cannot win", () => {
  const fields: Fields = {
    leader: "mn-0",
    timeline: [
      { crash: "mn-1", for: "3s" },
      { at: "2990ms", crash: "mn-0" },
    ],
  };
  const listWinners = (writesPerSecond: number) => {
    const simulator = createSimulator("etcd-3.6", { ...fields, writesPerSecond });
    const winners = range(40).map((seed) => {
      const { run } = simulator.createRun(seed);
      run.run();
      return run.cluster.members.findIndex(({ up, node }) => up && node.role === "leader") + 1;
    });
    return new Set(winners);
  };
  expect(listWinners(0)).toContain(2);
  expect(listWinners(100)).toEqual(new Set([3]));
});

slowTest("a timeline agrees with the simulation of leader-down", async () => {
  const setup = buildModelSetup("etcd-3.6", { scenario: "leader-down", members: 5 });
  const expectedMs = (await simulateRecovery(setup, { runs: 2000 })).meanMs!.value;

  const fromSameState = simulate(
    "etcd-3.6",
    { extends: "leader-down", members: 5, ...noDelay },
    2000,
  );
  expect(Math.abs(fromSameState.meanMs - expectedMs)).toBeLessThan(20);
  // In leader-down the crash directly follows a heartbeat, which is otherwise 50 ms old on average.
  const timeline = [{ crash: "leader" }];
  const afterCrash = simulate("etcd-3.6", { members: 5, ...noDelay, timeline }, 2000);
  expect(Math.abs(afterCrash.meanMs + 50 - expectedMs)).toBeLessThan(20);
});

slowTest("skipping a quiet half hour changes neither the chance nor the mean", () => {
  const pauseAt = (at: "0s" | "30m") =>
    simulate("etcd-3.6", { timeline: [{ at, pause: "leader", for: "1200ms" }] }, 1500);
  const [early, late] = [pauseAt("0s"), pauseAt("30m")];
  expect(Math.abs(early.chance - late.chance)).toBeLessThan(0.06);
  expect(Math.abs(early.meanMs - late.meanMs)).toBeLessThan(20);
  expect(late.steps).toBeLessThan(4 * early.steps);
});

/** Timelines whose events are too close for a run to skip any time. */
const mixedTimelines: NonNullable<ScenarioFile["timeline"]>[] = [
  [{ partition: "leader-zone", for: "900ms" }],
  [{ partition: "follower->leader" }, { at: "100ms", pause: "leader", for: "1s" }],
  [{ slow: "leader", roundTrip: "1500ms", for: "400ms" }],
  [
    { stallDisk: "leader-zone", for: "1.5s" },
    { at: "500ms", crash: "leader", for: "300ms" },
  ],
  [
    { pause: "follower", for: "1.9s" },
    { at: "200ms", transfer: "b" },
  ],
  [
    { crash: "follower", for: "1s" },
    { at: "300ms", partition: "leader-zone" },
  ],
];
const mixedCases = ["etcd-3.1.4", "etcd-3.6"].flatMap((variant) =>
  mixedTimelines.map((timeline) => ({ variant, timeline, name: JSON.stringify(timeline) })),
);

slowTest.for(mixedCases)("ending a run early hides no outage: $variant, $name", (each) => {
  const fields = { ...threeZones, timeline: each.timeline, writesPerSecond: 5 };
  const [early, full] = [
    createSimulator(each.variant, fields),
    createSimulator(each.variant, fields),
  ];
  Object.assign(full.shared, { hasBuiltInRules: false });
  for (const seed of range(selectBySuite({ fast: 30, slow: 30, extended: 1000 })))
    expect(early.simulate(seed)).toEqual(full.simulate(seed));
  expect(early.shared.steps).toBeLessThan(full.shared.steps);
});

slowTest.for(mixedCases)("a run is saved whole, and replays: $variant, $name", (each) => {
  const fields = { ...threeZones, timeline: each.timeline, writesPerSecond: 5 };
  const simulator = createSimulator(each.variant, fields);
  const property = {
    kind: "recoveryTime",
    name: "RecoveryTime",
    description: "",
    atLeastMs: null,
  } as const;
  const trace = recordTimelineRun(simulator, simulator.simulate(1), property);
  expect(trace.reason).not.toContain("first steps");
  expect(replay(trace)).toMatchObject({ ok: true });
});

slowTest("a saved run has the times of its faults, and a replay checks their order", async () => {
  const scenario = { timeline: [{ crash: "leader", for: "2345ms" }] } as unknown as ScenarioFile;
  const trace = (await check("etcd-3.6", { scenario })).traces["RecoveryTime"]!;
  const findTimeMs = (kind: string) =>
    trace.steps.find(({ action }) => action.kind === kind)!.timeMs!;
  expect(findTimeMs("restart") - findTimeMs("crash")).toBe(2345);

  const steps = trace.steps.with(-1, { ...trace.steps.at(-1)!, timeMs: 0 });
  expect(replay({ ...trace, steps })).toMatchObject({ ok: false });
});
