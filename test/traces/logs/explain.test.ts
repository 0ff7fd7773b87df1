/**
 * Tests the `explain` command end to end, mostly on samples/incident.txt. That file contains the
 * logs of the incident reported in etcd#9464, from an etcd 3.1.4 cluster whose members are named
 * mn-0, mn-1 and sn-2.
 */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { runExplainCommand } from "../../../checker/commands/explain.ts";
import type { ExplainCommandOptions } from "../../../checker/commands/explain.ts";
import type { Explanation } from "../../../traces/schema/explanation.ts";
import { parseQuorateDocument } from "../../../traces/schema/read.ts";
import { runQuorate } from "../../checker/commands/in-process.ts";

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
  const allOptions = {
    format: "json",
    member: [],
    model: false,
    quiet: true,
    ...options,
  } as const;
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

test("lists every leadership change and campaign in the logs of etcd#9464", async () => {
  const { code, text } = await runExplain([incident]);
  const explanation = JSON.parse(text) as Explanation;
  assert.equal(code, 0);
  const [partition, rejoin, ...more] = explanation.episodes;
  assert.equal(more.length, 0);
  assert.deepEqual(
    partition?.campaigns.map(({ member, term }) => [member, term]),
    [["mn-1", 152]],
  );
  assert.equal(rejoin?.campaigns.length, 9);
  assert.deepEqual(
    rejoin?.elections.map(({ member, term }) => [member, term]),
    [
      ["mn-0", 152],
      ["sn-2", 153],
      ["mn-0", 159],
    ],
  );
  assert.deepEqual(
    rejoin?.stepDowns.map(({ member, term, newTerm, cause }) => [
      member,
      term,
      newTerm,
      cause?.message,
      cause?.from,
    ]),
    [
      ["sn-2", 151, 152, "MsgAppResp", "mn-1"],
      ["mn-0", 152, 153, "MsgAppResp", "mn-1"],
      ["sn-2", 153, 154, "MsgAppResp", "mn-1"],
    ],
  );
});

test("reports the duration and causes of the etcd#9464 outage, and the events that prolonged it", async () => {
  const { text } = await runExplain([incident]);
  const [, rejoin] = (JSON.parse(text) as Explanation).episodes;
  assert.equal(rejoin?.votesIgnoredByLease, 6);
  assert.deepEqual(
    rejoin?.falseLeads.map(({ member, lead, term, line }) => [member, lead, term, line]),
    [
      ["sn-2", "mn-1", 152, 59],
      ["mn-0", "mn-1", 153, 111],
      ["sn-2", "mn-1", 154, 163],
    ],
  );
  assert.deepEqual(rejoin?.stable, { leader: "mn-0", term: 159 });
  assert.ok(
    Math.abs((rejoin?.timeToStableMs ?? 0) - 13_000) <= (rejoin?.timeToStableUncertaintyMs ?? 0),
  );
  assert.deepEqual(
    rejoin?.causes.map(({ kind }) => kind),
    ["rejoinerWithHigherTerm", "falseLeadLivelock", "staleCandidate"],
  );
});

test("uses the model to estimate the effect of enabling PreVote", async () => {
  const { text } = await runExplain([incident], { model: true });
  const { episodes, settings } = JSON.parse(text) as Explanation;
  assert.deepEqual(settings.estimated, { electionTick: 5, heartbeatMs: 300, electionMs: 1500 });
  const vote = episodes[1]?.remedies.find(({ action }) => action === "enablePreVote");
  assert.equal(vote?.model?.before.variant, "etcd-3.1.4");
  assert.equal(vote?.model?.after.variant, "etcd-3.4+prevote");
  assert.ok((vote?.model?.before.meanMs ?? 0) > (vote?.model?.after.meanMs ?? Infinity));
  assert.equal(vote?.model?.after.expectedStepDowns?.toFixed(6), "1.000000");
});

test("the output matches its schema, and a schema error names the invalid field", async () => {
  const { text } = await runExplain([incident]);
  assert.equal(parseQuorateDocument("quorate-explanation", text).ok, true);
  const edited = text.replace('"kind": "staleCandidate"', '"kind": "bad luck"');
  const read = parseQuorateDocument("quorate-explanation", edited);
  assert.match(read.ok ? "" : read.error, /findings/);
});

test("the full report lists findings before episodes, and cites lines", async () => {
  const { text } = await runExplain([incident], { format: "text", full: true });
  assert.ok(text.indexOf("Findings:") < text.indexOf("Causes:"));
  assert.match(text, /> raft.node: sn-2 changed leader from sn-2 to mn-1 at term 152 \(sn-2:59\)/);
  assert.equal(
    text.split("samples/incident.txt").length,
    2,
    "the file path should appear only once",
  );
  assert.ok(
    text.split("\n").every((line) => line.length <= 80 || line.includes("samples/incident.txt")),
  );
});

test("reports each safety invariant that the logs violate", async () => {
  const twoLeaders = await explainFiles({
    "a.log": `${a} became leader at term 3\n`,
    "b.log": `${b} became leader at term 3\n`,
  });
  assert.equal(twoLeaders.code, 1);
  assert.deepEqual(
    twoLeaders.checks.filter(({ holds }) => !holds).map(({ name }) => name),
    ["ElectionSafety"],
  );
  const vote = (from: string): string =>
    `${a} [logterm: 2, index: 9, vote: 0] cast MsgVote for ${from} [logterm: 2, index: 9] at term 3\n`;
  const votes = await explainFiles({ "a.log": vote(b) + vote(c) });
  assert.deepEqual(
    votes.checks.filter(({ holds }) => !holds).map(({ name }) => name),
    ["VoteOncePerTerm"],
  );
  const decreasing = await explainFiles({
    "a.log": `${a} became follower at term 5\n${a} became follower at term 4\n`,
  });
  assert.deepEqual(
    decreasing.checks.filter(({ holds }) => !holds).map(({ name }) => name),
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
  const { clockDifferences, episodes } = await explainFiles({
    "a.log": formatCapnslog(early),
    "b.log": formatCapnslog(late),
  });
  const [difference] = clockDifferences;
  assert.equal(difference?.skew, "detected");
  assert.ok(
    Math.abs(Math.abs(difference?.offsetMs ?? 0) - 39_950) <= 51,
    `${difference?.offsetMs}`,
  );
  assert.deepEqual(episodes[0]?.stable, { leader: a, term: 3 });
});

test("reports an unknown cause and names the member whose log is missing", async () => {
  const { code, episodes, missing } = await explainFiles({
    "b.log": formatCapnslog([
      [1, `${b} [term: 2] received a MsgVote message with higher term from ${a} [term: 3]`],
      [1, `${b} became follower at term 3`],
      [1.2, `raft.node: ${b} elected leader ${a} at term 3`],
    ]),
  });
  assert.equal(code, 3);
  assert.deepEqual(
    episodes[0]?.causes.map(({ kind }) => kind),
    ["unknown"],
  );
  assert.match(missing.join(), new RegExp(a));
});

test("distinguishes a leadership transfer from a lost quorum", async () => {
  const { episodes } = await explainFiles({
    "b.log": formatCapnslog([
      [
        1,
        `${b} [term 2] received MsgTimeoutNow from ${a} and starts an election to get leadership.`,
      ],
      [1, `${b} became candidate at term 3`],
      [1.01, `${b} became leader at term 3`],
      [30, `${b} stepped down to follower since quorum is not active`],
      [30, `${b} became follower at term 3`],
    ]),
  });
  assert.deepEqual(
    episodes.map(({ causes }) => causes.map(({ kind }) => kind)),
    [["plannedTransfer"], ["lostQuorum"]],
  );
  assert.equal(episodes[0]?.campaigns[0]?.trigger, "transfer");
});

test("rejects the logs of another Raft implementation, and a malformed --member", async () => {
  await assert.rejects(
    explainFiles({ "x.log": '[INFO] [raft.rs:894] ["became follower at term 12"]\n' }),
    /TiKV/,
  );
  await assert.rejects(
    runExplain([incident], { member: ["mn-0"] }),
    /--member mn-0: expected NAME=ID/,
  );
});

test("estimates the effect of PreVote with the cluster's own timing, unless --no-model is given", async () => {
  const slower = ["heartbeat = 500ms", "election = 2500ms"]
    .map((setting) => `sn-2 etcd[812]: ${setting}`)
    .join("\n");
  const directory = mkdtempSync(join(tmpdir(), "quorate-explain-"));
  writeFileSync(join(directory, "slower.log"), `${slower}\n${readFileSync(incident, "utf8")}`);
  const findEstimate = async (
    path: string,
    ...options: readonly string[]
  ): Promise<string | undefined> =>
    /recovery takes .*?worst case/.exec(
      (await runQuorate("explain", path, "--quiet", ...options)).out.replaceAll(/\s+/g, " "),
    )?.[0];
  const message = (mean: string, worst: string): string =>
    `recovery takes ${mean} s on average and ${worst} s in the worst case`;
  try {
    assert.equal(await findEstimate(incident), message("2.4", "3.0"));
    assert.equal(await findEstimate(join(directory, "slower.log")), message("4.0", "5.0"));
    assert.equal(await findEstimate(incident, "--no-model"), undefined);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("does not describe a rejected campaign as unanswered", async () => {
  const { out } = await runQuorate("explain", incident, "--quiet", "--full", "--no-model");
  assert.match(out, /rejects mn-1's vote request for term 156/);
  assert.doesNotMatch(out, /receive\s+responses\s+from\s+a\s+quorum/);
});
