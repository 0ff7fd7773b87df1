/**
 * Types for the parsed logs of a cluster, which are the input of `quorate incident` and `quorate
 * validate`.
 */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";
import type { MemberId, MemberName, PeerUrl } from "./identifiers.ts";
import type { ConnectionFailure } from "./known-errors.ts";

/**
 * The parsed logs. Lines of different members are not ordered relative to each other;
 * `causal-order.ts` merges them into one sequence.
 */
export interface LogHistory {
  /** The members that have log lines, sorted by name. The others are in `absent`. */
  readonly members: readonly MemberHistory[];
  /** The members that other logs mention, but whose own logs were not given. */
  readonly absent: readonly MemberWithoutLog[];
  /** The members whose logs were in the input but which belong to other clusters. */
  readonly otherClusterMembers?: readonly string[];
  /** The number of voters, or null if the logs do not show it. */
  readonly clusterSize: number | null;
  readonly sources: readonly FileParseReport[];
  /** The files and directories that could not be read, or not to their end. */
  readonly unreadable?: readonly { readonly file: string; readonly reason: string }[];
  /** The last line about an exit or a stall whose writer is unknown, and that was therefore ignored. */
  readonly unattributed?: SourceLocation | undefined;
  /** The files that were read, but have no line of etcd. */
  readonly otherFiles?: readonly string[];
}

export interface MemberHistory {
  /** The member's name, taken from the log, `--member` or the file name. It defaults to the ID. */
  readonly name: string;
  /** The ID as the Raft library prints it, or the name if no line contains the ID. */
  readonly id: string;
  /**
   * The exact etcd version, such as "3.1.4", if the log states it. Otherwise, a range such as
   * "3.1-3.2", or null if the version is unknown. Like `settings`, it is the latest that the
   * lines show: `selectProcess` gives those of another time.
   */
  readonly version: string | null;
  /** The source of `version`: a log line that states it, or the wording of the log lines. */
  readonly versionFrom: "line" | "wording" | null;
  readonly settings: LoggedServerSettings;
  /** The events in its files that name no writer. They count if its own lines state no value. */
  readonly sharedEvents?: readonly ServerLogEvent[];
  /** The pods, containers or hosts that its lines name. */
  readonly origins: readonly string[];
  /**
   * The member's processes, in chronological order. The first may have started before the log
   * begins.
   */
  readonly processes: readonly ProcessLifetime[];
  /** The lines of the Raft library, in the order in which the member wrote them. */
  readonly raft: readonly RaftLogLine[];
  /** The other relevant lines, in the order in which the member wrote them. */
  readonly server: readonly ServerLogLine[];
}

export interface MemberWithoutLog {
  readonly name: string | null;
  readonly id: string;
}

/** A member's settings. Each is null unless the log states it. */
export interface LoggedServerSettings {
  readonly heartbeatMs: number | null;
  readonly electionMs: number | null;
  readonly preVote: boolean | null;
  readonly tickAdvance: boolean | null;
}

/** One run of the server process, from startup to exit. */
export interface ProcessLifetime {
  /** The process ID if the log has it, as in journald's `etcd[846]`. */
  readonly pid: number | null;
  /** The first relevant line of this process. */
  readonly first: SourceLocation;
  /**
   * Whether the log includes the start of the process. If it does not, the member's initial state
   * is unknown.
   */
  readonly begins: boolean;
  /** How the process ended, or null if the log does not show it. */
  readonly end: "signal" | "panic" | "reboot" | null;
}

/** The fields that Raft lines and server lines have in common. */
export interface CommonLogLineFields {
  readonly location: SourceLocation;
  readonly timestamp: LogTimestamp | null;
  /** The index of the member's process that wrote the line. */
  readonly process: number;
  /** The line's position among all Raft and server lines of its member. */
  readonly order: number;
  /** The message alone, without the logger's prefix. */
  readonly text: string;
}

export interface RaftLogLine extends CommonLogLineFields {
  readonly source: "raft";
  readonly parsed: ParsedRaftLine;
  /** The release that the line's caller field implies, such as "3.5". */
  readonly callerRelease?: string | null;
  /** Whether the Raft lines just before this one were dropped to bound memory use. */
  readonly followsDroppedLines?: boolean | undefined;
}

export interface ServerLogLine extends CommonLogLineFields {
  readonly source: "server";
  readonly event: ServerLogEvent;
}

/** Tests whether a process says in this line that it ends. */
export const isExitLine = (line: RaftLogLine | ServerLogLine): boolean =>
  line.source === "server" && (line.event.kind === "stopping" || line.event.kind === "panic");

/**
 * The time at which a line was written, which lies in [ms, ms + resolutionMs). Two timestamps can
 * be compared if they belong to one member and have the same `basis`.
 */
export interface LogTimestamp {
  /**
   * The time in milliseconds, counted from the Unix epoch if the timestamp has a date. A missing
   * year defaults to 1972, which is a leap year and so allows February 29.
   */
  readonly ms: number;
  readonly resolutionMs: number;
  /** The UTC offset of the logged time zone. */
  readonly utcOffsetMs: number;
  readonly basis: TimestampCompleteness;
}

/**
 * How complete a timestamp is. It may lack the zone, the year or the date, or be the time since the
 * host booted ("uptime").
 */
export type TimestampCompleteness =
  "instant" | "local" | "localWithoutYear" | "timeOfDay" | "uptime";

/** An event that is logged outside the Raft library, such as a lost connection or a process exit. */
export type ServerLogEvent =
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: "name"; readonly name: string }
  | { readonly kind: "setting"; readonly settings: Partial<LoggedServerSettings> }
  /**
   * The process started. The mode is "began" if the line does not show whether the member has
   * existing data, and "forced" for a restart with --force-new-cluster.
   */
  | {
      readonly kind: "started";
      readonly mode: "new" | "restart" | "forced" | "began";
      readonly clusterId: string | undefined;
    }
  | { readonly kind: "tickAdvance"; readonly skipped: boolean }
  | { readonly kind: "peerActive" | "streamUp"; readonly peer: string }
  /**
   * A connection to a peer failed. `isClosedByPeer` is true if the peer's host closed or refused it,
   * as the kernel does once a process has exited. A broken link causes timeouts instead.
   * `isAttempt` is true if the connection was never established, so the exit may be long past.
   */
  | {
      readonly kind: "peerInactive" | "streamLost" | "peerUnhealthy";
      readonly peer: string;
      readonly isClosedByPeer: boolean;
      readonly isAttempt: boolean;
    }
  /** A peer is too far behind for the leader's log. `isSent` is true once it has the snapshot. */
  | { readonly kind: "snapshot"; readonly peer: string; readonly isSent: boolean }
  /** The line lists one or more members. */
  | { readonly kind: "memberMap"; readonly entries: readonly MemberListEntry[] }
  /** A member was removed from the cluster. `member` is null for the member that logged the line. */
  | { readonly kind: "removed"; readonly member: string | null }
  /** For the `durationMs` before this line, the member waited for its disk or sent no heartbeat. */
  | { readonly kind: "stalled"; readonly durationMs: number; readonly isDisk: boolean }
  | { readonly kind: "alarmDisarmed"; readonly alarm: string }
  | { readonly kind: "stopping" }
  /** The journal marks a reboot of the host. */
  | { readonly kind: "rebooted" }
  /** systemd or the kernel reports that the process has exited or was killed. */
  | { readonly kind: "exitReport" }
  /** An error that terminates the process, as it was logged. */
  | { readonly kind: "panic"; readonly message: string };

/** Two identifiers that a line gives for the same member. */
export type MemberListEntry =
  /** From `added member 4bc7141c11bf71da [http://10.0.0.1:2380] to cluster …`. */
  | { readonly kind: "idAndUrl"; readonly id: MemberId; readonly url: PeerUrl }
  /** From `initial cluster = infra1=http://10.0.0.1:2380,…`. */
  | { readonly kind: "nameAndUrl"; readonly name: MemberName; readonly url: PeerUrl }
  /** From a line that a user has added, such as `infra1: 4bc7141c11bf71da`. */
  | { readonly kind: "idAndName"; readonly id: MemberId; readonly name: MemberName };

/** A name for the member with a hexadecimal ID, as in `--member infra1=4bc7141c11bf71da`. */
export interface MemberAlias {
  readonly id: string;
  readonly name: string;
}

/**
 * Parsing statistics for one input file, including the number of lines of each kind.
 */
export interface FileParseReport {
  readonly file: string;
  readonly lines: number;
  readonly raft: number;
  readonly server: number;
  /** The number of irrelevant lines, including blank ones and those of other programs. */
  readonly noise: number;
  /** The first few Raft lines that match no template. `unknownCount` is their total number. */
  readonly unknown: readonly UnparsedLine[];
  readonly unknownCount: number;
  /** The number of lines whose end is missing, as after a pager. */
  readonly cutLines: number;
  /** The timestamps in the last line at Raft's level, "info", or null if there is no such line. */
  readonly lastInfoTimes: readonly LogTimestamp[] | null;
  /** The same for the first such line. */
  readonly firstInfoTimes: readonly LogTimestamp[] | null;
  /** Warnings about missing, overlong, binary or unordered lines. */
  readonly warnings: readonly string[];
  /** The lines that etcd logged as warnings or errors, in the order of the file. */
  readonly serverWarnings: readonly ServerWarning[];
}

/** A warning or error of etcd, which stands for `count` lines with its message in the same second. */
export interface ServerWarning extends Pick<CommonLogLineFields, "location" | "timestamp"> {
  /** The key of its repetitions: the message without its values, and any serious problem. */
  readonly message: string;
  /** The message as it was logged, with its error and its durations. */
  readonly text: string;
  /** What `timestamp.ms` was before it was aligned with the other lines of its file. */
  readonly unalignedMs?: number | undefined;
  /** The pod, container or host that the line names, or null. */
  readonly origin: string | null;
  readonly pid: number | null;
  /** The ID of the member in whose log the line stands, or null if that is unknown. */
  readonly writer: string | null;
  readonly isAboutPeer: boolean;
  readonly failure: ConnectionFailure | null;
  /** The IDs of the member that wrote the line and of its cluster. Each is null unless it is stated. */
  readonly memberId: string | null;
  readonly clusterId: string | null;
  /** The alarm that the line shows to be raised, such as "NOSPACE", or null. */
  readonly alarm: string | null;
  /** "serious" is a known threat to the data or the service. "error" is any other of zap's errors. */
  readonly severity: "serious" | "error" | "warning";
  readonly count: number;
}

export interface UnparsedLine extends SourceLocation {
  readonly text: string;
}
