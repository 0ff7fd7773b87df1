/** States where members began a new history of Raft, or lost their data within one. */

import { sortBy, uniqBy } from "es-toolkit";

import type { LogStatement } from "#traces/logs/findings.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { hasOtherClusterId } from "#traces/logs/history/data-periods.ts";
import type { DataPeriod } from "#traces/logs/history/lineages.ts";
import { groupToMap } from "#traces/util/group.ts";
import { analyzeLogHistory, type LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import { citeLine, formatAtTime } from "./quotes.ts";
import { hasLostLog } from "#checker/incident/diagnosis/failures.ts";

const phrases: Record<NonNullable<DataPeriod["data"]>, readonly [how: string, loss: string]> = {
  forced: ["by --force-new-cluster", "may lack writes that the old cluster acknowledged"],
  restored: ["from a restored snapshot", "lacks all writes after that snapshot"],
  empty: ["from an empty data directory", "lacks all earlier writes"],
  foreign: ["from other data", "may lack all earlier writes"],
};

export function describeRepairs(logs: LogAnalysis): LogStatement[] {
  const changes = sortBy(
    logs.periods.filter(({ data }) => data !== null),
    [({ sign }) => sign.position],
  );
  const statements = [...groupToMap(changes, ({ lineage }) => lineage)].flatMap(
    ([lineage, all]) => {
      const { sign, data } = all[0]!;
      const founders = sortBy(
        all.filter((period) => period.data === data && !hasLostLog(period)),
        [({ first }) => logs.nameOf(first.member.id)],
      );
      const [how, loss] = phrases[data!];
      const names = logs.formatNames(founders.map(({ first }) => first.member.id));
      const id = founders.some(hasOtherClusterId) ? ", under another cluster ID" : "";
      const message = `${names} began a new history${formatAtTime(sign.timeMs, logs)}, ${how}${id}. It ${loss}.`;
      const evidence = founders.map(({ sign }) => citeLine(sign, logs));
      return lineage === 0 ? [] : { message, evidence };
    },
  );
  for (const { sign, data } of uniqBy(changes.filter(hasLostLog), ({ first }) => first.member)) {
    const message = `${logs.nameOf(sign.member.id)} lost its log: it restarted${formatAtTime(sign.timeMs, logs)} ${phrases[data!][0]}, in the same cluster.`;
    statements.push({ message, evidence: [citeLine(sign, logs)] });
  }
  return statements;
}

/** Returns the same statements as notes of a validation, which end without a period. */
export const listRepairNotes = (history: LogHistory): string[] =>
  describeRepairs(analyzeLogHistory(history)).map(({ message }) => message.slice(0, -1));
