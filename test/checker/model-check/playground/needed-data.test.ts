/** Tests that a page holds only the imported JSON that its module reads. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";

import { expect, test, type TestContext } from "vitest";

import { removeUnreadJson } from "#checker/model-check/playground/needed-data.ts";
import { compileModule } from "#checker/model-check/modules/loading/compile.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const config = { token: "SECRET", raft: { rounds: 2, key: "SECRET" }, "a-b": [1, { c: 3 }] };
const importConfig = 'import config from "./config.json";';

function compile(context: TestContext, code: string): string {
  const directory = createTempDirectory(context);
  writeFileSync(join(directory, "config.json"), JSON.stringify(config));
  writeFileSync(join(directory, "lazy.mjs"), `${importConfig} export default config.raft.rounds;`);
  writeFileSync(join(directory, "a.mjs"), code);
  return compileModule(join(directory, "a.mjs")).script.replace(/\/\/# sourceMappingURL.*/, "");
}

function run(script: string): string {
  const module = { exports: { value: null } };
  runInNewContext(script, { module });
  return JSON.stringify(module.exports.value);
}

test.for([
  `${importConfig} export const value = config.raft.rounds;`,
  `${importConfig} export const value = [config["a-b"].map((x) => x), config.absent ?? 7];`,
  `${importConfig} export const value = config?.raft?.rounds.toFixed(1);`,
  `${importConfig} const { rounds } = config.raft; export const value = rounds;`,
  'import config from "./config.json" with { type: "json" }; export const value = config.raft.rounds;',
  'import { raft } from "./config.json"; export const value = raft.rounds;',
  'import config, { raft } from "./config.json"; export const value = [raft.rounds, config["a-b"]];',
  'import * as all from "./config.json"; export const value = all.default.raft.rounds;',
])("keeps the result, and no secret, of %s", (code, context) => {
  const script = compile(context, code);
  const pruned = removeUnreadJson(script);
  expect(script).toContain("SECRET");
  expect(pruned).not.toContain("SECRET");
  expect(run(pruned)).toBe(run(script));
});

test.for([
  `${importConfig} export const value = { ...config };`,
  `${importConfig} export const value = (key) => config[key];`,
  `${importConfig} const { raft, ...others } = config; export const value = others;`,
  `${importConfig} export const value = config.hasOwnProperty("raft");`,
  'export const value = require("./config.json").raft.rounds;',
  'export const value = import("./config.json");',
  'export const value = import("./lazy.mjs");',
  'import * as all from "./config.json"; export const value = all;',
])("refuses %s", (code, context) => {
  expect(() => removeUnreadJson(compile(context, code))).toThrow(
    "config.json: the module uses this file as a whole",
  );
});
