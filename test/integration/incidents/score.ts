/**
 * Grades the output of `quorate explain` against the ground truth of a recorded incident, that is,
 * the injected faults and the measured outages. README.md defines the grades.
 */

import assert from "node:assert/strict";

import { explainLogHistory } from "../../../traces/logs/explain.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import type { ExplainedDowntime, Explanation } from "../../../traces/format/explanation.ts";
import { listMeasuredOutages } from "./recording.ts";
import type { IncidentGroundTruth, RecordedLogFile } from "./recording.ts";
import type { ScheduledFault } from "./schedule.ts";

/** `unknown` means that an answer is incomplete or inconclusive, but not wrong. */
export type Grade = "right" | "unknown" | "false";

/** `statements` covers the exits of members and the invariant checks. */
export type ExplanationScore = Record<"leader" | "duration" | "statements", Grade>;

export async function explainLogs(logs: readonly RecordedLogFile[]): Promise<Explanation> {
  const read = await readHistoryFromFiles(logs);
  assert.ok(read.ok, read.ok ? "" : read.error);
  return explainLogHistory(read.value);
}

/** Grades the explanation of an incident's complete logs. */
export const scoreExplanation = (
  explanation: Explanation,
  truth: IncidentGroundTruth,
): ExplanationScore => ({
  leader: gradeLeader(explanation, truth),
  duration: gradeDuration(explanation, truth),
  statements: findFalseStatements(explanation, truth).length > 0 ? "false" : "right",
});

export function pickWorstGrade(score: ExplanationScore): Grade {
  const grades = Object.values(score);
  if (grades.includes("false")) return "false";
  return grades.includes("unknown") ? "unknown" : "right";
}

/** Maps a name, address or Raft ID in an explanation to the member's name. */
export const resolveMemberName = (label: string, { aliases }: IncidentGroundTruth): string =>
  Object.keys(aliases).find((name) => aliases[name]!.includes(label)) ?? label;

function gradeLeader({ leader }: Explanation, truth: IncidentGroundTruth): Grade {
  if (leader.state === "unknown") return "unknown";
  const claimed = leader.member === null ? null : resolveMemberName(leader.member, truth);
  return claimed === truth.leader ? "right" : "false";
}

/** Compares the longest reported outage after the bootstrap with the longest measured outage. */
function gradeDuration({ outages }: Explanation, truth: IncidentGroundTruth): Grade {
  const toleranceMs = 2 * truth.schedule.electionMs;
  const measuredMs = Math.max(
    0,
    ...listMeasuredOutages(truth).map(({ startMs, endMs }) => endMs - startMs),
  );
  const reported = outages.filter(
    ({ previousLeader, clusterWide }) => previousLeader !== null && clusterWide,
  );
  const minMs = Math.max(0, ...reported.map((outage) => outage.minMs));
  const maxMs = Math.max(0, ...reported.map((outage) => outage.maxMs ?? Infinity));
  if (measuredMs < minMs - toleranceMs || measuredMs > maxMs + toleranceMs) return "false";
  return measuredMs <= minMs + toleranceMs ? "right" : "unknown";
}

/** Tests whether a fault can make a process end in the reported way. */
function canCauseExit(fault: ScheduledFault, exit: ExplainedDowntime["exit"]): boolean {
  switch (fault.kind) {
    case "kill":
      return exit === "unlogged";
    case "restart":
      return exit === "unlogged" || (exit === "stopped" && fault.signal === "SIGTERM");
    case "stop":
    case "rollingRestart":
      return exit === "unlogged" || exit === "stopped";
    case "removeMember":
      return exit === "unlogged" || exit === "removed";
    default:
      return false;
  }
}

/** Lists the invariant violations, and the exits that no injected fault can have caused. */
export function findFalseStatements(
  { violations, downtimes }: Explanation,
  truth: IncidentGroundTruth,
): string[] {
  const inventedExits = downtimes.filter(
    ({ member, exit }) =>
      !truth.faults.some(
        ({ fault, members }) =>
          members.includes(resolveMemberName(member, truth)) && canCauseExit(fault, exit),
      ),
  );
  return [...violations, ...inventedExits].map(({ message }) => message);
}
