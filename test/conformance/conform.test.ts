/** Checks the model against recorded executions of etcd's Raft library, and tests the replay. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, test, type TestContext } from "vitest";

import { createTempDirectory } from "#test/support/temp-directory.ts";
import { findRecordingFiles, readRecordedTraces } from "./recording.ts";
import { replayRecordingFiles, replayTrace } from "./replay.ts";

const resolveFixture = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

const sample = readFileSync(resolveFixture("sample.jsonl"), "utf8");

function replayText(context: TestContext, text: string): ReturnType<typeof replayRecordingFiles> {
  const path = join(createTempDirectory(context), "a.jsonl");
  writeFileSync(path, text);
  return replayRecordingFiles([path]);
}

/** Returns the sample recording with `from` replaced by `to` in the given line (1-based). */
function editSample(line: number, from: string, to: string): string {
  const lines = sample.split("\n");
  const before = lines[line - 1]!;
  expect(before, `line ${line} of the sample does not contain ${from}`).toContain(from);
  return lines.with(line - 1, before.replace(from, to)).join("\n");
}

// All traces of a file have the same version and settings. recordings.test.ts replays the rest.
test("the model agrees with the first trace of each version, with and without PreVote", () => {
  const files = findRecordingFiles(resolveFixture("recordings")).filter((file) =>
    /cq1-pv\d-et5/.test(file),
  );
  expect(files).toHaveLength(8);
  for (const file of files) {
    const [first] = readRecordedTraces(file);
    expect(replayTrace(first!)).toBeNull();
  }
});

test("the model agrees with the scripted schedules of membership changes and snapshots", () => {
  expect(replayRecordingFiles([resolveFixture("scripted.jsonl.gz")]).differences).toStrictEqual([]);
});

test("accepts the sample recording", (context) => {
  expect(replayText(context, sample)).toStrictEqual({ traces: 2, actions: 26, differences: [] });
});

/**
 * Edits to the sample recording, and the differences that they cause. Most edits change line 7
 * (step 6 of the first trace), in which node 2 receives the vote request of node 1.
 */
const edits: readonly (readonly [string, number, string, string, string])[] = [
  ["a node's state", 7, '"vote":1', '"vote":3', "after.vote differs (recorded 3, computed 1"],
  [
    "a message",
    7,
    '"MsgVoteResp"',
    '"MsgAppResp"',
    "sent[0].type differs (recorded MsgAppResp, computed",
  ],
  ["a message ID", 7, '"sent":[{"id":3', '"sent":[{"id":8', "sent[0].id differs (recorded 8"],
  ["the delivered message", 7, '"commit":0', '"commit":1', "action.msg.commit differs (recorded 1"],
  [
    "a log level",
    7,
    '["I","2 became',
    '["W","2 became',
    "log[1][0] differs (recorded W, computed I",
  ],
  [
    "a randomized timeout",
    7,
    '"draws":[',
    '"draws":[5,',
    "after.randomizedElectionTimeout differs (recorded 9",
  ],
  [
    "the number of randomized timeouts",
    2,
    '"node":1}',
    '"node":1,"draws":[5]}',
    "draws differs (recorded 1, computed 0",
  ],
  ["a field's name", 7, '"vote":1', '"ballot":1', "after.vote differs (recorded nothing"],
  ["the state's name", 7, '"after"', '"later"', "after differs (recorded nothing"],
  ["an error", 2, '"after"', '"err":"no","after"', "err differs (recorded no, computed null"],
  ["a panic", 2, '"after"', '"panic":"no","after"', "panic differs (recorded no, computed null"],
  [
    "a log line of node.go",
    9,
    "raft.node: 1 elected",
    "raft.node: 1 lost",
    "nodeLog[0] differs (recorded",
  ],
  [
    "a peer's progress",
    9,
    '"next":2',
    '"next":9',
    'after.prs["2"].next differs (recorded 9, computed 2',
  ],
];

for (const [description, line, from, to, expected] of edits) {
  test(`reports exactly one difference after changing ${description}`, (context) => {
    const { differences } = replayText(context, editSample(line, from, to));
    expect(differences, differences.join("\n")).toHaveLength(1);
    expect(differences[0]!).toMatch(new RegExp(`3\\.1\\.4.* step ${line - 1} `));
    expect(differences[0]!, differences[0]).toContain(`: ${expected}`);
  });
}

test("reports a missing line as a difference", (context) => {
  const { differences } = replayText(context, sample.split("\n").toSpliced(2, 1).join("\n"));
  expect(differences.join()).toMatch(/step 3 tick at 1: step differs \(recorded 3, computed 2\)$/);
});

const withoutHeader = sample.split("\n").slice(1).join("\n");

/** Invalid inputs and their expected errors. */
const invalidInputs: readonly (readonly [string, string, RegExp])[] = [
  ["truncated JSON", sample.slice(0, 4000), /a\.jsonl:\d+: invalid JSON/],
  ["JSON that is not a recording", "{}\n", /a\.jsonl:1: expected a header/],
  ["a file without a header", "\n", /a\.jsonl: no trace header found/],
  ["an action before a header", withoutHeader, /a\.jsonl:1: expected a trace header/],
  ["an unknown action", editSample(2, '"tick"', '"tock"'), /:2: expected .* an action \(tick/],
  ["an unsupported version", editSample(1, '"3.1.4"', '"3.2.0"'), /raft version 3\.2\.0 /],
  ["an unsupported size limit", editSample(1, 'PerMsg":null', 'PerMsg":9'), /maxSizePerMsg/],
];

for (const [description, text, expected] of invalidInputs) {
  test(`rejects ${description}`, (context) => {
    expect(() => replayText(context, text)).toThrow(expected);
  });
}

test("rejects a directory without recordings", (context) => {
  expect(() => findRecordingFiles(createTempDirectory(context))).toThrow(/no recording found/);
});
