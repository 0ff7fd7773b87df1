/** Prints the facts of a diagnosis without their wording, with times in seconds from the first line. */

import { diagnoseIncident } from "#checker/incident/diagnosis/incident.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import type { TimeInterval } from "#traces/logs/history/intervals.ts";

const formatTime = (ms: number): string => (Number.isFinite(ms) ? (ms / 1000).toFixed(2) : "…");

const formatPeriod = ({ startMs, endMs }: TimeInterval): string =>
  `${formatTime(startMs)} to ${formatTime(endMs)}`;

export function formatTimeline(history: LogHistory): string {
  const { latest, outages, analyzed, states, shortfall } = diagnoseIncident(history, {});
  const { downtimes, tenures, leader, nameOf, formatNames } = latest;
  const lines = [
    ...downtimes.map((own) => `${formatPeriod(own)}: ${nameOf(own.member)} down (${own.exit})`),
    ...tenures.map((own) => `${formatPeriod(own)}: ${nameOf(own.leader)} leads term ${own.term}`),
  ];
  for (const [i, outage] of outages.entries()) {
    const { cause, phases, durationMs, maxDurationMs } = outage;
    const subject = outage.isClusterWide ? "the cluster" : formatNames(outage.observers);
    lines.push(
      `${formatPeriod(outage)}: outage of ${subject}${i === analyzed ? ", analyzed" : ""}`,
      `  lasts ${formatTime(durationMs)} to ${formatTime(maxDurationMs ?? Infinity)}`,
      `  cause: ${cause.kind} by ${cause.sign} [${formatNames(cause.members)}]`,
      `  phases: [${[...new Set(phases.map(({ kind }) => kind))].join(", ")}]`,
    );
  }
  const members = [...states].map(([id, { state, sign }]) => `${nameOf(id)} ${state} by ${sign}`);
  lines.push(`leader: ${leader.member === null ? leader.state : nameOf(leader.member)}`);
  lines.push(`members: ${members.join(", ")}`);
  if (shortfall !== null) lines.push(`shortfall: ${shortfall.sign}`);
  return lines.join("\n");
}
