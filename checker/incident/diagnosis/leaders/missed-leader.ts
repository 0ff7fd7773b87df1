/**
 * Decides whether a single follower's loss of its leader shows that the leader had failed.
 *
 *     10:07:14  b is starting a new election at term 2
 *
 * If the leader was killed, this may be the only line that dates its failure. But b logs the same if b
 * is cut off from a healthy leader. So the loss counts only if nothing shows that the leader went on.
 */

import { findLogEndMs } from "#checker/incident/diagnosis/log-extent.ts";
import { mayHaveLost, type Loss, type TenureEvidence } from "./tenure-evidence.ts";

/**
 * Returns the first loss of a follower that points to a failure of the leader.
 *
 * @param lastLineMs - When the leader wrote the last line of its tenure, or -Infinity if it has none.
 */
export function findFirstSuspiciousLoss(
  lastLineMs: number,
  evidence: TenureEvidence,
): Loss | undefined {
  const { tenure, losses, logs } = evidence;
  return losses.find((loss) => {
    if (loss.member === tenure.leader || !mayHaveLost(tenure.leader, loss)) return false;
    // The leader was still logging long afterwards.
    if (loss.startMs < lastLineMs - logs.maxTimeoutMs) return false;
    // With skewed clocks, the loss of the previous leader can seem to follow this leader's election.
    if (loss.lostLeader === null && loss.startMs < tenure.startMs + logs.reactionMs) return false;
    // The follower went straight to a successor, so it never waited for this leader.
    if (loss.endMs === loss.startMs && loss.next !== null) return false;
    return !wasFollowerCutOff(loss, evidence);
  });
}

/**
 * The fault was the follower's own if it returns to the same leader, or if another follower keeps that
 * leader for longer than any election timeout.
 */
function wasFollowerCutOff(loss: Loss, { tenure, losses, logs }: TenureEvidence): boolean {
  const { leader } = tenure;
  if (loss.next?.leader === leader && loss.endMs < tenure.endMs) return true;

  return losses
    .filter(({ member }) => member !== loss.member && member !== leader)
    .filter(({ isStart, lostLeader }) => !isStart && lostLeader === leader)
    .some(({ startMs }) => startMs > loss.startMs + logs.failoverMs);
}

/**
 * Tests whether a suspicious loss is better evidence than the end that we already know.
 *
 * @param knownEndMs - Infinity if nothing else shows that the tenure ended.
 */
export function overridesKnownEnd(
  loss: Loss,
  knownEndMs: number,
  { tenure, logs }: TenureEvidence,
): boolean {
  // A leader that had lost its quorum would step down by this time. If its log goes on without a
  // step-down, it still had a quorum.
  const stepDownDueMs = loss.startMs + logs.failoverMs;
  if (knownEndMs === Infinity) return findLogEndMs(tenure.leader, logs) <= stepDownDueMs;

  // The loss is merely a result of the known end.
  if (loss.startMs > knownEndMs + logs.reactionMs) return false;

  // The follower may have been cut off, and a filter may hide the lines which show that.
  const mayHaveBeenCutOff =
    logs.coverage.isFiltered(loss.member) &&
    logs.hasAllLogs(knownEndMs) &&
    knownEndMs > stepDownDueMs;
  return !mayHaveBeenCutOff;
}
