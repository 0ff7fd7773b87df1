/** Shared by faults.test.ts and faults.slow.test.ts. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { test } from "vitest";

import { spawnTypeScriptSnippet } from "../../checker/cli/sweep/processes.ts";
import { toyLassoTrace } from "../../traces/format/toy-traces.ts";
import { createTempDirectory } from "../../support/temp-directory.ts";

export interface ProcessResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export function testAtomicWrites(killDelayRounds: readonly number[]): void {
  test("an atomic write is never torn by SIGKILL", async (context) => {
    const out = createTempDirectory(context);
    const text = JSON.stringify(toyLassoTrace);
    const script = `import { writeFileAtomic } from "./traces/format/write.ts"; import { readFileSync } from "node:fs";
    const text = readFileSync(0, "utf8"); console.log("on");
    for (;;) writeFileAtomic(${JSON.stringify(out)}, "a.json", text);`;
    for (const delayRounds of killDelayRounds) {
      const child = await spawnTypeScriptSnippet(script);
      child.stdin.end(text);
      await once(child.stdout, "data");
      for (let turn = 0; turn < 20 * delayRounds; turn += 1) await new Promise(setImmediate);
      child.kill("SIGKILL");
      await once(child, "close");
      const targets = readdirSync(out).filter((name) => name === "a.json");
      for (const name of targets) assert.equal(readFileSync(join(out, name), "utf8"), text);
    }
  });
}
