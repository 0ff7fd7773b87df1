import { readFileSync, writeFileSync } from "node:fs";

import { expect, test } from "vitest";

import { findInvariant, propertyCatalog } from "#checker/core/properties/properties.ts";

test("the guide's table of invariants follows their definitions; UPDATE=1 rewrites it", () => {
  const page = new URL("../../checker/docs/properties.md", import.meta.url);
  const head = "| Invariant | Statement |\n| --- | --- |\n";
  const rows = propertyCatalog
    .filter(({ name }) => findInvariant(name) !== null)
    .map(({ name, description }) => `| \`${name}\` | ${description.replace(/\.$/, "")} |\n`);
  const table = `${head}${rows.join("")}\n`;
  if (process.env["UPDATE"] === "1")
    writeFileSync(page, readFileSync(page, "utf8").replace(/\| Invariant \|.*?\n\n/s, table));
  expect(readFileSync(page, "utf8")).toContain(table);
});
