/**
 * Defines the cause of an outage. A cause has two parts: its `sign` is what the lines show, and its
 * `kind` is what we conclude. For example, the sign "timeout" is this line of a follower:
 *
 *     b is starting a new election at term 2
 *
 * If the logs rule out that the leader was deposed, the kind is "leaderSilent". If not, it is
 * "unknown", and the report can still say what b saw. Members are identified by ID.
 */

import type { FailedStart } from "#checker/incident/diagnosis/failures.ts";
import type { ProcessExitKind } from "#checker/incident/diagnosis/lifecycle.ts";
import type { BrokenLink } from "#checker/incident/diagnosis/broken-links.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { CitedDifference } from "./settings-differences.ts";

/** The signs that too few members ran. The kind is "fatalError" if some then failed to start. */
type QuorumSign =
  /** Members exited with errors, and no earlier leader is known. */
  | { kind: "fatalError"; sign: "crashes" }
  /** The voters in `added` have never connected. The other members of the cause are down. */
  | { kind: "quorumDown" | "fatalError"; sign: "exits"; added: readonly string[] }
  /** Members without a log closed their connections. `voters` is the size of the cluster. */
  | { kind: "quorumDown" | "fatalError"; sign: "disconnections"; voters: number }
  /** A member reports errors on its connections to too many peers. */
  | { kind: "peersUnreachable"; sign: "brokenLinks" }
  /** The only member that shows the outage was down itself. It may have been the leader. */
  | { kind: "leaderDown" | "unknown"; sign: "observerExit"; exit: ProcessExitKind };

/** The signs of what became of the leader. */
type LeaderSign =
  /** It asked `target` to take over, perhaps as a part of its own shutdown. */
  | { kind: "transfer"; sign: "transfer"; target: string; hasWon: boolean; wasStopped: boolean }
  /** It did so, but nobody led for longer than a failed transfer explains. */
  | { kind: "unknown"; sign: "failedTransfer"; target: string }
  /** It reports a stall. If it kept its term, it may report another right afterwards. */
  | {
      kind: "leaderStalled";
      sign: "stall";
      durationMs: number;
      hasKeptTerm: boolean;
      hasRecurred: boolean;
    }
  /** The members of the cause deposed it, by raising the term from `term` to `newTerm`. */
  | {
      kind: "higherTerm";
      sign: "higherTerm";
      term: number;
      newTerm: number;
      hasRejoined: boolean;
      hasStaleLog: boolean;
    }
  /** It stepped down, for a reason whose lines are missing, or on hearing of its successor. */
  | { kind: "unknown"; sign: "laterTerm" | "successor"; newTerm: number }
  | { kind: "leaderDown"; sign: "leaderExit"; exit: ProcessExitKind }
  /** It stepped down for lack of a quorum (CheckQuorum). */
  | { kind: "leaderLostQuorum"; sign: "stepDown" }
  /** A follower heard nothing from it. */
  | { kind: "leaderSilent" | "unknown"; sign: "timeout" }
  /** A follower heard nothing from it, although its own log shows that it ran. */
  | { kind: "leaderSilent" | "unknown"; sign: "unheardLeader" }
  /** Its log is missing, and a peer saw its connection close. */
  | { kind: "leaderSilent"; sign: "closedConnection" };

/** Nothing shows why the leader was lost or, with "noKnownLeader", even who it was. */
type NoSign = { kind: "unknown"; sign: "none" | "noKnownLeader" };

/** Why an outage began. */
export type Cause = Readonly<QuorumSign | LeaderSign | NoSign> & {
  /** The members that went down, fell silent, gave up the leadership, or had the higher term. */
  readonly members: readonly string[];
  /** The lines that show the sign. */
  readonly lines: readonly HistoryEvent[];
} & CauseDetails;

/** What find-cause.ts adds to a sign. Each is absent if it does not apply. */
interface CauseDetails {
  /** The members that went down earlier, if the quorum would have survived with them. */
  readonly alreadyDown?: readonly string[];
  /** The errors with which members of the cause failed to start again. */
  readonly failedStarts?: readonly FailedStart[];
  /** The links that kept a member from a quorum. */
  readonly links?: readonly BrokenLink[];
  /** The differences between the members' settings that explain the outage. */
  readonly differences?: readonly CitedDifference[];
}
