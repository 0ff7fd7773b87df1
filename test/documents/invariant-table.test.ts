import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { findInvariant, propertyCatalog } from "#checker/core/properties/properties.ts";

test("the guide's table of invariants follows their definitions", async () => {
  const page = join(import.meta.dirname, "../../checker/docs/properties.md");
  const head = "| Invariant | Statement |\n| --- | --- |\n";
  const rows = propertyCatalog
    .filter(({ name }) => findInvariant(name) !== null)
    .map(({ name, description }) => `| \`${name}\` | ${description.replace(/\.$/, "")} |\n`);
  const table = `${head}${rows.join("")}\n`;
  const current = readFileSync(page, "utf8").replace(/\| Invariant \|.*?\n\n/s, table);
  expect(current).toContain(table);
  await expect(current).toMatchFileSnapshot(page);
});
