import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import {
  responseSchema,
  helloSchema,
  jobSchema,
  optionalOpDescriptions,
  protocolSchema,
  requiredOpDescriptions,
  resetResponseSchema,
  sentSchema,
} from "#checker/real-code/protocol/schema.ts";

const listFields = (schema: { properties: object; required?: readonly string[] | undefined }) =>
  Object.entries(schema.properties).map(([name, { description }]) => [
    schema.required?.includes(name) ? `**\`${name}\`**` : `\`${name}\``,
    description as string,
  ]);

const listOps = (descriptions: Record<string, string>) =>
  Object.entries(descriptions).map(([op, description]) => [`\`${op}\``, description]);

/** The rows of each table, by its header. */
const tables = {
  "| In a command | Meaning |": listFields(protocolSchema.$defs.command),
  "| Required `op` | What to do |": listOps(requiredOpDescriptions),
  "| Optional `op` | What to do |": listOps(optionalOpDescriptions),
  "| In the response to `hello` | Meaning |": listFields(helloSchema),
  "| In the response to `reset` | Meaning |": listFields(resetResponseSchema),
  "| In a member's response | Meaning |": listFields(responseSchema),
  "| In each of `sent` | Meaning |": listFields(sentSchema),
  "| In each of `jobs` | Meaning |": listFields(jobSchema),
};

test("the reference of the adapter's protocol follows its schema", async () => {
  const page = join(import.meta.dirname, "../../checker/docs/protocol.md");
  let current = readFileSync(page, "utf8");
  for (const [head, rows] of Object.entries(tables)) {
    expect(rows.filter(([, description]) => !description)).toStrictEqual([]);
    const lines = [head, "| --- | --- |", ...rows.map((row) => `| ${row.join(" | ")} |`)];
    const table = `${lines.join("\n")}\n`;
    current = current.replace(new RegExp(`${RegExp.escape(head)}\n(\\|.*\n)*`), () => table);
    expect(current).toContain(table);
  }
  await expect(current).toMatchFileSnapshot(page);
});
