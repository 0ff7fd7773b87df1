/**
 * Keeps the kits' protocol types in step with the schema. After a change to the protocol, regenerate them:
 *
 *     npm test -- kit-types -u
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { format } from "prettier";
import { expect, test } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";
import {
  printCpp,
  printGo,
  printJava,
  printPython,
  printRust,
  printTypeScript,
} from "#test/tools/kits/print-types.ts";
import { listProtocolTypes } from "#test/tools/kits/protocol-types.ts";

const adapters = join(repositoryRoot, "checker/examples/adapters");
const types = listProtocolTypes();

test.for([
  ["etcd/kit_protocol.go", printGo],
  ["openraft/src/kit/protocol.rs", printRust],
  ["java/src/main/java/quorate/kit/Protocol.java", printJava],
  ["python/kit_protocol.py", printPython],
] as const)("%s is current", async ([path, print]) => {
  await expect(print(types)).toMatchFileSnapshot(join(adapters, path));
});

test("typescript/kit-protocol.mts is current", async () => {
  const code = await format(printTypeScript(types), { parser: "typescript", printWidth: 100 });
  await expect(code).toMatchFileSnapshot(join(adapters, "typescript/kit-protocol.mts"));
});

test("cpp/kit.hpp, which must stay one header, has the current types", async () => {
  const path = join(adapters, "cpp/kit.hpp");
  const generatedPart = /(?<=BEGIN PROTOCOL TYPES\n).*(?=\/\/ END PROTOCOL TYPES)/s;
  const header = readFileSync(path, "utf8");
  expect(header).toMatch(generatedPart);
  await expect(header.replace(generatedPart, () => printCpp(types))).toMatchFileSnapshot(path);
});
