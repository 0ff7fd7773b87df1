/** Validates an excerpt of the logs of the etcd 3.1.4 incident against several variants. */

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { test } from "vitest";

import { Limits } from "#checker/explore/limits.ts";
import { validateLogsAgainstVariants } from "#checker/incident/conformance/select-variant.ts";
import type { LogHistory, MemberHistory, RaftLogLine } from "#traces/logs/history/history.ts";
import { parseRaftLine } from "#traces/format/raft-lines.ts";
import { readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";
import { validateAgainstVariant, readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { slowTest } from "#test/support/suite.ts";

const incident = await readLogHistoryOrThrow(
  join(dirname(fileURLToPath(import.meta.url)), "incident.txt"),
);

const transformLogs = (
  transform: (member: MemberHistory) => readonly RaftLogLine[],
): LogHistory => ({
  ...incident,
  members: incident.members.map((member) => ({ ...member, raft: transform(member) })),
});

test("the logs of etcd#9464 conform to etcd 3.1.4 but not to later versions", async () => {
  const result = await validateLogsAgainstVariants(incident, { variant: "auto" }, new Limits());
  assert.equal(result.variant, "etcd-3.1.4");
  assert.equal(result.verdict, "conforming");
  assert.deepEqual(result.lines, { raft: 126, matched: 126, missing: 0, ignored: 0 });
  // These variants differ only in how they advance the election timer after a restart. etcd 3.1.4
  // does not log that step, so the logs cannot distinguish them.
  assert.deepEqual(result.otherConformingVariants, [
    "etcd-3.1.4+no-tick-advance",
    "etcd-3.1.4+late-tick-advance",
  ]);
});

test("rejects the line that names the wrong leader when the variant has the higherTermLead fix", () => {
  for (const name of ["etcd-3.1.4+lead-fix", "etcd-3.4"]) {
    const result = validateAgainstVariant(incident, name, 5);
    assert.equal(result.verdict, "nonconforming");
    assert.equal(
      result.firstImpossibleLine?.text,
      "raft.node: 60d080439b99d9ca changed leader " +
        "from 60d080439b99d9ca to 8296553e8d2c027d at term 152",
    );
    const [nearest] = result.nearMisses;
    assert.equal(nearest?.action, "MsgAppResp with term 152 from mn-1 arrives");
    assert.match(
      nearest.guard,
      /^the line requires the rule higherTermLead to be "sender", but the variant has "leadersOnly"/,
    );
    assert.match(nearest.guard, /lost leader 60d080439b99d9ca at term 152" instead$/);
  }
});

test("rejects a 'lease is not expired' line when CheckQuorum is disabled", () => {
  const result = validateAgainstVariant(incident, "etcd-3.1.4+no-check-quorum", 5);
  assert.match(result.firstImpossibleLine?.text ?? "", /ignored MsgVote .* lease is not expired/);
  assert.ok(
    result.nearMisses.some(({ guard }) =>
      guard.includes("checkQuorum to be true, but the variant has false"),
    ),
  );
});

test("accepts each member's log without the logs of its peers", () => {
  for (const { name } of incident.members) {
    const members = incident.members.filter((member) => member.name === name);
    const others = incident.members.filter((member) => member.name !== name);
    const absent = others.map((other) => ({ name: other.name, id: other.id }));
    assert.equal(
      validateAgainstVariant({ ...incident, members, absent }, "etcd-3.1.4", 5).verdict,
      "conforming",
      name,
    );
  }
});

test("accepts a seven-line excerpt that begins at any line", () => {
  const { length } = incident.members[0]?.raft ?? [];
  for (let from = 0; from < length; from += 1) {
    const truncated = transformLogs(({ raft }) => raft.slice(from, from + 7));
    assert.equal(
      validateAgainstVariant(truncated, "etcd-3.1.4", 5).verdict,
      "conforming",
      `7 lines from ${from}`,
    );
  }
});

slowTest("accepts the logs with any single line missing", () => {
  const { length } = incident.members[0]?.raft ?? [];
  for (let omitted = 0; omitted < length; omitted += 1) {
    const result = validateAgainstVariant(
      transformLogs(({ raft }) => raft.toSpliced(omitted, 1)),
      "etcd-3.1.4",
      5,
    );
    assert.equal(
      result.verdict,
      "conforming",
      `without line ${omitted}: ${result.firstImpossibleLine?.text ?? ""}`,
    );
  }
});

const replaceInLines = (from: RegExp, to: string): LogHistory =>
  transformLogs(({ raft }) =>
    raft.map((line) => {
      const text = line.text.replace(from, to);
      const parsed = parseRaftLine(text);
      assert.ok(parsed !== null);
      return { ...line, text, parsed };
    }),
  );

test("reports an altered line as the first impossible line", () => {
  const miscounted = validateAgainstVariant(
    replaceInLines(/1 vote rejections/, "0 vote rejections"),
    "etcd-3.1.4",
    5,
  );
  assert.equal(miscounted.verdict, "nonconforming");
  assert.match(
    miscounted.firstImpossibleLine?.text ?? "",
    /1 MsgVoteResp votes and 0 vote rejections/,
  );
  assert.match(
    miscounted.nearMisses[0]?.guard ?? "",
    /"rejected" is 1 in the model but 0 in the log/,
  );
});

test("allows a crashed leader to lose unpersisted entries but not committed ones", async () => {
  const [a, b, c] = ["a1", "b2", "c3"];
  const restart = (last: number, commit: number, term: number): readonly string[] => [
    `${a} became follower at term ${term}`,
    `newRaft ${a} [peers: [], term: ${term}, commit: ${commit}, applied: 0, lastindex: ${last}, lastterm: ${term}]`,
  ];
  const leads = [
    `${a} is starting a new election at term 2`,
    `${a} became candidate at term 3`,
    `${a} received MsgVoteResp from ${a} at term 3`,
    `${a} [logterm: 2, index: 8] sent MsgVote request to ${b} at term 3`,
    `${a} [logterm: 2, index: 8] sent MsgVote request to ${c} at term 3`,
    `${a} received MsgVoteResp from ${b} at term 3`,
    `${a} [quorum:2] has received 2 MsgVoteResp votes and 0 vote rejections`,
    `${a} became leader at term 3`,
    `raft.node: ${a} elected leader ${a} at term 3`,
    `${a} [logterm: 3, index: 14, vote: ${a}] ignored MsgVote from ${b} [logterm: 3, index: 9] at term 3: ` +
      "lease is not expired (remaining ticks: 3)",
  ];
  const verdictOf = async (last: number): Promise<string> => {
    const lines = [...restart(8, 8, 2), ...leads, ...restart(last, Math.min(last, 8), 3)];
    const text = lines.map(
      (line, i) => `Mar 13 05:51:0${i % 10} host etcd[${i < 12 ? 10 : 11}]: ${line}`,
    );
    return validateAgainstVariant(
      await readHistoryFromTexts({ "a.log": text.join("\n") }),
      "etcd-3.1.4",
      10,
    ).verdict;
  };
  assert.equal(await verdictOf(11), "conforming");
  assert.equal(await verdictOf(7), "nonconforming");
});
