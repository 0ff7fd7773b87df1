/** Keeps the files in traces/schema current, and checks that documents lead an editor to them. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { Ajv2020 } from "ajv/dist/2020.js";
import { difference } from "es-toolkit";
import { format } from "prettier";
import { expect, test } from "vitest";

import { schemasByFormat, toPublishedSchema } from "./schemas.ts";
import { protocolSchema } from "#checker/real-code/protocol/schema.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { listFields, type Schema } from "#test/support/schema-fields.ts";
import { toyLassoTrace } from "./toy-traces.ts";

const directory = join(repositoryRoot, "traces", "schema");

/** Returns the fields that a schema has lost without a new version, by which a script could notice that. */
function listSilentlyRemovedFields(before: Schema, after: Schema): string[] {
  const versionOf = (schema: Schema) => schema.properties?.["version"]?.const;
  if (versionOf(before) !== versionOf(after)) return [];
  return difference(listFields(before), listFields(after));
}

test("a field can be renamed only together with a new version", () => {
  const createSchema = (version: number, field: string): Schema => ({
    properties: { version: { const: version }, rows: { items: { properties: { [field]: {} } } } },
  });
  const before = createSchema(1, "story");
  expect(listSilentlyRemovedFields(before, createSchema(1, "text"))).toEqual(["rows.story"]);
  expect(listSilentlyRemovedFields(before, createSchema(2, "text"))).toEqual([]);
});

test("the schema files are current", async () => {
  const names: string[] = [];
  for (const schema of [...Object.values(schemasByFormat).map(toPublishedSchema), protocolSchema]) {
    const name = (schema as { $id: string }).$id;
    const path = join(directory, name);
    const json = JSON.stringify(schema);
    // This precedes the snapshot, so that `-u` cannot drop a field either.
    const saved = JSON.parse(existsSync(path) ? readFileSync(path, "utf8") : "{}") as Schema;
    const removed = listSilentlyRemovedFields(saved, JSON.parse(json) as Schema);
    expect(removed, `raise the version of ${name}`).toEqual([]);
    await expect(await format(json, { parser: "json", printWidth: 160 })).toMatchFileSnapshot(path);
    names.push(name);
  }
  expect(readdirSync(directory).sort()).toStrictEqual(names.sort());
});

test("each schema is a valid JSON Schema, which the reader of documents takes for granted", () => {
  const ajv = new Ajv2020();
  for (const [format, schema] of Object.entries(schemasByFormat))
    expect(ajv.validateSchema(schema), `${format}: ${ajv.errorsText()}`).toBe(true);
});

/** Follows `$schema` as an editor does for a document at `path`. */
function assertNamesItsSchema(path: string, text: string): void {
  const { $schema, format } = JSON.parse(text) as { $schema?: string; format: string };
  expect.assert($schema !== undefined, `${path}: missing "$schema"`);
  const schema = readFileSync(new URL($schema, pathToFileURL(path)), "utf8");
  expect((JSON.parse(schema) as { title: string }).title, path).toBe(format);
}

test("every example names its schema", () => {
  for (const examples of ["checker", "traces"].map((name) =>
    join(repositoryRoot, name, "examples"),
  ))
    for (const name of readdirSync(examples, { recursive: true, encoding: "utf8" })) {
      const path = join(examples, name);
      if (name.endsWith(".json")) assertNamesItsSchema(path, readFileSync(path, "utf8"));
    }
});

test("a document names its schema, unless that would reveal a directory of the user", () => {
  const out = join(repositoryRoot, "some where", "out");
  assertNamesItsSchema(join(out, "a.json"), serializeQuorateDocument(toyLassoTrace, out));
  for (const elsewhere of [undefined, join(repositoryRoot, "..", "out")])
    expect(serializeQuorateDocument(toyLassoTrace, elsewhere)).not.toMatch(/\$schema/);
});

test("the schema of a trace has no member numbers", () => {
  expect(JSON.stringify(schemasByFormat["quorate-trace"])).not.toMatch(/a member number/);
});
