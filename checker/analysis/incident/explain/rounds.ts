/**
 * Groups the facts of an outage into election rounds, so that the report can say why each election
 * failed. A round is one campaign, with the voters' reactions to it:
 *
 *     c became candidate at term 8        the campaign
 *     a became follower at term 8         a resets its election timer
 *     a rejected MsgVote from c           a refuses, because c's log is stale
 */

import { isKind, leaderOf, type Fact, type FactOf, type RefusalReason } from "./facts.ts";

export interface Round {
  readonly campaign: FactOf<"campaign" | "preCampaign">;
  readonly refusals: FactOf<"refused">[];
  /** The facts of the members that took on its term, and so reset their election timers. */
  readonly resets: Fact[];
  isWon: boolean;
}

/** A pre-vote that succeeds is no round of its own. */
export function listRounds(facts: readonly Fact[]): Round[] {
  const rounds = new Set<Round>();
  const latest = new Map<string | null, Round>();
  for (const fact of facts) {
    if (isKind(fact, "campaign", "preCampaign")) {
      const previous = latest.get(fact.member);
      if (fact.by === "wonPreVotes" && previous !== undefined) rounds.delete(previous);

      const round = { campaign: fact, refusals: [], resets: [], isWon: false };
      rounds.add(round);
      latest.set(fact.member, round);
    } else if (fact.kind === "refused") {
      latest.get(fact.candidate)?.refusals.push(fact);
    } else if (fact.kind === "enteredTerm") {
      latest.get(fact.from)?.resets.push(fact);
    } else if (isKind(fact, "elected", "follows")) {
      const round = latest.get(leaderOf(fact));
      if (round?.campaign.term === fact.term) round.isWon = true;
    }
  }
  return [...rounds];
}

/** The reasons for which a round can fail. If voters differ, the first of these counts. */
const refusalReasons: readonly RefusalReason[] = ["staleLog", "otherVote", "lease", "oldTerm"];

export const findRefusalReason = ({ refusals }: Round): RefusalReason | undefined =>
  refusalReasons.find((reason) => refusals.some((refusal) => refusal.reason === reason));

/** Tests whether a candidate with a stale log has lost a round, and made the others wait again. */
export const isStaleCandidateRound = (round: Round): boolean =>
  !round.isWon && findRefusalReason(round) === "staleLog" && round.resets.length > 0;
