/**
 * Defines the timeline, which represents an execution as a sequence of annotated steps. A timeline
 * is built from a trace or from logs, and is the input of the HTML viewer and the text exporters.
 */

import type { TraceStep } from "../schema/documents.ts";
import type { PartialMemberState, ElectionEvent } from "../logs/history/raft-events.ts";

/** An execution of a cluster, with the events, states and messages that reports display. */
export interface ExecutionTimeline {
  readonly members: readonly { readonly name: string; readonly id: string }[];
  /** The election timeout in ticks, or null if it is unknown. */
  readonly electionTick: number | null;
  /** The length of a tick in milliseconds, or null if the timeline was built from logs. */
  readonly tickMs: number | null;
  /** True if followers ignore vote requests during the leader's lease (CheckQuorum). */
  readonly hasLeases: boolean;
  readonly initial: MemberStatesByName;
  readonly steps: readonly TimelineStep[];
  readonly arrows: readonly SequenceDiagramMessage[];
  /**
   * The members that are known to have been elected, as "TERM NAME" strings such as "152 mn-0". The
   * set is used to detect a follower that treats a member as its leader although that member was
   * not elected.
   */
  readonly knownLeaders: ReadonlySet<string>;
  /**
   * The first step and the length of a lasso's cycle, or null if the execution is not a lasso. The
   * timeline contains two iterations of the cycle.
   */
  readonly loop: { readonly from: number; readonly length: number } | null;
}

/** Member states by name, in the order of the timeline's members. */
export type MemberStatesByName = ReadonlyMap<string, PartialMemberState>;

/** A step that one member takes, with the state of all members before and after it. */
export interface TimelineStep {
  readonly index: number;
  readonly member: string;
  /**
   * The highest tick count of any member after this step. It is always 0 in a timeline that was
   * built from logs.
   */
  readonly tick: number;
  /**
   * Milliseconds since the start of a trace, or the skew-corrected timestamp of a log line. It
   * never decreases from one step to the next, and is null if there is no timestamp.
   */
  readonly timeMs: number | null;
  readonly events: readonly TimelineEvent[];
  /** A one-sentence description of the step. */
  readonly description: string;
  readonly lines: readonly TimelineLogLine[];
  readonly before: MemberStatesByName;
  readonly after: MemberStatesByName;
  /** The underlying trace step, or null if the timeline was built from logs. */
  readonly traceStep: TraceStep | null;
}

/** A log line. Its `location` is null if the model printed it. */
export interface TimelineLogLine {
  readonly text: string;
  readonly location: LogLineLocation | null;
}

/** The position of a line in a log file. */
export interface LogLineLocation {
  readonly file: string;
  readonly line: number;
  /** The line's own timestamp, not corrected for clock skew. */
  readonly timestamp: string | null;
}

/** A message in the sequence diagram. */
export interface SequenceDiagramMessage {
  readonly from: string;
  readonly to: string;
  readonly type: string;
  /** The message's term, or 0 if it is unknown or the message has none. */
  readonly term: number;
  readonly reject: boolean;
  /** The index of the sending step, or -1 if the message is in flight in the initial state. */
  readonly sendStep: number;
  /** True if no log line records the send, so that `sendStep` is an estimate. */
  readonly isSendInferred: boolean;
  /** The index of the step that delivers or loses the message, or null if it remains in flight. */
  readonly endStep: number | null;
  readonly outcome: "delivered" | "ignored" | "lost" | "dropped" | "inFlight";
  /** True for a heartbeat, append or response that does not affect the election. */
  readonly isRoutine: boolean;
}

/** An event that is relevant to leader election. */
export type TimelineEvent =
  | ElectionEvent
  | ({ readonly member: string } & (
      | { readonly kind: "panicked"; readonly text: string }
      | { readonly kind: "restarted"; readonly advance: number }
      | { readonly kind: "crash" | "peersConnect" | "pause" | "resume" }
      /**
       * A link failure or recovery. `to` is the peer at the other end of the link, or null if all
       * of the member's links are affected.
       */
      | { readonly kind: "cut" | "heal"; readonly to: string | null }
      /** Marks the violating step of a counterexample. */
      | { readonly kind: "violated"; readonly property: string }
      /**
       * A step in the processing of a client read. `text` is a verb phrase that follows the
       * member's name.
       */
      | { readonly kind: "read"; readonly text: string }
      /** The start of a process in a log. `text` is a verb phrase, as for "read". */
      | { readonly kind: "starts"; readonly text: string }
    ));

export type TimelineEventKind = TimelineEvent["kind"];
