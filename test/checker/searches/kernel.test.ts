/** The kernel in the tree is what its source compiles to. */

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

test("the kernel was compiled from the sources that are here", () => {
  assert.equal(stored.split("\n")[0], computeKernelSourceHashHeader(), "run: npm run kernel");
});

slowTest("the kernel is what its AssemblyScript compiles to", () => {
  assert.equal(stored, generateWasmModuleSource(), "run: npm run kernel");
});
