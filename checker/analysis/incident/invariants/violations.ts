/**
 * Defines the invariants that `validate` checks on log lines, and formats a violation. Its message says
 * what the lines show, and then states the invariant: "a and b both became leader at term 5. At most
 * one leader is elected in a given term (Raft §5.2)."
 */

import type { LogEndFact, LoggedLine, TermFact } from "./logged-facts.ts";

export interface LogViolation {
  readonly message: string;
  readonly check: ServerLogInvariantName;
  /** The lines that prove it, each with the member that it is about if that is not its writer. */
  readonly lines: readonly (LoggedLine & Partial<TermFact>)[];
}

/** Returns the name of the member with an ID. */
export type NameOf = (id: string) => string;

type ServerLogInvariantName = keyof typeof serverLogInvariantDescriptions;

/** A one-sentence description of each invariant, for use in reports. */
const serverLogInvariantDescriptions = {
  ElectionSafety: "At most one leader is elected in a given term (Raft §5.2).",
  VoteOncePerTerm: "A member votes for at most one candidate in a term (Raft §5.2).",
  TermMonotonic: "A member's term never decreases, even across a restart (Raft §5.1).",
  CommitMonotonic: "A member's commit index never decreases (Raft §5.3).",
  VoteForStaleLog:
    "A member never votes for a candidate whose log is less up to date than its own (Raft §5.4.1).",
  LeaderCompleteness:
    "A leader's log contains every entry that was committed in an earlier term (Raft §5.4).",
  LogMatching: "Only the leader of a term creates entries of that term (Raft §5.3).",
  ReceivedWasSent: "Every vote and every vote request that a member receives was sent.",
  LogLost: "A member's log contains every entry that it has acknowledged (Raft §5.3).",
};

export const logInvariantNames = Object.keys(serverLogInvariantDescriptions);

/** @param message - What the lines show, without a final period. */
export const createViolation = (
  check: ServerLogInvariantName,
  message: string,
  ...lines: readonly LoggedLine[]
): LogViolation => ({
  check,
  lines,
  message: `${message}. ${serverLogInvariantDescriptions[check]}`,
});

/** Formats the last entry of a log as Raft does. */
export const formatEntry = ({ logTerm, index }: LogEndFact): string =>
  `[logterm: ${logTerm}, index: ${index}]`;
