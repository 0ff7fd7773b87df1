/**
 * Grades the output of `quorate incident` against the ground truth of a recorded incident, that is,
 * the injected faults and the measured outages. test/README.md defines the grades.
 */

import assert from "node:assert/strict";

import { collectLogFindings } from "../../../checker/histories/incident/findings.ts";
import { analyzeLogHistory } from "../../../checker/histories/incident/analysis.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import type { LogFindings, LoggedDowntime, LoggedOutage } from "../../../traces/format/incident.ts";
import {
  listMeasuredOutages,
  type IncidentGroundTruth,
  type InjectedFault,
  type RecordedLogFile,
} from "./recording.ts";
import type { ScheduledFault } from "./schedule.ts";

/** `unknown` means that an answer is incomplete or inconclusive, but not wrong. */
export type Grade = "right" | "unknown" | "false";

/** `statements` covers the exits of members, the causes of outages and the invariant checks. */
export type ExplanationScore = Record<"leader" | "duration" | "statements" | "stall", Grade>;

export async function explainLogs(logs: readonly RecordedLogFile[]): Promise<LogFindings> {
  const read = await readHistoryFromFiles(logs);
  assert.ok(read.ok, read.ok ? "" : read.error);
  return collectLogFindings(analyzeLogHistory(read.value));
}

/** Grades the explanation of an incident's complete logs. */
export const scoreExplanation = (
  explanation: LogFindings,
  truth: IncidentGroundTruth,
): ExplanationScore => ({
  leader: gradeLeader(explanation, truth),
  duration: gradeDuration(explanation, truth),
  statements: findFalseStatements(explanation, truth).length > 0 ? "false" : "right",
  stall: gradeStall(explanation, truth),
});

/** A leader that was replaced while its disk was slow must be named as the cause of an outage. */
function gradeStall({ outages }: LogFindings, truth: IncidentGroundTruth): Grade {
  const isMissed = ({ fault, leaderBefore, startMs, endMs }: InjectedFault): boolean =>
    fault.kind === "slowDisks" &&
    truth.service.some(
      (period) =>
        period.member !== leaderBefore && startMs < period.startMs && period.startMs < endMs,
    ) &&
    !outages.some(
      ({ cause }) =>
        cause.kind === "leaderStalled" &&
        resolveMemberName(cause.members[0]!, truth) === leaderBefore,
    );
  return truth.faults.some(isMissed) ? "unknown" : "right";
}

export function pickWorstGrade(score: ExplanationScore): Grade {
  const grades = Object.values(score);
  if (grades.includes("false")) return "false";
  return grades.includes("unknown") ? "unknown" : "right";
}

/** Maps a name, address or Raft ID in an explanation to the member's name. */
export const resolveMemberName = (label: string, { aliases }: IncidentGroundTruth): string =>
  Object.keys(aliases).find((name) => aliases[name]!.includes(label)) ?? label;

function gradeLeader({ leader, end }: LogFindings, truth: IncidentGroundTruth): Grade {
  if (end.state === "unknown") return "unknown";
  const claimed = leader === null ? null : resolveMemberName(leader, truth);
  return claimed === truth.leader ? "right" : "false";
}

/** Compares the longest reported outage after the bootstrap with the longest measured outage. */
function gradeDuration({ outages }: LogFindings, truth: IncidentGroundTruth): Grade {
  const toleranceMs = 2 * truth.schedule.electionMs;
  // By definition, an outage is over only once a leader has served for two election timeouts.
  const service = truth.service.filter(
    ({ startMs, endMs }, i, all) =>
      i === 0 || i === all.length - 1 || endMs - startMs >= 2 * truth.schedule.electionMs,
  );
  const measuredMs = Math.max(
    0,
    ...listMeasuredOutages({ ...truth, service }).map(({ startMs, endMs }) => endMs - startMs),
  );
  const reported = outages.filter(
    ({ previousLeader, clusterWide }) => previousLeader !== null && clusterWide,
  );
  const minMs = Math.max(0, ...reported.map((outage) => outage.durationMs));
  const maxMs = Math.max(0, ...reported.map((outage) => outage.maxDurationMs ?? Infinity));
  if (measuredMs < minMs - toleranceMs || measuredMs > maxMs + toleranceMs) return "false";
  return measuredMs <= minMs + toleranceMs ? "right" : "unknown";
}

/** Tests whether a fault can make a process end in the reported way. */
function canCauseExit(fault: ScheduledFault, exit: LoggedDowntime["exit"]): boolean {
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

/** Tests whether the injected faults can have begun an outage in the reported way. */
function isPossibleCause(
  { cause, clusterWide }: LoggedOutage,
  truth: IncidentGroundTruth,
): boolean {
  const members = cause.members.map((member) => resolveMemberName(member, truth));
  const hadFault = (member: string, kinds: readonly ScheduledFault["kind"][]): boolean =>
    truth.faults.some(
      (injected) => kinds.includes(injected.fault.kind) && injected.members.includes(member),
    );
  const exits = ["kill", "stop", "restart", "rollingRestart", "removeMember"] as const;
  const absences = [...exits, "pause", "partition"] as const;
  switch (cause.kind) {
    case "quorumDown":
    case "leaderDown":
      return members.every((member) => hadFault(member, exits));
    case "transfer":
      return hadFault(members[0]!, [
        "transfer",
        "stop",
        "restart",
        "rollingRestart",
        "removeMember",
      ]);
    case "higherTerm":
      return (
        cause.clause?.endsWith("rejoined") !== true ||
        hadFault(members[0]!, [...absences, "addMember"])
      );
    case "leaderStalled":
      return hadFault(members[0]!, ["pause", "slowDisks"]);
    // These two state only that members did not hear each other, which a fault of either end explains.
    case "leaderLostQuorum":
    case "leaderSilent":
      return clusterWide && cause.kind === "leaderSilent"
        ? hadFault(members[0]!, [...absences, "slowDisks"])
        : truth.faults.length > 0;
    case "unknown":
      return true;
  }
}

/** Lists the invariant violations, and the exits and causes that no injected fault explains. */
export function findFalseStatements(
  { violations, downtimes, outages }: LogFindings,
  truth: IncidentGroundTruth,
): string[] {
  const inventedExits = downtimes.filter(
    ({ member, exit }) =>
      !truth.faults.some(
        ({ fault, members }) =>
          members.includes(resolveMemberName(member, truth)) && canCauseExit(fault, exit),
      ),
  );
  const inventedCauses = outages
    .filter((outage) => !isPossibleCause(outage, truth))
    .map(({ cause }) => cause);
  return [...violations, ...inventedExits, ...inventedCauses].map(({ message }) => message);
}
