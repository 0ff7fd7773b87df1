/** Shared by incident-logs.test.ts and incident-logs.slow.test.ts. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import type { TestContext } from "vitest";

import { unwrapOrThrowUsageError } from "../../../checker/usage/usage-error.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { readIncidentCorpus, type RecordedLogFile } from "../../tools/incidents/recording.ts";
import { createTempDirectory } from "../../support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

export const corpus = readIncidentCorpus();

export function runIncident(
  context: TestContext,
  logs: readonly RecordedLogFile[],
  ...flags: string[]
) {
  const directory = createTempDirectory(context);
  for (const { name, text } of logs) writeFileSync(join(directory, name), text);
  const options = ["--out", createTempDirectory(context), "--quiet"];
  return runQuorate("incident", directory, ...options, ...flags);
}

export const parseReport = (text: string) =>
  unwrapOrThrowUsageError(parseQuorateDocument("quorate-incident", text));
