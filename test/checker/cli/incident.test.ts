/** Tests the example traces, which `quorate incident` derives from the logs of etcd#9464. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { replay } from "#checker/api.ts";
import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { readLogHistoryOrThrow } from "#test/checker/analysis/incident/helpers.ts";
import { assertTraceMatchesLogs } from "#test/checker/analysis/incident/reproduction/matching.ts";
import { examples, exampleFiles } from "./incident.support.ts";

const readExample = (file: string): Trace =>
  unwrapOrThrowUsageError(parseTraceDocument(readFileSync(join(examples, file), "utf8")));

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
  expect([logged.length, trace.history?.lines.length]).toStrictEqual([125, 125]);
  for (const { name } of trace.members) {
    expect(
      trace.steps
        .filter(({ member }) => member === name)
        .flatMap((step) => step.logLines.map(normalize)),
    ).toStrictEqual(
      logged.filter(([, member]) => member === name).map(([, , line = ""]) => normalize(line)),
    );
  }
  expect(trace.claim.property).toBe("ElectionRounds:8");
  expect(Math.round(trace.steps.at(-1)!.timeMs! / 1000)).toBe(13);
  expect(replay({ ...trace, claim: { ...trace.claim, step: 0 } }).ok).toBe(false);
});

test("the example traces replay, and each of their fields is documented", () => {
  const format = readFileSync(join(examples, "../README.md"), "utf8");
  for (const trace of exampleFiles.map(readExample)) {
    expect(replay(trace).ok).toBe(true);
    const fields = Object.keys({ ...trace, ...trace.claim, ...trace.steps[0], ...trace.history });
    expect(fields.filter((field) => !format.includes(`\`${field}\``))).toStrictEqual([]);
  }
});
