/** Runs the documents' commands that need jq, Redis or the built package. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, test } from "vitest";

import { startRedisServer } from "#test/support/processes.ts";
import { assertCommandsMatch, listDocumentCommands } from "#test/documents/run-transcripts.ts";
import { requireProgram } from "#test/support/programs.ts";

requireProgram("jq", "jq");
requireProgram("redis-server", "redis-server");

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
const redis = await startRedisServer(directory);
afterAll(async () => {
  await redis.kill();
  rmSync(directory, { recursive: true });
});

for (const document of listDocumentCommands("integration")) {
  test(`the commands in ${document.path} do what it shows`, (context) => {
    assertCommandsMatch(context, document, { QUORATE_QUEUE: redis.url });
  });
}
