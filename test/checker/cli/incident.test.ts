/**
 * Tests `quorate incident`, which analyzes the logs of etcd#9464 (examples/incident.txt). Also
 * checks that the example traces and the table of results in the README match the command's output.
 */

import assert from "node:assert/strict";
import { writeFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { test } from "vitest";

import { parseTrace, replay } from "../../../checker/api.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { unwrapOrThrowUsageError } from "../../../checker/usage-error.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { repositoryRoot } from "../../support/repository.ts";
import { readLogHistoryOrThrow } from "../histories/helpers.ts";
import { assertTraceMatchesLogs } from "../histories/reproduction/matching.ts";
import { runQuorate } from "./in-process.ts";

const examples = join(repositoryRoot, "traces/examples");
const exampleFiles = ["incident.trace.json", "livelock.trace.json", "prevote.trace.json"];
const readExample = (file: string): Trace =>
  unwrapOrThrowUsageError(
    parseQuorateDocument("quorate-trace", readFileSync(join(examples, file), "utf8")),
  );

test("quorate incident prints the results shown in the README and regenerates the example traces", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const { code, out } = await runQuorate("incident", "--out", directory, "--quiet");
  assert.equal(code, 0);
  const lines = out.trimEnd().split("\n");
  assert.ok(lines.length <= 42, `${lines.length} lines`);
  assert.deepEqual(
    lines.filter((line) => line.length > 80 && !line.includes(directory)),
    [],
  );
  assert.match(
    out.replaceAll(/\s+/g, " "),
    /made 3 leaders step down.*lost 3 elections.*all 125 .*causes no election/,
  );

  const readme = readFileSync(join(repositoryRoot, "README.md"), "utf8").replaceAll(/ +/g, " ");
  const rows = lines.filter((line) =>
    /^ +(Safety|Liveness|with five|with one|with delayed|Election|Recovery|99th|Chance)/.test(line),
  );
  assert.equal(rows.length, 9);
  for (const row of rows)
    assert.ok(readme.includes(`| ${row.trim().replaceAll(/ {2,}/g, " | ")} |`), row);

  const index = readFileSync(join(directory, "index.html"), "utf8");
  const links = [...index.matchAll(/href="([^"]+\.(?:html|json))"/g)].map(
    ([, target = ""]) => target,
  );
  assert.equal(new Set(links).size, 7);
  assert.deepEqual(
    links.filter((target) => !existsSync(join(directory, target))),
    [],
  );

  for (const file of exampleFiles) {
    const saved = parseTrace(readFileSync(join(directory, file), "utf8"));
    const text = serializeQuorateDocument(saved, examples);
    if (process.env["UPDATE"] === "1") writeFileSync(join(examples, file), text);
    const isCurrent = readFileSync(join(examples, file), "utf8") === text;
    assert.ok(isCurrent, `${file} has changed: run this test with UPDATE=1 and review the diff`);
  }
});

test("the trace of etcd#9464 reproduces every Raft log line after the reboot", async () => {
  const log = join(repositoryRoot, "traces/examples/incident.txt");
  const trace = readExample("incident.trace.json");
  assertTraceMatchesLogs(trace, await readLogHistoryOrThrow(log));

  // Skip the first line, which is the restart itself and precedes the trace. etcd 3.1 sends its
  // vote requests in random order, so `normalize` removes their recipients.
  const logged = [
    ...readFileSync(log, "utf8").matchAll(
      /05:51:\d\d (\S+) etcd\S+ ((?:raft\.node: )?[0-9a-f]{16} .*)/g,
    ),
  ].slice(1);
  const normalize = (line: string): string => line.trim().replace(/request to \w+/, "request");
  assert.deepEqual([logged.length, trace.history?.lines.length], [125, 125]);
  for (const { name } of trace.members) {
    assert.deepEqual(
      trace.steps
        .filter(({ member }) => member === name)
        .flatMap((step) => step.log.map(normalize)),
      logged.filter(([, member]) => member === name).map(([, , line = ""]) => normalize(line)),
    );
  }
  assert.equal(trace.claim.property, "ElectionRounds:8");
  assert.equal(Math.round(trace.steps.at(-1)!.timeMs! / 1000), 13);
  assert.equal(replay({ ...trace, claim: { ...trace.claim, step: 0 } }).ok, false);
});

test("the example traces replay, and each of their fields is documented", () => {
  const format = readFileSync(join(examples, "../README.md"), "utf8");
  for (const trace of exampleFiles.map(readExample)) {
    assert.ok(replay(trace).ok);
    const fields = Object.keys({ ...trace, ...trace.claim, ...trace.steps[0], ...trace.history });
    assert.deepEqual(
      fields.filter((field) => !format.includes(`\`${field}\``)),
      [],
    );
  }
});
