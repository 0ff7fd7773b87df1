/** The contents of etcd's logs, member by member: the input of checks, explanations and `validate`. */

import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import type { ConfiguredServer } from "../hashicorp/lines.ts";
import type { Product } from "../products.ts";

/** Everything that was read. The lines of two members are not ordered; `causal-order.ts` estimates their order. */
export interface History {
  /** The program that wrote the logs. */
  readonly product: Product;
  /** By name. Only members that have lines; others are in `absent`. */
  readonly members: readonly MemberHistory[];
  /** Ids that lines name (peers, candidates, leaders) but that have no lines. */
  readonly absent: readonly MemberWithoutLog[];
  /** Members or programs whose logs were given too, but which belong to other clusters. */
  readonly ofOtherClusters?: readonly string[];
  /** The number of voters, from newRaft, a configuration or vote requests; null: unknown. */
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

/** null: no line has it. */
export interface LoggedSettings {
  readonly heartbeatMs: number | null;
  readonly electionMs: number | null;
  readonly preVote: boolean | null;
  readonly tickAdvance: boolean | null;
}

/** One run of the program. */
export interface ProcessLifetime {
  /** From 0 on; the `process` of a line refers to it. */
  readonly number: number;
  /** Where the log gives it: journald's `etcd[846]`. */
  readonly pid: number | null;
  /** The first kept line of this process. */
  readonly first: SourceLocation;
  /** Does the log show its start? If not, its state before the first line is unknown. */
  readonly begins: boolean;
  /** How it ended, if the log shows it. */
  readonly end: "signal" | "panic" | "reboot" | "memory" | null;
}

export interface SourceLocation {
  /** As the user gave it; "-" is standard input. */
  readonly file: string;
  /** From 1. */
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
  /** Since 1970, if the basis has a date. An unknown year counts as 1972, which is a leap year. */
  readonly ms: number;
  readonly resolutionMs: number;
  /** The zone in which the line has it: so far ahead of UTC. */
  readonly aheadMs: number;
  readonly basis: TimestampBasis;
}

/** What the timestamp leaves open: nothing, the zone, also the year, or also the date. */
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
  /** `error`: the reason in the line, in the words of Go's network library. */
  | { readonly kind: "peerInactive"; readonly peer: string; readonly error: string | null }
  | { readonly kind: "streamLost"; readonly peer: string; readonly error: string | null }
  | { readonly kind: "peerUnhealthy"; readonly peer: string; readonly error: string | null }
  /** A leader of hashicorp/raft has had no answer from a follower for `silenceMs`. */
  | { readonly kind: "heartbeatUnanswered"; readonly peer: string; readonly silenceMs: number }
  /** To a peer that takes nothing any more. */
  | { readonly kind: "messageDropped"; readonly peer: string }
  /** `from`: the address of whoever connected. */
  | { readonly kind: "connectionRejected"; readonly from: string; readonly error: string }
  | { readonly kind: "diskSlow"; readonly tookMs: number | null }
  /** `isOwn`: the member's own work, unlike a read that waits for the leader. */
  | { readonly kind: "applySlow"; readonly tookMs: number | null; readonly isOwn: boolean }
  | { readonly kind: "heartbeatLate"; readonly byMs: number | null; readonly to: string | null }
  | { readonly kind: "overloaded" }
  /** It does what only leaders do. */
  | { readonly kind: "leading" }
  /** A line that shows only that its writer runs. */
  | { readonly kind: "running" }
  /** Any other error, in etcd's words. */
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
  /** It knows a leader, and reads with a quorum. */
  | { readonly kind: "healthy" }
  | { readonly kind: "stopping" }
  /** Of Consul, Nomad and Vault: it waits for more servers, or for its keys. */
  | { readonly kind: "notBootstrapped" | "sealed" | "unsealed" }
  /** A Vault leader has taken the HA lock. Until then it serves no requests. */
  | { readonly kind: "active" }
  /** The servers that hashicorp/raft knows at its start, and its own address; null: unknown. */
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
  /** The host's kernel killed it, as memory had run out. */
  | { readonly kind: "outOfMemory" }
  /** `member`: whom it is about, if not the member that wrote it. */
  | {
      readonly kind: "failure";
      readonly of: FatalErrorKind;
      readonly why: string;
      readonly member: string | null;
    }
  /** The process ends with it. */
  | { readonly kind: "panic"; readonly of: FatalErrorKind; readonly why: string };

/**
 * `logLost`: entries or a data directory are gone that others know of. `replaced`: peers know its address
 * under another id. `unknownPeer`: it calls, and is no member. `changeRefused`: no member is added or removed,
 * as others are down. `stopped`: the process ends for a reason outside its code. `crash`: in its own code.
 * `exited`: a supervisor reports the exit without its reason.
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

/** What became of a source's lines; every line is counted once. */
export interface FileParseReport {
  readonly file: string;
  readonly lines: number;
  readonly raft: number;
  readonly server: number;
  /** Lines about other things, with empty ones and those of other programs. */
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
  /** What a reader should know: truncated, binary, unordered or broken lines, and gaps. */
  readonly warnings: readonly string[];
}

export interface UnparsedLine extends SourceLocation {
  readonly text: string;
  readonly why: string;
}
