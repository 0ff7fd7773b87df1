/**
 * Implements the synchronous schedule on which the Markov chain is based. Time advances
 * in tick rounds, in which every member ticks once. After each tick, all messages are delivered in
 * FIFO order before the next member ticks. No faults occur, and a restarted member's peers connect
 * immediately. Only the timeouts are random.
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { isLinkUp } from "../../../model/cluster/member.ts";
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

/** An intermediate outcome. `queue` holds the undelivered messages in the order they were sent. */
interface Branch extends TickOutcome {
  readonly queue: readonly Message[];
}

/**
 * Ticks one member and delivers all resulting messages. If the member is down, the state is
 * unchanged.
 */
export function tickAndDeliverAll(
  cluster: ClusterTransitionSystem,
  members: readonly Member[],
  processIndex: number,
): readonly TickOutcome[] {
  const start = createBranch(members);
  if (members[processIndex]?.up !== true) return [start];
  return tickMember(cluster, start, processIndex).flatMap((branch) => deliverAll(cluster, branch));
}

/**
 * Fast-forwards the election ticks of restarted members, as etcd does once their peers connect, and
 * delivers all resulting messages.
 */
export function applyRestartTickAdvance(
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

/**
 * Ticks one member. If its election timeout has not been drawn yet, the result branches on whether
 * the timeout expires on this tick.
 */
function tickMember(
  cluster: ClusterTransitionSystem,
  branch: Branch,
  processIndex: number,
): readonly Branch[] {
  const rules = cluster.memberRules[processIndex] ?? cluster.rules;
  const { node } = memberAt(branch, processIndex);
  const { role, electionElapsed, timeout, timeoutOpen } = node;
  const reachesLowerBound = role !== "leader" && timeoutOpen && electionElapsed + 1 >= timeout;
  const expiryProbability =
    cluster.steps.expiryProbability(node) ??
    (reachesLowerBound ? computeTimeoutExpiryProbability(timeout, rules.electionTick) : 0);
  const tick = (fires: boolean, probability: number): readonly Branch[] =>
    probability === 0
      ? []
      : stepMember(cluster, branch, processIndex, { kind: "tick", fires }, probability);
  return [...tick(true, expiryProbability), ...tick(false, 1 - expiryProbability)];
}

/**
 * Returns the probability that an undrawn timeout expires on the tick that reaches its lower bound,
 * `timeout`. etcd draws uniformly from [electionTick, 2 * electionTick) at every reset, whereas the
 * model defers the draw. Deciding at each tick whether the timeout expires gives the same
 * distribution, for these reasons:
 *
 * - The rules read the timeout only at a tick, by comparing it with the elapsed ticks. Below the
 *   lower bound, the result of that comparison is already known.
 * - Given that the timeout is at least b, it is uniform on [b, 2 * electionTick), so it equals b
 *   with probability 1 / (2 * electionTick - b). Overall, each value has probability 1 /
 *   electionTick.
 * - If the timer restarts without a new draw, as after a heartbeat or a granted vote, b is
 *   unchanged.
 * - Draws are independent, and no other state depends on an undrawn timeout.
 */
export const computeTimeoutExpiryProbability = (timeout: number, electionTick: number): number =>
  1 / (2 * electionTick - timeout);

/**
 * Thrown if the members of a variant module exchange messages forever, so that time cannot advance.
 */
export class EndlessDeliveryError extends UsageError {}

/** A tick that exceeds either of these limits is assumed to cause infinitely many deliveries. */
const maxDeliveries = 100_000;
const maxQueuedMessages = 1000;

/** Delivers all messages in flight, including those that members send in response. */
function deliverAll(cluster: ClusterTransitionSystem, branch: Branch): readonly TickOutcome[] {
  const pending = [branch];
  const done: TickOutcome[] = [];
  for (let count = 0; count < maxDeliveries; count += 1) {
    const next = pending.pop();
    if (next === undefined) return done;
    if (next.queue.length > maxQueuedMessages) break;
    const [message, ...queue] = next.queue;
    if (message === undefined) {
      done.push(next);
      continue;
    }
    const processIndex = message.to - 1;
    const receiver = memberAt(next, processIndex);
    const isDeliverable = receiver.up && isLinkUp(receiver, message.from, message.to);
    const rest = { ...next, queue };
    pending.push(
      ...(isDeliverable
        ? stepMember(cluster, rest, processIndex, { kind: "deliver", message }, 1)
        : [rest]),
    );
  }
  throw new EndlessDeliveryError(
    `${cluster.name}: the members exchange messages indefinitely after a tick, so time cannot advance and no recovery time can be computed.`,
  );
}

/** Reuses one member object per step result, so that caches keyed by object identity get hits. */
const memberCache = new WeakMap<object, Member>();

/** Steps one member. If timeouts are drawn eagerly, each draw is an equally likely branch. */
function stepMember(
  { steps }: ClusterTransitionSystem,
  branch: Branch,
  processIndex: number,
  input: InputWithoutTimeoutDraws,
  inputProbability: number,
): readonly Branch[] {
  const member = memberAt(branch, processIndex);
  const outcomes = steps.outcomes(member.node, input);
  return outcomes.map(({ result, step, probability }) => {
    const { node, campaigns, isElected, isDeposed, messages } = result;
    const after =
      memberCache.get(result) ??
      (node === null ? { ...member, up: false, panic: step.panic } : { ...member, node });
    memberCache.set(result, after);
    const sent = messages.map(({ message }) => message);
    return {
      members: branch.members.with(processIndex, after),
      probability: branch.probability * inputProbability * probability,
      elections: branch.elections + (isElected ? 1 : 0),
      campaigns: branch.campaigns + campaigns,
      stepDowns: branch.stepDowns + (isDeposed ? 1 : 0),
      queue: [...branch.queue, ...sent.filter(({ from, to }) => isLinkUp(member, from, to))],
    };
  });
}

function memberAt({ members }: TickOutcome, processIndex: number): Member {
  const member = members[processIndex];
  if (member === undefined) throw new Error(`process ${processIndex} does not exist`);
  return member;
}
