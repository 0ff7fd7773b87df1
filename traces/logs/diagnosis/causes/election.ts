/** Causes within the election protocol: transfers, disruptive servers and failed elections. */

import type { LogAnalysis } from "../../history/analysis.ts";
import type { HistoryEvent } from "../../history/causal-order.ts";
import { containsTime, overlaps, sliceByTime } from "../../history/intervals.ts";
import type { Outage } from "../../history/leadership.ts";
import type { LoggedElectionEvent } from "../../history/member-summary.ts";
import { isLeaderMessageType } from "../../history/message-edges.ts";
import { filterByKind } from "../../history/observations.ts";
import { groupToMap } from "../../../util/group.ts";
import { toComparableVersion } from "../../ingest/versions.ts";
import { recommend } from "../advice.ts";
import type { Advice } from "../advice.ts";
import { defineCause, detectFromLines, detectInOutage } from "../cause.ts";
import type { CauseContext, Detection } from "../cause.ts";

/** Applies a detector to each outage and the election events in it. */
const detectPerOutage =
  (
    detect: (
      outage: Outage,
      events: readonly LoggedElectionEvent[],
      analysis: LogAnalysis,
    ) => Detection[],
  ) =>
  (analysis: LogAnalysis): Detection[] =>
    analysis.outages.flatMap((outage) =>
      detect(outage, sliceByTime(analysis.electionEvents, outage.startMs, outage.endMs), analysis),
    );

const linesOf = (events: readonly LoggedElectionEvent[]): HistoryEvent[] =>
  events.map(({ event }) => event);

const plannedTransfer = defineCause({
  kind: "plannedTransfer",
  priority: "network",
  detect({ raftEvents, serverEvents, outages, faults, electionMs, profile }) {
    // hashicorp/raft logs no transfer. It is inferred from a campaign that no timeout precedes.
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
        overlaps(outage, { startMs: event.timeMs, endMs: event.timeMs }, electionMs),
      ),
    );
    // A transfer within an outage, or during a shutdown, is a consequence and not a cause.
    const isIndependent = (
      outage: Outage | undefined,
      { event, from }: (typeof requests)[number],
    ): boolean =>
      (outage?.previous == null || event.timeMs < outage.startMs + 2 * electionMs) &&
      !faults.some(
        (fault) =>
          fault.member === from &&
          fault.state === "down" &&
          overlaps(fault, { startMs: event.timeMs, endMs: event.timeMs }, electionMs),
      );
    return [...byOutage]
      .filter(([outage, group]) => isIndependent(outage, group[0]!))
      .flatMap(([outage, group]) =>
        detectFromLines(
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

function advisePreVote(_: Detection, { history, profile, who }: CauseContext): (Advice | false)[] {
  const network = recommend("fixNetwork", `Check why ${who} did not hear the leader.`);
  if (history.members.some(({ settings }) => settings.preVote === true)) return [network];
  if (profile.library === "hashicorp") {
    const release = profile.name === "Nomad" ? "Nomad 1.9" : "a release with hashicorp/raft 1.7";
    return [recommend("upgrade", `Upgrade to ${release} or later, which has PreVote.`), network];
  }
  const hasOption = history.members.some(
    ({ version }) => (toComparableVersion(version) ?? 0) >= 304,
  );
  return [
    !hasOption &&
      recommend("upgrade", "Upgrade to etcd 3.4 or later, one minor version at a time."),
    recommend("enablePreVote", "Start every member with --pre-vote."),
  ];
}

const rejoinerWithHigherTerm = defineCause({
  kind: "rejoinerWithHigherTerm",
  priority: "trigger",
  detect: detectPerOutage(
    (outage, events, { raftEvents, electionEvents, faults, electionMs, summaries, profile }) => {
      // Counter-evidence: a leader that was itself away meets the higher term of a regular election.
      // Likewise, the survivor of a lost quorum raises its term through no fault of its own.
      const stepDowns = filterByKind("deposed", events);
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
        const wasAlone = summaries
          .get(from)
          ?.leaderless.some(
            ({ campaigns: [campaign], endMs }) =>
              campaign !== undefined &&
              campaign.timeMs < first.timeMs - electionMs / 2 &&
              endMs > (outage.previous?.startMs ?? -Infinity),
          );
        const wasAway = faults.some(
          (fault) =>
            fault.member === from &&
            fault.certainty !== "unknown" &&
            fault.startMs < outage.startMs &&
            overlaps(fault, outage, profile.reportDelayMs),
        );
        // Every election raises the term by one, so that alone does not identify a disruptive server.
        // A deposed leader or a voter passes on a term that another member raised.
        const mayBeRelayed =
          from === outage.previous?.leader ||
          filterByKind(
            "heldLease",
            sliceByTime(electionEvents, first.timeMs - electionMs, first.timeMs),
          ).some(({ candidate }) => candidate !== from);
        const skippedTerms =
          !mayBeRelayed && profile.library === "etcd" && first.newTerm > first.term + 1;
        const isTransfer = filterByKind("campaign", events)[0]?.by === "transfer";
        if (!isTransfer && (skippedTerms || (type !== "MsgVote" && (wasAlone || wasAway))))
          return detectInOutage(
            outage,
            [from],
            linesOf(stepDowns.filter(({ by }) => by?.from === from)),
            wasAlone ? "confirmed" : "likely",
          );
      }
      // The rejoining member's own log shows a leader with a much lower term.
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
          filterByKind("campaign", events).some(
            (campaign) => campaign.member === member.id && campaign.term === fields.term,
          ),
      );
      return detectInOutage(
        outage,
        ignored.slice(0, 1).map(({ member }) => member.id),
        ignored,
        "likely",
      );
    },
  ),
  describe: (_, { who }) =>
    `${who} raised its term while it was disconnected, and forced the leader to step down when it rejoined.`,
  advise: advisePreVote,
});

/** Before etcd 3.3, a deposed leader treats the sender of the higher term as the new leader. */
const falseLeadLivelock = defineCause({
  kind: "falseLeadLivelock",
  priority: "election",
  detect: detectPerOutage((outage, events) => {
    const falseLeads = filterByKind("falseLead", events);
    return falseLeads.length < 2
      ? []
      : detectInOutage(
          outage,
          falseLeads.map(({ lead }) => lead),
          linesOf(falseLeads),
        );
  }),
  describe: (_, { who }) =>
    `Deposed leaders treated ${who} as the leader although it was never elected, and ignored its vote requests.`,
  advise: advisePreVote,
});

const staleCandidate = defineCause({
  kind: "staleCandidate",
  priority: "election",
  detect({ electionEvents, outages, summaries, electionMs }) {
    // Rejected pre-votes have no term, and disrupt nobody.
    const rejections = filterByKind("rejected", electionEvents).filter(
      ({ isBehind, term }) => isBehind && term !== null,
    );
    return [
      ...groupToMap(rejections, ({ timeMs }) =>
        outages.find((outage) => containsTime(outage, timeMs)),
      ),
    ].flatMap(([outage, group]) =>
      [...groupToMap(group, ({ candidate }) => candidate)].flatMap(([candidate, own]) => {
        if (
          new Set(own.map(({ term }) => term)).size < 2 ||
          outage?.faults.some(({ certainty }) => certainty !== "unknown")
        )
          return [];
        // Counter-evidence: a member that had a leader until the outage only fell behind during it.
        const hadLeader =
          candidate === outage?.previous?.leader ||
          summaries
            .get(candidate)
            ?.leaderless.some(
              ({ lostLeader, startMs }) =>
                lostLeader !== null &&
                startMs > (outage?.startMs ?? Infinity) - electionMs &&
                startMs < own[0]!.timeMs,
            );
        if (hadLeader) return [];
        if (outage !== undefined)
          return detectInOutage(outage, [candidate], linesOf(own), "likely");
        return outages.length > 0 ? [] : detectFromLines([candidate], linesOf(own), "likely");
      }),
    );
  },
  describe: (_, { who }) =>
    `${who} campaigned repeatedly with a stale log. It could not win, and delayed the election.`,
  advise: advisePreVote,
});

const splitVote = defineCause({
  kind: "splitVote",
  priority: "election",
  detect: detectPerOutage((outage, events, { raftEvents }) => {
    const wonTerms = new Set(filterByKind("elected", events).map(({ term }) => term));
    // A member that rejects a request because it voted for itself is a candidate in the same term.
    const rejections = sliceByTime(raftEvents("rejectedVote"), outage.startMs, outage.endMs).filter(
      ({
        line: {
          parsed: { fields },
        },
      }) => fields.type === "MsgVote" && fields.vote === fields.node && !wonTerms.has(fields.term),
    );
    return detectInOutage(
      outage,
      rejections.flatMap(({ member, line }) => [member.id, line.parsed.fields.from]),
      rejections,
      "likely",
    );
  }),
  describe: (_, { who }) => `${who} campaigned in the same term and split the vote.`,
  advise: (_, { profile }) => [
    recommend(
      "longerElectionTimeout",
      `If this happens often, raise ${profile.timeoutSetting} on all members to at least ten round trips.`,
    ),
  ],
});

const lostQuorum = defineCause({
  kind: "lostQuorum",
  priority: "symptom",
  detect: detectPerOutage((outage, events, { leaderless }) => {
    if (outage.faults.some(({ state }) => state === "partitioned" || state === "paused")) return [];
    const stepDowns = linesOf(filterByKind("lostQuorum", events));
    const heard = new Set(
      events.flatMap((event) => ("candidate" in event ? [event.candidate] : [])),
    );
    const unanswered = leaderless.filter(
      (interval) =>
        overlaps(interval, outage) &&
        !heard.has(interval.member) &&
        interval.campaigns.length > (interval.next === null ? 1 : 2),
    );
    return detectInOutage(
      outage,
      [],
      [...stepDowns, ...unanswered.flatMap(({ campaigns }) => campaigns)],
      "unknown",
    );
  }),
  describe: ({ evidence }, { formatNames }) =>
    `${formatNames([...new Set(evidence.map(({ member }) => member.id))])} got no answer from a quorum.`,
  advise: () => [
    recommend("seeOtherLogs", "Check the other members' logs before you change anything."),
    recommend("fixNetwork", "Check the network between the members."),
  ],
});

export const electionCauses = [
  plannedTransfer,
  rejoinerWithHigherTerm,
  falseLeadLivelock,
  staleCandidate,
  splitVote,
  lostQuorum,
];
