/**
 * Tests whether each statement cites a line that shows its claim. That is the law `citations` of score.ts. For
 * example, "became follower at term 8" does not show that a leader heard from no quorum. The line before it does.
 */

import { compact } from "es-toolkit";

import type { IncidentReport } from "#checker/analysis/incident/schema.ts";

/** quorate's words for a claim, and etcd's words that show it. */
const proofs: readonly [claim: RegExp, line: RegExp][] = [
  [/heard from no quorum/, /quorum is not active/],
  [/forced .* to step down|heard of a higher term/, /with higher term/],
  [/transferred its leadership|to take over/, /MsgTimeoutNow|starts an election to get leadership/],
  [/was stopped/, /signal|stop/i],
  [/rejected its stale log|had already voted/, /rejected Msg/],
  [/leader lease/, /lease is not expired/],
  [/waited for its disk/, /slow fdatasync|sync duration/],
  [/sent no heartbeat/, /heartbeat/],
  [/won term|became the leader/, /became leader/],
];

/** Lists the texts of the statements that cite no line for one of their claims. */
export function listUnshownClaims(report: IncidentReport): string[] {
  const { outages, circumstances, warnings, story, lastFacts } = report;
  const causes = outages.flatMap(({ evidence, cause }) => compact([evidence, cause]));
  return [...causes, ...circumstances, ...warnings, ...story, ...lastFacts]
    .filter(({ text, lines }) =>
      proofs.some(
        ([claim, proof]) => claim.test(text) && !lines.some((line) => proof.test(line.text)),
      ),
    )
    .map(({ text }) => text);
}
