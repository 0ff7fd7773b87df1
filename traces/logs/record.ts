/** A parsed log line, before its member and process are known. */

import type { ParsedRaftLine } from "./etcd/raft-lines.ts";
import type { HashicorpLine } from "./hashicorp/lines.ts";
import type {
  FileParseReport,
  ServerLogEvent,
  SourceLocation,
  LogTimestamp,
} from "./history/history.ts";

export interface LogRecord {
  readonly location: SourceLocation;
  readonly timestamp: LogTimestamp | null;
  /** The outer timestamp, if the line has two. */
  readonly outer: LogTimestamp | null;
  readonly text: string;
  readonly parsed: ParsedRaftLine | null;
  readonly event: ServerLogEvent | null;
  /** The parsed hashicorp/raft line, or null for an etcd line. */
  readonly hashicorp: HashicorpLine | null;
  readonly pid: number | null;
  /** The pod, container or host, if one is named. */
  readonly origin: string | null;
  /** The member that the line names as its writer. */
  readonly owner: string | null;
  /** The Raft group, for databases that run several in one process. */
  readonly group: string | null;
  /** The start-up stage of the line, or null. */
  readonly stage: number | null;
  /** The etcd release that the line's format implies, such as "3.5", or null. */
  readonly family: string | null;
  /** See `HistoryLine.inferred`. */
  readonly inferred?: boolean;
}

export interface ParsedLogFile {
  readonly records: readonly LogRecord[];
  readonly report: FileParseReport;
  /** The number of lines in etcd's own format. */
  readonly etcdLineCount: number;
  /** The number of lines that appear to come from each unsupported Raft implementation. */
  readonly foreignLineCounts: ReadonlyMap<string, number>;
}
