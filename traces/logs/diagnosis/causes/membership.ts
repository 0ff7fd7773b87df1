/**
 * Detects problems in the cluster's configuration: removed members, wrong member lists, mismatched
 * cluster IDs and wrong addresses.
 */

import type { HistoryEvent } from "../../history/causal-order.ts";
import { isIntervalOngoing, intervalsOverlap, sliceByTime } from "../../history/intervals.ts";
import { groupToMap } from "../../../util/group.ts";
import { createSafeAdvice } from "../advice.ts";
import type { OperatorAdvice } from "../advice.ts";
import { combineFaultPeriods, defineCauseDetector, createDetectionFromLines } from "../cause.ts";
import type { CauseTextContext, CauseDetection } from "../cause.ts";
import { findClusterIdsInMismatchErrors } from "../data-safety.ts";
import { detectLoggedErrors } from "./errors.ts";

function adviseRejoin(_: CauseDetection, { who, profile }: CauseTextContext): OperatorAdvice[] {
  if (profile.library === "hashicorp")
    return [
      createSafeAdvice(
        "seeOtherLogs",
        `If the removal was not intended, rejoin ${who} to the cluster. Do not stop any other server until ${profile.listMembers} shows ${who} as a voter.`,
      ),
    ];
  return [
    {
      kind: "removeAndAddMember",
      message: `Back up the data directory of ${who} before you restore the member. If the removal was intended, leave the member stopped. Otherwise, if the other members have a leader and all your data (etcdctl endpoint status --cluster), add the member again (etcdctl member add) with an empty data directory.`,
    },
  ];
}

const memberRemoved = defineCauseDetector({
  kind: "memberRemoved",
  priority: "data",
  detect: (analysis) =>
    analysis.faults
      .filter((fault) => fault.state === "down" && fault.reason === "removed")
      // Skip removals that were inferred from a startup line. The `forcedRecovery` detector reports
      // those.
      .filter(
        ({ evidence }) => !analysis.serverEvents("started").some((start) => start === evidence[0]),
      )
      .map((period) => {
        const found = combineFaultPeriods([period], analysis);
        const outages =
          found.outages?.filter(
            ({ previous }) => previous === null || previous.leader === period.member,
          ) ?? [];
        // A removal is an ongoing problem only if the member was started again with its old data.
        const isRestarted = analysis.summaries
          .get(period.member)
          ?.leaderless.some((interval) => interval.isStart && isIntervalOngoing(interval));
        return { ...found, outages, endMs: isRestarted ? Infinity : period.startMs };
      }),
  describe: (_, { who }) => `${who} was removed from the cluster.`,
  advise: adviseRejoin,
});

const memberReplaced = defineCauseDetector({
  kind: "memberRemoved",
  priority: "data",
  detect: (analysis) =>
    detectLoggedErrors("replaced", analysis).map((found) => ({
      ...found,
      certainty: "likely" as const,
    })),
  describe: (_, { who }) =>
    `The address of ${who} is registered under another member ID. The member was replaced, but still has its old data.`,
  advise: adviseRejoin,
});

/**
 * Reports a server whose requests were rejected because it is not in the configuration. Rejections
 * by a member that was starting or stopping are ignored, because such a member may not have its
 * peer list. The server is also not reported if any member communicates with it or reports it as
 * unreachable, which shows that it belongs to the cluster.
 */
const unknownPeer = defineCauseDetector({
  kind: "memberRemoved",
  priority: "network",
  detect: (analysis) =>
    detectLoggedErrors("unknownPeer", analysis)
      .filter(({ members: [caller], evidence }) => {
        const isKnown =
          [...analysis.summaries].some(
            ([id, { contacts }]) => id === caller || contacts.has(caller!),
          ) || analysis.reports.some(({ peer }) => peer === caller);
        const isTransient = ({ member, timeMs }: HistoryEvent): boolean =>
          analysis.faults.some(
            (fault) =>
              fault.member === member.id &&
              fault.state === "down" &&
              intervalsOverlap(fault, { startMs: timeMs, endMs: timeMs }, analysis.electionMs),
          ) ||
          sliceByTime(
            analysis.serverEvents("peerRemoved"),
            timeMs - analysis.electionMs,
            timeMs + analysis.electionMs,
          ).length > 0;
        return !isKnown && !evidence.every(isTransient);
      })
      .map((found) => ({
        ...found,
        certainty: "likely" as const,
        endMs: found.evidence.at(-1)!.timeMs,
      })),
  describe: (_, { who }) =>
    `${who} is not in the configuration of a member that it contacts. It was removed, was never added, or belongs to another cluster.`,
  advise: (_, { who, profile }) => [
    createSafeAdvice(
      "fixInitialCluster",
      `Before you change anything, compare the member list (${profile.listMembers}) on ${who} with the list on the member that rejected the requests.`,
    ),
  ],
});

const wrongInitialCluster = defineCauseDetector({
  kind: "wrongInitialCluster",
  priority: "data",
  // etcd also rejects a correct member list if it cannot resolve the names in it, so do not blame
  // the list while name resolution is failing.
  detect: (analysis) =>
    analysis.faults.some(
      (fault) => isIntervalOngoing(fault) && fault.error?.reason === "noSuchHost",
    )
      ? []
      : detectLoggedErrors("initialCluster", analysis),
  describe: ({ meaning }, { who }) =>
    meaning?.message ??
    `${who} cannot start because its member list differs from that of the cluster.`,
  advise: ({ meaning }, { who }) => [
    meaning === null
      ? createSafeAdvice(
          "fixInitialCluster",
          `Set --initial-cluster on ${who} to the members shown by "etcdctl member list". If ${who} is not listed, run "etcdctl member add" first.`,
        )
      : createSafeAdvice(...meaning.advice),
  ],
});

const loopbackAddress = defineCauseDetector({
  kind: "wrongInitialCluster",
  priority: "configuration",
  detect: (analysis) => detectLoggedErrors("loopbackAddress", analysis),
  describe: ({ text }, { who }) =>
    `${who} is ${text}, which is a loopback address that other hosts cannot reach.`,
  advise: (_, { who, profile }) => [
    createSafeAdvice(
      "fixNames",
      `Set ${profile.advertiseSetting} on ${who} to an address that the other servers can reach, and restart ${who}.`,
    ),
  ],
});

const clusterIdMismatch = defineCauseDetector({
  kind: "clusterIdMismatch",
  priority: "data",
  detect({ serverEvents, history }) {
    const lines = serverEvents("clusterIdMismatch");
    const clusterIds = findClusterIdsInMismatchErrors(history);
    const involved = [
      ...clusterIds.keys(),
      ...lines.flatMap(({ member, line }) =>
        clusterIds.size > 1 ? [member.id] : [member.id, line.event.peer ?? member.id],
      ),
    ];
    const [largest = [], second = largest] = [
      ...groupToMap([...clusterIds.keys()], (id) => clusterIds.get(id)).values(),
    ].sort((a, b) => b.length - a.length);
    const members =
      largest.length > second.length ? involved.filter((id) => !largest.includes(id)) : involved;
    return createDetectionFromLines(members, lines).map((found) => ({ ...found, endMs: Infinity }));
  },
  describe: ({ members }, { who }) =>
    `${who}${members.length > 1 ? "" : " and its peers"} have different cluster IDs and reject each other.`,
  // Do not advise keeping the cluster that has more members, because it may be new and empty.
  advise: () => [
    createSafeAdvice(
      "fixInitialCluster",
      "Back up each data directory first. Compare the Raft index and database size of the two clusters (etcdctl endpoint status). Keep the cluster that has your data, and join the other members to it with an empty data directory and --initial-cluster-state existing.",
    ),
  ],
});

export const membershipCauseDetectors = [
  loopbackAddress,
  memberRemoved,
  memberReplaced,
  unknownPeer,
  wrongInitialCluster,
  clusterIdMismatch,
];
