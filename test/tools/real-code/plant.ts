/** Plants bugs in a copy of a library. One build has them all, and the variable BUG names the one that is on. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { chunk } from "es-toolkit";

/** Replaces the one occurrence of `find`. In `replacement`, `$&` is that text, and ON tests whether the bug is on. Further pairs may follow. */
export type BugEdit = readonly [file: string, find: string, replacement: string, ...more: string[]];

/** @param formatTest - Returns the code that takes the place of ON. */
export function plantBugs(
  copy: string,
  bugs: Readonly<Record<string, BugEdit>>,
  formatTest: (name: string) => string,
): void {
  for (const [name, [file, ...edits]] of Object.entries(bugs)) {
    const path = join(copy, file);
    let text = readFileSync(path, "utf8");
    for (const [find, replacement] of chunk(edits, 2)) {
      // A second place may be in the code of an earlier bug, where this one would never run.
      if (text.split(find!).length !== 2)
        throw new Error(`${name}: expected one place in ${file} with ${find}`);
      text = text.replace(find!, replacement!.replaceAll(/\bON\b/g, formatTest(name)));
    }
    writeFileSync(path, text);
  }
}
