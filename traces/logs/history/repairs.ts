/**
 * Keeps an operator's repair from looking like a violation of Raft. After a restore, for example, two
 * members may both log that they "became leader at term 2".
 *
 * If the logs show the repair, each lineage (see lineages.ts) is checked by itself. If they were cut or
 * filtered so that they might not show it, a conflict between two lines is left undecided.
 */

import { takeWhile } from "es-toolkit";

import { groupToMap } from "#traces/util/group.ts";
import {
  computeCausalOrder,
  type CausallyOrderedEvents,
  type HistoryEvent,
} from "./causal-order.ts";
import { readLeader } from "./data-periods.ts";
import type { LogHistory, MemberHistory } from "./history.ts";
import { containsTime, type TimeInterval } from "./intervals.ts";
import { findLineages, type Lineages } from "./lineages.ts";
import { inferClusterSize, listMembersWithoutLog } from "./membership.ts";
import { readReceipt } from "./message-edges.ts";
import { hasLineOfKind } from "./missing-lines.ts";
import { defaultElectionMs } from "./timers.ts";
import { listLoggedVoters } from "./voter-lists.ts";

type OrderedLineages = Lineages & { readonly order: CausallyOrderedEvents };

/**
 * Returns the lines of each lineage as a history of its own. A member's lines end before the first
 * message that it got from another lineage, because it may then hold entries of both.
 */
export function splitByLineage(history: LogHistory): LogHistory[] {
  const order = computeCausalOrder(history);
  const logs = { ...findLineages(history, order), order };
  const byLineage = groupToMap(order.all, (event) =>
    logs.lineageOf(event.member.id, event.position),
  );
  if (byLineage.size < 2) return [history];

  const names = new Map([...history.absent, ...history.members].map(({ id, name }) => [id, name]));
  return [...byLineage].map(([lineage, events]) => {
    const members = [...groupToMap(events, ({ member }) => member)].map(([member, own]) =>
      withOnlyLines(
        member,
        takeWhile(own, (event) => !mayCrossLineages(event, lineage, logs)),
      ),
    );
    const absent = listMembersWithoutLog(members, names, []);
    return { ...history, members, absent, clusterSize: inferClusterSize(members) };
  });
}

function withOnlyLines(member: MemberHistory, events: readonly HistoryEvent[]): MemberHistory {
  const lines = events.map(({ line }) => line);
  const raft = lines.filter((line) => line.source === "raft");
  return { ...member, raft, server: lines.filter((line) => line.source === "server") };
}

/** Tests whether a line reports a message whose sender may be outside the lineage. */
function mayCrossLineages(
  { line, position }: HistoryEvent,
  lineage: number,
  { order, periods, lineageOf }: OrderedLineages,
): boolean {
  const receipt = line.source === "raft" ? readReceipt(line.parsed) : null;
  if (receipt === null) return false;
  if (order.byMember.has(receipt.from)) return lineageOf(receipt.from, position) !== lineage;

  // A member without a log may have joined any later lineage.
  return periods.some((period) => period.lineage > lineage && period.first.position < position);
}

/** A repaired member has to start and to time out before it takes part in an election. */
const minRepairMs = defaultElectionMs;

/**
 * Tests whether a repair that the logs do not show may lie between lines of one lineage.
 *
 * @param ids - The members that wrote the lines, or that the lines are about.
 */
export function mayHideRepair(
  events: readonly HistoryEvent[],
  ids: readonly string[],
  logs: OrderedLineages,
): boolean {
  // A forced member is its only voter, whether or not the line about its start was kept.
  if (new Set(ids).size > 1 && events.some(isFromOnlyVoter)) return true;

  // A repair repeats terms. Matching the messages of two lineages then looks like a clock's offset.
  const repairs = logs.periods.filter(({ lineage }) => lineage !== 0).map(({ first }) => first);
  if (repairs.length > 0 && hasDoubtfulClocks(logs.order)) return true;

  // A known repair of one member may have been a repair of the others too, so its time is included.
  const interval = {
    startMs: Math.min(...[...events, ...repairs].map(({ timeMs }) => timeMs)),
    endMs: Math.max(...events.map(({ timeMs }) => timeMs)),
  };
  if (interval.endMs - interval.startMs <= minRepairMs) return false;

  const involved = [...ids, ...listFirstLeaders(ids, interval, logs)];
  return !involved.every((id) => wouldShowRepair(id, interval, logs));
}

function isFromOnlyVoter({ member, line }: HistoryEvent): boolean {
  const raft = member.raft.filter(({ process }) => process === line.process);
  const lastVoters = [...listLoggedVoters({ ...member, raft }).values()].at(-1);
  return lastVoters?.length === 1;
}

const hasDoubtfulClocks = ({ clocks }: CausallyOrderedEvents): boolean =>
  clocks.offsets.some(
    ({ offsetMs, isContradictory }) => isContradictory || Math.abs(offsetMs ?? 0) > minRepairMs,
  );

/** If a member's data was replaced, only its first leader's log shows whether it left its lineage. */
function listFirstLeaders(
  ids: readonly string[],
  interval: TimeInterval,
  { periods }: Lineages,
): string[] {
  return periods
    .filter(({ data, first }) => data !== null && ids.includes(first.member.id))
    .filter(({ first }) => containsTime(interval, first.timeMs))
    .flatMap(({ contact }) => (contact && readLeader(contact)?.id) ?? []);
}

/** Tests whether a member's log is complete enough to show any repair within an interval. */
function wouldShowRepair(
  id: string,
  { startMs, endMs }: TimeInterval,
  { periods, order }: OrderedLineages,
): boolean {
  const own = periods.filter(({ first }) => first.member.id === id);
  const [earliest] = own;
  const lastEvent = order.byMember.get(id)?.at(-1);
  if (earliest === undefined || lastEvent === undefined) return false;

  const beginsInTime = earliest.first.timeMs <= startMs || earliest.data !== null;
  const lastsLongEnough = lastEvent.timeMs > endMs - minRepairMs;
  const showsEachOutcome = own.every(({ data, contact }) => data === null || contact !== undefined);
  return beginsInTime && lastsLongEnough && showsEachOutcome && keepsStartLines(lastEvent.member);
}

/** A filter that keeps either kind of line would have kept a sign of a restart. */
const keepsStartLines = (member: MemberHistory): boolean =>
  hasLineOfKind(member, "newRaft") || member.server.some(({ event }) => event.kind === "streamUp");
