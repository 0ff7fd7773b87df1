/** Types for the periods in which a member was down, paused or unreachable. */

import type { LoggedNetworkError } from "../network-errors.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { TimeInterval } from "./intervals.ts";

/**
 * The reason why a member was down. `killed` means that it exited without logging a shutdown.
 * `restarted` means that its log shows a restart, but not how the previous process ended. `refused`
 * means that the only evidence is its peers' connection errors.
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

export type MemberFaultStateFromLogs =
  | {
      readonly state: "down";
      readonly reason: MemberDownReason;
      /** The time of the last line of a graceful shutdown. Until then, the member was stopping. */
      readonly exitMs?: number;
      /**
       * The earliest possible time of the exit. It is set only if no peer detected the exit, in
       * which case the exit happened between this time and `startMs`.
       */
      readonly earliestStartMs?: number;
    }
  | {
      readonly state: "paused";
      readonly reason: "disk" | "load" | "silent";
      readonly durationMs: number | null;
    }
  | { readonly state: "partitioned" }
  /** Peers could not reach the member. It may have been down, paused or partitioned. */
  | { readonly state: "unknown"; readonly reporters: readonly string[] };

/** A period in which a member did not take part in the cluster. */
export type MemberFaultPeriod = TimeInterval &
  MemberFaultStateFromLogs & {
    readonly member: string;
    readonly certainty: DiagnosisCertainty;
    /** True if the period ends because the member was removed, not because it recovered. */
    readonly endsWithRemoval?: true;
    readonly evidence: readonly HistoryEvent[];
    /** The most specific connection error that was logged during the period. */
    readonly error?: LoggedNetworkError | null;
  };

/**
 * The strength of the evidence for a fault or cause. It is `confirmed` if a log line states it, or
 * if the logs of the member and of a peer both show it. It is `likely` if it is the usual
 * explanation and no line contradicts it, and `unknown` if several explanations fit.
 */
export type DiagnosisCertainty = "confirmed" | "likely" | "unknown";
