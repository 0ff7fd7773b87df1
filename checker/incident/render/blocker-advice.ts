/**
 * Words the advice on a *blocker*: a fault that still keeps the members apart when the logs end (see
 * diagnosis/blockers.ts). For example:
 *
 *     A quorum is 2 of 3, so the cluster needs a or b, with its data.
 *
 * The diagnosis may be wrong, so a sentence only says what the cluster needs. The steps are left to one
 * of the procedures in procedures.ts, which check their own premises.
 */

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import type { Blocker, DivergedHistories } from "#checker/incident/diagnosis/blockers.ts";
import type { Diagnosis } from "#checker/incident/diagnosis/incident.ts";
import type { MembersGone, QuorumProblem } from "#checker/incident/diagnosis/quorum-problem.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import type { Advice } from "./procedures.ts";

export function adviseOnBlocker(blocker: Blocker, diagnosis: Diagnosis): Advice {
  const logs = diagnosis.latest;
  switch (blocker.kind) {
    case "diverged":
      return adviseOnDivergedHistories(blocker, logs);
    case "brokenLink": {
      const { advice, reason } = blocker.link.error;
      // No repair of the network lets a member of another cluster join this one.
      const procedure = reason === "otherCluster" ? "replaceMember" : "startMember";
      return { text: `${advice}.`, procedure };
    }
    case "rejections": {
      const { clause, advice, reason } = blocker.error;
      return {
        text: `${logs.nameOf(blocker.member)} keeps rejecting connections, which may come from its peers. If so, ${clause}. ${advice}.`,
        procedure: reason === "otherCluster" ? "replaceMember" : "startMember",
      };
    }
    case "alsoDown":
      return {
        text: `The cluster also lacks ${logs.formatNames(blocker.members)}.`,
        procedure: "startMember",
      };
    default:
      return adviseOnQuorum(blocker, diagnosis);
  }
}

function adviseOnDivergedHistories(diverged: DivergedHistories, logs: LogAnalysis): Advice {
  const oldNames = logs.formatNames(diverged.oldMembers);
  const areAllKnown = logs.history.absent.length === 0 && logs.groups.length === 2;
  const keepers = areAllKnown ? `only ${oldNames}` : oldNames;
  const warning = `First save the data directories: the histories have diverged, and ${keepers} kept the old one.`;
  if (diverged.hasOldLeader)
    return {
      text: `${warning} To keep that history, ${logs.formatNames(diverged.newMembers)} must be replaced, and must get no more writes.`,
      procedure: "replaceMember",
    };
  return {
    text: `${warning} Do not start or reconnect ${oldNames}, because the new history could overwrite it.`,
    procedure: "recoverWithoutQuorum",
  };
}

function adviseOnQuorum(problem: QuorumProblem, diagnosis: Diagnosis): Advice {
  const logs = diagnosis.latest;
  const quorum = `A quorum is ${quorumSize(problem.voterCount)} of ${problem.voterCount}`;
  const procedure = "startMember";
  switch (problem.kind) {
    case "tooLittleData":
      return {
        text: `${quorum}, and too few members have their data and can start.`,
        procedure: "recoverWithoutQuorum",
      };
    case "noContact":
      return { text: `${quorum}, but the members that run do not hear each other.`, procedure };
    case "down":
      return {
        text: `${quorum}, so the cluster needs ${logs.formatNames(problem.members)}, or contact between the members that run.`,
        procedure,
      };
    case "unheard":
      return {
        text: `${quorum}, but ${logs.formatNames(problem.running)} got no answer from ${logs.formatNames(problem.members)}. Check the network, and whether any member is down.`,
        procedure,
      };
    case "gone":
      // A voter that has never run has no data with which it could be started again.
      if (haveNeverJoined(problem.members, diagnosis))
        return {
          text: `${quorum}, so the cluster needs ${logs.formatNames(problem.members)} to join. Check its log, and the peer URL with which it was added. If it cannot join, the cluster must be recovered without it.`,
          procedure: "recoverWithoutQuorum",
        };
      return { text: `${quorum}, so the cluster needs ${describeNeed(problem, logs)}`, procedure };
  }
}

function haveNeverJoined(members: readonly string[], { outages }: Diagnosis): boolean {
  const cause = outages.findLast(({ ongoing }) => ongoing)?.cause;
  return cause?.sign === "exits" && members.every((id) => cause.added.includes(id));
}

/** Completes "the cluster needs", as in "a or b, with its data." or "2 of a, b and c, with their data." */
function describeNeed({ members, needed, mayRun }: MembersGone, logs: LogAnalysis): string {
  const doubt = mayRun ? " The fault may also be in the network." : "";
  if (needed === 1)
    return `${members.map(logs.nameOf).sort().join(" or ")}, with its data.${doubt}`;
  const choice = needed < members.length ? `${needed} of ` : "";
  return `${choice}${logs.formatNames(members)}, with their data.${doubt}`;
}
