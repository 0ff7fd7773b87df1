/**
 * Grades a diagnosis from `quorate explain` against the ground truth of a recorded incident, that
 * is, the injected faults and the measured outages. README.md defines the grades.
 */

import { explain, parseLogs } from "../../../checker/api.ts";
import type { Diagnosis, Explanation } from "../../../traces/schema/explanation.ts";
import { listMeasuredOutages } from "./recording.ts";
import type {
  InjectedFault,
  WallClockInterval,
  RecordedLogFile,
  IncidentGroundTruth,
} from "./recording.ts";
import type { ScheduledFault } from "./schedule.ts";

/**
 * The grade of one part of a diagnosis. `unknown` means that the part is incomplete or
 * inconclusive, but not wrong.
 */
export type DiagnosisGrade = "right" | "unknown" | "false";

/**
 * The grade of each part of a diagnosis. `statements` covers the secondary findings, the timelines,
 * the advice and the invariant checks.
 */
export type DiagnosisScore = Record<
  "leader" | "cause" | "culprit" | "duration" | "statements",
  DiagnosisGrade
>;

type ReportedCause = Diagnosis["cause"];

/**
 * The kinds of finding that describe a symptom rather than its cause, and may therefore name
 * healthy members.
 */
const symptomKinds: readonly ReportedCause["kind"][] = [
  "lostQuorum",
  "splitVote",
  "falseLeadLivelock",
];

/** Runs `explain` on the logs, without running the model to estimate the effect of its advice. */
export async function diagnoseLogsWithoutModel(
  logs: readonly RecordedLogFile[],
): Promise<Explanation> {
  return explain(await parseLogs(logs), { model: false });
}

export function pickWorstGrade(grades: readonly DiagnosisGrade[]): DiagnosisGrade {
  if (grades.includes("false")) return "false";
  return grades.includes("unknown") ? "unknown" : "right";
}

function pickBestGrade(grades: readonly DiagnosisGrade[]): DiagnosisGrade {
  if (grades.includes("right")) return "right";
  return grades.includes("unknown") ? "unknown" : "false";
}

/** Maps a name, address or Raft ID in a diagnosis to the member's name. */
export function resolveMemberName(label: string, { aliases }: IncidentGroundTruth): string {
  const bare = label.replace(/\.global$|:\d+$/, "");
  return Object.keys(aliases).find((name) => aliases[name]!.includes(bare)) ?? bare;
}

/** Returns whether a cause indicates that nothing went wrong. */
export const isBenignCause = ({ kind }: ReportedCause): boolean =>
  kind === "none" || kind === "bootstrap";
const toleranceOf = (truth: IncidentGroundTruth): number => 2 * truth.schedule.electionMs;
const lengthOf = ({ startMs, endMs }: WallClockInterval): number => endMs - startMs;
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

function isLasting(fault: ScheduledFault): boolean {
  return (
    fault.kind === "kill" ||
    fault.kind === "stop" ||
    (fault.kind === "partition" && fault.holdMs === null)
  );
}

/** Returns how a fault ends a process, or null if the process keeps running. */
function classifyExit(fault: ScheduledFault): "killed" | "stopped" | null {
  if (fault.kind === "kill" || (fault.kind === "restart" && fault.signal === "SIGKILL"))
    return "killed";
  return ["stop", "restart", "rollingRestart", "removeMember"].includes(fault.kind)
    ? "stopped"
    : null;
}

function isPlanned(fault: ScheduledFault): boolean {
  return (
    fault.kind === "transfer" ||
    fault.kind === "addMember" ||
    (classifyExit(fault) === "stopped" && !isLasting(fault))
  );
}

/**
 * Returns the lengths, in milliseconds, of the outages that end between a fault and the next fault.
 */
function measureOutages(injected: InjectedFault, truth: IncidentGroundTruth): number[] {
  const untilMs = truth.faults[truth.faults.indexOf(injected) + 1]?.startMs ?? Infinity;
  return listMeasuredOutages(truth)
    .filter(({ endMs }) => endMs > injected.startMs && endMs <= untilMs)
    .map(lengthOf);
}

/**
 * Returns the faults that a diagnosis may report as the main cause. If the cluster ended without a
 * leader, only the last fault qualifies. Otherwise, every permanent fault qualifies. If no fault is
 * permanent, the fault with the longest outage qualifies. Outages that differ by no more than the
 * tolerance count as equally long.
 */
function findWorstFaults(truth: IncidentGroundTruth): InjectedFault[] {
  if (truth.leader === null) return truth.faults.slice(-1);
  const lasting = truth.faults.filter(({ fault }) => isLasting(fault));
  if (lasting.length > 0) return lasting;
  const longestMs = Math.max(0, ...listMeasuredOutages(truth).map(lengthOf));
  return truth.faults.filter(
    (injected) => sum(measureOutages(injected, truth)) >= longestMs - toleranceOf(truth),
  );
}

/**
 * Grades how well the kind of a reported cause describes one fault. A cause that names a real
 * consequence of the fault, but not the fault itself, is graded `unknown`.
 */
function gradeKind(
  { kind, reason }: ReportedCause,
  injected: InjectedFault,
  truth: IncidentGroundTruth,
): DiagnosisGrade {
  const { fault, members, leaderBefore } = injected;
  const exit = classifyExit(fault);
  const wasAbsent = exit !== null || fault.kind === "pause" || fault.kind === "partition";
  const hitLeader = members.includes(leaderBefore);
  const grade = (isRight: boolean, isTrue = false): DiagnosisGrade => {
    if (isRight) return "right";
    return isTrue ? "unknown" : "false";
  };
  if ((reason === "killed" || reason === "stopped") && reason !== exit) return "false";
  const hadOutage = measureOutages(injected, truth).length > 0;
  const returned = wasAbsent && !isLasting(fault);
  const grades: Partial<Record<ReportedCause["kind"], DiagnosisGrade>> = {
    memberDown: grade(exit !== null && fault.kind !== "removeMember", exit !== null),
    processPaused: grade(fault.kind === "pause"),
    slowLeader: grade(false, fault.kind === "pause" && hitLeader && reason !== "disk"),
    slowFollower: grade(false, fault.kind === "pause" && !hitLeader && reason !== "disk"),
    peersUnreachable: grade(fault.kind === "partition", wasAbsent),
    linkLost: grade(fault.kind === "partition", wasAbsent),
    rejoinerWithHigherTerm: grade(
      returned && hadOutage && fault.kind === "partition",
      returned && hadOutage,
    ),
    staleCandidate: grade(false, returned),
    plannedTransfer: grade(hitLeader && isPlanned(fault), hitLeader && exit === "stopped"),
    memberRemoved: grade(fault.kind === "removeMember"),
  };
  return grades[kind] ?? "false";
}

/**
 * Returns the faults for which the kind of a reported cause is not graded `false`. If the cause
 * names any members, the fault must have affected at least one of them.
 */
function matchFaults(claim: ReportedCause, truth: IncidentGroundTruth): InjectedFault[] {
  const names = claim.members.map((label) => resolveMemberName(label, truth));
  return truth.faults.filter(
    (injected) =>
      gradeKind(claim, injected, truth) !== "false" &&
      (names.length === 0 || names.some((name) => injected.members.includes(name))),
  );
}

/**
 * Returns whether a reported cause matches no injected fault, or names a member that the matching
 * faults did not affect.
 */
export function isFalseCauseClaim(claim: ReportedCause, truth: IncidentGroundTruth): boolean {
  if (claim.kind === "unknown" || isBenignCause(claim) || symptomKinds.includes(claim.kind))
    return false;
  const affected = matchFaults(claim, truth).flatMap(({ members }) => members);
  return (
    affected.length === 0 ||
    claim.members.some((label) => !affected.includes(resolveMemberName(label, truth)))
  );
}

function gradeLeader(
  { state, member }: Diagnosis["leader"],
  truth: IncidentGroundTruth,
): DiagnosisGrade {
  if (state === "unknown") return "unknown";
  const claimed = state === "none" ? null : resolveMemberName(String(member), truth);
  return claimed === truth.leader ? "right" : "false";
}

function gradeCause(
  claim: ReportedCause,
  truth: IncidentGroundTruth,
): Pick<DiagnosisScore, "cause" | "culprit"> {
  const both = (grade: DiagnosisGrade) => ({ cause: grade, culprit: grade });
  if (isBenignCause(claim)) {
    if (truth.faults.every(({ fault }) => fault.kind === "addMember")) return both("right");
    return both(truth.faults.every(({ fault }) => isPlanned(fault)) ? "unknown" : "false");
  }
  if (symptomKinds.includes(claim.kind))
    return both(listMeasuredOutages(truth).length > 0 ? "unknown" : "false");
  const names = claim.members.map((label) => resolveMemberName(label, truth));
  if (isFalseCauseClaim(claim, truth)) {
    const affected = truth.faults.flatMap(({ members }) => members);
    return {
      cause: "false",
      culprit: names.every((name) => affected.includes(name)) ? "unknown" : "false",
    };
  }
  if (claim.certainty === "unknown") return both("unknown");
  const worst = matchFaults(claim, truth).filter((injected) =>
    findWorstFaults(truth).includes(injected),
  );
  // A rolling restart is a series of restarts, any of which may be named.
  const namesAll = ({ fault, members }: InjectedFault): boolean =>
    fault.kind === "rollingRestart"
      ? names.length > 0
      : members.every((name) => names.includes(name));
  return {
    cause: worst.some((injected) => gradeKind(claim, injected, truth) === "right")
      ? "right"
      : "unknown",
    culprit: worst.some(namesAll) ? "right" : "unknown",
  };
}

/**
 * Compares a reported outage with the measured outages that followed the fault it is attributed to.
 * If the fault caused several outages, the reported duration is graded `right` if it matches the
 * longest one or their total, and `unknown` if it matches one of the shorter ones.
 */
function gradeDuration(
  outage: Diagnosis["outage"],
  claim: ReportedCause,
  truth: IncidentGroundTruth,
): DiagnosisGrade {
  const toleranceMs = toleranceOf(truth);
  const all = listMeasuredOutages(truth).map(lengthOf);
  if (outage?.ongoing && truth.leader !== null) return "false";
  const matched = matchFaults(claim, truth);
  const candidates =
    matched.length > 0 ? matched.map((injected) => measureOutages(injected, truth)) : [all];
  if (outage !== null && !outage.ongoing) {
    const isInBounds = (realMs: number): boolean =>
      realMs >= outage.minMs - toleranceMs && realMs <= (outage.maxMs ?? Infinity) + toleranceMs;
    if (!candidates.some((lengths) => [...lengths, sum(lengths)].some(isInBounds))) return "false";
  }
  const claimedMs = outage === null ? 0 : outage.durationMs;
  if (claimedMs === null) return "unknown";
  const isClose = (realMs: number): boolean => Math.abs(claimedMs - realMs) <= toleranceMs;
  if (outage?.ongoing) {
    if (isClose(all.at(-1)!)) return "right";
    // The duration of an outage that has not ended is a lower bound.
    return claimedMs < all.at(-1)! ? "unknown" : "false";
  }
  return pickBestGrade(
    candidates.map((lengths) => {
      if (isClose(Math.max(0, ...lengths)) || isClose(sum(lengths)))
        return truth.leader === null ? "unknown" : "right";
      return outage !== null && lengths.some(isClose) ? "unknown" : "false";
    }),
  );
}

/**
 * Lists the states that a timeline reports for a member but that no injected fault could have
 * caused.
 */
export function findMisdiagnosedMemberStates(
  timelines: Explanation["timelines"],
  truth: IncidentGroundTruth,
): string[] {
  const statements: string[] = [];
  for (const { member, periods } of timelines) {
    const name = resolveMemberName(member, truth);
    const faults = truth.faults.filter(({ members }) => members.includes(name));
    const happened = {
      running: true,
      unknown: true,
      stopping: faults.some(({ fault }) => classifyExit(fault) === "stopped"),
      down: faults.some(({ fault }) => classifyExit(fault) !== null),
      paused: faults.some(({ fault }) => fault.kind === "pause"),
      partitioned: faults.some(({ fault }) => fault.kind === "partition"),
    };
    for (const { state } of periods) {
      if (!happened[state]) statements.push(`timeline: ${name} ${state}`);
    }
  }
  return statements;
}

/**
 * Lists the false statements in an explanation of complete logs. The leader and the first finding
 * are excluded, because they are graded separately.
 */
export function findFalseStatements(
  { answer, checks, timelines }: Explanation,
  truth: IncidentGroundTruth,
): string[] {
  const statements = checks.filter(({ holds }) => !holds).map(({ name }) => `violation of ${name}`);
  statements.push(...findMisdiagnosedMemberStates(timelines, truth));
  // Complete logs identify the member that wrote them, so no member may have two timelines. This is
  // not checked for excerpts, because they may lack the lines that link a member's name to its ID.
  const names = timelines.map(({ member }) => resolveMemberName(member, truth));
  for (const name of names.filter((candidate, i) => names.indexOf(candidate) < i))
    statements.push(`two timelines for ${name}`);
  for (const finding of answer.findings.slice(1)) {
    if (isBenignCause(finding)) continue;
    const hasFalseOutage =
      finding.outage !== null && gradeDuration(finding.outage, finding, truth) === "false";
    if (isFalseCauseClaim(finding, truth) || hasFalseOutage)
      statements.push(`finding ${JSON.stringify(finding)}`);
  }
  const has = (...kinds: ScheduledFault["kind"][]): boolean =>
    truth.faults.some(({ fault }) => kinds.includes(fault.kind));
  const isWarranted: Partial<Record<Diagnosis["actions"][number]["kind"], boolean>> = {
    fixNetwork: has("partition"),
    startPeers: has("kill", "stop"),
    removeAndAddMember: has("kill", "stop", "removeMember"),
    recoverPeers: truth.leader === null,
    none: !truth.faults.some(({ fault }) => isLasting(fault)),
  };
  for (const { kind } of answer.actions) {
    if (isWarranted[kind] === false) statements.push(`advice ${kind}`);
  }
  return statements;
}

/** Grades the explanation of an incident's complete logs. */
export function scoreExplanation(
  explanation: Explanation,
  truth: IncidentGroundTruth,
): DiagnosisScore {
  const { leader, cause, outage } = explanation.answer;
  return {
    leader: gradeLeader(leader, truth),
    ...gradeCause(cause, truth),
    duration: gradeDuration(outage, cause, truth),
    statements: findFalseStatements(explanation, truth).length > 0 ? "false" : "right",
  };
}
