/**
 * Removes the reports of an earlier `test` or `replay` when the command line of a new one is invalid.
 *
 * For example, a CI job that keeps its folder runs `quorate test --steps $STEPS -- ./adapter` with the variable
 * unset. The command never starts, so it cannot clear its own folder, and the job would publish yesterday's
 * junit.xml, which says "pass".
 */

import { join } from "node:path";
import { parseArgs } from "node:util";

import { removeOwnFile } from "#traces/save/save-files.ts";

export const defaultTestFolder = join("traces-out", "test");
export const testReportNames = ["index.html", "report.json", "junit.xml"];
export const replayReportNames = ["report.json", "junit.xml"];

/** @throws UsageError if a report cannot be removed. */
export function removeEarlierReports(args: readonly string[]): void {
  // Without an adapter, the user is probably looking for the usage, and still wants the last report.
  if (!args.includes("--")) return;
  for (const path of listReportPaths(args)) removeOwnFile(path);
}

function listReportPaths([command, ...args]: readonly string[]): string[] {
  // Commander stops at the first mistake, which may come before `--out`. This parser accepts any option.
  const { values } = parseArgs({ args, options: { out: { type: "string" } }, strict: false });
  const { out = command === "test" ? defaultTestFolder : undefined } = values;
  if (typeof out !== "string" || out === "" || "no-out" in values) return [];

  if (command === "replay") return replayReportNames.map((name) => join(out, name));
  if (command !== "test") return [];
  return /\.html$/i.test(out) ? [out] : testReportNames.map((name) => join(out, name));
}
