/**
 * Tests the analysis on operator actions such as forced recoveries and upgrades, which the
 * generated incidents in test/tools/incidents do not cover. The logs were recorded on real
 * servers. They are stored in samples/operations.json.br, keyed by scenario and file name.
 */

import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

import { expect, test } from "vitest";

import type { IncidentOptions } from "#checker/incident/diagnosis/incident.ts";
import { computeCausalOrder } from "#traces/logs/history/causal-order.ts";
import type { LogFindings } from "#traces/logs/findings.ts";
import { readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";

type LogFiles = Record<string, string>;

const recordings = JSON.parse(
  brotliDecompressSync(
    readFileSync(new URL("samples/operations.json.br", import.meta.url)),
  ).toString(),
) as Record<string, LogFiles>;

const explainFiles = async (files: LogFiles): Promise<LogFindings> =>
  describeIncident(await readHistoryFromTexts(files)).findings;

const explainRecording = (scenario: string) => explainFiles(recordings[scenario]!);

const listMembersDown = ({ downtimes }: LogFindings): string[] =>
  downtimes
    .filter(({ ongoing }) => ongoing)
    .map(({ member }) => member)
    .sort();

test("names the survivor of a forced recovery as the leader", async () => {
  const explanation = await explainRecording("etcd-forced-recovery");
  expect(explanation.leader).toBe("n2");
  expect(listMembersDown(explanation)).toStrictEqual(["n1", "n3"]);
});

test("reports no leader while a majority of the members is down", async () => {
  const explanation = await explainRecording("etcd-slow-sync-without-quorum");
  expect(explanation.end.state).toBe("none");
  expect(listMembersDown(explanation)).toStrictEqual(["n2", "n3"]);
});

test("quotes the fatal error of a member that cannot start", async () => {
  const { downtimes } = await explainRecording("etcd-crash-loop");
  const crash = downtimes.findLast(({ exit }) => exit === "crashed");
  expect(crash!.evidence[0]!.message).toMatch(/open \/nope: no such file/);
});

test("reports a member that is down after another one was replaced", async () => {
  expect(listMembersDown(await explainRecording("etcd-replaced-member"))).toContain("n3");
});

test("finds no clock offset when an upgrade changes the timestamp format", async () => {
  const history = await readHistoryFromTexts(recordings["etcd-upgrade"]!);
  const { offsets } = computeCausalOrder(history).clocks;
  expect(offsets.map(({ offsetMs }) => offsetMs)).toStrictEqual([0, 0]);
});

test("reports when each member starts again", async () => {
  const { downtimes } = await explainRecording("etcd-staggered-start");
  const text = downtimes.map(({ message }) => message).join("\n");
  expect(text).toMatch(/restarted at 19:29:57/);
  expect(text).toMatch(/restarted at 19:30:36/);
});

const lossAndElection = (lostAt: string, electedAt: string, lastAt = electedAt): LogFiles => ({
  "a.log": [
    `${lostAt} a etcd[1]: aaaaaaaaaaaaaaaa stepped down to follower since quorum is not active`,
    `${electedAt} a etcd[1]: aaaaaaaaaaaaaaaa became leader at term 3`,
    `${electedAt} a etcd[1]: raft.node: aaaaaaaaaaaaaaaa elected leader aaaaaaaaaaaaaaaa at term 3`,
    `${lastAt} a etcd[1]: peer bbbbbbbbbbbbbbbb became active`,
  ].join("\n"),
});

test("measures an outage across a year boundary when the timestamps have no year", async () => {
  const measure = async (lostAt: string, electedAt: string) =>
    (await explainFiles(lossAndElection(lostAt, electedAt))).outages[0]!;
  const ordinary = await measure("Mar 30 23:59:50", "Mar 31 00:00:10");
  expect(ordinary.durationMs).toBeGreaterThanOrEqual(20_000);
  expect((await measure("Dec 31 23:59:50", "Jan  1 00:00:10")).durationMs).toBe(
    ordinary.durationMs,
  );
});

test("keeps a warning in its place across a year boundary", async () => {
  const { members, sources } = await readHistoryFromTexts({
    "a.log": [
      "Dec 31 23:59:50 a etcd[1]: aaaaaaaaaaaaaaaa became leader at term 3",
      "Jan  1 00:00:10 a etcd[1]: W | wal: sync duration of 3.1s, expected less than 1s",
    ].join("\n"),
  });
  const electedMs = members[0]!.raft[0]!.timestamp!.ms;
  expect(sources[0]!.serverWarnings[0]!.timestamp!.ms - electedMs).toBe(20_000);
});

test("timers from the options date an outage as those from the logs do", async () => {
  const files = lossAndElection("Mar  3 10:00:00", "Mar  3 10:00:20");
  const settings = ["heartbeat = 500ms", "election = 5000ms"]
    .map((text) => `Mar  3 09:00:00 a etcd[1]: ${text}\n`)
    .join("");
  const logged = await explainFiles({ "a.log": settings + files["a.log"]! });
  const history = await readHistoryFromTexts(files);
  const measure = (options: IncidentOptions) =>
    describeIncident(history, options).findings.outages[0]!.durationMs;
  expect(measure({})).not.toBe(logged.outages[0]!.durationMs);
  for (const options of [{ heartbeatInterval: 500 }, { electionTick: 50 }])
    expect(measure(options)).toBe(logged.outages[0]!.durationMs);
});

test("prints dates if the logs span several days", async () => {
  const files = lossAndElection("Mar  3 10:00:00", "Mar  3 10:00:20", "Mar  9 10:00:00");
  expect((await explainFiles(files)).outages[0]!.message).toMatch(
    /\(03-03 09:59:5\d to 03-03 10:00:20\)/,
  );
});

test("infers etcd 3.1 or 3.2 only if a deposed leader records the sender of a response as its leader", async () => {
  const [a, b] = ["aaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbb"];
  const inferVersion = async (type: string) => {
    const lines = [
      `${a} [term: 2] received a ${type} message with higher term from ${b} [term: 3]`,
      `${a} became follower at term 3`,
      `raft.node: ${a} changed leader from ${a} to ${b} at term 3`,
    ];
    return (await readHistoryFromTexts({ "a.log": lines.join("\n") })).members[0]!.version;
  };
  expect(await inferVersion("MsgAppResp")).toBe("3.1-3.2");
  expect(await inferVersion("MsgHeartbeat")).not.toBe("3.1-3.2");
});
