/**
 * Answers as text: under each log of field.txt, forum.txt and hashicorp.txt (Consul, Nomad, Vault) stands
 * what an operator reads. `UPDATE=1` writes the answers anew; commit what differs only if a maintainer would
 * sign it.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import test from "node:test";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromStreams } from "../../../traces/logs/ingest/read-logs.ts";

const files = ["field.txt", "forum.txt", "hashicorp.txt"].map(
  (name) => new URL(name, import.meta.url),
);

const casesIn = (file: URL) =>
  readFileSync(file, "utf8")
    .split(/^# /m)
    .slice(1)
    .map((text) => {
      const [given = "", expected = ""] = text.split(/^----\n/m);
      const [title = "", ...logs] = given.split(/^==> (.*) <==\n/m);
      return { title: title.trim(), given, expected: expected.trim(), logs };
    });

async function answerTo(logs: readonly string[]): Promise<string> {
  const given = logs.flatMap((name, at) =>
    at % 2 === 0 ? [{ name, chunks: [logs[at + 1] ?? ""] }] : [],
  );
  const read = await readHistoryFromStreams(given);
  if (!read.ok) return read.error;
  const { leader, cause, actions, summary } = explain(read.value, { ask: null }).answer;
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
    for (const { given, logs } of casesIn(file))
      texts.push(`# ${given}----\n${await answerTo(logs)}\n`);
    writeFileSync(file, texts.join("\n"));
  } else {
    for (const { title, expected, logs } of casesIn(file))
      test(title, async () => assert.equal(await answerTo(logs), expected));
  }
}
