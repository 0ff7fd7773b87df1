/**
 * Tests `quorate conform`, and checks the model against recorded executions of etcd's Raft library.
 */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

import {
  createRecordingReplayer,
  deriveRulesFromRecordingHeader,
} from "../../../checker/conformance/replay.ts";
import {
  readNonBlankLines,
  parseRecordingLine,
  findRecordingFiles,
} from "../../../checker/conformance/recording.ts";
import type { RecordingReplayer } from "../../../checker/conformance/replay.ts";
import { runConformCommand } from "../../../checker/commands/conform.ts";
import { UsageError } from "../../../checker/usage-error.ts";
import type { VersionRules } from "../../../model/raft/rules.ts";
import { slowTest } from "../../support/suite.ts";

const resolveFixture = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

const olderRecordings = resolveFixture("./recordings/3.1-3.4");
const samplePath = resolveFixture("sample.jsonl");
const sample = readFileSync(samplePath, "utf8");

/** Runs `conform`. A usage error becomes exit code 2, as on the command line. */
async function conform(
  ...paths: readonly string[]
): Promise<{ readonly exit: number; readonly out: readonly string[]; readonly error: string }> {
  const out: string[] = [];
  try {
    const exit = await runConformCommand(paths, (line) => out.push(line));
    return { exit, out, error: "" };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { exit: 2, out, error: error.message };
  }
}

/** Creates a directory that is removed after the test. */
function createDirectory(context: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(path, { recursive: true }));
  return path;
}

function writeTempFile(context: TestContext, name: string, content: string | Buffer): string {
  const path = join(createDirectory(context), name);
  writeFileSync(path, content);
  return path;
}

/** Returns the sample recording with `from` replaced by `to` in the given line (1-based). */
function editSample(line: number, from: string, to: string): string {
  const lines = sample.split("\n");
  const before = lines[line - 1]!;
  assert.ok(before.includes(from), `line ${line} of the sample does not contain ${from}`);
  return lines.with(line - 1, before.replace(from, to)).join("\n");
}

/**
 * Replays the first trace of each file. All traces of a file have the same version and settings, so
 * this covers every configuration quickly.
 */
async function assertFirstTraces(recordings: string): Promise<void> {
  for (const file of findRecordingFiles([recordings])) {
    let replayer = null as RecordingReplayer | null;
    for await (const { text, where } of readNonBlankLines(file)) {
      const parsed = parseRecordingLine(text, where);
      if (parsed.kind === "header") {
        if (replayer !== null) break;
        replayer = createRecordingReplayer(parsed.header);
        assert.equal(replayer.initialMismatch, null, where);
      } else assert.equal(replayer?.replay(parsed.line), null, where);
    }
    assert.ok(replayer !== null, file);
  }
}

test("the model agrees with the first trace of every recording of etcd 3.1 and 3.4", async () => {
  await assertFirstTraces(olderRecordings);
});

slowTest(
  "the model agrees with every recorded step of etcd 3.1 and 3.4, with the totals stated in the README",
  async () => {
    const { exit, out } = await conform(olderRecordings);
    assert.equal(exit, 0, out.join("\n"));
    const counts = out.at(-1) ?? "";
    assert.match(counts, /^\d+ traces, \d+ actions, 0 differences$/);
    assert.ok(readFileSync(resolveFixture("../../README.md"), "utf8").includes(counts), counts);
  },
);

test("accepts the sample recording, compressed or not", async (context) => {
  const zipped = writeTempFile(context, "sample.jsonl.gz", gzipSync(sample));
  for (const path of [samplePath, zipped]) {
    assert.deepEqual(await conform(path), {
      exit: 0,
      out: ["2 traces, 26 actions, 0 differences"],
      error: "",
    });
  }
});

const newerRecordings = resolveFixture("./recordings/3.5-3.6");

test("the model agrees with the first trace of every recording of etcd 3.5 and 3.6", async () => {
  await assertFirstTraces(newerRecordings);
});

slowTest(
  "the model agrees with every recorded step of etcd 3.5 and 3.6, for 1 to 5 members",
  async () => {
    const { exit, out } = await conform(newerRecordings);
    assert.equal(exit, 0, out.join("\n"));
  },
);

slowTest(
  "reports a difference in the recorded reads when any ReadIndex rule is changed",
  async () => {
    const recording = resolveFixture("reads.jsonl.gz");
    const { exit, out } = await conform(recording);
    assert.equal(exit, 0, out.join("\n"));
    const changedRules: readonly Partial<VersionRules>[] = [
      { readOnly: "leaseBased" },
      { earlyRead: "dropped" },
      { earlyRead: "answered" },
      { heartbeatContext: "number" },
    ];
    const contradicted = new Set<Partial<VersionRules>>();
    let replays: (readonly [Partial<VersionRules>, RecordingReplayer])[] = [];
    for await (const { text, where } of readNonBlankLines(recording)) {
      const parsed = parseRecordingLine(text, where);
      if (parsed.kind === "header") {
        const { header } = parsed;
        replays = changedRules.map((rules) => [
          rules,
          createRecordingReplayer(header, { ...deriveRulesFromRecordingHeader(header), ...rules }),
        ]);
      } else {
        const { line } = parsed;
        const differing = replays.filter(([, { replay }]) => replay(line) !== null);
        for (const [rules] of differing) contradicted.add(rules);
        replays = replays.filter((entry) => !differing.includes(entry));
      }
    }
    assert.equal(contradicted.size, changedRules.length);
  },
);

test("the model agrees with the recordings of membership changes and snapshots", async () => {
  const { exit, out } = await conform(
    resolveFixture("membership-changes.jsonl.gz"),
    resolveFixture("hand-written.jsonl.gz"),
  );
  assert.equal(exit, 0, out.join("\n"));
});

test("finds recordings in nested directories and ignores .txt files", async (context) => {
  const top = createDirectory(context);
  const below = join(top, "a", "b");
  mkdirSync(below, { recursive: true });
  writeFileSync(join(below, "one.jsonl"), sample);
  writeFileSync(join(top, "two.jsonl.gz"), gzipSync(sample));
  writeFileSync(join(top, "note.log.txt"), "not a recording");
  assert.deepEqual((await conform(top)).out, ["4 traces, 52 actions, 0 differences"]);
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
  test(`reports exactly one difference after changing ${description}`, async (context) => {
    const { exit, out } = await conform(
      writeTempFile(context, "edited.jsonl", editSample(line, from, to)),
    );
    assert.equal(exit, 1);
    assert.equal(out.length, 2, out.join("\n"));
    assert.match(out[0] ?? "", new RegExp(`3\\.1\\.4.* step ${line - 1} `));
    assert.ok(out[0]?.includes(`: ${expected}`), out[0]);
    assert.equal(out[1], "2 traces, 26 actions, 1 difference");
  });
}

test("reports a missing line as a difference", async (context) => {
  const shortened = sample.split("\n").toSpliced(2, 1).join("\n");
  const { exit, out } = await conform(writeTempFile(context, "short.jsonl", shortened));
  assert.equal(exit, 1);
  assert.match(out[0] ?? "", /step 3 tick at 1: step differs \(recorded 3, computed 2\)$/);
  assert.equal(out[1], "2 traces, 25 actions, 1 difference");
});

const withoutHeader = sample.split("\n").slice(1).join("\n");

/** Invalid inputs and their expected errors. */
const invalidInputs: readonly (readonly [string, string, string | Buffer, RegExp])[] = [
  ["truncated JSON", "a.jsonl", sample.slice(0, 4000), /a\.jsonl:\d+: invalid JSON/],
  ["a line that is not an object", "a.jsonl", "[1]\n", /a\.jsonl:1: expected a header/],
  ["JSON that is not a recording", "a.jsonl", "{}\n", /a\.jsonl:1: expected a header/],
  ["a truncated archive", "a.jsonl.gz", gzipSync(sample).subarray(0, 900), /\.gz:\d+: cannot be/],
  ["a .gz file that is not compressed", "a.jsonl.gz", sample, /a\.jsonl\.gz:1: cannot be read/],
  ["a file without a header", "a.jsonl", "\n", /a\.jsonl: no trace header found/],
  ["an action before a header", "a.jsonl", withoutHeader, /a\.jsonl:1: expected a trace header/],
  [
    "an unsupported version",
    "a.jsonl",
    editSample(1, '"3.1.4"', '"3.2.0"'),
    /:1: raft version "3\.2\.0" /,
  ],
  [
    "an unknown action",
    "a.jsonl",
    editSample(2, '"tick"', '"tock"'),
    /:2: unknown action type "tock".*tick/,
  ],
  [
    "a missing field",
    "a.jsonl",
    editSample(7, '"vote":1,', ""),
    /:7: after: missing required field "vote"/,
  ],
  [
    "a missing state",
    "a.jsonl",
    editSample(7, '"after"', '"later"'),
    /:7: missing required field "after"/,
  ],
  [
    "an unsupported message size limit",
    "a.jsonl",
    editSample(1, 'PerMsg":null', 'PerMsg":9'),
    /:1: config\.maxSizePerMsg 9/,
  ],
  ["an unknown file extension", "a.json", sample, /a\.json: no recording found/],
  ["a path with only text files", "a.txt", sample, /a\.txt: no recording found/],
];

for (const [description, name, content, expected] of invalidInputs) {
  test(`rejects ${description} and reports the location`, async (context) => {
    const { exit, error } = await conform(writeTempFile(context, name, content));
    assert.equal(exit, 2);
    assert.match(error, expected);
    assert.doesNotMatch(error, /\n/);
  });
}

test("rejects an empty directory and a missing path", async (context) => {
  const empty = createDirectory(context);
  assert.match((await conform(empty)).error, /no recording found/);
  assert.match((await conform(join(empty, "none.jsonl"))).error, /none\.jsonl: cannot be read/);
});
