/**
 * Defines the result of parsing a cluster's logs, which is the input of `quorate incident` and `quorate
 * validate`. A {@link LogHistory} has a {@link MemberHistory} for each member. That has two lists of
 * lines: those of the Raft library, such as "a1 became leader at term 7", and those of the etcd server
 * around it, such as "peer b2 became active".
 */

import type { SourceLocation } from "#traces/files/location.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberId, EtcdMemberName, PeerUrl } from "./identifiers.ts";

/**
 * The parsed logs. Lines of different members are not ordered relative to each other;
 * `causal-order.ts` merges them into one sequence.
 */
export interface LogHistory {
  /** The members that have log lines, sorted by name. The others are in `absent`. */
  readonly members: readonly MemberHistory[];
  /** The members that other logs mention, but whose own logs were not given. */
  readonly absent: readonly MemberWithoutLog[];
  /** The number of voters, or null if the logs do not show it. */
  readonly clusterSize: number | null;
  /** If there is one, `members` have only the lines before it. */
  readonly reset: Reset | null;
  readonly sources: readonly FileParseReport[];
  readonly skipped: readonly SkippedFile[];
  /** The server's lines whose writer is unknown, because their file has several. No member has them. */
  readonly unattributed: readonly UnattributedLine[];
}

export type UnattributedLine = Pick<ServerLogLine, "location" | "timestamp" | "text" | "event">;

/** A start with which a member has left the history of its cluster. See parse/reset.ts. */
export interface Reset {
  /**
   * With "seemsEmptied", only the log and the clock of another host show that the member ran before.
   * With "otherCluster", two lines state different cluster IDs. With "otherVoters", only the members differ.
   */
  readonly kind:
    "forced" | "restored" | "emptied" | "seemsEmptied" | "otherCluster" | "otherVoters";
  readonly member: EtcdMemberName;
  readonly version: string | null;
  readonly line: LogLine;
  /** The line that it contradicts, if it shows no reset by itself. */
  readonly earlier?: LogLine;
}

/** A file in which no line of etcd was found. */
export interface SkippedFile {
  readonly file: string;
  readonly reason: string;
  /** Whether an error has stopped the reading. */
  readonly isDamaged: boolean;
  /** Whether it is damaged, or named like a log. It may then hide an outage. */
  readonly mayBeLog: boolean;
}

export interface MemberHistory {
  /** The member's name, taken from the log, `--member` or the file name. It defaults to the ID. */
  readonly name: string;
  /** The ID as the Raft library prints it, or the name if no line contains the ID. */
  readonly id: string;
  /**
   * The exact etcd version, such as "3.1.4", if the log states it. Otherwise, a range such as
   * "3.1-3.2", or null if the version is unknown. Like `settings`, it is the latest that the
   * lines show: `processOf` gives those of another time.
   */
  readonly version: string | null;
  /** The source of `version`: a log line that states it, or the wording of the log lines. */
  readonly versionFrom: "line" | "wording" | null;
  readonly settings: LoggedServerSettings;
  /** The events in its files that name no writer. They count if its own lines state no value. */
  readonly sharedEvents?: readonly ServerLogEvent[];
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

export type LogLine = RaftLogLine | ServerLogLine;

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
   */
  | {
      readonly kind: "peerInactive" | "streamLost" | "peerUnhealthy";
      readonly peer: string;
      readonly isClosedByPeer: boolean;
      /** Such as "no route to host", without the addresses that precede it. */
      readonly error?: string | undefined;
    }
  /** The line lists one or more members. */
  | { readonly kind: "memberMap"; readonly entries: readonly MemberListEntry[] }
  /** A member was removed from the cluster. `member` is null for the member that logged the line. */
  | { readonly kind: "removed"; readonly member: string | null }
  /** For the `durationMs` before this line, the member waited for its disk or sent no heartbeat. */
  | { readonly kind: "stalled"; readonly durationMs: number; readonly isDisk: boolean }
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
  | { readonly kind: "nameAndUrl"; readonly name: EtcdMemberName; readonly url: PeerUrl }
  /** From a line that a user has added, such as `infra1: 4bc7141c11bf71da`. */
  | { readonly kind: "idAndName"; readonly id: MemberId; readonly name: EtcdMemberName };

/** A name for the member with a hexadecimal ID, as in `--member infra1=4bc7141c11bf71da`. */
export interface MemberAlias {
  readonly id: string;
  readonly name: string;
}

/** What the reading of one input file has shown. */
export interface FileParseReport {
  readonly file: string;
  readonly lines: number;
  readonly raft: number;
  /** The number of Raft lines that match no template, and the line number of the first. */
  readonly unknownCount: number;
  readonly firstUnknownLine: number | null;
  /** The lines between the first and the last that could be read only in part, up to {@link maxCutLines}. */
  readonly cutLines: readonly CutLine[];
  /** The number of lines that were parsed, but not kept, because the logs are too long. */
  readonly droppedLines: number;
  /** Whether any line has the level "info", at which Raft logs its elections. */
  readonly hasInfoLevel: boolean;
  /** Warnings about unread, dropped, overlong or binary lines. */
  readonly warnings: readonly string[];
  /** The first line about each problem, even after a reset. */
  readonly problems: readonly LoggedProblem[];
}

export interface CutLine {
  readonly line: number;
  /** The ID with which its Raft message begins, if that is left of it. */
  readonly writer: string | null;
  /** Those that are left of it. */
  readonly timestamps: readonly LogTimestamp[];
}

/** A file with this many cut lines counts as cut throughout, as it is after a pager. */
export const maxCutLines = 1000;

/** An error that ended a process, or a warning of a threat to the data or the service. */
export interface LoggedProblem extends Pick<CommonLogLineFields, "location" | "text"> {
  readonly kind: "exit" | "warning";
}
