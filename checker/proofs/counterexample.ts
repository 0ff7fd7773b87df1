/**
 * Turns a violation that `term-search.ts` found in its abstract model into a concrete execution,
 * with real timers and flow control. It runs one best-first search per term, guided by distances in
 * the abstract graph. The search is not exhaustive, so the verdict is unknown if it finds no
 * execution.
 */

import { messageKey, createStateInterners } from "../../model/cluster/member.ts";
import type { Message } from "../../model/raft/message.ts";
import { noNode, asNodeId, decrementIndex } from "../../model/raft/ids.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { LogIndex, NodeId } from "../../model/raft/ids.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { selectInvariantsAsBitmask, stepViolatesInvariant } from "./local-closure.ts";
import type { MemberReachableStatesCache } from "./local-closure.ts";
import {
  createLogTermRanker,
  createDeliveryInput,
  isPlainDataEqual,
  clientProposalInput,
  nodeRestartInput,
  expiringTickInput,
} from "./term-model.ts";
import type { ProtocolUnderTest, LogAndCommitIndex } from "./term-model.ts";
import { exploreSingleTerm } from "./term-search.ts";
import type { ClusterStateAtTermStart, AbstractStateInTerm } from "./term-search.ts";

/**
 * One step of a schedule. On "timeout" the member ticks until it sends a message or changes its
 * role. On "restart" it crashes, which drops the messages in flight to it, and starts again.
 */
export type CounterexampleScheduleAction =
  | { readonly kind: "timeout" | "restart" | "propose"; readonly member: NodeId }
  | { readonly kind: "deliver"; readonly member: NodeId; readonly message: Message };

/** Describes the state in which one term of the counterexample must end. */
interface CounterexampleTermGoal {
  readonly boundary: ClusterStateAtTermStart;
  /** The members that may campaign, as indexes into `boundary.replicas`. */
  readonly candidates: readonly number[];
  /**
   * The distance to the goal in abstract transitions, by state key. A state that is missing here
   * cannot reach the goal.
   */
  readonly distances: ReadonlyMap<string, number>;
  /**
   * The minimum commit index that each member must reach for the later terms to succeed. It is null
   * for the last term, which ends in the violation.
   */
  readonly minCommits: readonly LogIndex[] | null;
}

interface TermEnd {
  readonly boundary: ClusterStateAtTermStart;
  readonly stateKey?: string;
}

/**
 * Returns the goal of each term, in order. The goals are computed backward from the term in which
 * the abstraction violates `property`.
 */
export function planCounterexampleGoalPerTerm(
  local: MemberReachableStatesCache,
  last: ClusterStateAtTermStart,
  property: ClusterInvariant,
): CounterexampleTermGoal[] {
  const mask = selectInvariantsAsBitmask((invariant) => invariant === property);
  const goals: CounterexampleTermGoal[] = [];
  let minCommits: LogIndex[] | null = null;
  let end: TermEnd | null = { boundary: last };
  while (end !== null) {
    const { boundary, stateKey }: TermEnd = end;
    const isGoal = ({ key, closures, suspected }: AbstractStateInTerm): boolean => {
      if (minCommits === null) return (suspected & mask) !== 0;
      return (
        key === stateKey && minCommits.every((commit, i) => closures[i]!.replica.commit >= commit)
      );
    };

    // The state at the start of a term records the highest possible commit indexes. Lower them
    // while the goal stays reachable, so that earlier terms need not commit more than necessary.
    let { replicas } = boundary;
    for (const [i, replica] of boundary.replicas.entries()) {
      while (replicas[i]!.commit > 0) {
        const lowered = replicas.with(i, {
          ...replica,
          commit: decrementIndex(replicas[i]!.commit),
        });
        if (findGoals(local, lowered, isGoal).size === 0) break;
        replicas = lowered;
      }
    }
    const states = findGoals(local, replicas, isGoal);
    const candidates = chooseCandidates(local, [...states][0]!);
    goals.unshift({ boundary, candidates, distances: measureDistances(states), minCommits });
    minCommits = replicas.toSorted((a, b) => a.source - b.source).map(({ commit }) => commit);
    end = boundary.previous;
  }
  return goals;
}

/**
 * The number of states to examine after the first goal state is found. The search continues because
 * the first goal state may have no concrete counterpart.
 */
const statesAfterGoal = 200;

function findGoals(
  local: MemberReachableStatesCache,
  start: readonly LogAndCommitIndex[],
  isGoal: (state: AbstractStateInTerm) => boolean,
): Set<AbstractStateInTerm> {
  const goals = new Set<AbstractStateInTerm>();
  let statesLeft = statesAfterGoal;
  for (const state of exploreSingleTerm(local, start)) {
    if (isGoal(state)) goals.add(state);
    if (goals.size > 0) statesLeft -= 1;
    if (statesLeft === 0) break;
  }
  return goals;
}

/**
 * Returns the positions of the members that may campaign: the designated leader in a single-leader
 * search, and otherwise the members that received a vote in `goal`. If fewer than two members
 * received a vote, others are added until there are two.
 */
function chooseCandidates(local: MemberReachableStatesCache, goal: AbstractStateInTerm): number[] {
  if (local.isSingleLeader) return [0];
  const votes = goal.nodes.map((set) => local.nodesIn(set)[0]!.vote);
  const candidates = new Set(votes.filter((vote) => vote !== noNode).map((vote) => vote - 1));
  for (let i = 0; candidates.size < 2; i += 1) candidates.add(i);
  return [...candidates];
}

function measureDistances(goals: ReadonlySet<AbstractStateInTerm>): Map<string, number> {
  const distances = new Map([...goals].map((goal) => [goal, 0]));
  for (const [state, distance] of distances) {
    for (const predecessor of state.predecessors) {
      if (!distances.has(predecessor)) distances.set(predecessor, distance + 1);
    }
  }
  return new Map([...distances].map(([{ key }, distance]) => [key, distance]));
}

interface Execution {
  readonly nodes: readonly NodeState[];
  /**
   * The messages in the network. A message stays in this list after delivery, because the network
   * may duplicate it.
   */
  readonly inFlight: readonly Message[];
  readonly schedule: readonly CounterexampleScheduleAction[];
  readonly lastSent: readonly Message[];
  readonly isViolation: boolean;
}

/**
 * The maximum duration of a "timeout" step, in election timeouts. A member that sends nothing for
 * this long is assumed to have no running timer.
 */
export const maxTimeoutsWithoutOutput = 4;

/** Searches for a concrete execution that follows the goals of an abstract counterexample. */
export class CounterexampleConcretizer {
  readonly #initial: Execution;
  readonly #ids = createStateInterners();

  constructor(
    readonly local: MemberReachableStatesCache,
    readonly protocol: ProtocolUnderTest,
    readonly property: ClusterInvariant,
    nodes: readonly NodeState[],
    readonly maxStatesPerTerm: number,
  ) {
    this.#initial = { nodes, inFlight: [], schedule: [], lastSent: [], isViolation: false };
  }

  /**
   * Returns a schedule that violates the property and from which no step can be removed, or null if
   * none was found.
   */
  findSchedule(
    goals: readonly CounterexampleTermGoal[],
  ): readonly CounterexampleScheduleAction[] | null {
    let execution = this.#initial;
    let members = this.protocol.rules.members;
    for (const [i, goal] of goals.entries()) {
      const previous = members;
      members =
        goal.boundary.previous === null
          ? members
          : goal.boundary.replicas.map(({ source }) => previous[source]!);
      const reached = this.#searchTerm(execution, i + 1, goal, members);
      if (reached === null) return null;
      execution = this.#endTerm(reached, i + 1);
      if (execution.isViolation) return this.#shrink(execution.schedule);
    }
    return null;
  }

  /**
   * Extends `start` until it reaches the goal of one term or violates the property. Returns null if
   * the search fails. `members` holds the concrete member at each position of the abstract state.
   */
  #searchTerm(
    start: Execution,
    term: number,
    goal: CounterexampleTermGoal,
    members: readonly NodeId[],
  ): Execution | null {
    const rank = createLogTermRanker(start.nodes);
    const coreOf = (node: NodeState): number => {
      const vote = node.term === term ? asNodeId(members.indexOf(node.vote) + 1) : noNode;
      return this.local.coreOf({ log: rank(node.log), vote });
    };
    const candidates = goal.candidates.map((position) => members[position]!);
    const queuesByCost: (Execution[] | undefined)[] = [[start]];
    const visited = new Set<string>();

    while (visited.size < this.maxStatesPerTerm) {
      const execution = queuesByCost.find((queue) => queue?.length)?.shift();
      if (execution === undefined) break;
      for (const step of listSteps(execution, term, candidates)) {
        const next = this.#apply(execution, step);
        if (next === null) continue;
        if (next.isViolation) return next;
        if (
          next.inFlight.length <= execution.inFlight.length &&
          isPlainDataEqual(next.nodes, execution.nodes)
        )
          continue;
        const nodes = members.map((id) => next.nodes[id - 1]!);
        const key = nodes.map(coreOf).join();
        const distance = goal.distances.get(key);
        if (distance === undefined || nodes.some((node) => node.term > term)) continue;
        if (distance === 0 && goal.minCommits?.every((commit, i) => nodes[i]!.commit >= commit))
          return next;

        // The deduplication key omits older messages and most of the state of followers that took
        // no part in this step. Otherwise, the search would try every interleaving of followers.
        const isIdle = (node: NodeState): boolean =>
          node.role === "follower" && node.id !== step.member;
        const summaries = nodes.map((node) =>
          isIdle(node) ? `c${node.commit}` : this.#ids.node(node),
        );
        const signature = [key, ...summaries, ...next.lastSent.map(this.#ids.message)].join();
        if (visited.has(signature)) continue;
        visited.add(signature);
        (queuesByCost[estimateCost(next, distance)] ??= []).push(next);
      }
    }
    return null;
  }

  /**
   * Delivers a pending vote request to each member so that it advances to `term`. Then restarts
   * every member, so that no leader lease blocks the next election.
   */
  #endTerm(execution: Execution, term: number): Execution {
    const steps: CounterexampleScheduleAction[] = [];
    for (const { id: member } of execution.nodes) {
      const message = execution.inFlight.find(
        (sent) => sent.to === member && sent.type === "MsgVote" && sent.term === term,
      );
      if (message !== undefined) steps.push({ kind: "deliver", member, message });
    }
    for (const { id: member } of execution.nodes) steps.push({ kind: "restart", member });
    return this.#run(execution, steps);
  }

  #shrink(
    schedule: readonly CounterexampleScheduleAction[],
  ): readonly CounterexampleScheduleAction[] {
    for (let i = schedule.length - 1; i >= 0; i -= 1) {
      const shorter = this.#run(this.#initial, schedule.toSpliced(i, 1));
      if (shorter.isViolation) return this.#shrink(shorter.schedule);
    }
    return schedule;
  }

  /** Applies steps up to the first violation, skipping those that are not enabled. */
  #run(start: Execution, steps: readonly CounterexampleScheduleAction[]): Execution {
    let execution = start;
    for (const step of steps) {
      if (execution.isViolation) break;
      execution = this.#apply(execution, step) ?? execution;
    }
    return execution;
  }

  /**
   * Applies one step. Returns null if the step is not enabled, or ends in a panic that does not
   * violate the property.
   */
  #apply(
    { nodes, inFlight, schedule }: Execution,
    step: CounterexampleScheduleAction,
  ): Execution | null {
    const { protocol } = this;
    const i = step.member - 1;
    const before = nodes[i]!;
    const isInFlight = (message: Message): boolean =>
      inFlight.some((sent) => messageKey(sent) === messageKey(message));
    if (step.kind === "deliver" && !isInFlight(step.message)) return null;
    if (step.kind === "propose" && before.role !== "leader") return null;

    let result = protocol.step(
      before,
      step.kind === "deliver" ? createDeliveryInput(step.message) : inputsByStepKind[step.kind],
    );
    let ticksLeft =
      step.kind === "timeout" ? maxTimeoutsWithoutOutput * protocol.rules.electionTick : 0;
    while (ticksLeft > 1 && result.sent.length === 0 && result.node.role === before.role) {
      result = protocol.step(result.node, expiringTickInput);
      ticksLeft -= 1;
    }
    const isViolation = stepViolatesInvariant(this.property, before, result, nodes.toSpliced(i, 1));
    if (result.panic !== null && !isViolation) return null;
    const kept =
      step.kind === "restart" ? inFlight.filter(({ to }) => to !== step.member) : inFlight;
    return {
      nodes: nodes.with(i, result.node),
      inFlight: [...kept, ...result.sent.filter((message) => !isInFlight(message))],
      schedule: [...schedule, step],
      lastSent: result.sent,
      isViolation,
    };
  }
}

/**
 * Returns the cost by which the search orders executions, as in weighted A*. The cost includes the
 * steps taken, so that the search abandons a dead end near the goal. Restarts cost extra, because
 * they cause most dead ends.
 */
function estimateCost({ schedule }: Execution, distance: number): number {
  const restarts = schedule.filter(({ kind }) => kind === "restart").length;
  return schedule.length + 2 * restarts + 3 * distance;
}

const inputsByStepKind = {
  timeout: expiringTickInput,
  restart: nodeRestartInput,
  propose: clientProposalInput,
};

/** Lists the steps to try in a term in which only `candidates` campaign. */
function listSteps(
  { nodes, inFlight }: Execution,
  term: number,
  candidates: readonly NodeId[],
): CounterexampleScheduleAction[] {
  const steps: CounterexampleScheduleAction[] = inFlight.map((message) => ({
    kind: "deliver",
    member: message.to,
    message,
  }));
  for (const { id: member, role, term: ownTerm } of nodes) {
    if (role === "leader" || (ownTerm < term && candidates.includes(member)))
      steps.push({ kind: "timeout", member });
    if (role === "leader") steps.push({ kind: "propose", member });
    if (ownTerm === term) steps.push({ kind: "restart", member });
  }
  return steps;
}
