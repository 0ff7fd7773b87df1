import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { writeFile } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

export const examplePath = resolveExampleVariantPath("lease.variant.ts");

export const findDesign = (name: string): string =>
  join(import.meta.dirname, `cases/designs/${name}.mjs`);

/** Writes a copy of a module with one change, and returns its path. */
export function edit(old: string, replacement: string, path = findDesign("lease-ok")): string {
  const source = readFileSync(path, "utf8");
  assert.ok(source.includes(old), old);
  return writeFile(source.replace(old, replacement));
}
