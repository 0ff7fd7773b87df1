/**
 * Tests the diagnosis of operator actions such as forced recoveries and upgrades, which the
 * generated incidents in test/integration/incidents do not cover. The logs were recorded on real
 * servers. They are stored in samples/operations.json.br, keyed by scenario and file name.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { brotliDecompressSync } from "node:zlib";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import type { Explanation } from "../../../traces/schema/explanation.ts";
import { readHistoryFromTexts } from "./fixtures.ts";

type LogFiles = Record<string, string>;

const recordings = JSON.parse(
  brotliDecompressSync(
    readFileSync(new URL("samples/operations.json.br", import.meta.url)),
  ).toString(),
) as Record<string, LogFiles>;

const explainFiles = async (files: LogFiles): Promise<Explanation> =>
  diagnoseLogHistory(await readHistoryFromTexts(files), { remedyModel: null });

const diagnose = async (scenario: string) => (await explainFiles(recordings[scenario]!)).answer;

for (const [scenario, survivor] of [["etcd-forced-recovery", "n2"]] as const) {
  test(`does not advise starting the members that a forced recovery removed (${scenario})`, async () => {
    const { cause, actions } = await diagnose(scenario);
    assert.deepEqual([cause.kind, cause.members], ["forcedRecovery", [survivor]]);
    assert.deepEqual(
      actions.map(({ kind }) => kind),
      ["removeAndAddMember"],
    );
    assert.match(actions[0]!.message, /^Back up .* Do not start a server with that data/);
  });
}

test("warns of a split brain if the removed members elect a separate leader", async () => {
  const warning = /n1 won an election in the old cluster/;
  assert.match((await diagnose("etcd-split-brain")).summary.cause, warning);
  assert.doesNotMatch((await diagnose("etcd-forced-recovery")).summary.cause, warning);
});

test("does not report that a member recovered if it exited and was later removed", async () => {
  const { summary } = await diagnose("etcd-forced-recovery");
  assert.match(summary.otherFindings!, /^n1 and n3 exited .*, and were later removed/);
});

test("attributes an outage to the loss of a majority of members even if a slow disk sync occurs during it", async () => {
  const { cause, actions } = await diagnose("etcd-slow-sync-without-quorum");
  assert.equal(cause.kind, "memberDown");
  assert.match(actions[0]!.message, /^Start n2 and n3 again/);
});

test("ranks an ongoing crash loop above an error that was resolved", async () => {
  const { summary } = await diagnose("etcd-crash-loop");
  assert.match(summary.cause, /open \/nope: no such file/);
  assert.match(summary.otherFindings!, /^Resolved at 19:33:28: A port/);
});

test("gives no advice on a resolved error", async () => {
  const { summary } = await diagnose("etcd-resolved-error");
  assert.match(summary.cause, /^Resolved at /);
  assert.doesNotMatch(summary.action, /ss -ltnp/);
});

test("does not advise replacing a member that has already been replaced", async () => {
  const { cause, actions } = await diagnose("etcd-replaced-member");
  assert.deepEqual([cause.kind, cause.members], ["memberDown", ["n3"]]);
  assert.ok(actions.every(({ kind }) => kind !== "removeAndAddMember"));
});

test("finds no clock offset when an upgrade changes the timestamp format", async () => {
  const { answer, clockDifferences } = await explainFiles(recordings["etcd-upgrade"]!);
  assert.equal(answer.cause.reason, "rollingRestart");
  assert.deepEqual(
    clockDifferences.map(({ offsetMs }) => offsetMs),
    [0, 0],
  );
});

test("reports a time range when several members restart at different times", async () => {
  const { summary } = await diagnose("etcd-staggered-start");
  assert.match(summary.cause, /became available again between 19:29:57 and 19:30:36/);
});

const lossAndElection = (lostAt: string, electedAt: string, lastAt = electedAt): LogFiles => ({
  "a.log": [
    `${lostAt} a etcd[1]: aaaaaaaaaaaaaaaa stepped down to follower since quorum is not active`,
    `${electedAt} a etcd[1]: aaaaaaaaaaaaaaaa became leader at term 3`,
    `${lastAt} a etcd[1]: peer bbbbbbbbbbbbbbbb became active`,
  ].join("\n"),
});

test("measures an outage across a year boundary when the timestamps have no year", async () => {
  const measure = async (lostAt: string, electedAt: string) =>
    (await explainFiles(lossAndElection(lostAt, electedAt))).answer.outage;
  const ordinary = await measure("Mar 30 23:59:50", "Mar 31 00:00:10");
  assert.ok(ordinary!.minMs >= 20_000);
  assert.deepEqual(await measure("Dec 31 23:59:50", "Jan  1 00:00:10"), ordinary);
});

test("prints dates if the logs span several days", async () => {
  const files = lossAndElection("Mar  3 10:00:00", "Mar  3 10:00:20", "Mar  9 10:00:00");
  assert.match(
    (await explainFiles(files)).answer.summary.status,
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
  assert.equal(await inferVersion("MsgAppResp"), "3.1-3.2");
  assert.notEqual(await inferVersion("MsgHeartbeat"), "3.1-3.2");
});
