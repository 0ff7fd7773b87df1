/** Words what an operator should know, although it has caused no outage so far. */

import type { Analysis } from "#checker/incident/explain/analysis.ts";
import type { PendingDisruption } from "#checker/incident/explain/disruption.ts";
import { listStalls } from "#checker/incident/explain/outage.ts";
import type { Statement } from "#checker/incident/schema.ts";
import { formatTimesOccurred } from "#traces/util/format.ts";
import { describeStalls } from "./circumstances.ts";
import { citeFacts } from "./statement.ts";

export function listWarnings({ pending, outage, logs }: Analysis): Statement[] {
  if (logs.history.reset !== null) return [];
  const warnings = pending.map(describePendingDisruption);
  if (outage !== null) return warnings;

  // Without an election, a stall may be the reason why someone has asked.
  return [...warnings, ...describeStalls(listStalls(0, Infinity, logs))];
}

function describePendingDisruption({ member, evidence }: PendingDisruption): Statement {
  const text = `${member} runs without PreVote, and has raised its term at least ${formatTimesOccurred(evidence.length)} without finding a leader. If the others have one, ${member} will depose it when they are in contact again. PreVote prevents that only for the next time.`;
  return citeFacts(text, [evidence[0]!, evidence.at(-1)!]);
}
