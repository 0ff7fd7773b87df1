/**
 * Lets a module elect the leader of a scenario, to learn what that leaves in its members. The trial is one
 * plausible past: the leader has just won, and each message that would have taken a
 * member beyond its state in the scenario was lost.
 */

import { asLogIndex, asTerm, minIndex, noNode, type NodeId, type Term } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import {
  findStartOfTerm,
  lastIndex,
  lastTerm,
  mergeEntryRuns,
  truncateLog,
} from "#model/raft/log.ts";
import { createMessage, type Message } from "#model/raft/message.ts";
import type { LogEntryRun, NodeState } from "#model/raft/node.ts";
import type { PersistentState } from "#model/raft/restart.ts";
import { copyNode } from "#model/raft/update.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

/** Runs a module with fixed random draws. */
export interface TrialRunner {
  readonly boot: (id: NodeId, disk: PersistentState) => NodeState;
  readonly step: (node: NodeState, input: InputWithoutTimeoutDraws) => RaftStepResult;
  /** What the steps have thrown. Such a step has no effect, and matters only if the election fails. */
  readonly errors: readonly Error[];
  readonly electionTick: number;
  readonly hasOwn: boolean;
}

/** These end a trial in which the candidate never wins, messages never end, or a member lags far behind. */
const [maxCampaigns, maxTimeouts, maxDeliveries, maxWrites] = [3, 8, 200, 4];

const tick = { kind: "tick", fires: false } as const;

/**
 * Returns the members after the election of `leader`, or null if the trial does not get there.
 *
 * @param followers - The other members in its term, as the scenario describes them.
 */
export function electOnTrial(
  runner: TrialRunner,
  leader: NodeState,
  followers: readonly NodeState[],
): NodeState[] | null {
  const { log, term } = leader;
  const targets = [leader, ...followers];
  const first = log.base.term === term ? log.base.last : findStartOfTerm(log, term);
  function electAt(firstIndex: number): Trial | null {
    for (let campaigns = 1; campaigns <= Math.min(term, maxCampaigns); campaigns += 1) {
      const disks = targets.map((node) => rewindDisk(node, asTerm(term - campaigns), firstIndex));
      const trial = new Trial(runner, targets, disks);
      if (trial.elect()) return trial;
    }
    return null;
  }
  const early = electAt(first);
  if (early === null) return null;
  const elected = [...early.nodes];
  if (!runner.hasOwn) return elected;
  early.deliver(leader.id, { kind: "propose" }, false);
  if (elected.every(({ own }, i) => isJsonEqual(own, early.nodes[i]!.own))) return elected;

  // Writes change `own`, so the trial must end with the scenario's indexes. A term may have millions
  // of entries, so the election is moved up to the last few.
  const last = lastIndex(log);
  const late = Math.max(first, last - maxWrites, Math.min(...targets.map(({ commit }) => commit)));
  const trial = electAt(late);
  if (trial === null) return null;
  for (let index = late; index < last; index += 1) trial.deliver(leader.id, { kind: "propose" });
  const fits = trial.nodes.every((node, i) => lastIndex(node.log) === lastIndex(targets[i]!.log));
  return fits && trial.hasLeader() ? trial.nodes : null;
}

/** Tests whether a leader's `own` changes if it hears nothing for an election timeout, as a lease does. */
export function changesWithTime({ step, electionTick }: TrialRunner, leader: NodeState): boolean {
  for (let left = electionTick, node = leader; left > 0; left -= 1) {
    node = step(node, tick).node;
    if (node.role === "leader" && !isJsonEqual(node.own, leader.own)) return true;
  }
  return false;
}

class Trial {
  readonly nodes: NodeState[];

  /** @param targets - The states that the members must not pass, with the leader first. */
  constructor(
    readonly runner: TrialRunner,
    readonly targets: readonly NodeState[],
    disks: readonly PersistentState[],
  ) {
    this.nodes = targets.map(({ id }, i) => runner.boot(id, disks[i]!));
  }

  hasLeader(): boolean {
    return this.nodes[0]!.role === "leader" && this.nodes[0]!.term === this.targets[0]!.term;
  }

  /** Sets the timers by hand, so that the number of ticks does not depend on the draws. */
  elect(): boolean {
    const { nodes, runner } = this;
    // A module may count the ticks for which its members have had no leader.
    for (let left = runner.hasOwn ? runner.electionTick : 0; left > 0; left -= 1)
      for (const [i, before] of nodes.entries()) {
        const { node, sent } = runner.step(copyNode(before, { electionElapsed: 0 }), tick);
        if (sent.length === 0 && node.role === "follower") nodes[i] = node;
      }
    for (let left = maxTimeouts * runner.electionTick; left > 0 && !this.hasLeader(); left -= 1) {
      const { id, electionElapsed, timeout } = nodes[0]!;
      nodes[0] = copyNode(nodes[0]!, { electionElapsed: Math.max(electionElapsed, timeout - 1) });
      // The lease of a leader that has resigned at once must not block the next campaign.
      for (const [i, node] of nodes.entries())
        if (i > 0 && node.lead !== noNode) nodes[i] = copyNode(node, { lead: noNode });
      const [candidate, thrown] = [nodes[0], runner.errors.length];
      this.deliver(id, tick);
      // A tick that throws would do so again.
      if (nodes[0] === candidate && runner.errors.length > thrown) break;
      if (nodes[0].term > this.targets[0]!.term) break;
    }
    return this.hasLeader();
  }

  /** Gives a member an input, and delivers the messages that follow from it. */
  deliver(id: NodeId, input: InputWithoutTimeoutDraws, stopsAtTargets = true): void {
    const queue = [...this.#take(id, input, stopsAtTargets)];
    for (const [i, message] of queue.entries())
      if (i < maxDeliveries)
        queue.push(...this.#take(message.to, { kind: "deliver", message }, stopsAtTargets));
  }

  #take(id: NodeId, input: InputWithoutTimeoutDraws, stopsAtTarget: boolean): readonly Message[] {
    const i = this.targets.findIndex((each) => each.id === id);
    if (i === -1) return [];
    const [before, target, leader] = [this.nodes[i]!, this.targets[i]!, this.targets[0]!];
    const { node, sent } = this.runner.step(before, input);
    const hasLaterEntry =
      lastTerm(node.log) === leader.term &&
      (lastTerm(target.log) < leader.term || lastIndex(node.log) > lastIndex(target.log));
    const hasGoneOn =
      i === 0
        ? this.hasLeader() && node.role !== "leader"
        : hasLaterEntry || node.term > target.term;
    if (!stopsAtTarget || !(hasGoneOn || node.commit > target.commit)) {
      this.nodes[i] = node;
      return sent;
    }
    // A follower that knows its leader, but lacks its entries, has had a heartbeat.
    if (i > 0 && before.lead === noNode && target.lead === leader.id) {
      const message = createMessage(id, "MsgHeartbeat", leader);
      this.nodes[i] = this.runner.step(before, { kind: "deliver", message }).node;
    }
    return [];
  }
}

/** Returns a member's disk in an earlier term. Its current term's entries below `firstIndex` become older ones. */
function rewindDisk(
  { term: current, log, commit }: NodeState,
  term: Term,
  firstIndex: number,
): PersistentState {
  const end = lastTerm(log) === current ? asLogIndex(firstIndex - 1) : lastIndex(log);
  const backdate = <Run extends LogEntryRun>(run: Run): Run => ({
    ...run,
    term: asTerm(Math.min(run.term, term)),
    last: minIndex(run.last, end),
  });
  const runs = mergeEntryRuns(truncateLog(log, end).runs.map(backdate));
  return {
    term,
    vote: noNode,
    log: { base: backdate(log.base), runs },
    commit: minIndex(commit, end),
  };
}
