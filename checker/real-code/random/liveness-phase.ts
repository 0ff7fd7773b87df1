/**
 * Decides when a run's faults stop, and what its recovery must achieve. A recovery costs as much as a short run,
 * and most begin in a few ordinary states. So the more unusual a cluster is, the likelier it has to recover now.
 */

import { difference, minBy, range } from "es-toolkit";

import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import {
  hasOpenEntry,
  isQuorumOf,
  listAllVoters,
  type MemberState,
} from "#checker/real-code/run/member-state.ts";
import { canGoOn } from "#checker/real-code/run/quorums.ts";
import { recover } from "#checker/real-code/run/liveness-check.ts";
import type { LivenessGoalName } from "#checker/real-code/run/schedule.ts";
import { isSameSet } from "#checker/real-code/run/voter-checks.ts";
import { lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import { propagate } from "./deliveries.ts";
import type { Nemesis } from "./nemesis.ts";
import { isActionEnabled, requestNames } from "./fault-mix.ts";
import { submitRequest } from "./requests.ts";

/** The incident takes as long as a whole run. */
const incidentPercent = 70;

/** Recovers if few recoveries have begun in such a cluster. Returns whether it has. */
export async function recoverIfUnusual(nemesis: Nemesis): Promise<boolean> {
  const { run, random, coverage: guide } = nemesis;
  const { down, restarted, compacts, shapes, earlier } = pickLastFault(nemesis);
  if (random.drawInteger(1 + earlier ** 3) > 0) return false;

  for (const shape of shapes) guide.recoveries.set(shape, (guide.recoveries.get(shape) ?? 0) + 1);
  for (const member of restarted) await nemesis.takeStep("restart", member);
  if (compacts) for (const member of nemesis.members) await nemesis.takeStep("compact", member);
  const tasks = drawTasks(nemesis, () => lowChancePercent / 2);
  await recover(run, { seed: drawSeed(random), down, tasks });
  return true;
}

/** Ends a run that has made all of its moves. */
export async function recoverWithTasks(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  if (random.chance(evenChancePercent)) await disturbLastRequest(nemesis);
  const down = random.chance(evenChancePercent) ? pickLastFault(nemesis).down : [];

  const tasks = random.shuffle(listTasks(nemesis)).slice(0, 2);
  if (random.chance(incidentPercent)) tasks.splice(1, 1, "incident");
  await recover(run, { seed: drawSeed(random), down, tasks });
}

/** An election mends most of what a leader can get stuck in, so the last fault should hit a request at the leader. */
async function disturbLastRequest(nemesis: Nemesis): Promise<void> {
  const { random, isEnabled: may } = nemesis;
  const leader = nemesis.findNewestLeader();
  if (leader === undefined) return;

  await nemesis.beginAction();
  const name = random.pick(
    requestNames.filter((each) => isActionEnabled(may, each) && each !== "restart"),
  );
  await submitRequest(nemesis, name, leader);
  if (random.chance(evenChancePercent)) await propagate(nemesis, nemesis.pickGroup(leader));
  await nemesis.beginAction();
}

/** Only a further change shows whether a cluster can still leave its joint configuration. */
export function drawTasks(
  nemesis: Nemesis,
  percentOf: (task: LivenessGoalName) => number,
): LivenessGoalName[] {
  const isJoint = nemesis.run.states.some(({ outgoing }) => outgoing?.length);
  return listTasks(nemesis).filter(
    (task) => (task === "change" && isJoint) || nemesis.random.chance(percentOf(task)),
  );
}

/** Those that may bring a new leader come last. */
function listTasks({ isEnabled: may, run }: Nemesis): LivenessGoalName[] {
  const tasks: LivenessGoalName[] = ["stay"];
  if (may("read")) tasks.push("read");
  if (may("add") || may("remove")) tasks.push("change");
  if (run.options.hello.forwards?.length) tasks.push("forward");
  if (may("transfer")) tasks.push("transfer");
  return tasks;
}

interface LastFault {
  /** A majority must be enough, so a minority may stay down. */
  readonly down: readonly number[];
  /** A leader's heartbeats mend much, so the recovery may have to do without them. */
  readonly restarted: readonly number[];
  /** Whether all take a snapshot, from which whoever lags must then learn of the changes of members. */
  readonly compacts: boolean;
  /** Those of the cluster and of its members. */
  readonly shapes: readonly string[];
  /** The number of recoveries that have begun with the rarest of these. */
  readonly earlier: number;
}

/** Picks the last fault, or none, that leaves the most unusual cluster. */
export function pickLastFault(nemesis: Nemesis): LastFault {
  const { run, coverage: guide, isEnabled: may } = nemesis;
  const leaders = nemesis.listLeaders();
  const restarts = leaders.length > 0 && may("restart") ? [[], leaders] : [[]];
  const compactions = run.hasMembershipChanges && may("compact") ? [false, true] : [false];

  const choices = [[], ...listMinorities(nemesis)].flatMap((down) =>
    restarts.flatMap((restarted) => {
      const cluster = classifyCluster(nemesis, down, restarted);
      const hasLeader = restarted.length === 0 && leaders.some((id) => !down.includes(id));
      return compactions.map((compacts) => {
        const shapes = [cluster, ...classifyRoles(nemesis, down, hasLeader, compacts)];
        const earlier = Math.min(...shapes.map((shape) => guide.recoveries.get(shape) ?? 0));
        return { down, restarted, compacts, shapes, earlier };
      });
    }),
  );
  return minBy(choices, ({ earlier }) => earlier)!;
}

function listMinorities({ run, random, members }: Nemesis): number[][] {
  const { voters } = run.setup;
  const size = Math.floor((voters - 1) / 2);
  if (run.options.hello.limits?.includes("own-quorums")) return [];
  if (run.hasMembershipChanges)
    return random
      .shuffle(members)
      .map((id) => [id])
      .filter((down) => canGoOn(run, difference(members, down)));

  if (size === 0) return [];
  const order = random.shuffle(range(1, voters + 1));
  return range(voters - size + 1).map((i) => order.slice(i, i + size));
}

/**
 * Describes each running member that a change concerns: what it is to the member with the best log, what it takes
 * itself for, whether it lags, whether a quorum needs it, and whether others are as ill informed.
 */
function classifyRoles(
  nemesis: Nemesis,
  down: readonly number[],
  hasLeader: boolean,
  compacts: boolean,
): string[] {
  const { states, hasMembershipChanges } = nemesis.run;
  if (!hasMembershipChanges) return [];
  const running = difference(nemesis.members, down);
  const isNewer = (a: number, b: number): boolean =>
    nemesis.isAhead(a, b) || (!nemesis.isAhead(b, a) && states[a]!.commit! > states[b]!.commit!);
  const newest = running.reduce((best, id) => (isNewer(id, best) ? id : best));
  const view = states[newest]!;
  const dissenters = running.filter((id) => !isSameSet(states[id]!.voters, view.voters));

  return running.flatMap((id) => {
    const roles = [view, states[id]!].map((state) => nameRole(state, id));
    if (roles[0] === roles[1] && (roles[0] === "voter" || roles[0] === "stranger")) return [];
    const lag = nemesis.isAhead(newest, id) ? 1 + Number(compacts) : 0;
    const isNeeded = !isQuorumOf(view, difference(running, [id]));
    return [`${roles.join()} ${lag} ${isNeeded} ${hasLeader} ${dissenters.length > 1}`];
  });
}

function nameRole(state: MemberState, id: number): string {
  if (!listAllVoters(state).includes(id))
    return state.learners?.includes(id) ? "learner" : "stranger";
  if (!state.voters!.includes(id)) return "outgoing";
  return state.outgoing?.length && !state.outgoing.includes(id) ? "incoming" : "voter";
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
