/**
 * States where data was replaced, and what may have been lost. Either members began a new history of
 * Raft, or one member lost its log within a history that went on. For example:
 *
 *     m1, m2 and m3 began a new history at 01:38:30, from a restored snapshot. It lacks all writes after …
 *     m2 lost its log: it restarted at 01:44:40 from an empty data directory, in the same cluster.
 */

import { sortBy, uniqBy } from "es-toolkit";

import { analyzeLogHistory, type LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import { hasLostLog } from "#checker/incident/diagnosis/failures.ts";
import type { LogStatement } from "#traces/logs/findings.ts";
import { hasOtherClusterId } from "#traces/logs/history/data-periods.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import type { DataPeriod } from "#traces/logs/history/lineages.ts";
import { groupToMap } from "#traces/util/group.ts";
import { citeLine, formatAtTime } from "./quotes.ts";

/** A period in which a member ran on other data than before. */
type Replacement = DataPeriod & { readonly data: NonNullable<DataPeriod["data"]> };

const phrases: Record<Replacement["data"], { how: string; loss: string }> = {
  forced: {
    how: "by --force-new-cluster",
    loss: "may lack writes that the old cluster acknowledged",
  },
  restored: { how: "from a restored snapshot", loss: "lacks all writes after that snapshot" },
  empty: { how: "from an empty data directory", loss: "lacks all earlier writes" },
  foreign: { how: "from other data", loss: "may lack all earlier writes" },
};

export function describeRepairs(logs: LogAnalysis): LogStatement[] {
  const replacements = sortBy(
    logs.periods.filter((period): period is Replacement => period.data !== null),
    [({ sign }) => sign.position],
  );
  // Lineage 0 is the history in which the logs begin.
  const inNewHistories = replacements.filter(({ lineage }) => lineage !== 0);
  const byHistory = groupToMap(inNewHistories, ({ lineage }) => lineage);
  const lostLogs = uniqBy(replacements.filter(hasLostLog), ({ first }) => first.member);
  return [
    ...[...byHistory.values()].map((periods) => describeNewHistory(periods, logs)),
    ...lostLogs.map((period) => describeLostLog(period, logs)),
  ];
}

/** @param periods - Those of the history's members, in chronological order. */
function describeNewHistory(periods: readonly Replacement[], logs: LogAnalysis): LogStatement {
  const { sign, data } = periods[0]!;
  // A member that joins later, or loses its log there, did not found the history.
  const founders = sortBy(
    periods.filter((period) => period.data === data && !hasLostLog(period)),
    [({ first }) => logs.nameOf(first.member.id)],
  );
  const names = logs.formatNames(founders.map(({ first }) => first.member.id));
  const { how, loss } = phrases[data];
  const otherId = founders.some(hasOtherClusterId) ? ", under another cluster ID" : "";
  return {
    message: `${names} began a new history${formatAtTime(sign.timeMs, logs)}, ${how}${otherId}. It ${loss}.`,
    evidence: founders.map((founder) => citeLine(founder.sign, logs)),
  };
}

function describeLostLog({ sign, data }: Replacement, logs: LogAnalysis): LogStatement {
  return {
    message: `${logs.nameOf(sign.member.id)} lost its log: it restarted${formatAtTime(sign.timeMs, logs)} ${phrases[data].how}, in the same cluster.`,
    evidence: [citeLine(sign, logs)],
  };
}

/** Returns the same statements as notes of a validation, which end without a period. */
export const listRepairNotes = (history: LogHistory): string[] =>
  describeRepairs(analyzeLogHistory(history)).map(({ message }) => message.slice(0, -1));
