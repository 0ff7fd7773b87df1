/** Tests that the checked-in WebAssembly kernel matches its source. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import {
  computeKernelSourceHashHeader,
  generateWasmModuleSource,
} from "../../../checker/explore/kernel/build.ts";
import { slowTest } from "../../support/suite.ts";

const stored = readFileSync(
  new URL("../../../checker/explore/kernel/wasm.generated.ts", import.meta.url),
  "utf8",
);

test("the kernel's source hash is up to date", () => {
  assert.equal(stored.split("\n")[0], computeKernelSourceHashHeader(), "run: npm run kernel");
});

slowTest("recompiling the kernel reproduces the checked-in binary", () => {
  assert.equal(stored, generateWasmModuleSource(), "run: npm run kernel");
});
