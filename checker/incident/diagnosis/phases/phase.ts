/**
 * Defines the phases of an outage's story.
 *
 * An outage can have hundreds of lines that repeat a few patterns. A *phase* gathers the lines of one
 * pattern and one member, so that the report can tell it in a sentence:
 *
 *     While cut off, c raised its term.                    cutOff
 *     c's replies deposed 4 leaders.                       deposals, 3 turns
 *     c lost 5 elections because of its stale log.         lostElections, 5 turns
 *     a timed out and won term 12.                         elected
 *
 * A *turn* is one time that a rule of etcd delayed the recovery. Phases may overlap.
 */

import type { ProlongingRule } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import type { MemberDowntime } from "#checker/incident/diagnosis/lifecycle.ts";

/** A voter's answer to a request for a vote or a pre-vote, including the decision to ignore it. */
export type Vote = Extract<LoggedElectionEvent, { candidate: string }>;

/** What one member did, or what happened to it. Members are identified by ID. */
export type Phase = PhaseBase & Readonly<AbsencePhase | StepDownPhase | CandidatePhase>;

interface PhaseBase {
  readonly member: string;
  readonly lines: readonly HistoryEvent[];
  /** The rules of etcd that the lines show at work. */
  readonly rules?: readonly ProlongingRule[];
  /** How often those rules delayed the recovery. From two turns on, the phase is a loop. */
  readonly turns?: number;
}

type AbsencePhase =
  | { kind: "exit"; downtime: MemberDowntime }
  /** The member has no log, and a peer lost its connection to it. */
  | { kind: "disconnected" }
  /** The member raised its term while it was cut off, and may then have restarted. */
  | { kind: "cutOff"; downtime: MemberDowntime | undefined };

type StepDownPhase =
  | { kind: "lostQuorum" }
  /** The member's higher term deposed leaders. */
  | {
      kind: "deposals";
      leaders: readonly string[];
      /** The type of the deposing messages. If no line shows them, `member` is the first of `leaders`. */
      type: string | undefined;
      /** How many of the deposed leaders mistook the member for their successor. */
      mistakes: number;
    };

type CandidatePhase =
  /** A restart advanced the member's timer, so that it campaigned early (see rejoin.ts). */
  | { kind: "earlyCampaign"; beganOutage: boolean }
  /** Voters that still had a leader ignored its requests. */
  | { kind: "ignored"; votes: readonly Vote[] }
  /** Its requests arrived after its campaigns were over. */
  | { kind: "lateRequests"; votes: readonly Vote[] }
  /** So many voters found its log stale that it could not win. */
  | { kind: "lostElections"; votes: readonly Vote[] }
  /** Any other rejections. With `hadVoted`, the voters had already voted in that term. */
  | { kind: "rejected"; votes: readonly Vote[]; hadVoted: boolean }
  /** It campaigned in vain. `isAnswered` is null if its log may lack the answers. */
  | { kind: "campaigns"; isPreVote: boolean; lacksLines: boolean; isAnswered: boolean | null }
  /** `round` counts the campaigns of the outage, if it won the last and the logs show them all. */
  | { kind: "elected"; term: number; hasTimedOut: boolean; round: number | null };

export const isLoop = ({ turns = 0 }: Phase): boolean => turns >= 2;
