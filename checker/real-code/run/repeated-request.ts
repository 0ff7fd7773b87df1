/**
 * Checks that writes still commit while a client repeats another request in every tick.
 *
 * For example, an operator's script may keep asking the leader to transfer its leadership to a member
 * that is down. A leader may refuse writes during a transfer, and gives the transfer up after a timeout.
 * But if each request restarts that timeout, the cluster never accepts a write again.
 *
 * In each tick, the write comes before the repeated request. So a correct library needs only one moment
 * in which no transfer is in progress, and we do not require it to serve both clients fairly.
 */

import type { FaultFreeCluster } from "./fault-free-cluster.ts";
import { labelMember } from "./labels.ts";
import { canSpareOneVoter } from "./rejoin.ts";
import { reachGoal } from "./wait-for-goal.ts";

interface RepeatedRequest {
  readonly description: string;
  readonly submit: () => Promise<void>;
}

/** This may leave a member down and a transfer in progress, so it must be the last goal of a liveness check. */
export async function writeDespiteRepeatedRequest(cluster: FaultFreeCluster): Promise<boolean> {
  const { run, random } = cluster;
  const request = await chooseRequest(cluster);
  if (request === null) return true;
  cluster.mark(`from now on, a client asks for ${request.description} in every tick`);

  // Let the requests take effect before the first write.
  for (let left = 1 + random.drawInteger(cluster.electionTicks); left > 0; left -= 1) {
    if (cluster.leader !== 0) await request.submit();
    await cluster.tick();
  }

  const firstWrite = run.nextRequest;
  return reachGoal(cluster, {
    name: "repeat",
    submitsWrites: true,
    submitsInEveryTick: true,
    submit: async () => {
      await cluster.write();
      await request.submit();
    },
    isReached: () => run.clients.chosen.some((write) => write >= firstWrite),
    describeFailure: () =>
      `while a client asked for ${request.description} in every tick, no write was applied`,
  });
}

/** Returns null if the adapter supports none of the requests. */
async function chooseRequest(cluster: FaultFreeCluster): Promise<RepeatedRequest | null> {
  const { run, random } = cluster;
  const downVoter = cluster.down.find((id) => run.votersOf(cluster.leader).includes(id));
  const canHaveDownVoter = downVoter !== undefined || canSpareOneVoter(cluster);
  // A transfer is listed twice, because it is the request that is most likely to block writes.
  const ops = (["transfer", "transfer", "read", "compact"] as const).filter(
    (op) => run.options.hello.ops?.includes(op) && (op !== "transfer" || canHaveDownVoter),
  );
  if (ops.length === 0) return null;

  const op = random.pick(ops);
  if (op === "compact")
    return { description: "a snapshot", submit: () => cluster.takeStep(op, cluster.leader) };
  if (op === "read")
    return {
      description: "a read",
      submit: () => cluster.takeStep(op, cluster.leader, run.nextRequest),
    };

  const transferee = downVoter ?? random.pick(cluster.listOtherVoters());
  if (downVoter === undefined) {
    cluster.mark(`${labelMember(transferee)} goes down`);
    await cluster.powerOff(transferee);
  }
  return {
    description: `a leadership transfer to ${labelMember(transferee)}`,
    submit: () => cluster.takeStep(op, cluster.leader, transferee),
  };
}
