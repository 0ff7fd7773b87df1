/**
 * Describes what else the members logged around the start of an outage. For example:
 *
 *     a closed or refused connections from b and c at 10:41:07.
 *     a restarted at 10:41:31.
 *
 * These lines do not prove a cause, so we only report them. A reader who knows the cluster can often
 * conclude more: here, a was probably killed.
 */

import { compact, difference, isEqual, isSubsetWith, uniq, uniqBy } from "es-toolkit";

import { listExits } from "#checker/analysis/incident/explain/downtimes.ts";
import { isSilenceOf } from "#checker/analysis/incident/explain/evidence.ts";
import { isFullDiskExit } from "#checker/analysis/incident/explain/full-disk.ts";
import { readAddedMember } from "#checker/analysis/incident/explain/membership-changes.ts";
import type { ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import {
  isKind,
  leaderOf,
  selectFacts,
  selectFirstReports,
  selectWorstStall,
  sliceByTime,
  type FactOf,
} from "#checker/analysis/incident/explain/facts.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import {
  findBeginning,
  findEarliestFaultMs,
  listStalls,
  maxQuietTimeouts,
  type Outage,
} from "#checker/analysis/incident/explain/outage.ts";
import {
  findSignOfLeader,
  listTickingFollowers,
} from "#checker/analysis/incident/explain/signs-of-life.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import { formatList } from "#traces/util/format.ts";
import { describeEvidence } from "./cause.ts";
import { describeReports, isAboutExit, type Report } from "./connections.ts";
import { describeSlowRoundTrips } from "./round-trips.ts";
import {
  citeFacts,
  citeLines,
  formatAtTime,
  formatAtTimes,
  formatMembers,
  formatStall,
} from "./statement.ts";

export function describeContext(outage: ExplainedOutage, logs: Logs): Statement[] {
  const { cause, last } = outage;
  if (cause.kind === "handover") return [];

  const aroundStart = [
    ...describeAdditions(outage, logs),
    ...describeStalls(listStalls(findEarliestFaultMs(outage), last.timeMs, logs)),
    ...describeConnections(outage, logs),
  ];
  const roundTrips = describeSlowRoundTrips(outage, logs);
  if (cause.kind === "disruption" || cause.kind === "noQuorum")
    return [...roundTrips, ...aroundStart];

  const reported = describeEvidence(outage)?.lines ?? [];
  return [
    ...(roundTrips.length > 0 ? roundTrips : describeUnknownCause(outage, logs)),
    ...askForLogs(outage, logs),
    ...describeUnseenStart(outage, logs),
    ...describeEarlierExits(outage, logs),
    ...describeUnfinishedStops(outage, logs),
    ...aroundStart,
    ...describeLeaderAfterwards(outage, logs),
    ...describeOthers(outage, logs),
  ].filter(({ lines }) => lines.length === 0 || !isSubsetWith(reported, lines, isEqual));
}

/** Tests whether a leader fell silent or lost its quorum, and no line tells why. */
export function isCauseUnknown(outage: ExplainedOutage, logs: Logs): boolean {
  const { cause, evidence, formerLeader } = outage;
  // A stall of an unidentified member may be the cause. It is quoted among the warnings.
  const isQuoted = logs.history.unattributed.some(({ event }) => event.kind === "stalled");
  const needsEvidence = isSilenceOf(formerLeader, cause) || cause.kind === "leaderHeardNoQuorum";
  const isShown =
    evidence.length > 0 || wasLeaderRemoved(outage) || describeAdditions(outage, logs).length > 0;
  return needsEvidence && !isShown && !isQuoted;
}

export const wasLeaderRemoved = ({ removal, formerLeader }: ExplainedOutage): boolean =>
  removal?.member === formerLeader;

function describeUnknownCause(outage: ExplainedOutage, logs: Logs): Statement[] {
  if (!isCauseUnknown(outage, logs)) return [];
  const { cause, formerLeader, isClusterWide } = outage;

  const ticking =
    cause.kind === "leaderHeardNoQuorum" ? listTickingFollowers(cause.stepDown, logs) : [];
  if (ticking.length > 0) {
    const text = `Meanwhile ${formatMembers(ticking)} heard nothing from it either. Both sides kept running, so messages between them were lost or late, as in a network partition.`;
    return [citeFacts(text, ticking)];
  }

  const sign = cause.kind === "timeout" ? findSignOfLeader(outage, logs) : undefined;
  if (sign !== undefined) {
    const text = `The logs do not show why. ${sign.member} was running${formatAtTime(sign)}, but a disk stall and a network partition can both look like this.`;
    return [citeFacts(text, [sign])];
  }

  const candidates =
    "A disk stall, a process pause and a network partition can all look like this.";
  // These come after the timeout, or they would be the evidence. A watchdog may have killed a leader that hung.
  const isClosedLater =
    cause.kind === "timeout" &&
    listReportsAround(outage, logs).some(
      ({ peer, isClosedByPeer }) => isClosedByPeer && peer === formerLeader,
    );
  if (isClosedLater) {
    const text = `The reports that ${formerLeader} closed its connections come after the timeout, so it may have been silent before.`;
    return [citeFacts(`${text} ${candidates}`, [])];
  }

  const why = cause.kind === "timeout" && isClusterWide ? `why ${formerLeader} was silent` : "why";
  return [citeFacts(`The logs do not show ${why}. ${candidates}`, [])];
}

/** Asks for the log of the leader, and of the member that brought a higher term, if it misses the outage. */
function askForLogs(outage: ExplainedOutage, { order }: Logs): Statement[] {
  const { cause, evidence, first, formerLeader } = outage;
  if (cause.kind !== "timeout" && cause.kind !== "higherTerm") return [];
  if (wasLeaderRemoved(outage)) return [];
  const wanted = compact([formerLeader, cause.kind === "higherTerm" && cause.receipt.from]);
  const present = sliceByTime(order.all, 0, first.timeMs).map(({ member }) => member.name);
  const missing = difference(uniq(wanted), present);
  if (missing.length > 0)
    return [citeFacts(`To learn more, add the log of ${formatList(missing)} from that time.`, [])];

  // The log of a leader whose host has died ends early too.
  const witness = cause.kind === "higherTerm" ? cause.receipt.from : formerLeader;
  const goesOn = sliceByTime(order.all, first.timeMs).some(({ member }) => member.name === witness);
  if (goesOn || witness === null || evidence.length > 0) return [];
  return [citeFacts(`If the log of ${witness} goes on until that time, add the rest.`, [])];
}

/**
 * Reports a member that was added just before the quorum was lost. A new voter raises the quorum at
 * once, even if it never starts.
 */
function describeAdditions(outage: ExplainedOutage, logs: Logs): Statement[] {
  const { cause, trigger, formerLeader } = outage;
  if (cause.kind !== "noQuorum" && cause.kind !== "leaderHeardNoQuorum") return [];
  const leadIn = sliceByTime(logs.order.all, findEarliestFaultMs(outage), trigger.timeMs);
  return leadIn.flatMap(({ member, line }) => {
    const id = member.name === formerLeader ? readAddedMember(line, member) : null;
    if (id === null) return [];
    return citeLines(`${logs.nameOf(id)} had just been added to the cluster.`, [line]);
  });
}

function describeUnseenStart(outage: ExplainedOutage, logs: Logs): Statement[] {
  const { formerLeader, cause, precedesFirstLeader, trigger } = outage;
  if (formerLeader !== null || cause.kind === "startedWithoutLeader" || precedesFirstLeader)
    return [];
  if (sliceByTime(logs.facts, 0, trigger.timeMs).some((fact) => leaderOf(fact) !== null)) return [];
  return [
    citeFacts(
      "No earlier line names a leader, so the outage may have begun before the logs do.",
      [],
    ),
  ];
}

/**
 * Reports the members that were already down when the outage began. Later exits appear among its
 * phases.
 */
function describeEarlierExits({ first, trigger }: Outage, logs: Logs): Statement[] {
  return listExits(logs.downtimes, first.timeMs, trigger.timeMs)
    .filter((exit) => exit !== first)
    .map((exit) => {
      const how = exit.kind === "exited" ? "had exited, after a request to stop" : "had exited";
      const reason = isFullDiskExit(exit) ? ", because its disk was full" : "";
      return citeFacts(`${exit.member} ${how}${formatAtTime(exit)}${reason}.`, [exit]);
    });
}

/**
 * Reports the members that were asked to stop before the outage, but logged no exit. A shutdown can
 * hang, so such a member may have stopped serving long before its last line.
 */
function describeUnfinishedStops({ first, trigger }: Outage, logs: Logs): Statement[] {
  const earlier = logs.facts.slice(0, logs.facts.indexOf(first));
  const events = selectFacts(earlier, "started", "connected", "stopped", "exited", "failed");
  const latestOfEach = uniqBy(events.toReversed(), ({ member }) => member);
  return selectFacts(latestOfEach, "stopped")
    .filter(({ member }) => trigger.kind !== "exited" || member !== trigger.member)
    .map((stop) => citeFacts(`${stop.member} was stopped${formatAtTime(stop)}.`, [stop]));
}

/** Describes the worst stall of each member. */
export function describeStalls(stalls: readonly FactOf<"stalled">[]): Statement[] {
  return [...Map.groupBy(stalls, ({ member }) => member)].map(([member, own]) => {
    const stall = selectWorstStall(own)!;
    return citeFacts(
      `${member} reported${formatAtTime(stall)} that it had ${formatStall(stall)}.`,
      [stall],
    );
  });
}

/** Describes the next sign of life of a leader that fell silent. */
function describeLeaderAfterwards({ trigger, formerLeader }: Outage, logs: Logs): Statement[] {
  if (formerLeader === null || formerLeader === trigger.member) return [];
  const own = logs
    .listFactsOf(formerLeader)
    .filter((fact) =>
      isKind(fact, "elected", "lostQuorum", "deposed", "started", "stopped", "failed"),
    );
  const previous = sliceByTime(own, 0, trigger.timeMs).at(-1);
  const [fate] = sliceByTime(own, trigger.timeMs);
  if (fate === undefined || (previous !== undefined && previous.kind !== "elected")) return [];

  if (fate.kind === "started")
    return [citeFacts(`${fate.member} restarted${formatAtTime(fate)}.`, [fate])];
  if (!isKind(fate, "lostQuorum", "deposed")) return [];
  const reason = fate.kind === "lostQuorum" ? "from no quorum" : "of a higher term";
  const text = `${fate.member} had not exited. It stepped down${formatAtTime(fate)}, because it heard ${reason}.`;
  return [citeFacts(text, [fate])];
}

/** Lists the reports of lost connections that the cause and the context of an outage stand for. */
export function listReportsAround(outage: ExplainedOutage, logs: Logs): Report[] {
  const { cause, isOngoing, last, timeoutMs } = outage;
  if (cause.kind === "handover") return [];
  // A member that rejoins was partitioned before it began to campaign. A majority can die long before the trigger.
  const startMs =
    cause.kind === "disruption"
      ? cause.before[0]!.timeMs - maxQuietTimeouts * timeoutMs
      : Math.min(findEarliestFaultMs(outage), findBeginning(outage, logs).timeMs - timeoutMs);
  return sliceByTime(logs.listFacts("disconnected"), startMs, isOngoing ? Infinity : last.timeMs);
}

/** Says which members the others could not reach, unless an exit or the cause says that they were gone. */
function describeConnections(outage: ExplainedOutage, logs: Logs): Statement[] {
  const gone = outage.cause.kind === "noQuorum" ? outage.cause.downtimes : [];
  const reports = listReportsAround(outage, logs).filter(
    (report) => !isAboutExit(report, logs) && gone.every(({ member }) => member !== report.peer),
  );
  return describeReports(
    selectFirstReports(reports).filter((each) => !outage.evidence.includes(each)),
    reports,
  );
}

/** If only some members logged the loss of the leader, says what is known about the others. */
function describeOthers(
  { isClusterWide, members, facts, trigger }: Outage,
  logs: Logs,
): Statement[] {
  if (isClusterWide) return [];
  const others = facts.filter(({ member }) => !members.includes(member));
  const campaigns = uniqBy(selectFacts(others, "campaign", "preCampaign"), ({ member }) => member);
  if (campaigns.length > 0)
    return [
      citeFacts(
        `${formatMembers(campaigns)} campaigned too${formatAtTimes(campaigns)}.`,
        campaigns,
      ),
    ];

  const own = selectFacts(logs.listFactsOf(trigger.member), "follows");
  const before = own.findLast(({ source }) => source.position < trigger.source.position);
  const after = own.find(({ source }) => source.position > trigger.source.position);
  if (after !== undefined && after.term === before?.term) {
    const text = `${after.member} followed ${after.leader} again${formatAtTime(after)}, still in term ${after.term}.`;
    return [citeFacts(text, [after])];
  }
  if (others.length > 0) return [];
  return [citeFacts("The logs do not show whether the other members had a leader.", [])];
}
