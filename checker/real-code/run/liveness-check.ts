/** Ends the faults of a run, and demands that the cluster recovers. It then gets some *tasks*, such as a read or a transfer. */

import { Random } from "#checker/core/random.ts";
import { CalmCluster } from "./fault-free-cluster.ts";
import type { RecoveryRecord, Run } from "./run.ts";
import type { RecoveryPlan } from "./schedule.ts";
import { answerClients, limitRounds, settleCluster } from "./convergence.ts";
import { performTask } from "./liveness-goals.ts";

export async function recover(run: Run, plan: RecoveryPlan): Promise<void> {
  const record: RecoveryRecord = { plan, start: run.steps.length, marks: [] };
  run.recovery = record;
  const cluster = new CalmCluster(run, new Random(plan.seed), plan.down);

  // A stream cannot lose a message unnoticed.
  if (run.network.kind !== "stream") run.network.inFlight = [];
  for (const member of [...run.stalled]) await cluster.act("sync", member);
  for (const id of run.members) if (run.states[id]!.isStopped) await cluster.act("restart", id);

  const cost = await settleCluster(cluster);
  if (cost === null) return;
  record.cost = cost;
  limitRounds(cluster, cost, "once the faults had stopped");

  if (!(await answerClients(cluster))) return;
  for (const task of plan.tasks) if (!(await performTask(cluster, task))) return;
}
