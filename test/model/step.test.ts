/** Runs the data-driven scripts in scenarios/. Run with `-u` to rewrite their expected output. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { runDataDrivenRaftScript } from "./step-script.ts";

const directory = join(import.meta.dirname, "scenarios");
const scripts = readdirSync(directory).filter((name) => name.endsWith(".txt"));

/** Returns the first comment of a script, which describes the behavior that it tests. */
const titleOf = (text: string): string => /^# (.*)$/m.exec(text)?.[1] ?? "";

for (const name of scripts) {
  const path = join(directory, name);
  const text = readFileSync(path, "utf8");
  test(`${name}: ${titleOf(text)}`, async () => {
    await expect(runDataDrivenRaftScript(text)).toMatchFileSnapshot(path);
  });
}
