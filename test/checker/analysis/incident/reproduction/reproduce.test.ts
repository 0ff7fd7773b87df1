/**
 * Tests the search for an execution of the model that reproduces the logs of real etcd servers. The
 * members in the recorded logs are named mn-0, mn-1 and sn-2.
 */

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { listSegmentLines } from "#checker/analysis/incident/reproduction/segments.ts";
import {
  reproduceSegment,
  type SegmentReproduction,
} from "#checker/analysis/incident/reproduction/reproduce.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import {
  listSegments,
  readLogHistoryOrThrow,
  getVariantByName,
} from "#test/checker/analysis/incident/helpers.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { readIncidentCorpus } from "#test/tools/incidents/corpus.ts";
import type { LogHistory, RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { assertTraceMatchesLogs } from "./matching.ts";
import { selectVariantForEtcdVersion } from "#checker/analysis/logs/history/versions.ts";

/** Lists the segments in which a leader is elected or, if there are none, all segments. */
function listDisruptions(history: LogHistory) {
  const segments = listSegments(history);
  const elections = segments.filter((segment) =>
    listSegmentLines(segment).some(
      ({ kind }) => kind === "electedLeader" || kind === "changedLeader",
    ),
  );
  return elections.length > 0 ? elections : segments;
}

const recording = (name: string): string =>
  fileURLToPath(new URL(`rejoins/${name}`, import.meta.url));

async function reproduce(
  history: LogHistory,
  { segment = 0, variant = "etcd-3.1.4", tickMs = 300, electionTick = 5, maxStates = 20_000 } = {},
): Promise<SegmentReproduction> {
  const limits = new Limits({ maxStates });
  const result = await reproduceSegment(
    listDisruptions(history)[segment]!,
    { variant: getVariantByName(variant), timers: { tickMs, electionTick } },
    limits,
  );
  if (result.trace !== null) assertTraceMatchesLogs(result.trace, history);
  return result;
}

const shiftTimestamps = (
  history: LogHistory,
  shiftMs: (member: string, line: RaftLogLine) => number,
): LogHistory => ({
  ...history,
  members: history.members.map((member) => ({
    ...member,
    raft: member.raft.map((line) => ({
      ...line,
      timestamp: { ...line.timestamp!, ms: line.timestamp!.ms + shiftMs(member.name, line) },
    })),
  })),
});

slowTest(
  "reproduces a 13-second recovery after a member rejoins, without assuming any faults",
  async () => {
    const history = await readLogHistoryOrThrow(recording("livelock-13.1s"));
    expect(listDisruptions(history)).toHaveLength(4);
    const { match, trace } = await reproduce(history, { segment: 3 });
    expect(match.matchedLines).toBe(148);
    const { steps, network, scenarioSettings } = trace!;
    const electedAt = steps.findLastIndex(({ logLines }) =>
      logLines.join().includes("became leader"),
    );
    expect(Math.round(steps[electedAt]!.timeMs! / 1000)).toBe(13);
    expect([network.delay, scenarioSettings.targets]).toStrictEqual(["sync", []]);
  },
);

slowTest("infers a constant clock offset", async () => {
  const history = await readLogHistoryOrThrow(recording("livelock-13.1s"));
  const { trace } = await reproduce(
    shiftTimestamps(history, (member) => (member === "mn-0" ? 7000 : 0)),
  );
  expect(trace).not.toBeNull();
  const clocks = trace!.history!.clockStartMs;
  expect(Math.abs(clocks["mn-0"]! - clocks["sn-2"]! - 7000)).toBeLessThan(50);
});

test("reproduces an election when one member's log is missing", async () => {
  const history = await readLogHistoryOrThrow(recording("livelock-13.1s"));
  const absent = history.members
    .filter(({ name }) => name === "mn-1")
    .map(({ name, id }) => ({ name, id }));
  const members = history.members.filter(({ name }) => name !== "mn-1");
  const { trace } = await reproduce({ ...history, members, absent });
  expect(trace).not.toBeNull();
});

/** Reads the first lines of the log of etcd#9464, after an edit. */
function readIncidentExcerpt(count: number, edit: (text: string) => string): Promise<LogHistory> {
  const file = new URL("../../../../../traces/examples/incident.txt", import.meta.url);
  const text = readFileSync(file, "utf8").split("\n").slice(0, count).join("\n");
  return readLogHistoryOrThrow({ name: "excerpt", text: edit(text) });
}

test("reproduces a step-down without the log of the member that caused it", async () => {
  const history = await readIncidentExcerpt(60, (text) =>
    text.replaceAll(/^.* mn-1 etcd.*\n/gm, ""),
  );
  const { trace } = await reproduce(history, { maxStates: 200 });
  expect([trace?.scenarioSettings.targets, trace?.network.loss]).toStrictEqual([[], 0]);
});

slowTest("stops at a vote for a request that the candidate did not send", async () => {
  const forge = (text: string) => text.replace(/(cast MsgVote.*index: )\d+/, "$12699999");
  const history = await readIncidentExcerpt(118, forge);
  // A search that matches few lines may use only a fifth of its states.
  const { match, trace } = await reproduce(history, { maxStates: 3500 });
  const forged = history.members
    .flatMap(({ raft }) => raft)
    .find(({ text }) => text.includes("2699999"));
  expect([trace, match.blockingLine]).toStrictEqual([null, forged!.location]);
});

extendedTest("incident names the first line that no trace prints, and exits with 3", async () => {
  const options = ["--heartbeat-interval", "20s", "--no-out", "--quiet"];
  const { code, out } = await runQuorate("incident", ...options);
  expect(code).toBe(3);
  expect(out.replaceAll(/\s+/g, " ")).toMatch(/The model did not reproduce.* \[line \d+\]/);
});

test.for(["--independent", "--no-independent"])("validate rejects %s for logs", async (flag) => {
  const { err } = await runQuorate("validate", recording("leader-partitioned"), flag);
  expect(err).toContain(`${flag} applies to a client history`);
});

test("validate leaves the search for a trace to incident", async () => {
  const { code, err } = await runQuorate("validate", recording("leader-partitioned"), "--out", "x");
  expect(code).toBe(2);
  expect(err).toMatch(/--out applies to a client history.*quorate incident/);
});

for (const [name, variant, expected] of [
  ["leader-partitioned", "etcd-3.1.4", { delay: "sync", order: "fifo", partitions: 1 }],
  ["partitioned-16s-late-heal", "etcd-3.1.4", { delay: "sync", order: "fifo", partitions: 1 }],
  ["etcd-3.1.16", "etcd-3.1.4+late-tick-advance", { delay: "sync", order: "any", partitions: 0 }],
] as const) {
  slowTest(`infers the network and faults of the recording ${name}`, async () => {
    const { trace } = await reproduce(await readLogHistoryOrThrow(recording(name)), {
      variant,
    });
    expect(trace).not.toBeNull();
    const { delay, order } = trace!.network;
    expect({ delay, order, partitions: trace!.scenarioSettings.budgets.partitions }).toStrictEqual(
      expected,
    );
  });
}

for (const [seed, segment, description, faults] of [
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
  extendedTest(`reproduces ${description}`, async () => {
    const { logs, truth } = readIncidentCorpus().find((run) => run.truth.schedule.seed === seed)!;
    const history = await readLogHistoryOrThrow(...logs);
    const variant = selectVariantForEtcdVersion(truth.schedule.version, {
      ...truth.schedule,
      tickAdvance: null,
    })!;
    const timers = { tickMs: truth.schedule.electionMs / 10, electionTick: 10 };
    const { trace } = await reproduce(history, { segment, variant, ...timers });
    expect(trace).not.toBeNull();
    const kinds = trace!.steps.map(({ action }) => action.kind);
    const assumed = kinds.filter((kind) => /^(crash|restart|isolate|pause|resume)$/.test(kind));
    expect(assumed.join(" ").startsWith(faults), assumed.join(" ")).toBe(true);
  });
}

slowTest("finds no match if the heartbeat interval contradicts the timestamps", async () => {
  const history = await readLogHistoryOrThrow(recording("livelock-13.1s"));
  const maxStates = 1000;
  expect((await reproduce(history, { maxStates })).trace).not.toBeNull();
  expect((await reproduce(history, { maxStates, tickMs: 100 })).trace).toBeNull();
  expect((await reproduce(history, { maxStates, tickMs: 600 })).trace).toBeNull();
});

slowTest("reproduces a pre-vote campaign when timestamps have one-second resolution", async () => {
  const history = await readLogHistoryOrThrow(recording("prevote-leader-partitioned"));
  const { match, trace } = await reproduce(history, {
    variant: "etcd-3.4+prevote",
    tickMs: 100,
    electionTick: 10,
  });
  expect(match.matchedLines).toBe(43);
  expect(trace).not.toBeNull();
});
