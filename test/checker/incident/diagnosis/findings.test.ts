/**
 * Tests what the logs show without the model, mostly on examples/incident.txt. That file contains the
 * logs of the incident reported in etcd#9464, from an etcd 3.1.4 cluster whose members are named
 * mn-0, mn-1 and sn-2.
 */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import type { LogFindings } from "#traces/logs/findings.ts";
import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { estimateTimers } from "#traces/logs/history/timer-estimates.ts";
import { resolveTimers, type TimerOptions } from "#traces/logs/history/timers.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";
import { describeTimerSource } from "#checker/incident/render/grounds.ts";

const incident = join(
  dirname(fileURLToPath(import.meta.url)),
  "../../../../traces/examples/incident.txt",
);

const explainPath = async (path: string): Promise<LogFindings> =>
  describeIncident(await readLogHistoryOrThrow(path)).findings;

const explainFiles = async (files: Readonly<Record<string, string>>): Promise<LogFindings> =>
  describeIncident(await readHistoryFromTexts(files)).findings;

const a = "a1b2c3d4e5f60718";
const b = "b1b2c3d4e5f60718";
const c = "c1b2c3d4e5f6071";
const formatCapnslog = (lines: readonly (readonly [seconds: number, text: string])[]): string =>
  lines
    .map(
      ([seconds, text]) =>
        `2026-03-13 05:51:${seconds.toFixed(6).padStart(9, "0")} I | raft: ${text}\n`,
    )
    .join("");

test("reports the leader, the outage and the restart in the logs of etcd#9464", async () => {
  const { leader, end, outages, downtimes } = await explainPath(incident);
  expect([leader, end.term]).toStrictEqual(["mn-0", 159]);
  expect(
    outages.map(({ previousLeader, durationMs }) => [
      previousLeader,
      Math.round(durationMs / 1000),
    ]),
  ).toStrictEqual([["sn-2", 13]]);
  expect(downtimes.map(({ member, exit, ongoing }) => [member, exit, ongoing])).toStrictEqual([
    ["mn-1", "stopped", false],
  ]);
});

test("finds every leadership change and campaign in the logs of etcd#9464", async () => {
  const { electionEvents, formatNames } = analyzeLogHistory(await readLogHistoryOrThrow(incident));
  const list = (kind: "campaign" | "elected" | "deposed" | "falseLead") =>
    filterElectionEventsByKind(kind, electionEvents).map(
      ({ member, term }) => `${formatNames([member])} ${term}`,
    );
  expect(list("campaign")).toHaveLength(10);
  expect(list("elected")).toStrictEqual(["mn-0 152", "sn-2 153", "mn-0 159"]);
  expect(list("deposed")).toStrictEqual(["sn-2 151", "mn-0 152", "sn-2 153"]);
  expect(list("falseLead")).toStrictEqual(["sn-2 152", "mn-0 153", "sn-2 154"]);
  expect(filterElectionEventsByKind("ignoredInLease", electionEvents)).toHaveLength(6);
});

test("estimates the timers that the logs of etcd#9464 do not state", async () => {
  const { history, electionEvents } = analyzeLogHistory(await readLogHistoryOrThrow(incident));
  expect(estimateTimers(history.members, electionEvents)).toStrictEqual({
    source: "estimate",
    electionTick: 5,
    tickMs: 300,
  });
});

test("every statement about an outage cites lines, with names in place of IDs", async () => {
  const { cause, events } = (await explainPath(incident)).outages[0]!;
  for (const { message, evidence } of [cause, ...events])
    expect(evidence.length, message).toBeGreaterThan(0);
  const { line, message } = events.at(-1)!.evidence[0]!;
  expect([line, message]).toStrictEqual([298, "mn-0 became leader at term 159"]);
});

test("does not report a killed leader as the current leader", async () => {
  const { end, downtimes } = await explainPath(join(repositoryRoot, "checker/examples/two-killed"));
  expect(end.state).toBe("none");
  expect(downtimes.map(({ member, exit }) => `${member} ${exit}`)).toStrictEqual([
    "a unlogged",
    "b unlogged",
  ]);
});

test("reports each safety invariant that the logs violate", async () => {
  const twoLeaders = await explainFiles({
    "a.log": `${a} became leader at term 3\n`,
    "b.log": `${b} became leader at term 3\n`,
  });
  expect(twoLeaders.violations.map(({ invariant }) => invariant)).toStrictEqual(["ElectionSafety"]);
  const vote = (from: string): string =>
    `${a} [logterm: 2, index: 9, vote: 0] cast MsgVote for ${from} [logterm: 2, index: 9] at term 3\n`;
  const votes = await explainFiles({ "a.log": vote(b) + vote(c) });
  expect(votes.violations.map(({ invariant }) => invariant)).toStrictEqual(["VoteOncePerTerm"]);
  const decreasing = await explainFiles({
    "a.log": `${a} became follower at term 5\n${a} became follower at term 4\n`,
  });
  expect(decreasing.violations.map(({ invariant }) => invariant)).toStrictEqual(["TermMonotonic"]);
});

test("orders events causally despite clock skew, and reports the skew", async () => {
  const early = [
    [1, `${a} became candidate at term 3`],
    [1, `${a} [logterm: 2, index: 9] sent MsgVote request to ${b} at term 3`],
    [1.1, `${a} received MsgVoteResp from ${b} at term 3`],
    [1.1, `${a} became leader at term 3`],
  ] as const;
  const late = [
    [41, `${b} [term: 2] received a MsgVote message with higher term from ${a} [term: 3]`],
    [41, `${b} became follower at term 3`],
    [
      41,
      `${b} [logterm: 2, index: 9, vote: 0] cast MsgVote for ${a} [logterm: 2, index: 9] at term 3`,
    ],
    [41.2, `raft.node: ${b} elected leader ${a} at term 3`],
  ] as const;
  const { notes, leader, end } = await explainFiles({
    "a.log": formatCapnslog(early),
    "b.log": formatCapnslog(late),
  });
  expect(notes.join()).toMatch(/clock of \w+ is about 40 s/);
  expect([leader, end.term]).toStrictEqual([a, 3]);
});

test("names the member whose log is missing", async () => {
  const { end, notes } = await explainFiles({
    "b.log": formatCapnslog([[1, `raft.node: ${b} lost leader ${a} at term 3`]]),
  });
  expect(end.state).toBe("unknown");
  expect(notes).toStrictEqual([`No log was given for ${a}.`]);
});

test("prefers a member's long outage to a leadership transfer", async () => {
  const history = await readHistoryFromTexts({
    "b.log": formatCapnslog([
      [1, `raft.node: ${b} elected leader ${a} at term 2`],
      [
        5,
        `${b} [term 2] received MsgTimeoutNow from ${a} and starts an election to get leadership.`,
      ],
      [5.001, `${b} became candidate at term 3`],
      [5.002, `${b} became leader at term 3`],
      [20, `${b} stepped down to follower since quorum is not active`],
      [20.001, `${b} became follower at term 3`],
      [29, `raft.node: ${b} elected leader ${c} at term 4`],
    ]),
  });
  const { outages, analyzed } = describeIncident(history);
  expect.assert(outages[0]!.cause.kind === "transfer");
  expect(outages[analyzed!]!.cause.kind).toBe("leaderLostQuorum");
});

test("does not present a timer from an option as an estimate", async () => {
  const logs = analyzeLogHistory(await readLogHistoryOrThrow(incident));
  const describeSource = (options: TimerOptions) =>
    describeTimerSource(resolveTimers(logs.history.members, logs.electionEvents, options));
  expect(describeSource({})).toBe("estimated from the logs");
  expect(describeSource({ heartbeatInterval: 250 })).toBe("partly estimated from the logs");
});
