/**
 * Lists the choices of the trace search: who ticks next, whether a timeout expires, and which fault
 * begins or ends. A fault is offered only if the remaining lines leave room for it.
 */

import type { ClusterAction } from "../../model/cluster/actions.ts";
import type { Member } from "../../model/cluster/member.ts";
import { isRunning } from "./guided-execution.ts";
import type { GuidedExecution } from "./guided-execution.ts";

/** A way to continue an execution. */
export interface Choice {
  /** How unlikely the choice is. The search goes back this many ticks before it accepts it. */
  readonly cost: number;
  /** Appends the steps to a copy of the execution. Returns false if they are impossible. */
  readonly take: (execution: GuidedExecution) => boolean;
}

const costs = {
  otherTickOrder: 3,
  fault: 4,
  unlikelyFault: 8,
  unseenCampaign: 10,
  tickOutOfTurn: 20,
};

const maxFollowerPauses = 2;

/** Lists the choices after an execution. Among those of equal cost, the likeliest comes first. */
export function listChoices(execution: GuidedExecution): Choice[] {
  const { members, time, context } = execution;
  const isTooLate = members.some(
    (member, i) =>
      member.up &&
      context.episode.members[i]!.lines !== null &&
      (context.lookAhead.findTimerDemand(time, member, members)?.spareTicks ?? 0) < 0,
  );
  if (isTooLate) return [];
  return [
    ...members.flatMap((member, i) => listRecoveries(execution, member, i)),
    ...listTicks(execution),
    ...members.flatMap((member, i) => (isRunning(member) ? listFaults(execution, member, i) : [])),
  ];
}

const isExpiring =
  (fires: boolean) =>
  (action: ClusterAction): boolean =>
    "fires" in action && action.fires === fires;

/**
 * Members normally tick in the same order in every heartbeat interval. Jitter can swap two ticks
 * that are close together, so a tick out of turn is possible but costly.
 */
function listTicks(execution: GuidedExecution): Choice[] {
  const { members, time, tickOrder, context } = execution;
  const { timing, lookAhead, episode } = context;
  const running = [...members.keys()]
    .filter((i) => isRunning(members[i]!))
    .sort((a, b) => timing.getNextTickMs(time, a) - timing.getNextTickMs(time, b));
  const inTurn = tickOrder.find((i) => running.includes(i) && time.ticks[i]! > 0);
  const isFirstRound =
    execution.lastStep === null ||
    running.some((i) => !tickOrder.includes(i) && time.cursors[i] === 0);
  const ordered = isFirstRound ? orderFirstRound(execution, running) : running;
  return ordered
    .filter((i) => timing.step(time, i, true, 0) !== null)
    .flatMap((i, rank) => {
      const isInTurn = time.ticks[i] === 0 || (i === inTurn && !isFirstRound);
      const nextLine = { member: i, index: time.cursors[i]! };
      const isLineDue =
        lookAhead.getNextLine(time, i) !== undefined &&
        timing.countTicksUntil(time, i, nextLine).fewest <= 0;
      const outOfTurnCost = isLineDue ? costs.unlikelyFault : costs.tickOutOfTurn;
      const orderCost = isFirstRound && rank > 0 ? costs.otherTickOrder : 0;
      const cost = isInTurn ? orderCost : outOfTurnCost;
      const tick = (fires: boolean, extraCost = 0): Choice => ({
        cost: cost + extraCost,
        take: (next) => next.take(i, "tick", isExpiring(fires)),
      });
      const { role, electionElapsed, timeout, timeoutOpen } = members[i]!.node;
      const isDue = role !== "leader" && electionElapsed + 1 >= timeout;
      if (!isDue) return [tick(false)];
      if (episode.members[i]!.lines !== null) {
        const mayExpire = isLineDue && electionElapsed + 1 >= timing.boundTimeout(nextLine).min;
        return timeoutOpen && mayExpire ? [tick(true), tick(false)] : [tick(false)];
      }
      const demand = lookAhead.findTimerDemand(time, members[i]!, members);
      const isWanted =
        demand !== null &&
        demand.campaigns > 0 &&
        timing.countTicksUntil(time, i, demand.line).fewest <= demand.ticks + demand.campaigns - 1;
      const campaignCost = isWanted ? 0 : costs.unseenCampaign;
      if (mustTimeOut(execution, members[i]!))
        return [tick(false, (demand?.campaigns ?? 0) > 0 ? 0 : campaignCost)];
      return isWanted && demand.spareTicks <= demand.campaigns - 1
        ? [tick(true), tick(false)]
        : [tick(false), tick(true, campaignCost)];
    });
}

/**
 * Orders the members for their first ticks. After the leader's last heartbeat, a voter whose lease
 * has expired must have ticked before the first candidate, and one that still has a lease after it.
 */
function orderFirstRound(execution: GuidedExecution, running: readonly number[]): number[] {
  const { members, time, tickOrder, context } = execution;
  const rank = (i: number): number => {
    const { kind = "", position = 0 } = context.episode.members[i]!.lines?.[0] ?? {};
    if (members[i]!.node.role === "leader") return -2;
    if (kind === "leaseNotExpired") return Number.MAX_SAFE_INTEGER;
    return kind === "startingElection" ? position : -1;
  };
  const cycle = [...members.keys()].sort((a, b) => rank(a) - rank(b));
  const first = cycle.find(
    (i) =>
      running.includes(i) &&
      context.timing.getNextTickMs(time, i) === context.timing.getNextTickMs(time, running[0]!),
  );
  const start = tickOrder.length > 0 ? cycle.indexOf(tickOrder.at(-1)!) + 1 : cycle.indexOf(first!);
  return [...cycle.slice(start), ...cycle.slice(0, start)].filter((i) => running.includes(i));
}

/** Tests whether a member's next tick starts a campaign, whatever its random timeout is. */
function mustTimeOut({ context }: GuidedExecution, { node }: Member): boolean {
  const longest = node.timeoutOpen ? 2 * context.cluster.rules.electionTick - 1 : node.timeout;
  return node.role !== "leader" && node.electionElapsed + 1 >= longest;
}

/** Lists the restarts, resumptions, reconnections and leadership transfers that lines call for. */
function listRecoveries(execution: GuidedExecution, member: Member, i: number): Choice[] {
  const { members, time, context } = execution;
  const { lookAhead, timing } = context;
  const takes: Choice["take"][] = [];
  const nextLine = { member: i, index: time.cursors[i]! };
  const mayRestart =
    lookAhead.getNextLine(time, i)?.restart !== undefined &&
    timing.waitFor(time, nextLine, 0) !== null;
  if (mayRestart) {
    takes.push((next) => {
      if (member.paused !== undefined) next.take(i, "resume");
      if (member.up) next.writeFor([i]);
      return (!member.up || next.take(i, "crash")) && next.take(i, "restart");
    });
  }
  const demand =
    member.paused === undefined ? null : lookAhead.findTimerDemand(time, member, members);
  const resumed = demand === null ? null : timing.waitFor(time, demand.line, demand.ticks);
  if (resumed !== null) {
    takes.push((next) => {
      next.time = resumed;
      return next.take(i, "resume");
    });
  }
  if (isRunning(member) && member.pendingAdvanceTicks > 0 && !member.isolated) {
    takes.push((next) => advanceTimer(next, i, true));
    if (lookAhead.getNextLine(time, i)?.kind === "startingElection")
      takes.push((next) => advanceTimer(next, i, false));
  }
  const contact = member.isolated ? lookAhead.findNextContact(time, i) : undefined;
  const ticksToContact =
    contact === undefined ? Infinity : timing.countTicksUntil(time, i, contact).fewest;
  const heal: Choice["take"] = (next) => next.take(i, "heal");
  if (ticksToContact <= 1) takes.push(heal);
  // The first contact may be with a member whose log is missing.
  const mayHealEarly =
    ticksToContact > 1 &&
    ticksToContact <= 2 * context.cluster.rules.electionTick &&
    context.episode.members.some(({ lines }) => lines === null);
  const mayTransfer = member.node.role === "leader" && member.node.leadTransferee === 0;
  const transfer = mayTransfer ? lookAhead.findTransfer(time, member) : null;
  if (transfer !== null && timing.waitFor(time, transfer.line, 0) !== null) {
    takes.push((next) => {
      next.time = timing.waitFor(time, transfer.line, 0)!;
      next.writeFor([...members.keys()]);
      return next.take(i, "transfer", (action) => "to" in action && action.to === transfer.to + 1);
    });
  }
  const choices = takes.map((take) => ({ cost: 0, take }));
  return mayHealEarly ? [...choices, { cost: costs.otherTickOrder, take: heal }] : choices;
}

/** Runs the initial tick advance of a restarted member whose peers have connected. */
function advanceTimer(execution: GuidedExecution, i: number, mayExpire: boolean): boolean {
  if (!execution.take(i, "peersConnect")) return false;
  const hasLog = execution.context.episode.members[i]!.lines !== null;
  while (execution.members[i]!.advancing) {
    if (mayExpire && hasLog && execution.take(i, "advance", isExpiring(true))) continue;
    if (!execution.take(i, "advance", isExpiring(false))) return false;
  }
  return true;
}

function listFaults(execution: GuidedExecution, member: Member, i: number): Choice[] {
  const { members, time, context } = execution;
  const { lookAhead, timing, episode, cluster } = context;
  const { id, role, lead } = member.node;
  const hasLog = (j: number): boolean => episode.members[j]!.lines !== null;
  const mayHaveExited = lookAhead.mayHaveExited(time, i);
  const nextKind = lookAhead.getNextLine(time, i)?.kind;
  const contact = lookAhead.findNextContact(time, i);
  const mayIsolate =
    !member.isolated &&
    (contact === undefined || timing.countTicksUntil(time, i, contact).most > (lead === 0 ? 2 : 3));
  const fault = (kind: "crash" | "isolate" | "pause", cost = costs.fault): Choice => ({
    cost,
    take: (next) => {
      next.writeFor(
        role === "leader" ? [...members.keys()].filter((j) => j !== i || kind === "crash") : [i],
      );
      return next.take(i, kind);
    },
  });

  if (role !== "leader") {
    const choices: Choice[] = [];
    // A pause can explain any late timeout, so it must remain the exception. A slow start is one.
    const isStarting = lookAhead.isStarting(time, i);
    const mayPause = !hasLog(i) || isStarting || execution.followerPauses < maxFollowerPauses;
    if (mustTimeOut(execution, member) && (mayHaveExited || mayPause))
      choices.push(mayHaveExited ? fault("crash") : fault("pause", costs.unlikelyFault));
    const demand = lookAhead.findTimerDemand(time, member, members);
    const campaigns = hasLog(i)
      ? nextKind === "startingElection"
      : (demand?.campaigns ?? 0) > 0 && demand!.spareTicks <= 1;
    const isStalled = execution.stalledLinks.length > 0;
    const leader = members.find(
      (peer) => peer.node.role === "leader" && isRunning(peer) && !peer.isolated,
    );
    const isUnheard =
      contact === undefined ||
      demand === null ||
      !hasLog(i) ||
      timing.countTicksUntil(time, i, contact).fewest >
        timing.countTicksUntil(time, i, demand.line).fewest + 1;
    if (
      mayIsolate &&
      (leader !== undefined || isStalled) &&
      (lead === 0
        ? (!mayHaveExited && hasLog(i)) || campaigns
        : campaigns && isUnheard && lookAhead.canLoseLeader(time, member))
    )
      choices.push(fault("isolate", costs.fault + 1));
    return choices;
  }

  const followers = [...members.keys()].filter(
    (j) =>
      j !== i && isRunning(members[j]!) && !members[j]!.isolated && members[j]!.node.lead === id,
  );
  const exited = followers.filter((j) => hasLog(j) && lookAhead.mayHaveExited(time, j));
  const crashAll = (crashed: readonly number[]): Choice => ({
    cost: costs.fault,
    take: (next) => {
      next.writeFor([...members.keys()].filter((j) => crashed.includes(i) || crashed.includes(j)));
      return crashed.every((j) => next.take(j, "crash"));
    },
  });
  const demand = lookAhead.findTimerDemand(time, member, members);
  const losesQuorum =
    nextKind === "quorumNotActive" &&
    timing.countTicksUntil(time, i, demand!.line).fewest <= 2 * cluster.rules.electionTick;
  const choices = losesQuorum && exited.length > 0 ? [crashAll(exited)] : [];
  const unhappy = followers.filter((j) => !lookAhead.canLoseLeader(time, members[j]!));
  if (unhappy.length > (followers.length > 2 ? 1 : 0)) return choices;
  const extraCost = unhappy.length * costs.unlikelyFault * 3;
  if (mayHaveExited) choices.push(crashAll([i, ...exited]));
  else if (losesQuorum) {
    if (mayIsolate) choices.push(fault("isolate", costs.fault + 1));
  } else {
    if (!hasLog(i) && mayIsolate) {
      const hasToCampaign = lookAhead.hasToCampaign(time, member, members);
      choices.push(fault("isolate", hasToCampaign ? costs.fault - 1 : costs.unlikelyFault));
    }
    const silentTicks =
      demand === null ? Infinity : timing.countTicksUntil(time, i, demand.line).most;
    const cost = demand?.ticks === 0 ? costs.fault : costs.unlikelyFault;
    choices.push(
      fault("pause", silentTicks > cluster.rules.electionTick ? cost : costs.tickOutOfTurn),
    );
  }
  return choices.map(({ cost, take }) => ({ cost: cost + extraCost, take }));
}
