/** Provides sample log lines, and helpers that parse log text into a `LogHistory`. */

import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { readLogs, type LogReadOptions } from "#checker/analysis/logs/parse/read-logs.ts";

export const sampleMemberId = "a1b2c3d4e5f60718";
export const becameFollowerLine = `${sampleMemberId} became follower at term 7`;
export const electedLeaderLine = `raft.node: ${sampleMemberId} elected leader 9c64fba479c5e94 at term 7`;

/**
 * Formats a line in etcd's JSON log format (zap). `ts` is the JSON-encoded timestamp. `extra`
 * contains any additional JSON fields, each followed by a comma.
 */
export const formatZapLine = (ts: string, extra: string, msg: string): string =>
  `{"level":"info","ts":${ts},${extra}"msg":"${msg}"}`;

/** Writes logs, which are given by file name, to a temporary directory, and reads them. */
export async function readHistoryFromTexts(
  files: Readonly<Record<string, string | Buffer>>,
  options: LogReadOptions = {},
): Promise<LogHistory> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-logs-"));
  try {
    const paths = Object.entries(files).map(([name, text]) => {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    });
    return await readLogs(paths, options);
  } finally {
    // A refused file is closed a moment later, and until then Windows may not remove it.
    await rm(directory, { recursive: true, maxRetries: 5 });
  }
}

/** Formats lines as capnslog does. Each is given with its time, in seconds after 10:00:00. */
export const formatCapnslogLines = (...lines: (readonly [seconds: number, text: string])[]) =>
  lines
    .map(
      ([seconds, text]) =>
        `2026-01-05 10:00:${seconds.toFixed(6).padStart(9, "0")} I | etcd: ${text}`,
    )
    .join("\n");
