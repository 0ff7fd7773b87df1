/** Tests that `quorate incident` tells the entries of an export apart, even if all are in its first line. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

import { expect, type TestContext } from "vitest";

import { parseTrace } from "#checker/api.ts";
import { indexSteps } from "#checker/analysis/incident/explain/match.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { parseReport, runIncident } from "./incident-logs.support.ts";

const directory = "test/checker/analysis/incident/reproduction/rejoins/prevote-leader-partitioned";

/** Returns all that the report says, and what its page quotes, without the numbers of the lines. */
async function explain(context: TestContext, logs: readonly RecordedLogFile[]) {
  const folder = createTempDirectory(context);
  const { out } = await runIncident(context, logs, "--json", "--out", folder);
  const { title, warnings, story, remedies } = parseReport(out);
  const page = readFileSync(join(folder, "index.html"), "utf8");
  const trace = parseTrace(readFileSync(join(folder, "trace.json"), "utf8"));
  return {
    title,
    warnings: warnings.map(({ text }) => text),
    story: story.map(({ text }) => text),
    remedies: remedies?.rows,
    quotes: page.match(/(?<=\.log:\d+ {2})\d\d:[^\n<]+/g),
    steps: trace.history!.lines.map(indexSteps(trace)),
  };
}

slowTest("JSON in one line gets the report of the log itself", async (context) => {
  const logs = ["kv1", "kv2", "kv3"].map((member) => ({
    name: `${member}.log`,
    text: gunzipSync(readFileSync(join(directory, `${member}.log.gz`))).toString(),
  }));
  const exported = logs.map(({ name, text }) => ({
    name,
    text: JSON.stringify(text.split("\n").map((line) => ({ line }))),
  }));

  const expected = await explain(context, logs);
  expect(expected.warnings).toHaveLength(4);
  expect(expected.quotes?.length).toBeGreaterThan(4);
  expect(await explain(context, exported)).toEqual(expected);
});
