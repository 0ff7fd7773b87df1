/** Sample log lines, and helpers that read log text into a history. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import type { LogHistory } from "../../../traces/logs/history/history.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import type { LogReadOptions } from "../../../traces/logs/ingest/read-files.ts";

export const sampleMemberId = "a1b2c3d4e5f60718";
export const becameFollowerLine = `${sampleMemberId} became follower at term 7`;
export const electedLeaderLine = `raft.node: ${sampleMemberId} elected leader 9c64fba479c5e94 at term 7`;

/**
 * Formats a zap line. `ts` is a JSON value, and `extra` is zero or more comma-terminated fields.
 */
export const formatZapLine = (ts: string, extra: string, msg: string): string =>
  `{"level":"info","ts":${ts},${extra}"msg":"${msg}"}`;

/** Reads log texts, keyed by file name, and asserts that they yield a history. */
export async function readHistoryFromTexts(
  files: Readonly<Record<string, string | Buffer>>,
  options: LogReadOptions = {},
): Promise<LogHistory> {
  const read = await tryReadHistoryFromTexts(files, options);
  assert.ok(read.ok, read.ok ? "" : read.error);
  return read.value;
}

/** Writes log texts, keyed by file name, to a temporary folder and reads them. */
export async function tryReadHistoryFromTexts(
  files: Readonly<Record<string, string | Buffer>>,
  options: LogReadOptions = {},
) {
  const folder = mkdtempSync(join(tmpdir(), "quorate-logs-"));
  try {
    const paths = Object.entries(files).map(([name, text]) => {
      writeFileSync(join(folder, name), text);
      return join(folder, name);
    });
    return await readHistoryFromFiles(paths, options);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
