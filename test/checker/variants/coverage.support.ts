/** Shared by coverage.test.ts and coverage.slow.test.ts. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { check } from "#test/support/api.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
// Several test files in one process share this directory, so it must outlive each of them.
process.on("exit", () => rmSync(directory, { recursive: true }));
let fileCount = 0;

/** Writes a module in which `lines` start at line 2. `r` is the result of the built-in step. */
export function writeModule(...lines: string[]): string {
  const file = join(directory, `m${++fileCount}.variant.ts`);
  const start = `export const variant = { extends: "etcd-3.5", own: { ran: false }, step(node, input, rules, base) { const r = base(node, input, rules);`;
  writeFileSync(file, [start, ...lines, "return r; } };"].join("\n"));
  return file;
}

const small = { scenario: "rejoin", electionTick: 2 };

export const checkSmall = (variant: string, options = {}) =>
  check({ variant, ...small, ...options }, { properties: ["NoPanic"] });
