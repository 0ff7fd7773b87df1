/**
 * Lists the choices of the trace search: who ticks next, whether a timeout expires, and which fault
 * begins or ends. A fault is offered only if the remaining lines leave room for it.
 */

import type { Member } from "#model/cluster/member.ts";
import { isRunning, type GuidedExecution } from "./guided-execution.ts";

/** A way to continue an execution. */
export interface Choice {
  /** How unlikely the choice is. The search goes back this many ticks before it accepts it. */
  readonly cost: number;
  /** Appends the steps to a copy of the execution. Returns false if they are impossible. */
  readonly take: (execution: GuidedExecution) => boolean;
}

const costs = {
  otherTickOrder: 3,
  earlyHeal: 3,
  fault: 4,
  partition: 5,
  unlikelyFault: 8,
  unseenCampaign: 10,
  lastResort: 20,
};

/** A pause can explain any late timeout, so it must remain the exception. */
const maxFollowerPauses = 2;

/** Lists the choices after an execution. Among those of equal cost, the likeliest comes first. */
export function listChoices(execution: GuidedExecution): Choice[] {
  const { members } = execution;
  const isTooLate = members.some(
    ({ up }, i) => up && hasLog(execution, i) && (findDemand(execution, i)?.spareTicks ?? 0) < 0,
  );
  if (isTooLate) return [];
  return [
    ...members.flatMap((member, i) => [
      ...listRecoveries(execution, member, i),
      ...listHeals(execution, i),
    ]),
    ...listTicks(execution),
    ...members.flatMap((member, i) => {
      if (!isRunning(member)) return [];
      return member.node.role === "leader"
        ? listLeaderFaults(execution, i)
        : listFollowerFaults(execution, i);
    }),
  ];
}

/**
 * Members normally tick in the same order in every heartbeat interval. Jitter can swap two ticks
 * that are close together, so a tick out of turn is possible but costly.
 */
function listTicks(execution: GuidedExecution): Choice[] {
  const { members, time, tickOrder, context } = execution;
  const { timing } = context;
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
      const outOfTurnCost = isLineDue(execution, i) ? costs.unlikelyFault : costs.lastResort;
      const orderCost = isFirstRound && rank > 0 ? costs.otherTickOrder : 0;
      return listExpiries(execution, i).map(({ fires, cost }) => ({
        cost: cost + (isInTurn ? orderCost : outOfTurnCost),
        take: (next: GuidedExecution) => next.take(i, "tick", { fires }),
      }));
    });
}

const hasLog = ({ context }: GuidedExecution, i: number): boolean =>
  context.episode.members[i]!.lines !== null;

const findDemand = ({ context, time, members }: GuidedExecution, i: number) =>
  context.lookAhead.findTimerDemand(time, members[i]!, members);

const isLineDue = ({ context: { lookAhead, timing }, time }: GuidedExecution, i: number): boolean =>
  lookAhead.getNextLine(time, i) !== undefined && timing.countTicksUntil(time, i).fewest <= 0;

/**
 * Lists whether a member's random timeout may be chosen to expire in its next tick. A member without
 * a log campaigns as late as the lines of its peers allow.
 */
function listExpiries(execution: GuidedExecution, i: number): { fires: boolean; cost: number }[] {
  const { members, time, context } = execution;
  const { timing } = context;
  const wait = { fires: false, cost: 0 };
  const fire = { fires: true, cost: 0 };
  const { role, electionElapsed, timeout, timeoutOpen } = members[i]!.node;
  if (role === "leader" || electionElapsed + 1 < timeout) return [wait];
  if (hasLog(execution, i)) {
    const { min } = timing.boundTimeout(time, i);
    const mayExpire = timeoutOpen && electionElapsed + 1 >= min && isLineDue(execution, i);
    return mayExpire ? [fire, wait] : [wait];
  }
  const demand = findDemand(execution, i);
  const hasToCampaign = demand !== null && demand.campaigns > 0;
  if (mustTimeOut(execution, members[i]!))
    return [{ fires: false, cost: hasToCampaign ? 0 : costs.unseenCampaign }];
  const isWanted =
    hasToCampaign &&
    timing.countTicksUntil(time, i, demand.line).fewest < demand.ticks + demand.campaigns;
  if (!isWanted) return [wait, { fires: true, cost: costs.unseenCampaign }];
  return demand.spareTicks < demand.campaigns ? [fire, wait] : [wait, fire];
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
  const longest = node.timeoutOpen
    ? 2 * context.cluster.memberRules[node.id - 1]!.electionTick - 1
    : node.timeout;
  return node.role !== "leader" && node.electionElapsed + 1 >= longest;
}

/** Lists the restarts, resumptions, tick advances and leadership transfers that lines call for. */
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
  const demand = member.paused === undefined ? null : findDemand(execution, i);
  const resumed = demand === null ? null : timing.waitFor(time, demand.line, demand.ticks);
  if (resumed !== null) {
    takes.push((next) => {
      next.time = resumed;
      return next.take(i, "resume");
    });
    // A member that waits for its disk handles messages, but does not tick.
    if (demand!.ticks <= 0 && lookAhead.getNextLine(time, i)?.kind === "leaseNotExpired") {
      takes.push((next) => {
        next.time = resumed;
        next.take(i, "resume");
        next.settle();
        return next.time.cursors[i]! > time.cursors[i]! && next.take(i, "pause");
      });
    }
  }
  if (isRunning(member) && member.pendingAdvanceTicks > 0 && !member.isolated) {
    takes.push((next) => advanceTimer(next, i, true));
    if (lookAhead.getNextLine(time, i)?.kind === "startingElection")
      takes.push((next) => advanceTimer(next, i, false));
  }
  const mayTransfer = member.node.role === "leader" && member.node.leadTransferee === 0;
  const transfer = mayTransfer ? lookAhead.findTransfer(time, member) : null;
  if (transfer !== null && timing.waitFor(time, transfer.line, 0) !== null) {
    takes.push((next) => {
      next.time = timing.waitFor(time, transfer.line, 0)!;
      next.writeFor([...members.keys()]);
      return next.take(i, "transfer", { to: transfer.to + 1 });
    });
  }
  return takes.map((take) => ({ cost: 0, take }));
}

/** Ends a partition just before a line shows contact, or earlier if some log is missing. */
function listHeals({ members, time, context }: GuidedExecution, i: number): Choice[] {
  const { lookAhead, timing, episode, scenario } = context;
  const contact = members[i]!.isolated ? lookAhead.findNextContact(time, i) : undefined;
  if (contact === undefined) return [];
  const take: Choice["take"] = (next) => next.take(i, "heal");
  const { fewest } = timing.countTicksUntil(time, i, contact);
  if (fewest <= 1) return [{ cost: 0, take }];
  const isLogMissing = episode.members.some(({ lines }) => lines === null);
  return isLogMissing && fewest <= 2 * scenario.electionTick
    ? [{ cost: costs.earlyHeal, take }]
    : [];
}

/** Runs the initial tick advance of a restarted member whose peers have connected. */
function advanceTimer(execution: GuidedExecution, i: number, mayExpire: boolean): boolean {
  if (!execution.take(i, "peersConnect")) return false;
  while (execution.members[i]!.advancing) {
    if (mayExpire && hasLog(execution, i) && execution.take(i, "advance", { fires: true }))
      continue;
    if (!execution.take(i, "advance", { fires: false })) return false;
  }
  return true;
}

/**
 * Returns a fault of the `struck` members. It is preceded by the client writes that the `needy`
 * members would otherwise miss.
 */
const createFault = (
  kind: "crash" | "isolate" | "pause",
  cost: number,
  struck: readonly number[],
  needy = struck,
): Choice => ({
  cost,
  take: (next) => {
    next.writeFor(needy);
    return struck.every((i) => next.take(i, kind));
  },
});

/** Tests whether no line shows a message from or to a member within the next few ticks. */
function mayIsolate({ members, time, context }: GuidedExecution, i: number): boolean {
  const contact = context.lookAhead.findNextContact(time, i);
  const minTicks = members[i]!.node.lead === 0 ? 3 : 4;
  const ticks =
    contact === undefined ? Infinity : context.timing.countTicksUntil(time, i, contact).most;
  return !members[i]!.isolated && ticks >= minTicks;
}

function listFollowerFaults(execution: GuidedExecution, i: number): Choice[] {
  const { members, time, context } = execution;
  const { lookAhead } = context;
  const choices: Choice[] = [];
  // A member that still has its lease long after its leader stepped down has not ticked meanwhile.
  const keepsLease =
    lookAhead.getNextLine(time, i)?.kind === "leaseNotExpired" &&
    lookAhead.getNextLine(time, members[i]!.node.lead - 1)?.kind === "quorumNotActive";
  if (keepsLease || mustTimeOut(execution, members[i]!)) {
    // A server that starts slowly does not tick yet, which looks like a pause.
    const mayPause =
      !hasLog(execution, i) ||
      lookAhead.isStarting(time, i) ||
      execution.followerPauses < maxFollowerPauses;
    if (lookAhead.mayHaveExited(time, i)) choices.push(createFault("crash", costs.fault, [i]));
    else if (mayPause) choices.push(createFault("pause", costs.unlikelyFault, [i]));
  }
  const hasPeersToLose =
    execution.stalledLinks.length > 0 ||
    members.some((peer) => peer.node.role === "leader" && isRunning(peer) && !peer.isolated);
  if (hasPeersToLose && mayIsolate(execution, i) && seemsPartitioned(execution, i))
    choices.push(createFault("isolate", costs.partition, [i]));
  return choices;
}

/** Tests whether a follower stays without a leader, or is about to campaign without being heard. */
function seemsPartitioned(execution: GuidedExecution, i: number): boolean {
  const { members, time, context } = execution;
  const { lookAhead, timing } = context;
  const member = members[i]!;
  const demand = findDemand(execution, i);
  if (!hasLog(execution, i))
    return demand !== null && demand.campaigns > 0 && demand.spareTicks <= 1;
  if (member.node.lead === 0) return !lookAhead.mayHaveExited(time, i);
  if (demand === null || lookAhead.getNextLine(time, i)?.kind !== "startingElection") return false;
  const contact = lookAhead.findNextContact(time, i);
  const isUnheard =
    contact === undefined ||
    timing.countTicksUntil(time, i, contact).fewest >
      timing.countTicksUntil(time, i, demand.line).fewest + 1;
  return isUnheard && lookAhead.canLoseLeader(time, member);
}

/** Lists the faults that silence a leader or take its quorum. Members that exit do so together. */
function listLeaderFaults(execution: GuidedExecution, i: number): Choice[] {
  const { members, time, context } = execution;
  const { lookAhead, timing, scenario } = context;
  const everyone = [...members.keys()];
  const peers = everyone.filter((j) => j !== i);
  const followers = peers.filter(
    (j) => isRunning(members[j]!) && !members[j]!.isolated && members[j]!.node.lead === i + 1,
  );
  const exited = followers.filter((j) => hasLog(execution, j) && lookAhead.mayHaveExited(time, j));
  const demand = findDemand(execution, i);
  const silence = demand === null ? null : timing.countTicksUntil(time, i, demand.line);
  const losesQuorum =
    lookAhead.getNextLine(time, i)?.kind === "quorumNotActive" &&
    silence!.fewest <= 2 * scenario.electionTick;
  const choices =
    losesQuorum && exited.length > 0 ? [createFault("crash", costs.fault, exited)] : [];

  // A follower that outlasts the leader's silence must be paused itself.
  const lasting = followers.filter((j) => !lookAhead.canLoseLeader(time, members[j]!)).length;
  if (lasting > (followers.length > 2 ? 1 : 0)) return choices;
  const add = (kind: "crash" | "isolate" | "pause", cost: number): void => {
    const [struck, needy] = kind === "crash" ? [[i, ...exited], everyone] : [[i], peers];
    choices.push(createFault(kind, cost + lasting * costs.lastResort, struck, needy));
  };
  if (lookAhead.mayHaveExited(time, i)) {
    add("crash", costs.fault);
  } else if (losesQuorum) {
    if (mayIsolate(execution, i)) add("isolate", costs.partition);
  } else {
    if (!hasLog(execution, i) && mayIsolate(execution, i)) {
      const hasToCampaign = lookAhead.hasToCampaign(time, members[i]!, members);
      add("isolate", hasToCampaign ? costs.fault : costs.unlikelyFault);
    }
    const isLong = silence === null || silence.most > scenario.electionTick;
    const cost = demand?.ticks === 0 ? costs.fault : costs.unlikelyFault;
    add("pause", isLong ? cost : costs.lastResort);
  }
  return choices;
}
