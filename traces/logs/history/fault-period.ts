/** Types for the periods in which a member was down, paused or unreachable. */

import type { NetworkError } from "../network-errors.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { TimeInterval } from "./intervals.ts";

/**
 * Why a member was down. `killed`: it exited without logging a shutdown. `restarted`: its log shows
 * a restart, but not how the previous process ended. `refused`: only its peers' errors show that it
 * was down.
 */
export type MemberDownReason =
  | "stopped"
  | "killed"
  | "rebooted"
  | "outOfMemory"
  | "crashed"
  | "removed"
  | "sealed"
  | "restarted"
  | "refused";

export type MemberFaultState =
  | {
      readonly state: "down";
      readonly reason: MemberDownReason;
      /** The last line of an orderly shutdown. Until then the member was stopping. */
      readonly exitMs?: number;
      /** Set if nobody noticed the exit, which happened between this time and `startMs`. */
      readonly earliestStartMs?: number;
    }
  | {
      readonly state: "paused";
      readonly reason: "disk" | "load" | "silent";
      readonly durationMs: number | null;
    }
  | { readonly state: "partitioned" }
  /** Peers could not reach it. It may have been down, paused or partitioned. */
  | { readonly state: "unknown"; readonly reporters: readonly string[] };

/** A period in which a member did not take part in the cluster. */
export type MemberFaultPeriod = TimeInterval &
  MemberFaultState & {
    readonly member: string;
    readonly certainty: DiagnosisCertainty;
    /** True if the period ends because the member was removed, not because it recovered. */
    readonly endsWithRemoval?: true;
    readonly evidence: readonly HistoryEvent[];
    /** The most specific error of the connections that failed during the period. */
    readonly error?: NetworkError | null;
  };

/**
 * `confirmed`: a line states it, or the member's own log and a peer's agree. `likely`: it is the
 * usual explanation and no line contradicts it. `unknown`: several explanations fit.
 */
export type DiagnosisCertainty = "confirmed" | "likely" | "unknown";
