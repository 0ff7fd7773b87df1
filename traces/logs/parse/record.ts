/** Types for parsed log lines that have not yet been assigned to a member and a process. */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type {
  FileParseReport,
  ServerLogEvent,
  ServerWarning,
} from "#traces/logs/history/history.ts";
import type { LogLineOrigin } from "./origin.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";

export interface LogRecord extends LogLineOrigin {
  readonly location: SourceLocation;
  readonly text: string;
  readonly parsed: ParsedRaftLine | null;
  readonly event: ServerLogEvent | null;
  /** The ID of the member that wrote the line, or null if the line does not identify it. */
  readonly owner: string | null;
  /** The line's Raft group, or null. Some databases run several groups in one process. */
  readonly group: string | null;
  /**
   * The position of the line in the server's fixed sequence of startup lines, or null if it is not
   * a startup line. A stage that repeats or decreases indicates a restart.
   */
  readonly stage: number | null;
  readonly followsGap?: boolean;
  /** Whether the line, or the usage after it, shows that etcd wrote it, and not a sidecar. */
  showsEtcd?: boolean;
  /** If present, the record only stands for this warning while its writer is inferred. */
  readonly warning?: ServerWarning;
}

/** The records of one member from one log file, in file order. */
export interface MemberLogRecords {
  readonly file: string;
  readonly id: string;
  readonly records: LogRecord[];
}

export interface ParsedLogFile {
  records: readonly LogRecord[];
  /** Each later stage of reading adds its warnings. */
  readonly report: FileParseReport & { readonly warnings: string[] };
  /** Whether the file has a line that only etcd writes. */
  readonly isEtcdLog: boolean;
}
