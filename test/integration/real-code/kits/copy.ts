/** Helps a test to make its own copy of the example of a kit. */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";

export const probesFolder = join(import.meta.dirname, "probes");

export function copyExample(name: string, directory: string): void {
  cpSync(join(repositoryRoot, "checker/examples/adapters", name), directory, { recursive: true });
}

/** Replaces a text that the file must contain. */
export function editFile(path: string, before: string, after: string): void {
  const text = readFileSync(path, "utf8");
  expect(text).toContain(before);
  writeFileSync(path, text.replace(before, after));
}
