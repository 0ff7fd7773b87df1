/** Tests `validate` on logs that have more lines than quorate keeps. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { isUnreadByInvariants } from "#checker/analysis/incident/invariants/unread-lines.ts";
import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { validate } from "#checker/api.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { readHistoryFromTexts } from "#test/checker/analysis/logs/parse/fixtures.ts";
import { collectingAdvice } from "#checker/analysis/logs/parse/errors.ts";

const [a, b] = ["aaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbb"];
const slowDisk = "W | wal: sync duration of 1.2s, expected less than 1s";
const becameLeader = (id: string, term: number) => `I | raft: ${id} became leader at term ${term}`;
const repeat = (line: string, count: number) => range(count).map(() => line);

/** Gives the lines a timestamp, one millisecond apart. */
function formatLog(lines: readonly string[]): string {
  const formatTime = (ms: number) => new Date(Date.UTC(2026, 0, 1) + ms).toISOString();
  return lines
    .map((line, i) => `${formatTime(i).replace("T", " ").replace("Z", "000")} ${line}\n`)
    .join("");
}

async function validateWithin(maxRecords: number, ofA: string[], ofB = [becameLeader(b, 1)]) {
  const files = { "a.log": formatLog(ofA), "b.log": formatLog(ofB) };
  const history = await readHistoryFromTexts(files, { maxRecords, isUnread: isUnreadByInvariants });
  const { raft, server } = history.members.find(({ id }) => id === a)!;
  return { ...validateLogs(history), keptLines: raft.length + server.length };
}

test.for([
  slowDisk,
  `W | rafthttp: lost the TCP streaming connection with peer ${b} (stream Message reader)`,
  `I | raft: ${a} no leader at term 2; dropping index reading msg`,
  `I | raft: ${a} not forwarding to leader ${b} at term 2; dropping proposal`,
  `W | raft: ${a} is unpromotable and can not campaign`,
  `I | raft: ${a} [commit: 9] ignored snapshot [index: 5, term: 1]`,
])("repetitions of '%s' neither prevent a verdict nor hide a violation", async (line) => {
  const lines = [...repeat(line, 100), becameLeader(a, 2), ...repeat(line, 100)];
  // The line must be one that takes room.
  expect((await validateWithin(1000, lines)).keptLines).toBeGreaterThan(200);

  const healthy = await validateWithin(30, lines);
  expect(healthy).toMatchObject({ verdict: "consistent", notes: [] });
  expect(healthy.keptLines).toBeLessThan(30);
  expect(await validateWithin(30, lines, [becameLeader(b, 2)])).toMatchObject({
    violations: [{ invariant: "ElectionSafety" }],
  });
});

test("too many lines that invariants read leave it undecided, and the note names the limit", async () => {
  const lines = range(2, 200).map((term) => becameLeader(a, term));
  const { verdict, notes } = await validateWithin(30, lines);
  expect(verdict).toBe("unknown");
  expect(notes.join()).toMatch(/at most 30 relevant lines .* no option raises that limit/);
});

const longLog = () => formatLog([becameLeader(a, 2), ...repeat(slowDisk, 45_000)]);

slowTest("the command and the library decide a log with 45,000 warnings", async (context) => {
  const file = join(createTempDirectory(context), "a.log");
  writeFileSync(file, longLog());
  expect((await runQuorate("validate", file)).code).toBe(0);
  expect((await validate([file])).verdict).toBe("consistent");
});

extendedTest("incident names the limit, and does not ask for more lines", async (context) => {
  const directory = createTempDirectory(context);
  const file = join(directory, "a.log");
  writeFileSync(file, longLog());
  const { out } = await runQuorate("incident", file, "--no-out");
  const text = out.replaceAll(/\s+/g, " ");
  expect(text).toContain("at most 40,000 relevant lines");
  expect(text).not.toContain(collectingAdvice);
});
