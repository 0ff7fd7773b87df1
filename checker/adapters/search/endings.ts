/**
 * Decides when a run's faults stop, and what its recovery must achieve. A recovery costs as much as a short run,
 * and most begin in a few ordinary states. So the more unusual a cluster is, the likelier it has to recover now.
 */

import { minBy, range } from "es-toolkit";

import { drawSeed } from "#checker/adapters/run/calm-cluster.ts";
import { hasOpenEntry } from "#checker/adapters/run/member-state.ts";
import { recover } from "#checker/adapters/run/recovery.ts";
import type { TaskName } from "#checker/adapters/run/schedule.ts";
import { rarely, sometimes } from "#checker/methods/random.ts";
import { spread } from "./deliveries.ts";
import type { Nemesis } from "./nemesis.ts";
import type { Permission } from "./permission.ts";
import { mayMove, requestNames } from "./profile.ts";
import { submitRequest } from "./requests.ts";

/** The incident takes as long as a whole run. */
const incidentPercent = 70;

/** Recovers if few recoveries have begun in such a cluster. Returns whether it has. */
export async function recoverIfUnusual(nemesis: Nemesis): Promise<boolean> {
  const { run, random, guide } = nemesis;
  const { down, restarted, shape } = pickLastFault(nemesis);
  const earlier = guide.recoveries.get(shape) ?? 0;
  if (random.drawInteger(1 + earlier ** 3) > 0) return false;

  guide.recoveries.set(shape, earlier + 1);
  for (const member of restarted) await nemesis.act("restart", member);
  const tasks = random.happens(rarely) ? [random.pick(listTasks(nemesis.may))] : [];
  await recover(run, { seed: drawSeed(random), down, tasks });
  return true;
}

/** Ends a run that has made all of its moves. */
export async function recoverWithTasks(nemesis: Nemesis): Promise<void> {
  const { run, random, may } = nemesis;
  if (random.happens(sometimes)) await disturbLastRequest(nemesis);
  const down = random.happens(sometimes) ? pickLastFault(nemesis).down : [];

  const tasks = random.shuffle(listTasks(may)).slice(0, 2);
  if (random.happens(incidentPercent)) tasks.splice(1, 1, "incident");
  await recover(run, { seed: drawSeed(random), down, tasks });
}

/** An election mends most of what a leader can get stuck in, so the last fault should hit a request at the leader. */
async function disturbLastRequest(nemesis: Nemesis): Promise<void> {
  const { random, may } = nemesis;
  const leader = nemesis.findNewestLeader();
  if (leader === undefined) return;

  await nemesis.beginMove();
  const name = random.pick(requestNames.filter((each) => mayMove(may, each) && each !== "restart"));
  await submitRequest(nemesis, name, leader);
  if (random.happens(sometimes)) await spread(nemesis, nemesis.pickGroup(leader));
  await nemesis.beginMove();
}

export function listTasks(may: Permission): TaskName[] {
  const tasks: TaskName[] = ["stay"];
  if (may("read")) tasks.push("read");
  if (may("transfer")) tasks.push("transfer");
  if (may("add") || may("remove")) tasks.push("change");
  return tasks;
}

interface LastFault {
  /** A majority must be enough, so a minority may stay down. */
  readonly down: readonly number[];
  /** A leader's heartbeats mend much, so the recovery may have to do without them. */
  readonly restarted: readonly number[];
  readonly shape: string;
}

/** Picks the last fault, or none, that leaves the most unusual cluster. */
function pickLastFault(nemesis: Nemesis): LastFault {
  const { run, random, guide } = nemesis;
  const { voters } = run.setup;
  const size = run.needsOnlyMajority ? Math.floor((voters - 1) / 2) : 0;
  const order = random.shuffle(range(1, voters + 1));
  const minorities =
    size === 0 ? [] : range(voters - size + 1).map((i) => order.slice(i, i + size));

  const leaders = nemesis.listLeaders();
  const restarts = leaders.length > 0 && nemesis.may("restart") ? [[], leaders] : [[]];
  const choices = restarts.flatMap((restarted) =>
    [[], ...minorities].map((down) => ({
      down,
      restarted,
      shape: classifyCluster(nemesis, down, restarted),
    })),
  );
  return minBy(choices, ({ shape }) => guide.recoveries.get(shape) ?? 0)!;
}

/**
 * Says which kinds of member run: leaders or not, with the best log or not, and how many terms behind. If a leader
 * has yet to commit an entry, it also says among how many voters.
 */
function classifyCluster(
  nemesis: Nemesis,
  down: readonly number[],
  restarted: readonly number[],
): string {
  const running = nemesis.members.filter((id) => !down.includes(id));
  const highestTerm = Math.max(...running.map((id) => nemesis.termOf(id)));

  let kinds = 0;
  let awaitedVoters = 0;
  for (const id of running) {
    const termsBehind = Math.min(2, highestTerm - nemesis.termOf(id));
    const isBehind = running.some((other) => nemesis.isAhead(other, id));
    const isLeader = nemesis.isLeader(id) && !restarted.includes(id);
    kinds |= 1 << (termsBehind * 4 + Number(isBehind) * 2 + Number(isLeader));
    if (isLeader && hasOpenEntry(nemesis.run.states[id]!))
      awaitedVoters = nemesis.run.votersOf(id).length;
  }
  // The first message shows how elections begin with the options of this run, as with a pre-vote.
  return `${kinds} ${awaitedVoters} ${down.length > 0} ${nemesis.run.network.sent[0]?.type}`;
}
