/**
 * Collects what the logs show besides elections:
 *
 *     cp1 was restored from a snapshot.
 *     etcd exited: "walpb: crc mismatch"
 *
 * These lines are quoted, and never interpreted. What to do about them depends on the state of the data,
 * which logs do not show reliably, and wrong advice can destroy the last copy.
 */

import { compact, uniqBy } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { LogViolation } from "#checker/analysis/incident/invariants/violations.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type { LogHistory, LogLine, MemberHistory } from "#checker/analysis/logs/history/history.ts";
import { describeReset } from "#checker/analysis/logs/parse/reset.ts";
import { citeLines } from "./statement.ts";

export const recoveryGuideLink = {
  text: "quorate explains only elections. If a member or its data needs repair, see",
  url: "https://etcd.io/docs/v3.6/op-guide/recovery/",
};

/** A removal is routine, unless there is an outage that it may have caused. */
export const listUnexplained = (
  { logs, outages }: Pick<Analysis, "logs" | "outages">,
  violations: readonly LogViolation[],
): Statement[] => [
  ...quoteReset(logs.history),
  ...quoteProblems(logs.history),
  ...(outages.length > 0 ? quoteRemovals(logs) : []),
  ...quoteConflict(violations),
];

function quoteReset({ reset }: LogHistory): Statement[] {
  if (reset === null) return [];
  const text = `${describeReset(reset)}. Nothing later was analyzed; for that, give only the later lines.`;
  return [citeLines(text, compact([reset.line, reset.earlier]))];
}

const problemVerbs = { exit: "exited", warning: "warned" };

function quoteProblems({ sources }: LogHistory): Statement[] {
  const problems = sources.flatMap((source) => source.problems);
  const byText = Map.groupBy(problems, ({ kind, text }) => `etcd ${problemVerbs[kind]}: "${text}"`);
  return [...byText].map(([text, lines]) => citeLines(text, lines));
}

export function quoteRemovals({ history, nameOf }: Logs): Statement[] {
  const removals = history.members.flatMap((member) =>
    member.server.flatMap((line) => {
      const { event } = line;
      if (event.kind !== "removed" || (event.member !== null && isReplayed(line, member)))
        return [];
      return citeLines(`${nameOf(event.member ?? member.id)} was removed from the cluster.`, [
        line,
      ]);
    }),
  );
  return uniqBy(removals, ({ text }) => text);
}

/** Returns the ID of the member whose addition a line reports, or null if it reports none or replays one. */
export function readAddedMember(line: LogLine, writer: MemberHistory): string | null {
  if (line.source !== "server" || line.event.kind !== "memberMap") return null;
  if (!line.text.startsWith("added member") || isReplayed(line, writer)) return null;
  return line.event.entries.find((entry) => entry.kind === "idAndUrl")?.id ?? null;
}

/** A member that starts replays all past changes of membership, before it has found a leader. */
function isReplayed(line: LogLine, { raft }: MemberHistory): boolean {
  const latest = raft.findLast(
    ({ order, parsed }) =>
      order < line.order && (parsed.kind === "newRaft" || parsed.source === "node"),
  );
  return latest?.parsed.kind === "newRaft";
}

/** One event usually causes many conflicts, so only the first is quoted. */
function quoteConflict([violation]: readonly LogViolation[]): Statement[] {
  if (violation === undefined) return [];
  const lines = violation.lines.map(({ line }) => line);
  return [citeLines(`These lines conflict with Raft: ${violation.message}`, lines)];
}
