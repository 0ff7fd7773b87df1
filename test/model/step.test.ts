/** Runs the data-driven scripts in scenarios/. Set UPDATE=1 to rewrite their expected output. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

import { expect, test } from "vitest";

import { runDataDrivenRaftScript } from "./step-script.ts";

const directory = new URL("scenarios/", import.meta.url);
const scripts = readdirSync(directory).filter((name) => name.endsWith(".txt"));
const isUpdate = process.env["UPDATE"] === "1";

/** Returns the first comment of a script, which describes the behavior that it tests. */
const titleOf = (text: string): string => /^# (.*)$/m.exec(text)?.[1] ?? "";

for (const name of scripts) {
  const path = new URL(name, directory);
  const text = readFileSync(path, "utf8");
  test(`${name}: ${titleOf(text)}`, () => {
    const actual = runDataDrivenRaftScript(text);
    if (isUpdate) writeFileSync(path, actual);
    else
      expect(actual, `the output of ${name} has changed; run with UPDATE=1 to rewrite it`).toBe(
        text,
      );
  });
}
