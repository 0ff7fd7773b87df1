/**
 * Plants bugs in a copy of a library's source code.
 *
 * Building the library once for each bug would take too long. So one build contains all bugs, each behind
 * a test of the environment variable BUG. For example, the edit
 *
 *     "vote-not-loaded": ["raft.go", "r.Vote = state.GetVote()", "if !ON { $& }"]
 *
 * turns that line of raft.go into `if !(bug == "vote-not-loaded") { r.Vote = state.GetVote() }`.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { chunk } from "es-toolkit";

/**
 * Replaces the only occurrence of `find` in a file. In `replacement`, `$&` stands for the text that was
 * found, and `ON` for the test of whether the bug is on. More pairs of `find` and `replacement` may follow.
 */
export type BugEdit = readonly [file: string, find: string, replacement: string, ...more: string[]];

/** @param formatTest - Returns the expression that replaces `ON`, in the library's language. */
export function plantBugs(
  directory: string,
  bugs: Readonly<Record<string, BugEdit>>,
  formatTest: (name: string) => string,
): void {
  for (const [name, [file, ...edits]] of Object.entries(bugs)) {
    const path = join(directory, file);
    let text = readFileSync(path, "utf8");
    for (const [find, replacement] of chunk(edits, 2) as [string, string][]) {
      // With two matches, we might edit the code of an earlier bug, where this one would never run.
      const matches = text.split(find).length - 1;
      if (matches !== 1)
        throw new Error(`${name}: expected one match in ${file}, but found ${matches}: ${find}`);
      text = text.replace(find, replacement.replaceAll(/\bON\b/g, formatTest(name)));
    }
    writeFileSync(path, text);
  }
}
