/** Reads logs from local files, directory trees and standard input. */

import { err, type Result } from "#traces/util/result.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { readHistoryFromStreams, type LogReadOptions } from "./read-logs.ts";
import {
  type StreamedLogFile,
  describeUnreadablePath,
  nameOfSource,
  openSource,
  type LogSource,
} from "#traces/logs/files/sources.ts";

/** Reads a history from files, directories, strings or streams. The path "-" is standard input. */
export async function readHistoryFromFiles(
  sources: readonly LogSource[],
  options: LogReadOptions = {},
): Promise<Result<LogHistory>> {
  const files: StreamedLogFile[] = [];
  for (const source of sources) {
    try {
      for (const file of openSource(source)) files.push(file);
    } catch (error) {
      return err(describeUnreadablePath(nameOfSource(source), error));
    }
  }
  return readHistoryFromStreams(files, options);
}
