/** Shared by fuzz.test.ts and fuzz.slow.test.ts. */

import assert from "node:assert/strict";
import { rmSync } from "node:fs";

import { test } from "vitest";

import { createFuzzRootDirectory, runFuzzCase } from "./run.ts";

const seed = 4711;

export function testFuzzedInputs(cases: number): void {
  test("fuzzed inputs cause no crashes and cannot inject content into the output", async () => {
    const root = createFuzzRootDirectory();
    for (let number = 0; number < cases; number += 1) {
      const failure = await runFuzzCase(seed, number, root);
      assert.equal(failure, null, `seed ${seed}, case ${number}: ${failure?.violation ?? ""}`);
    }
    rmSync(root, { recursive: true });
  });
}
