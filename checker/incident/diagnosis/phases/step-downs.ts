/**
 * Finds the phases of an outage in which leaders stepped down. Without PreVote, that can become a loop:
 *
 *     b ignored MsgVote from c at term 2: lease is not expired            c is in term 9
 *     b became leader at term 3
 *     b received a MsgAppResp message with higher term from c [term: 9]
 *
 * Because of the lease, the others ignore c's campaign, and elect a leader in a lower term. The first
 * reply of c then deposes that leader. Each repetition counts as a *turn* of the phase.
 */

import { sortBy, uniq } from "es-toolkit";

import type { ProlongingRule } from "#traces/logs/findings.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { groupToMap } from "#traces/util/group.ts";
import { linesOf, type OutageContext } from "#checker/incident/diagnosis/causes/context.ts";
import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import type { Phase } from "./phase.ts";

/** Returns a phase for each step-down by CheckQuorum, and for each member that deposed leaders. */
export function findStepDowns({ events, outage, logs }: OutageContext): Phase[] {
  const { previous, next, endMs } = outage;
  // A leader that was out of contact steps down only after its successor has been elected.
  const late = sliceByTime(logs.electionEvents, endMs, next?.endMs ?? endMs).filter(
    (event) =>
      (event.kind === "deposed" || event.kind === "lostQuorum") &&
      event.member === previous?.leader &&
      event.term === previous.term,
  );
  const all = uniq([...events, ...late]);

  const lostQuorum = filterElectionEventsByKind("lostQuorum", all).map(
    ({ member, event }): Phase => ({ kind: "lostQuorum", member, lines: [event] }),
  );
  const deposals = filterElectionEventsByKind("deposed", all);
  const byMessage = groupToMap(deposals, ({ by }) => `${by?.from} ${by?.type}`);
  return [
    ...lostQuorum,
    ...[...byMessage.values()].map((group) => describeDeposals(group, all, outage)),
  ];
}

/** @param deposals - The step-downs that one member caused with one type of message. */
function describeDeposals(
  deposals: readonly (LoggedElectionEvent & { readonly kind: "deposed" })[],
  events: readonly LoggedElectionEvent[],
  { previous }: LeaderOutage,
): Phase {
  const { by, member } = deposals[0]!;
  // A step-down is a turn if it hits a new leader, and follows an ignored campaign of the sender.
  const ignored = filterElectionEventsByKind("ignoredInLease", events).filter(
    (vote) => !vote.isPreVote && vote.candidate === by?.from && by.type === "MsgAppResp",
  );
  const turns = deposals.filter(({ timeMs, term }, i) => {
    const sinceMs = deposals[i - 1]?.timeMs ?? -Infinity;
    return term !== previous?.term && sliceByTime(ignored, sinceMs, timeMs).length > 0;
  }).length;

  // Before etcd 3.3, a deposed leader takes the sender of the higher term for the new leader.
  const falseLeads = filterElectionEventsByKind("falseLead", events);
  const mistakes = deposals.filter((deposed) =>
    falseLeads.some((lead) => lead.member === deposed.member && lead.term === deposed.newTerm),
  ).length;

  const rules: ProlongingRule[] = [];
  if (turns > 0) rules.push("lease");
  if (mistakes > 0) rules.push("mistakenLeader");
  return {
    kind: "deposals",
    member: by?.from ?? member,
    type: by?.type,
    leaders: deposals.map((deposed) => deposed.member),
    turns,
    mistakes,
    rules,
    lines: sortBy(linesOf(turns > 0 ? [...deposals, ...ignored] : deposals), ["position"]),
  };
}
