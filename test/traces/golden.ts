/**
 * Compares output with reviewed golden files. Run with `UPDATE=1` to rewrite them, then review the
 * diff.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { expect } from "vitest";

/** Asserts that `text` equals the content of the file `name` in test/golden. */
export function assertMatchesGolden(name: string, text: string): void {
  const path = fileURLToPath(new URL(`../golden/${name}`, import.meta.url));
  if (process.env["UPDATE"] === "1") writeFileSync(path, text);
  expect(text, `${name} differs; UPDATE=1 rewrites it`).toBe(readFileSync(path, "utf8"));
}
