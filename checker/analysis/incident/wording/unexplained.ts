/**
 * Writes the report's section "Not explained", which quotes problems other than elections:
 *
 *     cp1 was restored from a snapshot.
 *     etcd exited: "walpb: crc mismatch"
 *
 * We give no advice on these. The right repair depends on the state of the data, which logs do not show
 * reliably, and wrong advice can destroy the last copy.
 */

import { compact, uniqBy } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import type { Fact } from "#checker/analysis/incident/explain/facts.ts";
import { reportsFullDisk } from "#checker/analysis/incident/explain/full-disk.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import { readRemovedMember } from "#checker/analysis/incident/explain/membership-changes.ts";
import type { LogViolation } from "#checker/analysis/incident/invariants/violations.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { describeReset } from "#checker/analysis/logs/parse/reset.ts";
import { citeLines } from "./statement.ts";

export const recoveryGuideLink = {
  text: "quorate explains only elections. If a member or its data needs repair, see",
  url: "https://etcd.io/docs/v3.6/op-guide/recovery/",
};

/** Lists the problems in the logs, except for those that the cause of an outage includes. */
export function listUnexplained(
  { logs, outages }: Pick<Analysis, "logs" | "outages">,
  violations: readonly LogViolation[],
): Statement[] {
  const fullDiskExits = outages.flatMap((outage) => outage.fullDiskExits);
  const explainedRemovals = outages.flatMap(({ removal }) => removal?.member ?? []);
  return [
    ...quoteReset(logs.history),
    ...quoteProblems(logs.history, fullDiskExits),
    // A removal is routine, unless there is an outage that it may have caused.
    ...(outages.length > 0 ? quoteRemovals(logs, explainedRemovals) : []),
    ...quoteConflict(violations),
  ];
}

function quoteReset({ reset }: LogHistory): Statement[] {
  if (reset === null) return [];
  const text = `${describeReset(reset)}. The later lines were not analyzed. To analyze them, pass them on their own.`;
  return [citeLines(text, compact([reset.line, reset.earlier]))];
}

const problemVerbs = { exit: "exited", warning: "warned" };

function quoteProblems({ sources }: LogHistory, fullDiskExits: readonly Fact[]): Statement[] {
  const filesWithFullDisk = fullDiskExits.map(({ source }) => source.line.location.file);
  const problems = sources
    .flatMap((source) => source.problems)
    .filter(
      ({ text, location }) => !(reportsFullDisk(text) && filesWithFullDisk.includes(location.file)),
    );
  const byText = Map.groupBy(problems, ({ kind, text }) => `etcd ${problemVerbs[kind]}: "${text}"`);
  return [...byText].map(([text, lines]) => citeLines(text, lines));
}

/** Quotes one line about each member that was removed, other than those named in `except`. */
export function quoteRemovals(
  { history, nameOf }: Logs,
  except: readonly string[] = [],
): Statement[] {
  const removals = history.members.flatMap((member) =>
    member.server.flatMap((line) => {
      const id = readRemovedMember(line, member);
      if (id === null || except.includes(nameOf(id))) return [];
      return citeLines(`${nameOf(id)} was removed from the cluster.`, [line]);
    }),
  );
  return uniqBy(removals, ({ text }) => text);
}

/** One event usually causes many conflicts, so only the first is quoted. */
function quoteConflict([violation]: readonly LogViolation[]): Statement[] {
  if (violation === undefined) return [];
  const lines = violation.lines.map(({ line }) => line);
  return [citeLines(`These lines conflict with Raft: ${violation.message}`, lines)];
}
