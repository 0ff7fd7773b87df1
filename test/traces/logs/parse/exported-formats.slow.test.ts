/** The slow cases of exported-formats.test.ts. */

import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";

import { test } from "vitest";

import { readHistoryFromStreams } from "#traces/logs/parse/read-logs.ts";

test("rejects a decompression bomb", async () => {
  const chunk = gzipSync(`${"x".repeat(1 << 20)}\n`);
  const chunks = Array.from({ length: 70 }, () => chunk);
  const read = await readHistoryFromStreams([{ name: "bomb.gz", chunks }]);
  assert.match(read.ok ? "" : read.error, /compression ratio exceeds/);
});
