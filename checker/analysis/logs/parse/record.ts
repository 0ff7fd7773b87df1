/**
 * The types that the stages of reading pass to each other. read-logs.ts lists those stages.
 *
 * A *record* is one thing that a line says, with all that the line itself tells about who wrote it
 * and when. Most lines yield no record. A start-up line that states the version, the name and the
 * settings yields one for each.
 */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type {
  FileParseReport,
  LogTimestamp,
  ServerLogEvent,
} from "#checker/analysis/logs/history/history.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import type { FilePath, MemberId, MemberKey } from "#checker/analysis/logs/history/identifiers.ts";

/** What any line may tell about who wrote it, and when. A field is null if the line does not say. */
interface CommonRecordFields {
  readonly location: SourceLocation;
  /** The innermost timestamp, which is closest to the time at which the line was logged. */
  readonly timestamp: LogTimestamp | null;
  /** The next one, which the journal or a log shipper added. */
  readonly outerTimestamp: LogTimestamp | null;
  /** The pod, container or host that the line, or the heading above it, is marked with. */
  readonly origin: string | null;
  /** The process ID of etcd itself, not of a container runtime. */
  readonly pid: number | null;
  /** The ID that the line gives for its own writer. */
  readonly statedId: MemberId | null;
  /** The message, without the logger's prefix. */
  readonly text: string;
  /** One of {@link startupStages}, or null for any other line. */
  readonly startupStage: StartupStage | null;
}

export interface RaftRecord extends CommonRecordFields {
  readonly source: "raft";
  readonly parsed: ParsedRaftLine;
  readonly event?: never;
  /** The release that the line's caller field implies, such as "3.5". */
  readonly callerRelease: string | null;
  /** The line's Raft group, if it names one. Some databases run several groups in one process. */
  readonly group: string | null;
  /** Whether the Raft lines just before this one were dropped to bound memory use. */
  readonly followsDroppedLines: boolean;
}

export interface ServerRecord extends CommonRecordFields {
  readonly source: "server";
  readonly event: ServerLogEvent;
  readonly parsed?: never;
}

export type LogRecord = RaftRecord | ServerRecord;

/**
 * The lines that a starting server logs, numbered in their order. Any of them may be missing. If a
 * stage repeats, or an earlier one follows, the server has started again.
 */
export const startupStages = {
  /** `etcd Version: 3.4.23`, or `Running:` since 3.5. */
  version: 0,
  /** `starting an etcd server`, or the rejection of an option. */
  options: 1,
  /** `restarting member 4bc7141c11bf71da in cluster …`. */
  member: 2,
  /** `newRaft 4bc7141c11bf71da [peers: …]`. */
  raft: 3,
} as const;

export type StartupStage = (typeof startupStages)[keyof typeof startupStages];

/** What one file says. It is not yet known whether it is a log of etcd, or who wrote its lines. */
export interface ParsedLogFile {
  /** In the order of the file, or the reverse if its newest line comes first. */
  readonly records: readonly LogRecord[];
  readonly report: FileParseReport;
  /** Whether the file has a line that only etcd writes. */
  readonly showsEtcd: boolean;
  /** Why the file could not be read to its end, or null if it could. */
  readonly readFailure: ReadFailure | null;
}

export interface ReadFailure {
  /** "notALog" is for a trace or the like, and "notText" for a picture. "unreadable" content may well be a log. */
  readonly kind: "notALog" | "notText" | "unreadable";
  readonly reason: string;
}

/** The records that one member wrote to one file. */
export interface MemberLogRecords {
  readonly file: FilePath;
  readonly id: MemberKey;
  /** In the order of the file. */
  readonly records: readonly LogRecord[];
}
