/** Tests how single arguments are read: numbers, lists, and folders of traces. */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test } from "vitest";

import {
  collectRepeatedOption,
  createIntegerParser,
  parseWholeMilliseconds,
} from "#checker/cli/commands/options.ts";
import { listTraceFiles } from "#checker/cli/commands/trace-input.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

test("a folder stands for its traces at any depth, sorted by path", (context) => {
  const folder = createTempDirectory(context);
  const locate = (name: string) => join(folder, name);
  const traces = ["a/b/row-12.json", "a/trace.json", "b.trace.json", "trace.json"].map(locate);
  const others = ["a/report.json", "backtrace.json", "row-.json", "trace.json.bak"].map(locate);
  for (const path of [...traces, ...others]) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "");
  }

  expect(listTraceFiles(folder)).toEqual(traces);
});

test("a folder without traces is an error", (context) => {
  expect(() => listTraceFiles(createTempDirectory(context))).toThrow("no trace in this folder");
});

test.for(["0", "1.0", "1e3", " 1", "9007199254740992"])("%j is no positive integer", (text) => {
  expect(() => createIntegerParser(1)(text)).toThrow("at least 1.");
});

test.for(["0", "1.5ms", "soon"])("%j is no length of a timer", (text) => {
  expect(() => parseWholeMilliseconds(text)).toThrow("at least 1ms");
});

test.for(["", ",a", "a,,b", "a,"])("the list %j has an empty item", (text) => {
  expect(() => collectRepeatedOption(text)).toThrow("without empty items");
});
