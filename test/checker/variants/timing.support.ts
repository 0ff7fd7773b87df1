import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { writeFile } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";
import { findCase } from "#test/support/corpus.ts";

export const examplePath = resolveExampleVariantPath("lease.variant.ts");

/** Writes a copy of a module with one change, and returns its path. */
export function edit(old: string, replacement: string, path = findCase("lease-ok")): string {
  const source = readFileSync(path, "utf8");
  assert.ok(source.includes(old), old);
  return writeFile(source.replace(old, replacement));
}
