/**
 * Divides an outage into the *phases* of its story (see phase.ts). Each finder gathers the lines of one
 * pattern. For example, `findFailedCampaigns` makes one phase, "c campaigned 3 times", of these lines:
 *
 *     10:00:01  c became candidate at term 3
 *     10:00:02  c became candidate at term 4
 *     10:00:04  c became candidate at term 5
 */

import { sortBy } from "es-toolkit";

import { countUpTo } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { Cause } from "#checker/incident/diagnosis/causes/cause.ts";
import {
  createTermTest,
  findDisconnection,
  linesOf,
  listCampaigns,
  type LoggedCampaign,
  type OutageContext,
} from "#checker/incident/diagnosis/causes/context.ts";
import { listDowntimeLines } from "#checker/incident/diagnosis/lifecycle.ts";
import {
  findAdvancedCampaign,
  findCampaignWhileCutOff,
  type AdvancedCampaign,
} from "#checker/incident/diagnosis/rejoin.ts";
import type { Phase } from "./phase.ts";
import { delaysVoter, findIgnoredVotes, findRejectedVotes } from "./refused-votes.ts";
import { findStepDowns } from "./step-downs.ts";

/** Lists the phases of an outage in the order of their first lines. */
export function listPhases(cause: Cause, context: OutageContext): Phase[] {
  const main = [...findRejoin(cause, context), ...findStepDowns(context)];
  const others = [
    ...findExits(context),
    ...findIgnoredVotes(context),
    ...findRejectedVotes(context),
    ...findFailedCampaigns(context),
    ...findElections(context),
  ];
  // A rejoin includes its restart, and step-downs include the ignored campaigns that led to them.
  const told = new Set(main.flatMap(({ lines }) => lines));
  const untold = others.filter(({ lines }) => lines.some((line) => !told.has(line)));
  return sortBy([...main, ...untold], [({ lines }) => lines[0]!.position]);
}

function findRejoin(cause: Cause, context: OutageContext): Phase[] {
  const advanced = findAdvancedCampaign(cause, context.outage, context.logs);
  const cutOff = findCampaignWhileCutOff(cause, context, advanced);
  const phases: Phase[] = [];
  if (cutOff !== undefined) phases.push(describeCutOff(cutOff, context));
  if (advanced !== undefined && hasCostTime(advanced, context)) {
    const { member, event, timeMs } = advanced.campaign;
    const beganOutage = timeMs <= context.outage.startMs;
    const lines = [event, advanced.start];
    phases.push({ kind: "earlyCampaign", member, lines, beganOutage, rules: ["tickAdvance"] });
  }
  return phases;
}

function describeCutOff(
  campaign: LoggedElectionEvent,
  { downtimes, outage }: OutageContext,
): Phase {
  const { member, event, timeMs } = campaign;
  // An exit with an error has a phase of its own, which quotes the error.
  const downtime = downtimes
    .filter(({ exit }) => exit !== "crashed" && exit !== "reportedByHost")
    .find((own) => own.member === member && timeMs < own.endMs && own.endMs <= outage.startMs);
  const lines = downtime ? [event, ...listDowntimeLines(downtime)] : [event];
  return { kind: "cutOff", member, downtime, lines };
}

/** Tests whether a campaign reset a timer, or deposed a leader that the old term would have spared. */
function hasCostTime({ campaign: { member, term } }: AdvancedCampaign, context: OutageContext) {
  const hasDeposed = filterElectionEventsByKind("deposed", context.events).some(
    (deposed) =>
      deposed.by?.from === member && deposed.term === term - 1 && deposed.newTerm === term,
  );
  const hasResetTimer = filterElectionEventsByKind("rejected", context.events).some(
    (vote) => vote.candidate === member && vote.term === term && delaysVoter(vote, context),
  );
  return hasDeposed || hasResetTimer;
}

function findExits(context: OutageContext): Phase[] {
  const phases = context.downtimes.map((downtime): Phase => {
    const lines = listDowntimeLines(downtime);
    return { kind: "exit", member: downtime.member, downtime, lines };
  });
  // A closed connection is the only sign that a member without a log went down.
  for (const { id } of context.logs.history.absent) {
    const line = findDisconnection(id, context);
    if (line !== undefined) phases.push({ kind: "disconnected", member: id, lines: [line] });
  }
  return phases;
}

/** Finds the failed campaigns of members whose requests no voter rejects, or ignores for its lease. */
function findFailedCampaigns(context: OutageContext): Phase[] {
  const { events } = context;
  const refused = events.flatMap((event) =>
    event.kind === "rejected" || event.kind === "ignoredInLease" ? event.candidate : [],
  );
  const hasWon = createTermTest("elected", events);
  // A campaign for votes that follows a won pre-vote is the same attempt.
  const attempts = listCampaigns(events).filter(
    ({ by, member }) => by !== "wonPreVotes" && !refused.includes(member),
  );
  return [...groupToMap(attempts, ({ member }) => member)].flatMap(([member, own]) => {
    // With PreVote, several attempts have the same term, and only the last can have won it.
    const failed = own.filter(({ term }, i) => !hasWon(member, term) || own[i + 1]?.term === term);
    return describeFailedCampaigns(failed, context) ?? [];
  });
}

function describeFailedCampaigns(
  failed: readonly LoggedCampaign[],
  { outage, logs }: OutageContext,
): Phase | null {
  const [first] = failed;
  if (first === undefined) return null;
  const { member, timeMs: startMs } = first;
  const summary = logs.summaries.get(member)!;
  const isAnswered = [...summary.contacts.keys()].some(
    (peer) => peer !== member && summary.listContacts(peer, startMs, outage.endMs).length > 0,
  );
  // The logs may end before the result of the only campaign.
  if (isAnswered && outage.next === null && failed.length === 1) return null;

  const showsAnswers = logs.coverage.shows(member, { startMs, endMs: failed.at(-1)!.timeMs });
  return {
    kind: "campaigns",
    member,
    lines: linesOf(failed),
    isPreVote: failed.every(({ kind }) => kind === "preCampaign"),
    lacksLines: summary.member.raft.some(({ followsDroppedLines }) => followsDroppedLines),
    isAnswered: showsAnswers ? isAnswered : null,
  };
}

/** Finds the elections that were won, except those whose winner a message deposed again. */
function findElections({ events, outage, logs }: OutageContext): Phase[] {
  const wasDeposed = createTermTest("deposed", events);
  const campaigns = filterElectionEventsByKind("campaign", events);
  const showsAllCampaigns =
    logs.hasAllLogs(outage.startMs) &&
    outage.previous !== null &&
    [...logs.summaries.keys()].every((id) => logs.coverage.shows(id, outage));

  return filterElectionEventsByKind("elected", events)
    .filter(({ member, term }) => !wasDeposed(member, term))
    .map(({ member, term, event, timeMs }) => {
      const campaign = campaigns.find((own) => own.member === member && own.term === term);
      // A filter may hide the line of a transfer.
      const hasTimedOut =
        campaign !== undefined && campaign.by !== "transfer" && !logs.coverage.isFiltered(member);
      const endsOutage = member === outage.next?.leader && term === outage.next.term;
      const round = showsAllCampaigns && endsOutage ? countUpTo(campaigns, timeMs) : null;
      return { kind: "elected", member, term, hasTimedOut, round, lines: [event] };
    });
}
