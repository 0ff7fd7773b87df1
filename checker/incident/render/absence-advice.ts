/**
 * Words the advice on the members that a working cluster still lacks when the logs end. For example:
 *
 *     c is still down. One more failure loses the quorum.
 *
 * As in fixes.ts, advice that may lead an operator to start or reconnect a member selects a procedure.
 */

import {
  findAbsences,
  isQuorumAtRisk,
  type Absence,
} from "#checker/incident/diagnosis/absences.ts";
import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import type { Blocker } from "#checker/incident/diagnosis/blockers.ts";
import type { Diagnosis } from "#checker/incident/diagnosis/incident.ts";
import type { Advice } from "./procedures.ts";
import { formatAtTime } from "./quotes.ts";

/** Says which members a cluster that may have a leader still lacks, and whether it can spare another. */
export function adviseOnAbsences(blockers: readonly Blocker[], diagnosis: Diagnosis): Advice[] {
  const { states, latest: logs } = diagnosis;
  const absences = findAbsences(states, logs);
  const advice: Advice[] = [];
  for (const [id, absence] of absences) {
    const text = describeAbsence(id, absence, blockers, logs);
    if (text !== null) advice.push({ text, procedure: "startMember" });
  }

  const loggedVoters = logs.listVoters(Infinity);
  const voters = loggedVoters ?? [...states.keys()];
  if (!isQuorumAtRisk(voters, absences)) return advice;
  const subject = loggedVoters ? "One" : `If the cluster has ${voters.length} voters, one`;
  const isDoubtful = [...absences.values()].some(({ kind }) => kind === "doubtful");
  const verb = isDoubtful ? "may lose" : "loses";
  const exception = logs.leader.state === "leads" ? "" : ", unless it is lost already";
  return [...advice, { text: `${subject} more failure ${verb} the quorum${exception}.` }];
}

/** Returns null if the advice on a failure or on a blocker already covers the member. */
function describeAbsence(
  id: string,
  absence: Absence,
  blockers: readonly Blocker[],
  logs: LogAnalysis,
): string | null {
  const name = logs.nameOf(id);
  const isListed = blockers.some(
    (blocker) => blocker.kind === "alsoDown" && blocker.members.includes(id),
  );
  const isRejected = blockers.some(
    (blocker) =>
      blocker.kind === "brokenLink" &&
      blocker.link.error.isPeerRunning &&
      [blocker.link.member, blocker.link.peer].includes(id),
  );
  switch (absence.kind) {
    case "broken":
      return null;
    case "down":
      return isListed ? null : `${name} is still down.`;
    case "unreachable":
      return isRejected ? null : `${name} is still unreachable.`;
    case "cutOff":
      return isRejected ? null : `${name} is still cut off from the leader.`;
    case "doubtful": {
      const { member, timeMs } = absence.link;
      return `Check ${name} now: ${logs.nameOf(member)} could not reach it${formatAtTime(timeMs, logs)}, and logged no contact since.`;
    }
  }
}
