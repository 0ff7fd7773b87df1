/**
 * Tests the `explain` command end to end, mostly on samples/incident.txt. That file contains the
 * logs of the incident reported in etcd#9464, from an etcd 3.1.4 cluster whose members are named
 * mn-0, mn-1 and sn-2.
 */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { runExplainCommand } from "../../../checker/commands/explain.ts";
import type { ExplainCommandOptions } from "../../../checker/commands/explain.ts";
import { analyzeLogHistory } from "../../../traces/logs/history/analysis.ts";
import { filterElectionEventsByKind } from "../../../traces/logs/history/observations.ts";
import { estimateTimers } from "../../../traces/logs/history/timers.ts";
import type { Explanation } from "../../../traces/format/explanation.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { readLogHistoryOrThrow } from "../../checker/histories/helpers.ts";

const incident = join(dirname(fileURLToPath(import.meta.url)), "samples/incident.txt");

interface CommandResult {
  readonly code: number;
  readonly text: string;
}

async function runExplain(
  paths: readonly string[],
  options: Partial<ExplainCommandOptions> = {},
): Promise<CommandResult> {
  const lines: string[] = [];
  const allOptions = { format: "json", member: [], ...options } as const;
  const code = await runExplainCommand(paths, allOptions, (line) => lines.push(line));
  return { code, text: lines.join("\n") };
}

async function explainFiles(
  files: Readonly<Record<string, string>>,
): Promise<Explanation & { readonly code: number }> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-explain-"));
  try {
    const paths = Object.entries(files).map(([name, text]) => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    });
    const { code, text } = await runExplain(paths);
    return { ...(JSON.parse(text) as Explanation), code };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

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
  const { code, text } = await runExplain([incident]);
  const { leader, outages, downtimes } = JSON.parse(text) as Explanation;
  assert.equal(code, 0);
  assert.deepEqual([leader.member, leader.term], ["mn-0", 159]);
  assert.deepEqual(
    outages.map(({ previousLeader, durationMs }) => [
      previousLeader,
      Math.round(durationMs! / 1000),
    ]),
    [["sn-2", 13]],
  );
  assert.deepEqual(
    downtimes.map(({ member, exit, ongoing }) => [member, exit, ongoing]),
    [["mn-1", "stopped", false]],
  );
});

test("finds every leadership change and campaign in the logs of etcd#9464", async () => {
  const { electionEvents, formatNames } = analyzeLogHistory(await readLogHistoryOrThrow(incident));
  const list = (kind: "campaign" | "elected" | "deposed" | "falseLead") =>
    filterElectionEventsByKind(kind, electionEvents).map(
      ({ member, term }) => `${formatNames([member])} ${term}`,
    );
  assert.equal(list("campaign").length, 10);
  assert.deepEqual(list("elected"), ["mn-0 152", "sn-2 153", "mn-0 159"]);
  assert.deepEqual(list("deposed"), ["sn-2 151", "mn-0 152", "sn-2 153"]);
  assert.deepEqual(list("falseLead"), ["sn-2 152", "mn-0 153", "sn-2 154"]);
  assert.equal(filterElectionEventsByKind("ignoredInLease", electionEvents).length, 6);
});

test("estimates the timers that the logs of etcd#9464 do not state", async () => {
  assert.deepEqual(estimateTimers(await readLogHistoryOrThrow(incident)), {
    electionTick: 5,
    heartbeatMs: 300,
  });
});

test("the output matches its schema, and a schema error names the invalid field", async () => {
  const { text } = await runExplain([incident]);
  assert.equal(parseQuorateDocument("quorate-explanation", text).ok, true);
  const edited = text.replace('"exit": "stopped"', '"exit": "bad luck"');
  const read = parseQuorateDocument("quorate-explanation", edited);
  assert.match(read.ok ? "" : read.error, /downtimes/);
});

test("the text report cites lines, with names in place of IDs", async () => {
  const { text } = await runExplain([incident], { format: "text" });
  assert.match(text, /incident\.txt:298: mn-0 became leader at term 159$/m);
});

test("does not report a killed leader as the current leader", async () => {
  const { text } = await runExplain([join(dirname(incident), "two-killed")]);
  const { leader, downtimes } = JSON.parse(text) as Explanation;
  assert.equal(leader.state, "none");
  assert.deepEqual(
    downtimes.map(({ member, exit }) => `${member} ${exit}`),
    ["a unlogged", "b unlogged"],
  );
});

test("reports each safety invariant that the logs violate", async () => {
  const twoLeaders = await explainFiles({
    "a.log": `${a} became leader at term 3\n`,
    "b.log": `${b} became leader at term 3\n`,
  });
  assert.equal(twoLeaders.code, 1);
  assert.deepEqual(
    twoLeaders.violations.map(({ invariant }) => invariant),
    ["ElectionSafety"],
  );
  const vote = (from: string): string =>
    `${a} [logterm: 2, index: 9, vote: 0] cast MsgVote for ${from} [logterm: 2, index: 9] at term 3\n`;
  const votes = await explainFiles({ "a.log": vote(b) + vote(c) });
  assert.deepEqual(
    votes.violations.map(({ invariant }) => invariant),
    ["VoteOncePerTerm"],
  );
  const decreasing = await explainFiles({
    "a.log": `${a} became follower at term 5\n${a} became follower at term 4\n`,
  });
  assert.deepEqual(
    decreasing.violations.map(({ invariant }) => invariant),
    ["TermMonotonic"],
  );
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
  const { notes, leader } = await explainFiles({
    "a.log": formatCapnslog(early),
    "b.log": formatCapnslog(late),
  });
  assert.match(notes.join(), /clock of \w+ is about 40 s/);
  assert.deepEqual([leader.member, leader.term], [a, 3]);
});

test("names the member whose log is missing, and exits with 3 if the leader is unknown", async () => {
  const { code, notes } = await explainFiles({
    "b.log": formatCapnslog([[1, `raft.node: ${b} lost leader ${a} at term 3`]]),
  });
  assert.equal(code, 3);
  assert.deepEqual(notes, [`No log was given for ${a}.`]);
});

test("rejects a malformed --member", async () => {
  await assert.rejects(
    runExplain([incident], { member: ["mn-0"] }),
    /--member mn-0: expected NAME=ID/,
  );
});
