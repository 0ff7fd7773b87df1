/**
 * Checks that a cluster recovers once the faults stop.
 *
 * Some bugs violate no invariant, and only leave the cluster stuck. For example, a leader whose window of
 * appends is full of lost messages may never send to that follower again. So a run can end with a phase
 * without faults, in which the cluster must first converge (convergence.ts), and then reach the goals
 * that the plan lists, such as serving a read (liveness-goals.ts). Saved runs call this phase `recovery`.
 */

import { Random } from "#checker/core/random.ts";
import { awaitClientResults, awaitStableLeader, checkElectionCount } from "./convergence.ts";
import { FaultFreeCluster } from "./fault-free-cluster.ts";
import { pursueLivenessGoal } from "./liveness-goals.ts";
import type { RecoveryRecord } from "./liveness-record.ts";
import type { Run } from "./run.ts";
import type { RecoveryPlan } from "./schedule.ts";

export async function recover(run: Run, plan: RecoveryPlan): Promise<void> {
  const record: RecoveryRecord = { plan, start: run.steps.length, marks: [] };
  run.recovery = record;
  const cluster = new FaultFreeCluster(run, new Random(plan.seed), plan.down);
  await endFaults(cluster);

  const cost = await awaitStableLeader(cluster);
  if (cost === null) return;
  record.cost = cost;
  checkElectionCount(cluster, cost, "after the faults stopped");

  if (!(await awaitClientResults(cluster))) return;
  for (const goal of plan.tasks) if (!(await pursueLivenessGoal(cluster, goal))) return;
}

async function endFaults(cluster: FaultFreeCluster): Promise<void> {
  const { run } = cluster;
  // The last fault is to lose all messages in flight. A stream cannot do that without the library noticing.
  if (run.network.kind !== "stream") run.network.inFlight = [];
  for (const member of [...run.stalled]) await cluster.takeStep("sync", member);
  for (const member of run.members)
    if (run.states[member]!.isStopped) await cluster.takeStep("restart", member);
}
