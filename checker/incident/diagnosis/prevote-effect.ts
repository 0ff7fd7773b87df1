/**
 * Decides what PreVote would have done about an outage. Sometimes the logs settle that: if two of three
 * members were down, no kind of election could have helped. Otherwise the checks of the model decide.
 */

import { quorumSize } from "#model/raft/quorum.ts";
import { livelocks, recovers, type OutageCheck } from "./checks.ts";
import {
  countRunning,
  isFaster,
  isPrevented,
  passesHarderChecks,
  type OutageStart,
  type Row,
} from "./remedy-checks.ts";

export type PreVoteEffect = SettledEffect | CheckedEffect | UncheckedEffect;

/** What follows from the logs alone. */
export type SettledEffect =
  | NoElectionWait
  | "alreadyOn"
  /** The cluster needed an election, and the first one succeeded. */
  | "oneElection";

/** The outage was not a wait for an election, so no remedy of the model applies. */
type NoElectionWait =
  /** Too few members were running. */
  | "noQuorum"
  /** The members could not reach each other. */
  | "noContact"
  /** The leader handed over, which skips the pre-vote. */
  | "transfer";

/** What follows from the checks that begin in the state of the outage. */
type CheckedEffect =
  /** The cluster can livelock without PreVote, and cannot with it. */
  | "fixes"
  /** If PreVote is on before the fault, there is no election at all. */
  | "prevents"
  /** It would be one of those two, but PreVote has not passed every harder condition. */
  | "unconfirmed"
  /** The cluster can livelock even with PreVote. */
  | "livelocks"
  /** The cluster recovers with PreVote, and clearly sooner. */
  | "shortens"
  /** It recovers with and without PreVote, and not clearly sooner with it. */
  | "needless"
  /** It recovers with PreVote, but the check without PreVote is undecided. */
  | "mayShorten"
  /** The checks of PreVote do not decide the matter. */
  | "undecided";

/** Why no check can begin in the state of the outage. */
type UncheckedEffect =
  /** The logs do not show that state. */
  | "unknownState"
  /** The real outage was longer than the worst case from that state, so there were further faults. */
  | "contradicted";

export interface ObservedOutage extends OutageStart {
  /** The number of campaigns until the next stable leader, or null if the logs do not show it. */
  readonly rounds: number | null;
  /** Whether the logs show the state in `scenario`. Otherwise it is only one that fits them. */
  readonly isStateKnown: boolean;
}

/** Returns the effect if the logs settle it, and otherwise null. */
export function settleEffect(observed: ObservedOutage, hasPreVote: boolean): SettledEffect | null {
  if (hasPreVote) return "alreadyOn";
  return ruleOutElectionWait(observed) ?? (hadOneElection(observed) ? "oneElection" : null);
}

/** Says why an outage was not a wait for an election, or returns null if it may have been one. */
export function ruleOutElectionWait(observed: ObservedOutage): NoElectionWait | null {
  const { scenario, outage, isStateKnown } = observed;
  const { kind } = outage.cause;
  // In a state that merely fits the logs, a member may be down only because its log is missing.
  const lacksQuorum = countRunning(scenario) < quorumSize(scenario.cluster!.length);
  if (lacksQuorum && (isStateKnown || kind === "quorumDown")) return "noQuorum";
  if (kind === "peersUnreachable" && outage.isClusterWide) return "noContact";
  return kind === "transfer" ? "transfer" : null;
}

function hadOneElection({ outage, rounds }: ObservedOutage): boolean {
  // With these causes, even a single election may have deposed a healthy leader.
  const mayBeDisruption = ["higherTerm", "peersUnreachable", "unknown"].includes(outage.cause.kind);
  return rounds === 1 && outage.isClusterWide && !mayBeDisruption;
}

/**
 * Compares the cluster as it was with PreVote.
 *
 * @param prevention - The check with PreVote on before the fault, if that applies to the outage.
 */
export function judgePreVote(
  asItWas: Row,
  prevote: Row,
  prevention: OutageCheck | undefined,
): CheckedEffect {
  if (livelocks(asItWas.progress) && recovers(prevote.progress))
    return passesHarderChecks(prevote) ? "fixes" : "unconfirmed";
  if (isPrevented(prevention)) return judgePrevention(prevote);
  if (livelocks(prevote.progress)) return "livelocks";
  // The effects below deny that PreVote prevents the outage, which a failed prevention does not show.
  if (!recovers(prevote.progress) || prevention !== undefined) return "undecided";
  if (isFaster(prevote.recovery, asItWas.recovery)) return "shortens";
  return recovers(asItWas.progress) ? "needless" : "mayShorten";
}

/** Returns the effect of a PreVote that is known to prevent the outage. */
export const judgePrevention = (prevote: Row): CheckedEffect =>
  passesHarderChecks(prevote) ? "prevents" : "unconfirmed";
