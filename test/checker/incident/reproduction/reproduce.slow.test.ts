/** The slow cases of reproduce.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { rankLikelyVariants } from "#checker/incident/conformance/validate.ts";
import { readIncidentCorpus } from "#test/tools/incidents/recording.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { recording, reproduce } from "./reproduce.support.ts";

for (const [name, variant, expected] of [
  ["leader-partitioned", "etcd-3.1.4", { delay: "sync", order: "fifo", partitions: 1 }],
  ["partitioned-16s-late-heal", "etcd-3.1.4", { delay: "sync", order: "fifo", partitions: 1 }],
  ["etcd-3.1.16", "etcd-3.1.4+late-tick-advance", { delay: "sync", order: "any", partitions: 0 }],
] as const) {
  test(`infers the network and faults of the recording ${name}`, async () => {
    const { match, trace } = await reproduce(await readLogHistoryOrThrow(recording(name)), {
      variant,
    });
    assert.equal(match.stopReason, null);
    const { delay, order } = trace!.network;
    assert.deepEqual(
      { delay, order, partitions: trace!.scenarioSettings.budgets.partitions },
      expected,
    );
  });
}

for (const [seed, episode, description, faults] of [
  [1041, 0, "a paused leader", "pause resume"],
  [1046, 1, "two of three members that are killed and restart", "crash crash restart restart"],
  [1059, 5, "a vote request that waits for a restart", "crash crash restart restart"],
  [7020, 0, "a pre-candidate that has lost both peers", "crash crash"],
  [
    7035,
    0,
    "three of five members that go down together",
    "crash crash crash restart restart restart",
  ],
  [1057, 0, "the election after a leader was removed", ""],
] as const) {
  test(`reproduces ${description}`, async () => {
    const { logs, truth } = readIncidentCorpus().find((run) => run.truth.schedule.seed === seed)!;
    const history = await readLogHistoryOrThrow(...logs);
    const variant = rankLikelyVariants(history)[0]!;
    const timers = { tickMs: truth.schedule.electionMs / 10, electionTick: 10 };
    const { match, trace } = await reproduce(history, { episode, variant, ...timers });
    assert.equal(match.stopReason, null);
    const kinds = trace!.steps.map(({ action }) => action.kind);
    const assumed = kinds.filter((kind) => /^(crash|restart|isolate|pause|resume)$/.test(kind));
    assert.ok(assumed.join(" ").startsWith(faults), assumed.join(" "));
  });
}

test("finds no match if the heartbeat interval contradicts the timestamps", async () => {
  const history = await readLogHistoryOrThrow(recording("livelock-13.1s"));
  const maxStates = 1000;
  assert.equal((await reproduce(history, { maxStates })).match.stopReason, null);
  assert.notEqual((await reproduce(history, { maxStates, tickMs: 100 })).match.stopReason, null);
  assert.notEqual((await reproduce(history, { maxStates, tickMs: 600 })).match.stopReason, null);
});

test("reproduces a pre-vote campaign when timestamps have one-second resolution", async () => {
  const history = await readLogHistoryOrThrow(recording("prevote-leader-partitioned"));
  const { match } = await reproduce(history, {
    variant: "etcd-3.4+prevote",
    tickMs: 100,
    electionTick: 10,
  });
  assert.deepEqual([match.matchedLines, match.stopReason], [43, null]);
});
