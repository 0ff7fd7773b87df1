/** Words what vote messages show about the network, and about the clocks. */

import { compact, minBy } from "es-toolkit";

import {
  areRepeated,
  findOneWayLinks,
  findSlowRoundTrips,
  measureInNetworkMs,
} from "#checker/analysis/incident/explain/links.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import {
  findLeadInMs,
  maxQuietTimeouts,
  type Outage,
} from "#checker/analysis/incident/explain/outage.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import { formatDuration, formatList } from "#traces/util/format.ts";
import { citeLines, formatMembers } from "./statement.ts";

export const describeLinks = (outage: Outage, logs: Logs): Statement[] => [
  ...describeRoundTrips(outage, logs),
  ...describeOneWayLinks(outage, logs),
];

function describeRoundTrips(outage: Outage, logs: Logs): Statement[] {
  const { last, timeoutMs } = outage;
  const slow = findSlowRoundTrips(findLeadInMs(outage), last.timeMs, timeoutMs, logs);
  if (!areRepeated(slow)) return [];

  const { there, back, ms } = minBy(slow, (trip) => trip.ms)!;
  const members = slow.flatMap((trip) => [trip.there.sent, trip.back.sent]);
  const between = formatMembers(members.map(({ member }) => ({ member: member.name })));
  const isNetwork = areRepeated(slow.filter((trip) => measureInNetworkMs(trip, logs) > 0));
  const reason = isNetwork
    ? "The members kept running meanwhile, so the network delayed them."
    : "A slow network, slow disks and repeated pauses can all look like this.";
  const text = `In ${slow.length} cases, vote messages between ${between} took ${formatDuration(ms)} or more there and back. The election timeout is ${formatDuration(timeoutMs)}. ${reason}`;
  const lines = [there.sent, there.received, back.sent, back.received].map(({ line }) => line);
  return [citeLines(text, lines)];
}

function describeOneWayLinks(outage: Outage, logs: Logs): Statement[] {
  const { trigger, timeoutMs } = outage;
  const endMs = trigger.timeMs + maxQuietTimeouts * timeoutMs;
  const links = findOneWayLinks(findLeadInMs(outage), endMs, timeoutMs, logs);
  return [...Map.groupBy(links, ({ member }) => member)].map(([member, own]) => {
    const formatPeers = (some: typeof own) => formatList(some.map(({ peer }) => peer).sort());
    const proven = own.filter(({ proof }) => proof !== undefined);
    const count = Math.min(...own.map(({ arrivals }) => arrivals.length));
    const reason =
      proven.length > 0
        ? `So the network carried messages from ${member} to ${formatPeers(proven)}, but not back.`
        : `A cut in one direction and a hanging disk on ${formatPeers(own)} can both look like this.`;
    const text = `${formatPeers(own)} received ${count} or more vote requests in a row from ${member}, which heard nothing in return. ${reason}`;
    const lines = own.flatMap(({ arrivals, proof }) => compact([...arrivals, proof]));
    return citeLines(
      text,
      lines.map(({ line }) => line),
    );
  });
}

/** Whole seconds, and the estimate itself, can be off by this much. */
const minOffsetMs = 2000;

/** The offsets are those by which the lines have been ordered. */
export function describeClocks({ history, order, nameOf }: Logs): Statement[] {
  const { offsets } = order.clocks;
  const reference = history.members.find(({ id }) => !offsets.has(id));
  const clauses = [...offsets].flatMap(([id, { offsetMs, uncertaintyMs }]) => {
    if (offsetMs === null || Math.abs(offsetMs) - (uncertaintyMs ?? Infinity) < minOffsetMs)
      return [];
    const amount = formatDuration(Math.abs(offsetMs) + (Math.abs(offsetMs) > 120_000 ? 30_000 : 0));
    return `${nameOf(id)} is about ${amount} ${offsetMs < 0 ? "ahead" : "behind"}`;
  });
  if (clauses.length === 0) return [];
  const text = `The clocks or time zones differ. Compared with ${reference!.name}, ${formatList(clauses)}. Each time is shown as its own log has it.`;
  return [citeLines(text, [])];
}
