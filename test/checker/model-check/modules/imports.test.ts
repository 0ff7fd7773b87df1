/** Tests that each kind of import that Node.js accepts loads, or gets a usage error. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { expect, test, type TestContext } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { compileModule } from "#checker/model-check/modules/loading/compile.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** @param imports - Code that defines `value`. In it, URL stands for the directory. */
function writeModule(context: TestContext, imports: string, value = 7): string {
  const directory = createTempDirectory(context);
  const files = {
    "package.json": '{ "imports": { "#helper": "./helper.mjs" } }',
    "config.json": `${value}`,
    "helper.mjs": `export default ${value};`,
    "a b.mjs": `export default ${value};`,
    "old.cjs": `module.exports = ${value};`,
    "plain.mjs": 'export { default } from "./config.json";',
    "variant.mjs": `${imports.replace("URL", pathToFileURL(directory).href)};
      export const variant = { extends: "etcd-3.6", description: "is " + value,
        step: (node, input, rules, base) => base(node, input, rules) };`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return join(directory, "variant.mjs");
}

test.for([
  'import value from "./config.json" with { type: "json" }; import "./plain.mjs"',
  'import value from "./helper.mjs?v=2"',
  'import value from "./helper.mjs#a"',
  'import value from "#helper"',
  'import value from "./old.cjs"',
])("%s loads, and the hash covers that file", (imports, context) => {
  const [module, edited] = [writeModule(context, imports), writeModule(context, imports, 8)];
  expect(resolveVariant(module).description).toContain("is 7");
  expect(compileModule(module).hash).not.toBe(compileModule(edited).hash);
});

test.for([
  'import value from "data:text/javascript,export default 7"',
  'import value from "data:application/json,7" with { type: "json" }',
  'import { isAbsolute } from "node:path"; const value = isAbsolute("a") || 7',
])("%s loads", (imports, context) => {
  expect(resolveVariant(writeModule(context, imports)).description).toContain("is 7");
});

test.for([
  'import value from "./a%20b.mjs"',
  'import value from "URL/helper.mjs"',
  'const { default: value } = await import("./helper.mjs")',
  'import value from "./helper.wasm"',
  'import value from "node:absent"',
  'const value = import.meta.resolve("./helper.mjs")',
])("%s gets a usage error", (imports, context) => {
  expect(() => resolveVariant(writeModule(context, imports))).toThrow(UsageError);
});
