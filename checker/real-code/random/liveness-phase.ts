/**
 * Decides when a run stops its faults and checks liveness, and which goals that check has.
 *
 * A liveness check costs as much as a short run, and most of them would start from a few ordinary
 * states. A library gets stuck in unusual ones, for example when the only member with the best log
 * is two terms behind. So we classify the cluster's state with *coverage keys*, and count the
 * checks that have started from each key. The rarer the state, the more likely we are to check it
 * now.
 */

import { difference, minBy, range, windowed } from "es-toolkit";

import { maxMembers } from "#checker/real-code/protocol/schema.ts";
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

/** How many final liveness checks also test a disruptive rejoin, which takes as long as a whole run. */
const rejoinPercent = 70;

/**
 * Runs a liveness check if few have started from a state like this one. Returns true if it did,
 * which ends the run.
 */
export async function recoverIfUnusual(nemesis: Nemesis): Promise<boolean> {
  const { run, random, coverage } = nemesis;
  const { down, restarted, compacts, coverageKeys, earlierChecks } = pickLastFault(nemesis);
  if (random.drawInteger(1 + earlierChecks ** 3) > 0) return false;

  for (const key of coverageKeys)
    coverage.recoveries.set(key, (coverage.recoveries.get(key) ?? 0) + 1);
  for (const member of restarted) await nemesis.takeStep("restart", member);
  if (compacts) for (const member of nemesis.members) await nemesis.takeStep("compact", member);
  const tasks = drawTasks(nemesis, () => lowChancePercent / 2);
  await recover(run, { seed: drawSeed(random), down, tasks });
  return true;
}

/**
 * Ends a run that has taken all of its actions with a liveness check, which has up to two further
 * goals.
 */
export async function recoverWithTasks(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  if (random.chance(evenChancePercent)) await interruptLastRequest(nemesis);
  const down = random.chance(evenChancePercent) ? pickLastFault(nemesis).down : [];

  const tasks = random.shuffle(listLivenessGoals(nemesis)).slice(0, 2);
  if (random.chance(rejoinPercent)) tasks.splice(1, 1, pickRejoinGoal(nemesis));
  else if (random.chance(evenChancePercent)) tasks.push(...listRepeatGoal(nemesis));
  await recover(run, { seed: drawSeed(random), down, tasks });
}

const listRepeatGoal = ({ isEnabled }: Nemesis): LivenessGoalName[] =>
  isEnabled("random/repeatedRequest") ? ["repeat"] : [];

/** A member returns from a partition, or from a reboot. Those are twice as likely, since either a follower or the leader reboots. */
const pickRejoinGoal = ({ random, isEnabled }: Nemesis): LivenessGoalName =>
  isEnabled("restart") && random.drawInteger(3) > 0 ? "reboot" : "incident";

/**
 * Submits a request to the leader, and loses some or all of its messages. A leader can get stuck
 * waiting for those. A later election would repair that, so it must be the last fault of the run.
 */
async function interruptLastRequest(nemesis: Nemesis): Promise<void> {
  const { random, isEnabled } = nemesis;
  const leader = nemesis.findNewestLeader();
  if (leader === undefined) return;

  await nemesis.beginAction();
  const name = random.pick(
    requestNames.filter((each) => isActionEnabled(isEnabled, each) && each !== "restart"),
  );
  await submitRequest(nemesis, name, leader);
  if (random.chance(evenChancePercent)) await propagate(nemesis, nemesis.pickGroup(leader));
  await nemesis.beginAction();
}

/**
 * Picks the goals of a liveness check, each with the probability `percentOf(goal)`. In a joint
 * configuration, the goals always include a membership change, because only that shows whether the
 * cluster can still leave it.
 */
export function drawTasks(
  nemesis: Nemesis,
  percentOf: (goal: LivenessGoalName) => number,
): LivenessGoalName[] {
  const isJoint = nemesis.run.states.some(({ outgoing }) => outgoing?.length);
  const goals = listLivenessGoals(nemesis).filter(
    (goal) => (goal === "change" && isJoint) || nemesis.random.chance(percentOf(goal)),
  );

  // These two take a member down for a long time, so a check has at most one of them, at its end.
  if (nemesis.random.chance(percentOf("incident") / 2)) return [...goals, pickRejoinGoal(nemesis)];
  if (nemesis.random.chance(percentOf("repeat") / 4)) return [...goals, ...listRepeatGoal(nemesis)];
  return goals;
}

/**
 * Lists the possible goals. Those that may change the leader come last, since a new leader would
 * hide that the old one was stuck.
 */
function listLivenessGoals({ isEnabled, run }: Nemesis): LivenessGoalName[] {
  const tasks: LivenessGoalName[] = ["stay"];
  if (isEnabled("read")) tasks.push("read");
  if (isEnabled("add") || isEnabled("remove")) tasks.push("change");
  if (run.options.hello.forwards?.length) tasks.push("forward");
  if (isEnabled("transfer")) tasks.push("transfer");
  return tasks;
}

/** The faults that we apply just before a liveness check, to make its initial state more unusual. */
interface LastFault {
  /** A minority that stays down. The others must recover without it. */
  readonly down: readonly number[];
  /**
   * Leaders to restart. Their heartbeats would repair most states, so some checks must start
   * without them.
   */
  readonly restarted: readonly number[];
  /**
   * Whether all members compact their logs. A lagging member must then learn of membership changes
   * from a snapshot.
   */
  readonly compacts: boolean;
  /**
   * The coverage keys of the resulting state: one for the cluster, and one for each member in an
   * unusual role.
   */
  readonly coverageKeys: readonly string[];
  /** The number of liveness checks that have started from the rarest of these keys. */
  readonly earlierChecks: number;
}

/** Picks the combination of faults, possibly none, that leaves the cluster in the rarest state. */
export function pickLastFault(nemesis: Nemesis): LastFault {
  const { run, coverage, isEnabled } = nemesis;
  const leaders = nemesis.listLeaders();
  const restarts = leaders.length > 0 && isEnabled("restart") ? [[], leaders] : [[]];
  const compactions = run.hasMembershipChanges && isEnabled("compact") ? [false, true] : [false];

  const choices = [[], ...listMinorities(nemesis)].flatMap((down) =>
    restarts.flatMap((restarted) => {
      const cluster = classifyCluster(nemesis, down, restarted);
      const hasLeader = restarted.length === 0 && leaders.some((id) => !down.includes(id));
      return compactions.map((compacts) => {
        const coverageKeys = [cluster, ...classifyRoles(nemesis, down, hasLeader, compacts)];
        const earlierChecks = Math.min(
          ...coverageKeys.map((key) => coverage.recoveries.get(key) ?? 0),
        );
        return { down, restarted, compacts, coverageKeys, earlierChecks };
      });
    }),
  );
  return minBy(choices, ({ earlierChecks }) => earlierChecks)!;
}

/** Lists some sets of members that can stay down without costing the others their quorum. */
function listMinorities({ run, random, members }: Nemesis): number[][] {
  const { voters } = run.setup;
  const size = Math.floor((voters - 1) / 2);
  if (run.options.hello.limits?.includes("own-quorums")) return [];
  if (run.hasMembershipChanges) {
    const singles = random.shuffle(members).map((id) => [id]);
    // A cluster that has grown to five voters must also do without two.
    const pairs = members.length === maxMembers ? windowed(singles.flat(), 2) : [];
    return [...singles, ...pairs].filter((down) => canGoOn(run, difference(members, down)));
  }

  if (size === 0) return [];
  const order = random.shuffle(range(1, voters + 1));
  return range(voters - size + 1).map((i) => order.slice(i, i + size));
}

/**
 * Returns a coverage key for each running member that a membership change affects. The key has the
 * member's role according to the best log, its role according to itself, whether it lags, whether a
 * quorum needs it, and whether several members have outdated voters.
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
  const withOtherVoters = running.filter((id) => !isSameSet(states[id]!.voters, view.voters));

  return running.flatMap((id) => {
    const roles = [view, states[id]!].map((state) => nameRole(state, id));
    const isNeeded = !isQuorumOf(view, difference(running, [id]));
    // A voter that has missed the addition of the best candidate must still vote for it.
    if (roles[1] === "voter" && !listAllVoters(states[id]!).includes(newest))
      return [`unknown candidate ${isNeeded} ${hasLeader}`];
    if (roles[0] === roles[1] && (roles[0] === "voter" || roles[0] === "outsider")) return [];
    const lag = nemesis.isAhead(newest, id) ? 1 + Number(compacts) : 0;
    return [`${roles.join()} ${lag} ${isNeeded} ${hasLeader} ${withOtherVoters.length > 1}`];
  });
}

function nameRole(state: MemberState, id: number): string {
  if (!listAllVoters(state).includes(id))
    return state.learners?.includes(id) ? "learner" : "outsider";
  if (!state.voters!.includes(id)) return "outgoing";
  return state.outgoing?.length && !state.outgoing.includes(id) ? "incoming" : "voter";
}

/**
 * Returns a coverage key for the cluster as a whole. It says which kinds of member are running:
 * leader or not, with the best log or not, and how many terms behind. If a leader has an
 * uncommitted entry, the key also has its number of voters.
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
  // The type of the run's first message stands in for the library's options, such as PreVote.
  return `${kinds} ${awaitedVoters} ${down.length > 0} ${nemesis.run.network.sent[0]?.type}`;
}
