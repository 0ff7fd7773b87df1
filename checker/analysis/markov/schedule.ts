/**
 * The synchronous schedule. In a round every member ticks once, in a fixed order. After each tick all messages
 * are delivered, first sent first, before the next member ticks. The environment does nothing, except that
 * a restarted member's peers connect at once. Only the timeouts are random.
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { InputWithoutTimeoutDraws } from "../../../model/raft/inputs.ts";
import type { Message } from "../../../model/raft/message.ts";
import { UsageError } from "../../usage-error.ts";

/** One outcome of a tick, with its probability and event counts. */
export interface TickOutcome {
  readonly members: readonly Member[];
  readonly probability: number;
  readonly elections: number;
  readonly campaigns: number;
  readonly stepDowns: number;
}

/** A partial outcome, with the messages in flight in sending order. */
interface Branch extends TickOutcome {
  readonly queue: readonly Message[];
}

/** Ticks one member and delivers all resulting messages. A crashed member does nothing. */
export function tickAndDeliverAll(
  cluster: ClusterTransitionSystem,
  members: readonly Member[],
  processIndex: number,
): readonly TickOutcome[] {
  const start = createBranch(members);
  if (members[processIndex]?.up !== true) return [start];
  return tickMember(cluster, start, processIndex).flatMap((branch) => deliverAll(cluster, branch));
}

/** Performs the tick advance of restarted members and delivers all resulting messages. */
export function connectRestartedMembers(
  cluster: ClusterTransitionSystem,
  members: readonly Member[],
): readonly TickOutcome[] {
  let outcomes: readonly TickOutcome[] = [createBranch(members)];
  for (const [processIndex, member] of members.entries()) {
    const { pendingAdvanceTicks, up, isolated } = member;
    if (!up || isolated || pendingAdvanceTicks === 0) continue;
    let branches = outcomes.map((outcome): Branch => {
      const node = outcome.members[processIndex]?.node ?? member.node;
      return {
        ...outcome,
        queue: [],
        members: outcome.members.with(processIndex, { ...member, node, pendingAdvanceTicks: 0 }),
      };
    });
    for (let tick = 0; tick < pendingAdvanceTicks; tick += 1) {
      branches = branches.flatMap((branch) => tickMember(cluster, branch, processIndex));
    }
    outcomes = branches.flatMap((branch) => deliverAll(cluster, branch));
  }
  return outcomes;
}

const createBranch = (members: readonly Member[]): Branch => ({
  members,
  probability: 1,
  elections: 0,
  campaigns: 0,
  stepDowns: 0,
  queue: [],
});

/** Ticks one member, branching on whether an undrawn timeout expires. */
function tickMember(
  cluster: ClusterTransitionSystem,
  branch: Branch,
  processIndex: number,
): readonly Branch[] {
  const rules = cluster.memberRules[processIndex] ?? cluster.rules;
  const { node } = memberAt(branch, processIndex);
  const { role, electionElapsed, timeout, timeoutOpen } = node;
  const freeRunning =
    rules.followerTimer === "freeRunning" && cluster.hasHeardLeaderOrCandidate(node);
  const isReached = role !== "leader" && timeoutOpen && electionElapsed + 1 >= timeout;
  const chanceOf = freeRunning
    ? computeFreeRunningExpiryProbability
    : computeTimeoutExpiryProbability;
  const chance =
    cluster.steps.expiryProbability(node) ??
    (isReached ? chanceOf(timeout, rules.electionTick) : 0);
  const tick = (fires: boolean, probability: number): readonly Branch[] =>
    probability === 0
      ? []
      : stepMember(cluster, branch, processIndex, { kind: "tick", fires }, probability);
  return [...tick(true, chance), ...tick(false, 1 - chance)];
}

/**
 * The probability that an open timeout expires with the tick that reaches it. etcd draws uniformly from
 * electionTick … 2·electionTick − 1 at every reset. The model leaves the draw open, and knows only that it
 * is at least `timeout`. Deciding tick by tick gives the same probabilities:
 *
 *  - The rules read a draw only through the question "is it at most the ticks elapsed?", asked at a tick.
 *    Below the known bound the answer is no, and says nothing new.
 *  - A uniform draw that is at least b is uniform over b … 2·electionTick − 1. So at the tick that reaches
 *    b it expires with probability 1/(2·electionTick − b). Multiplied out, every value has probability
 *    1/electionTick.
 *  - If the timer restarts without a draw (a heartbeat, a granted vote), the draw stays the same, and so
 *    does b. The next question is again asked at b.
 *  - Resets draw independently, and nothing else in the cluster depends on an open draw.
 */
export const computeTimeoutExpiryProbability = (timeout: number, electionTick: number): number =>
  1 / (2 * electionTick - timeout);

/**
 * Returns the expiry probability of a free-running timer (`Rules.followerTimer`). When the last
 * message arrives, the timer has r ticks left with a probability proportional to that of a period
 * of at least r ticks. If r is too small, another period follows.
 */
export function computeFreeRunningExpiryProbability(timeout: number, electionTick: number): number {
  const runs = Array.from({ length: electionTick }, (_, more) => electionTick + more);
  const chances = new Map<number, number>();
  const add = (ticks: number, chance: number): void =>
    void chances.set(ticks, (chances.get(ticks) ?? 0) + chance);
  for (let left = 1; left < 2 * electionTick; left += 1) {
    const chance = runs.filter((run) => run >= left).length;
    if (left >= electionTick) add(left, chance);
    else for (const run of runs) add(left + run, chance / electionTick);
  }
  const later = [...chances].reduce(
    (sum, [ticks, chance]) => (ticks >= timeout ? sum + chance : sum),
    0,
  );
  return (chances.get(timeout) ?? 0) / later;
}

/** The members of a variant module keep exchanging messages, so the next tick never comes. */
export class EndlessDeliveryError extends UsageError {}

/** A tick that causes more deliveries, or more queued messages, is taken to cause infinitely many. */
const maxDeliveries = 100_000;
const maxQueuedMessages = 1000;

/** Delivers everything, including what the deliveries send. */
function deliverAll(cluster: ClusterTransitionSystem, branch: Branch): readonly TickOutcome[] {
  const open = [branch];
  const done: TickOutcome[] = [];
  for (let count = 0; count < maxDeliveries; count += 1) {
    const next = open.pop();
    if (next === undefined) return done;
    if (next.queue.length > maxQueuedMessages) break;
    const [message, ...queue] = next.queue;
    if (message === undefined) {
      done.push(next);
      continue;
    }
    const processIndex = message.to - 1;
    const receiver = memberAt(next, processIndex);
    const isReached = receiver.up && cluster.isLinkUp(receiver, message.from, message.to);
    const rest = { ...next, queue };
    open.push(
      ...(isReached
        ? stepMember(cluster, rest, processIndex, { kind: "deliver", message }, 1)
        : [rest]),
    );
  }
  throw new EndlessDeliveryError(
    `${cluster.name}: the members exchange messages without end after a tick, so time stops and there are no odds.`,
  );
}

/** Interns members by step result. */
const known = new WeakMap<object, Member>();

/** Steps one member. If timeouts are drawn eagerly, each draw is an equally likely branch. */
function stepMember(
  { steps, isLinkUp }: ClusterTransitionSystem,
  branch: Branch,
  processIndex: number,
  input: InputWithoutTimeoutDraws,
  chance: number,
): readonly Branch[] {
  const member = memberAt(branch, processIndex);
  const outcomes = steps.outcomes(member.node, input);
  return outcomes.map(({ result, step, probability }) => {
    const { node, campaigns, isElected, isDeposed, messages } = result;
    const after =
      known.get(result) ??
      (node === null ? { ...member, up: false, panic: step.panic } : { ...member, node });
    known.set(result, after);
    const sent = messages.map(({ message }) => message);
    return {
      members: branch.members.with(processIndex, after),
      probability: branch.probability * chance * probability,
      elections: branch.elections + (isElected ? 1 : 0),
      campaigns: branch.campaigns + campaigns,
      stepDowns: branch.stepDowns + (isDeposed ? 1 : 0),
      queue: [...branch.queue, ...sent.filter(({ from, to }) => isLinkUp(member, from, to))],
    };
  });
}

function memberAt({ members }: TickOutcome, processIndex: number): Member {
  const member = members[processIndex];
  if (member === undefined) throw new Error(`there is no slot ${processIndex}`);
  return member;
}
