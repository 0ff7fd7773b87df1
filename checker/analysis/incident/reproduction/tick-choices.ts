/**
 * Lists which member ticks next, and whether its random timeout expires in that tick.
 *
 * Members tick at the same rate, so they keep the order of the first round: a1, b2, c3, a1, b2, c3. Trying
 * every order in every round would multiply the states. Jitter can swap two ticks that are close together,
 * so a tick out of turn is possible, but costly.
 */

import { costs, type Choice } from "./choice.ts";
import type { MemberIndex } from "./segments.ts";
import { isUpAndUnpaused, type GuidedExecution } from "./guided-execution.ts";

export function listTicks(execution: GuidedExecution): Choice[] {
  const { members, time, tickOrder, context } = execution;
  const { timing } = context;
  const running = [...members.keys()]
    .filter((i) => isUpAndUnpaused(members[i]!))
    .sort((a, b) => timing.getNextTickMs(time, a) - timing.getNextTickMs(time, b));

  const isFirstRound =
    execution.lastStep === null ||
    running.some((i) => !tickOrder.includes(i) && time.cursors[i] === 0);
  const ordered = isFirstRound ? orderFirstRound(execution, running) : running;
  const able = ordered.filter((i) => timing.step(time, i, true, 0) !== null);

  // A member that has just started or resumed has no place in the order yet.
  const hasPlace = (member: MemberIndex) => time.ticks[member]! > 0;
  const inTurn = isFirstRound
    ? undefined
    : tickOrder.find((i) => running.includes(i) && hasPlace(i));
  function costOfOrder(member: MemberIndex): number {
    if (hasPlace(member) && member !== inTurn)
      return isLineDue(execution, member) ? costs.unlikelyFault : costs.lastResort;
    return isFirstRound && member !== able[0] ? costs.otherTickOrder : costs.free;
  }

  return able.flatMap((member) => {
    const orderCost = costOfOrder(member);
    return listOutcomes(execution, member).map(({ fires, cost }) => ({
      cost: orderCost + cost,
      take: (next: GuidedExecution) => next.take(member, "tick", { fires }),
    }));
  });
}

const isLineDue = (execution: GuidedExecution, member: MemberIndex): boolean =>
  execution.getNextLine(member) !== undefined && execution.countTicksUntil(member).fewest <= 0;

/**
 * Orders the running members for their first ticks. The order is a cycle, which goes on after the member
 * that ticked last, or else begins with the one whose tick is due first.
 */
function orderFirstRound(
  execution: GuidedExecution,
  running: readonly MemberIndex[],
): MemberIndex[] {
  const { time, tickOrder, context } = execution;
  const cycle = guessTickCycle(execution);

  const dueMs = (member: MemberIndex) => context.timing.getNextTickMs(time, member);
  const latest = tickOrder.at(-1);
  const first =
    latest === undefined
      ? cycle.findIndex((i) => running.includes(i) && dueMs(i) === dueMs(running[0]!))
      : cycle.indexOf(latest) + 1;
  return [...cycle.slice(first), ...cycle.slice(0, first)].filter((i) => running.includes(i));
}

/**
 * Guesses from the members' first lines in which order they tick after the leader's heartbeat. A voter
 * whose lease has expired must have ticked before the first candidate, and one that still has it, after.
 */
function guessTickCycle({ members, context }: GuidedExecution): MemberIndex[] {
  const leaders: MemberIndex[] = [];
  const voters: MemberIndex[] = [];
  const candidates: { member: MemberIndex; position: number }[] = [];
  const leaseHolders: MemberIndex[] = [];
  for (const [member, { node }] of members.entries()) {
    const first = context.segment.members[member]!.lines?.[0];
    if (node.role === "leader") leaders.push(member);
    else if (first?.kind === "startingElection")
      candidates.push({ member, position: first.position });
    else if (first?.kind === "leaseNotExpired") leaseHolders.push(member);
    else voters.push(member);
  }

  candidates.sort((a, b) => a.position - b.position);
  return [...leaders, ...voters, ...candidates.map(({ member }) => member), ...leaseHolders];
}

/**
 * One way in which a tick can go. `fires` makes the random election timeout expire in this tick. The
 * longest possible timeout expires even without it.
 */
interface Outcome {
  readonly fires: boolean;
  readonly cost: number;
}

const wait: Outcome = { fires: false, cost: costs.free };
const fire: Outcome = { fires: true, cost: costs.free };

/** Lists the outcomes of a member's next tick, the likelier first. */
function listOutcomes(execution: GuidedExecution, member: MemberIndex): Outcome[] {
  const { role, electionElapsed, timeout, timeoutOpen } = execution.members[member]!.node;
  const elapsedAfterTick = electionElapsed + 1;
  if (role === "leader" || elapsedAfterTick < timeout) return [wait];
  if (!execution.hasLog(member)) return listOutcomesWithoutLog(execution, member);

  const { min } = execution.context.timing.boundTimeout(execution.time, member);
  const mayExpire = timeoutOpen && elapsedAfterTick >= min && isLineDue(execution, member);
  return mayExpire ? [fire, wait] : [wait];
}

/** A member without a log campaigns only if its peers' lines call for it, and as late as they allow. */
function listOutcomesWithoutLog(execution: GuidedExecution, member: MemberIndex): Outcome[] {
  const deadline = execution.findDeadline(member);
  const hasToCampaign = deadline !== null && deadline.campaigns > 0;
  if (mustTimeOut(execution, member))
    return [{ fires: false, cost: hasToCampaign ? costs.free : costs.unseenCampaign }];

  const unseenCampaign = { fires: true, cost: costs.unseenCampaign };
  if (!hasToCampaign) return [wait, unseenCampaign];

  // The campaigns are given a margin of one tick each.
  const { line, neededTicks, spareTicks, campaigns } = deadline;
  const isTooEarly = execution.countTicksUntil(member, line).fewest >= neededTicks + campaigns;
  if (isTooEarly) return [wait, unseenCampaign];
  return spareTicks < campaigns ? [fire, wait] : [wait, fire];
}

/** Tests whether a member's next tick starts a campaign, whatever its random timeout is. */
export function mustTimeOut({ context, members }: GuidedExecution, member: MemberIndex): boolean {
  const { role, electionElapsed, timeout, timeoutOpen } = members[member]!.node;
  const longest = timeoutOpen ? 2 * context.cluster.memberRules[member]!.electionTick - 1 : timeout;
  return role !== "leader" && electionElapsed + 1 >= longest;
}
