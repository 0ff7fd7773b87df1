/** The contents of etcd's logs, member by member: the input of checks, explanations and `validate`. */

import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import type { ConfiguredServer } from "../hashicorp/lines.ts";
import type { Product } from "../products.ts";

/** Everything that was read. The lines of two members are not ordered; `causal-order.ts` estimates their order. */
export interface History {
  /** The program that wrote the logs. */
  readonly product: Product;
  /** The members that have log lines, sorted by name. The others are in `absent`. */
  readonly members: readonly MemberHistory[];
  /** Ids that lines name (peers, candidates, leaders) but that have no lines. */
  readonly absent: readonly MemberWithoutLog[];
  /** Members or programs whose logs were given too, but which belong to other clusters. */
  readonly ofOtherClusters?: readonly string[];
  /** The number of voters, or null if the logs do not show it. */
  readonly clusterSize: number | null;
  readonly sources: readonly FileParseReport[];
}

export interface MemberHistory {
  /** From the log, `--member` or the file's name; otherwise the id. */
  readonly name: string;
  /** Hexadecimal, lower case, not padded, as raft prints it; the name, if no line has the id. */
  readonly id: string;
  /** etcd's version if the log has it, such as "3.1.4"; otherwise a range, such as "3.1-3.2". */
  readonly version: string | null;
  /** Whether the version comes from a line or from the wording. */
  readonly versionFrom: "line" | "wording" | "option" | null;
  readonly settings: LoggedSettings;
  /** Ascending. The first process may have started before the log. */
  readonly processes: readonly ProcessLifetime[];
  /** Lines of raft and raft.node, in the member's own order. */
  readonly raft: readonly RaftLine[];
  /** Other relevant lines, in the member's own order. */
  readonly server: readonly ServerLine[];
}

export interface MemberWithoutLog {
  readonly name: string | null;
  readonly id: string;
}

/** A member's settings. Each is null unless the log states it. */
export interface LoggedSettings {
  readonly heartbeatMs: number | null;
  readonly electionMs: number | null;
  readonly preVote: boolean | null;
  readonly tickAdvance: boolean | null;
}

/** One run of the program. */
export interface ProcessLifetime {
  /** The zero-based number that a line's `process` refers to. */
  readonly number: number;
  /** The process id if the log has it, as in journald's `etcd[846]`. */
  readonly pid: number | null;
  /** The first kept line of this process. */
  readonly first: SourceLocation;
  /** Whether the log includes the start. If not, the initial state is unknown. */
  readonly begins: boolean;
  /** How it ended, if the log shows it. */
  readonly end: "signal" | "panic" | "reboot" | "memory" | null;
}

export interface SourceLocation {
  /** The path as given, or "-" for standard input. */
  readonly file: string;
  /** The one-based line number. */
  readonly line: number;
}

/** The fields of every kept line. */
export interface HistoryLine {
  readonly place: SourceLocation;
  readonly timestamp: Timestamp | null;
  /** The number of the member's process that wrote it. */
  readonly process: number;
  /** Its position among all kept lines of the member, of raft and server together. */
  readonly order: number;
  /** True if the member did not write this line: it was deduced from its silence and another log. */
  readonly inferred?: boolean;
  /** The message alone, without the logger's prefix. */
  readonly text: string;
}

export interface RaftLine extends HistoryLine {
  readonly source: "raft";
  readonly parsed: ParsedRaftLine;
}

export interface ServerLine extends HistoryLine {
  readonly source: "server";
  readonly event: ServerEvent;
}

/**
 * When a line was written: within [ms, ms + resolutionMs). Two timestamps can be compared if they belong to one
 * member and have the same `basis`.
 */
export interface Timestamp {
  /** Unix milliseconds, if there is a date. A missing year is taken as 1972, a leap year. */
  readonly ms: number;
  readonly resolutionMs: number;
  /** The UTC offset of the logged time zone. */
  readonly aheadMs: number;
  readonly basis: TimestampBasis;
}

/** How complete a timestamp is. It may lack the zone, the year or the date. */
export type TimestampBasis = "instant" | "local" | "localWithoutYear" | "timeOfDay" | "uptime";

/** Lines outside raft about peers, disk, heartbeats, or the process itself. */
export type ServerEvent =
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: "name"; readonly name: string }
  | { readonly kind: "setting"; readonly settings: Partial<LoggedSettings> }
  /** "began": a line that is printed only at the start of the program. */
  | { readonly kind: "started"; readonly how: "new" | "restart" | "forced" | "began" }
  | { readonly kind: "tickAdvance"; readonly ticks: number | null; readonly skipped: boolean }
  | {
      readonly kind: "peerActive" | "peerRemoved" | "streamUp" | "clockDrift";
      readonly peer: string;
    }
  /** `error` is the message of Go's network library. */
  | { readonly kind: "peerInactive"; readonly peer: string; readonly error: string | null }
  | { readonly kind: "streamLost"; readonly peer: string; readonly error: string | null }
  | { readonly kind: "peerUnhealthy"; readonly peer: string; readonly error: string | null }
  /** A leader of hashicorp/raft has had no answer from a follower for `silenceMs`. */
  | { readonly kind: "heartbeatUnanswered"; readonly peer: string; readonly silenceMs: number }
  /** A message was dropped because the peer is not accepting any. */
  | { readonly kind: "messageDropped"; readonly peer: string }
  /** `from`: the address of whoever connected. */
  | { readonly kind: "connectionRejected"; readonly from: string; readonly error: string }
  | { readonly kind: "diskSlow"; readonly tookMs: number | null }
  /** `isOwn` distinguishes local work from a read that waits for the leader. */
  | { readonly kind: "applySlow"; readonly tookMs: number | null; readonly isOwn: boolean }
  | { readonly kind: "heartbeatLate"; readonly byMs: number | null; readonly to: string | null }
  | { readonly kind: "overloaded" }
  /** The member did something that only a leader does. */
  | { readonly kind: "leading" }
  /** A line that shows only that its writer runs. */
  | { readonly kind: "running" }
  /** Any other error, quoted from the log. */
  | { readonly kind: "unclassifiedError"; readonly message: string }
  /** A request failed as it does without a leader. */
  | { readonly kind: "requestFailed" }
  /** The ids of both clusters, if the line has them. */
  | {
      readonly kind: "clusterIdMismatch";
      readonly peer: string | null;
      readonly theirs: string | null;
      readonly ours: string | null;
    }
  /** Names of ids, peer URLs of ids, and names of peer URLs. Together they give an id its name. */
  | { readonly kind: "memberMap"; readonly names: readonly MemberAlias[] }
  | { readonly kind: "transferStarted"; readonly from: string; readonly to: string | null }
  | { readonly kind: "transferFinished"; readonly from: string; readonly to: string | null }
  | { readonly kind: "transferFailed" }
  /** The member has a leader and can serve quorum reads. */
  | { readonly kind: "healthy" }
  | { readonly kind: "stopping" }
  /** A Consul, Nomad or Vault server is waiting for peers or for its unseal keys. */
  | { readonly kind: "notBootstrapped" | "sealed" | "unsealed" }
  /** Derived from all logs: what to add to the writer's timestamps to put them on the common clock. */
  | { readonly kind: "clockOffset"; readonly offsetMs: number }
  /** A Vault leader has taken the HA lock. Until then it serves no requests. */
  | { readonly kind: "active" }
  /** The configuration and the local address with which hashicorp/raft started. */
  | {
      readonly kind: "configured";
      /** The log index of the configuration entry. */
      readonly index: number;
      /** `raftId` is the ID as logged; `id` is the member that it was resolved to. */
      readonly servers: readonly (ConfiguredServer & { readonly raftId: string })[];
      readonly own: string | null;
    }
  /** The journal's mark between two boots of the host. */
  | { readonly kind: "rebooted" }
  /** The kernel's OOM killer terminated the process. */
  | { readonly kind: "outOfMemory" }
  /** `member` is the affected member, if that is not the writer. */
  | {
      readonly kind: "failure";
      readonly of: FatalErrorKind;
      readonly why: string;
      readonly member: string | null;
    }
  /** An error that terminates the process. */
  | { readonly kind: "panic"; readonly of: FatalErrorKind; readonly why: string };

/**
 * The class of a fatal error. The less obvious ones are:
 *
 * - `logLost`: entries or a data directory that peers know of are missing.
 * - `replaced`: peers know the member's address under another id.
 * - `unknownPeer`: the caller is not a member.
 * - `changeRefused`: a membership change was rejected because members are down.
 * - `stopped` and `crash`: the process ended for an external or an internal reason.
 * - `exited`: a supervisor reported an exit without a reason.
 */
export type FatalErrorKind =
  | "corrupt"
  | "exited"
  | "hashMismatch"
  | "diskFull"
  | "loopbackAddress"
  | "peersUnavailable"
  | "logLost"
  | "removed"
  | "replaced"
  | "unknownPeer"
  | "changeRefused"
  | "initialCluster"
  | "noSpace"
  | "stopped"
  | "crash";

export interface MemberAlias {
  readonly id: string;
  readonly name: string;
}

/** Parsing statistics for one source. Every line is counted once. */
export interface FileParseReport {
  readonly file: string;
  readonly lines: number;
  readonly raft: number;
  readonly server: number;
  /** The number of irrelevant lines, including blank ones and those of other programs. */
  readonly noise: number;
  /** Lines about raft that no template matches: the first few, and how many there are. */
  readonly unknown: readonly UnparsedLine[];
  readonly unknownCount: number;
  /** How many lines were cut off at a terminal's width. */
  readonly truncatedLines: number;
  /** True if reading stopped early, or old lines were dropped to bound memory. */
  readonly isPartial: boolean;
  /** The formats found, with how often: "journald", "capnslog", "zap", "raft logger"… */
  readonly formats: Readonly<Record<string, number>>;
  /** Warnings about truncated, binary, unordered or wrapped lines, and gaps. */
  readonly warnings: readonly string[];
}

export interface UnparsedLine extends SourceLocation {
  readonly text: string;
  readonly why: string;
}
