/**
 * Runs the golden cases in field.txt, forum.txt and hashicorp.txt. A case has a `# title`, one or
 * more `==> file <==` sections, a `----` line and the expected diagnosis. Run with `UPDATE=1` to
 * rewrite the expected output, and review the diff before you commit it.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import test from "node:test";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromStreams } from "../../../traces/logs/ingest/read-logs.ts";

const files = ["field.txt", "forum.txt"].map((name) => new URL(name, import.meta.url));

const readGoldenCases = (file: URL) =>
  readFileSync(file, "utf8")
    .split(/^# /m)
    .slice(1)
    .map((text) => {
      const [given = "", expected = ""] = text.split(/^----\n/m);
      const [title = "", ...logs] = given.split(/^==> (.*) <==\n/m);
      return { title: title.trim(), given, expected: expected.trim(), logs };
    });

async function formatDiagnosis(logs: readonly string[]): Promise<string> {
  const given = logs.flatMap((name, i) =>
    i % 2 === 0 ? [{ name, chunks: [logs[i + 1] ?? ""] }] : [],
  );
  const read = await readHistoryFromStreams(given);
  if (!read.ok) return read.error;
  const { leader, cause, actions, summary } = diagnoseLogHistory(read.value, {
    remedyModel: null,
  }).answer;
  return [
    ["leader:", leader.state, leader.member, leader.term],
    ["cause:", cause.kind, cause.members.join(), cause.reason, `(${cause.certainty})`],
    ["actions:", ...actions.map(({ kind }) => kind)],
    ...Object.values(summary).flatMap((sentence) => (sentence === null ? [] : [[sentence]])),
  ]
    .map((words) => words.filter((word) => word !== null && word !== "").join(" "))
    .join("\n");
}

for (const file of files) {
  if (process.env["UPDATE"] === "1") {
    const texts = [];
    for (const { given, logs } of readGoldenCases(file))
      texts.push(`# ${given}----\n${await formatDiagnosis(logs)}\n`);
    writeFileSync(file, texts.join("\n"));
  } else {
    for (const { title, expected, logs } of readGoldenCases(file))
      test(title, async () => assert.equal(await formatDiagnosis(logs), expected));
  }
}
