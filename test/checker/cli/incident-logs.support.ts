import { writeFileSync } from "node:fs";
import { join } from "node:path";

import type { TestContext } from "vitest";

import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { parseDocument } from "#traces/format/read.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";
import { incidentReportSchema } from "#checker/analysis/incident/schema.ts";

export function runIncident(
  context: TestContext,
  logs: readonly RecordedLogFile[],
  ...flags: string[]
) {
  const directory = createTempDirectory(context);
  for (const { name, text } of logs) writeFileSync(join(directory, name), text);
  const options = ["--quiet"];
  if (!flags.includes("--out") && !flags.includes("--no-out"))
    options.push("--out", createTempDirectory(context));
  return runQuorate("incident", directory, ...options, ...flags);
}

export const parseReport = (text: string) =>
  unwrapOrThrowUsageError(parseDocument(incidentReportSchema, text));
