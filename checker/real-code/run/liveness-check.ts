/** Ends the faults of a run, and demands that the cluster recovers. It then gets some *tasks*, such as a read or a transfer. */

import { Random } from "#checker/core/random.ts";
import { FaultFreeCluster } from "./fault-free-cluster.ts";
import type { RecoveryRecord, Run } from "./run.ts";
import type { RecoveryPlan } from "./schedule.ts";
import { awaitClientResults, limitRounds, awaitStableLeader } from "./convergence.ts";
import { pursueLivenessGoal } from "./liveness-goals.ts";

export async function recover(run: Run, plan: RecoveryPlan): Promise<void> {
  const record: RecoveryRecord = { plan, start: run.steps.length, marks: [] };
  run.recovery = record;
  const cluster = new FaultFreeCluster(run, new Random(plan.seed), plan.down);

  // A stream cannot lose a message unnoticed.
  if (run.network.kind !== "stream") run.network.inFlight = [];
  for (const member of [...run.stalled]) await cluster.takeStep("sync", member);
  for (const id of run.members)
    if (run.states[id]!.isStopped) await cluster.takeStep("restart", id);

  const cost = await awaitStableLeader(cluster);
  if (cost === null) return;
  record.cost = cost;
  limitRounds(cluster, cost, "once the faults had stopped");

  if (!(await awaitClientResults(cluster))) return;
  for (const task of plan.tasks) if (!(await pursueLivenessGoal(cluster, task))) return;
}
