/** Reads the scenario scripts that `--scenario` names, from files and from folders. */

import { readdirSync } from "node:fs";
import { join, resolve } from "node:path";

import { attempt, uniqBy } from "es-toolkit";

import { readTextFile } from "#checker/core/user-files.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { tryStat } from "#traces/util/files.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { parseScenarioScript } from "./parse-script.ts";
import type { InjectionScenario } from "./scenario.ts";

/** Matches the scripts in a folder. Hidden files, such as the `._race.txt` that macOS adds, are not scripts. */
const scriptPattern = /(^|[/\\])[^./\\][^/\\]*\.(txt|scenario)$/i;

/** @throws UsageError if a file cannot be read or has a mistake, or if a folder has no script. */
export function readScenarioScripts(paths: readonly string[]): InjectionScenario[] {
  const files = paths.flatMap((path) => (tryStat(path)?.isDirectory() ? listScripts(path) : path));
  return uniqBy(files, (file) => resolve(file)).map((file) => ({
    ...parseScenarioScript(file, readScriptText(file)),
    file,
  }));
}

/** Lists the scripts in a folder and its subfolders. */
export function listScripts(folder: string): string[] {
  const [error, names] = attempt(() => readdirSync(folder, { recursive: true, encoding: "utf8" }));
  if (names === null)
    throw new UsageError(`${toPlainLine(folder)}: cannot be read (${describeSystemError(error)}).`);

  const scripts = names.filter((name) => scriptPattern.test(name)).sort();
  if (scripts.length === 0)
    throw new UsageError(
      `${toPlainLine(folder)}: this folder has no scenario scripts. Their names must end in .txt or .scenario.`,
    );
  return scripts.map((name) => join(folder, name));
}

/** Names the cause if a file is something other than a script. The parser would only find an unknown step. */
function readScriptText(file: string): string {
  const text = readTextFile(file);
  if (text.includes("\0"))
    throw new UsageError(
      `${toPlainLine(file)}: this is binary data, or UTF-16 without a byte order mark. Save the script as UTF-8.`,
    );
  if (/^\s*\{\s*"/.test(text))
    throw new UsageError(
      `${toPlainLine(file)}: this is JSON, but "quorate test --scenario" takes a script with one step per line. Scenario files in JSON are for "quorate check".`,
    );
  return text;
}
