/**
 * Detects causes within the election protocol: leadership transfers, disruptive servers and failed
 * elections.
 */

import type { LogAnalysis } from "../../history/analysis.ts";
import type { HistoryEvent } from "../../history/causal-order.ts";
import { containsTime, intervalsOverlap, sliceByTime } from "../../history/intervals.ts";
import type { LeaderOutage } from "../../history/leadership.ts";
import type { LoggedElectionEvent } from "../../history/member-summary.ts";
import { isLeaderMessageType } from "../../history/message-edges.ts";
import { filterElectionEventsByKind } from "../../history/observations.ts";
import { groupToMap } from "../../../util/group.ts";
import { toComparableVersion } from "../../ingest/versions.ts";
import { createSafeAdvice } from "../advice.ts";
import type { OperatorAdvice } from "../advice.ts";
import {
  defineCauseDetector,
  createDetectionFromLines,
  createCauseDetectionForOutage,
} from "../cause.ts";
import type { CauseTextContext, CauseDetection } from "../cause.ts";

/**
 * Creates a detector that calls `detect` for each outage, with the election events of that outage.
 */
const detectPerOutage =
  (
    detect: (
      outage: LeaderOutage,
      events: readonly LoggedElectionEvent[],
      analysis: LogAnalysis,
    ) => CauseDetection[],
  ) =>
  (analysis: LogAnalysis): CauseDetection[] =>
    analysis.outages.flatMap((outage) =>
      detect(outage, sliceByTime(analysis.electionEvents, outage.startMs, outage.endMs), analysis),
    );

const linesOf = (events: readonly LoggedElectionEvent[]): HistoryEvent[] =>
  events.map(({ event }) => event);

const plannedTransfer = defineCauseDetector({
  kind: "plannedTransfer",
  priority: "network",
  detect({ raftEvents, serverEvents, outages, faults, electionMs, profile }) {
    // With hashicorp/raft, a transfer is usually inferred from a campaign without a preceding
    // timeout, so the detection is less certain than with etcd.
    const certainty = profile.library === "etcd" ? "confirmed" : "likely";
    const requests = [
      ...raftEvents("startedElectionForTransfer").map((event) => ({
        event,
        from: event.line.parsed.fields.from,
      })),
      ...[...raftEvents("transferStarted"), ...serverEvents("transferStarted")].map((event) => ({
        event,
        from: event.member.id,
      })),
    ];
    const byOutage = groupToMap(requests, ({ event }) =>
      outages.find((outage) =>
        intervalsOverlap(outage, { startMs: event.timeMs, endMs: event.timeMs }, electionMs),
      ),
    );
    // A transfer within an outage, or during a shutdown, is a consequence and not a cause.
    const isIndependent = (
      outage: LeaderOutage | undefined,
      { event, from }: (typeof requests)[number],
    ): boolean =>
      (outage?.previous == null || event.timeMs < outage.startMs + 2 * electionMs) &&
      !faults.some(
        (fault) =>
          fault.member === from &&
          fault.state === "down" &&
          intervalsOverlap(fault, { startMs: event.timeMs, endMs: event.timeMs }, electionMs),
      );
    return [...byOutage]
      .filter(([outage, group]) => isIndependent(outage, group[0]!))
      .flatMap(([outage, group]) =>
        createDetectionFromLines(
          [group[0]!.from],
          group.map(({ event }) => event),
          certainty,
        ).map((found) => ({
          ...found,
          outages: outage === undefined ? [] : [outage],
          severity: "planned" as const,
        })),
      );
  },
  describe: (_, { who }) =>
    `${who} started a leadership transfer, on request or as part of a shutdown.`,
  advise: () => [],
});

function advisePreVote(
  _: CauseDetection,
  { history, profile, who }: CauseTextContext,
): (OperatorAdvice | false)[] {
  const network = createSafeAdvice("fixNetwork", `Check why ${who} did not hear from the leader.`);
  if (history.members.some(({ settings }) => settings.preVote === true)) return [network];
  if (profile.library === "hashicorp") {
    const release = profile.name === "Nomad" ? "Nomad 1.9" : "a release with hashicorp/raft 1.7";
    return [
      createSafeAdvice("upgrade", `Upgrade to ${release} or later, which has PreVote.`),
      network,
    ];
  }
  const hasOption = history.members.some(
    ({ version }) => (toComparableVersion(version) ?? 0) >= 304,
  );
  return [
    !hasOption &&
      createSafeAdvice("upgrade", "Upgrade to etcd 3.4 or later, one minor version at a time."),
    createSafeAdvice("enablePreVote", "Start every member with --pre-vote."),
  ];
}

const rejoinerWithHigherTerm = defineCauseDetector({
  kind: "rejoinerWithHigherTerm",
  priority: "trigger",
  detect: detectPerOutage(
    (outage, events, { raftEvents, electionEvents, faults, electionMs, summaries, profile }) => {
      // Do not blame a rejoining member if a known fault explains the higher term. For example, a
      // leader that was unavailable sees a higher term on its return because the other members held
      // a normal election. Likewise, a member that stays up while the quorum is down raises its
      // term with each failed campaign.
      const stepDowns = filterElectionEventsByKind("deposed", events);
      const [first] = stepDowns;
      if (
        outage.isClusterWide &&
        outage.faults.some(
          ({ member, certainty }) =>
            (member === outage.previous?.leader || member !== first?.by?.from) &&
            certainty !== "unknown",
        )
      )
        return [];
      if (first?.by != null && !isLeaderMessageType(first.by.type)) {
        const { from, type } = first.by;
        const campaignedAlone = summaries
          .get(from)
          ?.leaderless.some(
            ({ campaigns: [campaign], endMs }) =>
              campaign !== undefined &&
              campaign.timeMs < first.timeMs - electionMs / 2 &&
              endMs > (outage.previous?.startMs ?? -Infinity),
          );
        const wasUnavailable = faults.some(
          (fault) =>
            fault.member === from &&
            fault.certainty !== "unknown" &&
            fault.startMs < outage.startMs &&
            intervalsOverlap(fault, outage, profile.reportDelayMs),
        );
        // Every election raises the term by one, so only a larger jump identifies a disruptive
        // server. Even then, the sender may be a deposed leader or a voter that only relays a term
        // that another member raised.
        const mayBeRelayed =
          from === outage.previous?.leader ||
          filterElectionEventsByKind(
            "ignoredInLease",
            sliceByTime(electionEvents, first.timeMs - electionMs, first.timeMs),
          ).some(({ candidate }) => candidate !== from);
        const skippedTerms =
          !mayBeRelayed && profile.library === "etcd" && first.newTerm > first.term + 1;
        const isTransfer = filterElectionEventsByKind("campaign", events)[0]?.by === "transfer";
        if (
          !isTransfer &&
          (skippedTerms || (type !== "MsgVote" && (campaignedAlone || wasUnavailable)))
        )
          return createCauseDetectionForOutage(
            outage,
            [from],
            linesOf(stepDowns.filter(({ by }) => by?.from === from)),
            campaignedAlone ? "confirmed" : "likely",
          );
      }
      // Otherwise, look for evidence in the log of the rejoining member. Such a member logs that it
      // ignored messages from a leader whose term is at least two below its own.
      const ignored = sliceByTime(
        raftEvents("lowerTerm"),
        outage.startMs - electionMs,
        outage.endMs,
      ).filter(
        ({
          member,
          line: {
            parsed: { fields },
          },
        }) =>
          isLeaderMessageType(fields.type) &&
          fields.term > fields.messageTerm + 1 &&
          filterElectionEventsByKind("campaign", events).some(
            (campaign) => campaign.member === member.id && campaign.term === fields.term,
          ),
      );
      return createCauseDetectionForOutage(
        outage,
        ignored.slice(0, 1).map(({ member }) => member.id),
        ignored,
        "likely",
      );
    },
  ),
  describe: (_, { who }) =>
    `${who} raised its term while it was disconnected. When it rejoined, it forced the leader to step down.`,
  advise: advisePreVote,
});

/**
 * Detects a livelock in etcd before 3.3, where a leader that receives a response with a higher term
 * mistakes the sender for the new leader and then ignores its vote requests.
 */
const falseLeadLivelock = defineCauseDetector({
  kind: "falseLeadLivelock",
  priority: "election",
  detect: detectPerOutage((outage, events) => {
    const falseLeads = filterElectionEventsByKind("falseLead", events);
    return falseLeads.length < 2
      ? []
      : createCauseDetectionForOutage(
          outage,
          falseLeads.map(({ lead }) => lead),
          linesOf(falseLeads),
        );
  }),
  describe: (_, { who }) =>
    `${who} was never elected, but leaders that had stepped down mistook it for the new leader and ignored its vote requests.`,
  advise: advisePreVote,
});

const staleCandidate = defineCauseDetector({
  kind: "staleCandidate",
  priority: "election",
  detect({ electionEvents, outages, summaries, electionMs }) {
    // Skip rejected pre-votes, whose `term` is null: they do not disrupt the cluster.
    const rejections = filterElectionEventsByKind("rejected", electionEvents).filter(
      ({ hasStaleLog, term }) => hasStaleLog && term !== null,
    );
    return [
      ...groupToMap(rejections, ({ timeMs }) =>
        outages.find((outage) => containsTime(outage, timeMs)),
      ),
    ].flatMap(([outage, group]) =>
      [...groupToMap(group, ({ candidate }) => candidate)].flatMap(
        ([candidate, candidateRejections]) => {
          if (
            new Set(candidateRejections.map(({ term }) => term)).size < 2 ||
            outage?.faults.some(({ certainty }) => certainty !== "unknown")
          )
            return [];
          // Do not blame a candidate that had a leader until the outage began: its stale Raft log
          // is a result of the outage, not the cause.
          const hadLeader =
            candidate === outage?.previous?.leader ||
            summaries
              .get(candidate)
              ?.leaderless.some(
                ({ lostLeader, startMs }) =>
                  lostLeader !== null &&
                  startMs > (outage?.startMs ?? Infinity) - electionMs &&
                  startMs < candidateRejections[0]!.timeMs,
              );
          if (hadLeader) return [];
          if (outage !== undefined)
            return createCauseDetectionForOutage(
              outage,
              [candidate],
              linesOf(candidateRejections),
              "likely",
            );
          return outages.length > 0
            ? []
            : createDetectionFromLines([candidate], linesOf(candidateRejections), "likely");
        },
      ),
    );
  },
  describe: (_, { who }) =>
    `${who} campaigned repeatedly with a stale log. It could not win, and its campaigns delayed the election of a leader.`,
  advise: advisePreVote,
});

const splitVote = defineCauseDetector({
  kind: "splitVote",
  priority: "election",
  detect: detectPerOutage((outage, events, { raftEvents }) => {
    const wonTerms = new Set(filterElectionEventsByKind("elected", events).map(({ term }) => term));
    // A member that rejects a request because it voted for itself is a candidate in the same term.
    const rejections = sliceByTime(raftEvents("rejectedVote"), outage.startMs, outage.endMs).filter(
      ({
        line: {
          parsed: { fields },
        },
      }) => fields.type === "MsgVote" && fields.vote === fields.node && !wonTerms.has(fields.term),
    );
    return createCauseDetectionForOutage(
      outage,
      rejections.flatMap(({ member, line }) => [member.id, line.parsed.fields.from]),
      rejections,
      "likely",
    );
  }),
  describe: (_, { who }) => `${who} campaigned in the same term and split the vote.`,
  advise: (_, { profile }) => [
    createSafeAdvice(
      "longerElectionTimeout",
      `If this happens often, raise ${profile.timeoutSetting} on all members so that the election timeout is at least ten times the round-trip time.`,
    ),
  ],
});

const lostQuorum = defineCauseDetector({
  kind: "lostQuorum",
  priority: "symptom",
  detect: detectPerOutage((outage, events, { leaderless }) => {
    if (outage.faults.some(({ state }) => state === "partitioned" || state === "paused")) return [];
    const stepDowns = linesOf(filterElectionEventsByKind("lostQuorum", events));
    const heardCandidates = new Set(
      events.flatMap((event) => ("candidate" in event ? [event.candidate] : [])),
    );
    const unanswered = leaderless.filter(
      (interval) =>
        intervalsOverlap(interval, outage) &&
        !heardCandidates.has(interval.member) &&
        interval.campaigns.length > (interval.next === null ? 1 : 2),
    );
    return createCauseDetectionForOutage(
      outage,
      [],
      [...stepDowns, ...unanswered.flatMap(({ campaigns }) => campaigns)],
      "unknown",
    );
  }),
  describe: ({ evidence }, { formatNames }) =>
    `${formatNames([...new Set(evidence.map(({ member }) => member.id))])} did not receive responses from a quorum.`,
  advise: () => [
    createSafeAdvice("seeOtherLogs", "Check the other members' logs before you change anything."),
    createSafeAdvice("fixNetwork", "Check the network between the members."),
  ],
});

export const electionCauseDetectors = [
  plannedTransfer,
  rejoinerWithHigherTerm,
  falseLeadLivelock,
  staleCandidate,
  splitVote,
  lostQuorum,
];
