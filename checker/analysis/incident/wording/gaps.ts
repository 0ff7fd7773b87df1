/**
 * Writes the report's section "Missing", which lists the signs that etcd logged more than we have read:
 *
 *     A term jumps, so lines are missing before this one. [a.log:90]
 *
 * A missing line may be the one that names a leader, or the loss of one. So if this section is not
 * empty, the report never says that all is well, and the exit code is 3.
 */

import { compact, takeRightWhile, uniq } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import { doOthersKeepLeader } from "#checker/analysis/incident/explain/disruption.ts";
import {
  isFirstCampaign,
  lacksLeader,
  leaderOf,
} from "#checker/analysis/incident/explain/facts.ts";
import {
  lacksInfoLevel,
  listFilteredDespiteCuts,
  listUnexplainedStepDowns,
} from "#checker/analysis/incident/explain/log-gaps.ts";
import { leaveNoQuorum, type Logs } from "#checker/analysis/incident/explain/logs.ts";
import { readAddedMember } from "#checker/analysis/incident/explain/membership-changes.ts";
import { findInitialLeader, type Outage } from "#checker/analysis/incident/explain/outage.ts";
import { readFormerLeader } from "#checker/analysis/incident/explain/read-facts.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type {
  LogHistory,
  RaftLogLine,
  ServerLogEvent,
} from "#checker/analysis/logs/history/history.ts";
import { readReceipt } from "#checker/analysis/logs/history/message-edges.ts";
import {
  findUnloggedMessage,
  listTermJumps,
  midStepKinds,
} from "#checker/analysis/logs/history/missing-lines.ts";
import { formatList } from "#traces/util/format.ts";
import { citeFacts, citeLines, formatAtTime, formatAtTimes, formatMembers } from "./statement.ts";

/** The server's events that can begin, prolong or explain an outage. */
const troubleKinds: readonly ServerLogEvent["kind"][] = [
  "stopping",
  "panic",
  "exitReport",
  "stalled",
  "peerInactive",
  "streamLost",
  "peerUnhealthy",
];

/** Lists the files, and the parts of files, that were not read. What the other lines show still holds. */
export function listUnreadInput({ sources, skipped, unattributed }: LogHistory): Statement[] {
  const texts = [
    ...skipped.filter(({ mayBeLog }) => mayBeLog).map(({ file, reason }) => `${file}: ${reason}.`),
    ...sources.flatMap(({ file, warnings }) => warnings.map((warning) => `${file}: ${warning}.`)),
  ];
  const gaps = texts.map((text) => citeLines(text, []));
  const anonymous = unattributed.find(({ event }) => troubleKinds.includes(event.kind));
  if (anonymous !== undefined) {
    const text =
      "This file mixes members without labels, so lines like this one, which state no ID, cannot be told apart. They may show another cause, or a longer outage.";
    gaps.push(citeLines(text, [anonymous]));
  }
  return gaps;
}

/** Lists the signs that lines are missing among those that were read. */
export function listMissingLines(history: LogHistory): Statement[] {
  const { members, sources } = history;
  const gaps: Statement[] = [];

  if (lacksInfoLevel(history)) {
    const text =
      'etcd logs its elections at the level "info". Apart from its start-up and its errors, no line has that level.';
    gaps.push(citeLines(text, []));
  }

  const filtered = listFilteredDespiteCuts(history).map(({ name }) => name);
  if (filtered.length > 0)
    gaps.push(citeLines(`A filter has removed lines of ${formatList(filtered)}.`, []));

  for (const { file } of sources.filter(({ cutLines }) => cutLines.length > 0))
    gaps.push(citeLines(`${file} has cut lines, so events may be missing.`, []));

  const [jump] = members.flatMap(listTermJumps);
  if (jump !== undefined)
    gaps.push(citeLines("A term jumps, so lines are missing before this one.", [jump]));

  const [stepDown] = members.flatMap(listUnexplainedStepDowns);
  if (stepDown !== undefined)
    gaps.push(
      citeLines("A leader steps down, but the line with the reason is missing.", [stepDown]),
    );

  const unsent = findUnloggedMessage(members);
  if (unsent !== undefined) {
    const { from, term } = readReceipt(unsent.parsed)!;
    const { name } = members.find(({ id }) => id === from)!;
    const text = `The log of ${name} lacks term ${term}, in which it sent this message.`;
    gaps.push(citeLines(text, [unsent]));
  }
  return gaps;
}

/** Says which outages were cut short or dropped because of gaps in the logs. */
export function describeEffectsOfGaps({ outage, withheld }: Analysis): Statement[] {
  const gaps: Statement[] = [];
  if (outage?.lastBeyondGap !== undefined) {
    const { last, lastBeyondGap } = outage;
    const text = `A missing line may name a leader, so the report covers the outage only up to the line${formatAtTime(last)}. It may have lasted until the one${formatAtTime(lastBeyondGap)}, or longer.`;
    gaps.push(citeFacts(text, uniq([last, lastBeyondGap])));
  }

  const triggers = withheld.map(({ trigger }) => trigger);
  if (triggers.length > 0) {
    const text = `There are signs of an outage${formatAtTimes(triggers)}, but the missing lines could refute them.`;
    gaps.push(citeFacts(text, triggers));
  }
  return gaps;
}

/**
 * For logs whose outages have all ended, lists the signs that the cluster is down all the same. For example, a
 * member's outage ends when it is stopped or restarted, but it may have been all that was left of the cluster.
 */
export function findMissingRecovery(outages: readonly Outage[], logs: Logs): Statement[] {
  if (outages.length === 0 || outages.some(({ isOngoing }) => isOngoing)) return [];
  const named = logs.facts.findLast((fact) => leaderOf(fact) !== null);
  // These need not belong to an outage, because a member's is left out if it is brief, or outlasts an election.
  const leaderlessFacts = logs.facts.filter(
    (fact) =>
      fact.timeMs > (named?.timeMs ?? -Infinity) && lacksLeader(fact) && fact.kind !== "started",
  );
  const last = leaderlessFacts.at(-1);
  if (last === undefined) return findMissingQuorum(logs);

  // A leader that nobody disturbs has no reason to say again that it leads. But only its own log shows
  // that it stayed, because another member may be a learner, which never campaigns.
  const leader = named === undefined ? findInitialLeader(logs) : leaderOf(named);
  const evidence = leaderlessFacts.filter(({ member }) => member === last.member);
  if (doOthersKeepLeader({ member: last.member, evidence }, logs, compact([leader]))) return [];
  const text = "No line names a leader after this one, so the cluster may have none.";
  return [citeFacts(text, [last])];
}

/** No whole log begins with one of these. */
const midElectionKinds = [...midStepKinds, "becameLeader", "electedLeader"];

/** For logs that show no outage, lists the signs that there was one all the same. */
export const listSignsOfUnseenOutage = (logs: Logs): Statement[] =>
  logs.history.reset === null
    ? [
        ...findPartialElection(logs),
        ...findMissingQuorum(logs),
        ...findStartsWithoutData(logs),
        ...findStartsWithoutLeader(logs),
      ]
    : [];

/**
 * Warns if a quorum is down at the end of the logs. If no line says who led, the leader's exit has not
 * been recognized as an outage.
 */
function findMissingQuorum(logs: Logs): Statement[] {
  const gone = logs.downtimes.filter(({ endMs }) => endMs === Infinity);
  const members = gone.map(({ member }) => member);
  if (!leaveNoQuorum(members, Infinity, logs)) return [];

  const text = `${formatMembers(gone)} exited or refused connections, but no line shows what became of the leader.`;
  const evidence = gone.map((downtime) => downtime.evidence);
  return [citeFacts(text, evidence)];
}

/**
 * Warns about members that started without data, unless all members did. Members that have lost their
 * disks look like a new cluster, and only another member's log can show the difference.
 */
function findStartsWithoutData({ history, facts, listFacts, nameOf }: Logs): Statement[] {
  const empty = listFacts("started").filter(({ term }) => term === 0);
  if (empty.length >= history.members.length + history.absent.length) return [];
  const starts = empty.filter(({ source }) => !wasAdded(source.member.id, history));
  const campaigns = listFacts("started").length === 0 ? facts.filter(isFirstCampaign) : [];
  const signs = [...starts, ...campaigns.slice(0, 1)];
  if (signs.length === 0) return [];

  const sign = starts.length > 0 ? "started without data" : "had never had a leader";
  const absent = history.absent.map(({ id }) => ({ member: nameOf(id) }));
  const lack = absent.length > 0 ? `, and has no log of ${formatMembers(absent)}` : "";
  const text = `${formatMembers(signs)} ${sign}. To tell whether that was a first start, quorate needs the first lines of every member${lack}.`;
  return [citeFacts(text, signs)];
}

/** Tests whether a member that was running has logged the addition of another. */
const wasAdded = (id: string, { members }: LogHistory): boolean =>
  members.some(
    (member) =>
      member.id !== id && member.server.some((line) => readAddedMember(line, member) === id),
  );

/**
 * Warns if members started, but no line names a leader. No leader was lost then, yet the cluster may be
 * down.
 */
function findStartsWithoutLeader({ facts, listFacts }: Logs): Statement[] {
  const starts = listFacts("started");
  if (starts.length === 0 || facts.some((fact) => leaderOf(fact) !== null)) return [];
  return [citeFacts(`${formatMembers(starts)} started, but no line names a leader.`, starts)];
}

function findPartialElection(logs: Logs): Statement[] {
  const { members } = logs.history;
  const signs = members.flatMap(({ raft }) =>
    raft.filter(
      ({ parsed }, i) =>
        readFormerLeader(parsed) !== null || (i === 0 && midElectionKinds.includes(parsed.kind)),
    ),
  );
  return [...signs, ...listOpenCampaigns(logs)]
    .slice(0, 1)
    .map((line) => citeLines("The logs show only a part of this election.", [line]));
}

/** Lists each member's last line about a campaign, its own or another's, after which it names no leader. */
function listOpenCampaigns({ history, facts }: Logs): RaftLogLine[] {
  const namesLeader = ({ parsed }: RaftLogLine) =>
    parsed.source === "node" && parsed.kind !== "lostLeader";
  const isLeaderNamed = facts.some((fact) => leaderOf(fact) !== null);
  return history.members.flatMap(({ raft }) => {
    const since = takeRightWhile(raft, (line) => !namesLeader(line));
    // Requests can arrive long after their election, so once a leader is known, only a campaign itself counts.
    const isSign = ({ parsed }: RaftLogLine) =>
      ownCampaignKinds.includes(parsed.kind) ||
      (!isLeaderNamed && voteRequestKinds.includes(parsed.kind));
    return since.findLast(isSign) ?? [];
  });
}

const ownCampaignKinds = [
  "startingElection",
  "becamePreCandidate",
  "becameCandidate",
  "sentVoteRequest",
];
const voteRequestKinds = ["castVote", "rejectedVote", "leaseNotExpired"];
