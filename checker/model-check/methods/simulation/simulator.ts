/**
 * Simulates a cluster on a network with latency, until it has a stable leader.
 *
 * The exhaustive searches say how long a recovery can take at worst, and a simulation says how long it
 * usually takes. For example, a run begins just after the leader has crashed, and ends with a new one
 * elected after 1.3 s. Runs are discrete-event simulations (timed-run.ts) from the scenario's initial
 * state, with no further faults.
 *
 * The members' steps come from a cache (steps.ts). A random timeout is chosen only when it may expire,
 * so two copies of a run soon diverge. recovery-time.ts relies on that.
 */

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import {
  areLinked,
  hasLeaderWithQuorum,
  listLeadersWithQuorum,
  listReachableMembers,
} from "#checker/core/properties/leaders.ts";
import { TimedRun } from "#checker/model-check/methods/timed-run.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { listUncoveredFeatures } from "#model/cluster/features.ts";
import type { RaftStepEffects } from "#model/cluster/member-transition.ts";
import { knowsLeader, canReach, type Member } from "#model/cluster/member.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { StepGraph, drawOutcome, type LinkedState, type SimulatedStep } from "./steps.ts";

/** A leader is stable if it lasts for this many election timeouts, and then has a quorum. */
export const stableTimeouts = 10;

/** A run that exceeds one of these limits is taken to exchange messages forever. */
const maxStepsBetweenTicks = 1_000_000;
const maxMessagesInFlight = 10_000;

/** A message takes a uniformly random time between these limits. */
export type LatencyRange = readonly [minMs: number, maxMs: number];

/** Returns the range around a mean latency. Rounding keeps its limits short in reports. */
export const computeLatencyRange = (meanMs: number): LatencyRange => [
  meanMs / 2,
  Number((1.5 * meanMs).toPrecision(12)),
];

/** A member that knows of no leader, although the cluster has a stable one. */
export interface LeftOutMember {
  readonly id: NodeId;
  readonly hasLinkToLeader: boolean;
}

/** What all runs of one simulation share. */
export class Simulator {
  readonly cluster: ClusterTransitionSystem;
  readonly graph: StepGraph;
  readonly tickMs: number;
  /** The longest base election timeout of any member. */
  readonly timeoutMs: number;
  readonly shortestTimeoutMs: number;
  /** Whether the model has only the built-in rules, and no broken link or other unusual feature. */
  readonly hasBuiltInRules: boolean;
  /** The rule for quorums that a module declares, if any. */
  readonly quorum: QuorumRule | undefined;
  /**
   * True if nothing can make a new leader step down once every member follows it, so that a run may end
   * there. That holds with the built-in rules and intact links, if a round trip and two ticks fit into
   * an election timeout: heartbeats then reset every timer in time, and their responses pass every
   * quorum check.
   */
  readonly keepsFollowedLeader: boolean;
  /** The number of Raft steps that all runs have taken. */
  steps = 0;
  /** The first panic in any run. */
  panic: string | null = null;

  readonly #initialStates: readonly LinkedState[];

  /** @param drawFraction - Returns a uniformly random number in [0, 1). */
  constructor(
    { variant, scenario, searchConfig }: ModelSetup,
    readonly latency: LatencyRange,
    readonly drawFraction: () => number,
  ) {
    const setup = {
      variant,
      scenario: { ...scenario, budgets: zeroFaultBudgets },
      searchConfig: withoutStateSpaceReductions(searchConfig),
    };
    this.cluster = createUnreducedCluster(setup);
    this.graph = new StepGraph(this.cluster, scenario);
    this.quorum = findDeclaredQuorum(variant.rules);
    this.#initialStates = this.cluster.initial[0].localStates.map((member) =>
      this.graph.intern(member),
    );

    const { tickMs } = scenario;
    const timeoutsMs = this.cluster.memberRules.map((rules) => rules.electionTick * tickMs);
    const [, maxLatencyMs] = latency;
    this.tickMs = tickMs;
    this.timeoutMs = Math.max(...timeoutsMs);
    this.shortestTimeoutMs = Math.min(...timeoutsMs);
    this.hasBuiltInRules = listUncoveredFeatures(setup, ["memberOverrides"]).length === 0;
    this.keepsFollowedLeader =
      this.hasBuiltInRules && 2 * (maxLatencyMs + tickMs) <= this.shortestTimeoutMs;
  }

  start(): SimulatedRun {
    const run = new SimulatedRun(this, this.#initialStates);
    run.start(this.graph.drawOrder);
    return run;
  }
}

/** One simulated run, with the counts of its campaigns and step-downs. */
export class SimulatedRun extends TimedRun<SimulatedStep> {
  /** The time of the last election, or null if there was none. */
  electedMs: number | null = null;
  campaignsUntilElection = 0;
  stepDowns = 0;

  /** Each member's current state in the step cache. */
  readonly #states: LinkedState[];
  #campaigns = 0;
  /** The last time at which a member became leader, or ceased to be one. */
  #leaderChangedMs = 0;
  #stepsSinceTick = 0;

  constructor(
    private readonly simulator: Simulator,
    states: readonly LinkedState[],
  ) {
    super(
      simulator.cluster.rules,
      states.map(({ member }) => member),
    );
    this.#states = states.slice();
  }

  /** Returns a run that can go on independently of this one. */
  copy(): SimulatedRun {
    const copy = new SimulatedRun(this.simulator, this.#states);
    copy.continueFrom(this);
    copy.electedMs = this.electedMs;
    copy.campaignsUntilElection = this.campaignsUntilElection;
    copy.stepDowns = this.stepDowns;
    copy.#campaigns = this.#campaigns;
    copy.#leaderChangedMs = this.#leaderChangedMs;
    return copy;
  }

  /**
   * Lets one tick pass, and returns whether the leader is then stable.
   *
   * @throws ProofFailure if the members exchange messages forever.
   */
  advance(): boolean {
    this.wait(1);
    return this.#hasLastedLongEnough() && hasLeaderWithQuorum(this.members, this.simulator.quorum);
  }

  /**
   * Returns a member that knows of no leader, although it can reach one with a quorum, directly or through
   * others. A stable leader does not rule that out: it may ignore a member whose term is higher than its own.
   */
  findLeftOutMember(): LeftOutMember | null {
    if (this.members.every(({ up, node }) => !up || knowsLeader(node))) return null;
    const leftOut = listLeadersWithQuorum(this.members, this.simulator.quorum).flatMap((leader) =>
      listReachableMembers(leader, this.members)
        .filter(({ node }) => !knowsLeader(node))
        .map((member) => ({ id: member.node.id, hasLinkToLeader: areLinked(leader, member) })),
    );
    return leftOut.find(({ hasLinkToLeader }) => hasLinkToLeader) ?? leftOut[0] ?? null;
  }

  protected override apply(action: MemberAction): SimulatedStep | null {
    const { simulator } = this;
    this.#stepsSinceTick = action.kind === "tick" ? 0 : this.#stepsSinceTick + 1;
    if (this.#stepsSinceTick > maxStepsBetweenTicks || this.appointments > maxMessagesInFlight)
      throw new ProofFailure("the members exchange messages indefinitely");

    const before = this.#states[action.member - 1]!;
    const outcomes = simulator.graph.listOutcomes(before, action);
    if (outcomes.length === 0) return null;
    const step = drawOutcome(outcomes, simulator.drawFraction);
    this.#states[action.member - 1] = step.next;
    if (step.effects !== null) this.#recordEffects(before.member, step.member, step.effects);
    return step;
  }

  #recordEffects(
    before: Member,
    after: Member,
    { campaigns, isElected, isDeposed }: RaftStepEffects,
  ): void {
    const { simulator } = this;
    simulator.steps += 1;
    simulator.panic ??= after.panic;
    this.#campaigns += campaigns;
    if (isDeposed) this.stepDowns += 1;

    const stopsLeading = before.node.role === "leader" && after.node.role !== "leader";
    if (isElected || stopsLeading) this.#leaderChangedMs = this.now * simulator.tickMs;
    if (isElected) {
      this.electedMs = this.#leaderChangedMs;
      this.campaignsUntilElection = this.#campaigns;
    }
  }

  protected override drawLatency(_from: NodeId, _to: NodeId, _message: Message): number | null {
    const { latency, tickMs, drawFraction } = this.simulator;
    const spreadMs = latency[1] - latency[0];
    return (latency[0] + (spreadMs === 0 ? 0 : drawFraction() * spreadMs)) / tickMs;
  }

  protected override drawTickOffset(): number {
    return 1 - this.simulator.drawFraction();
  }

  /** Tests whether the leadership has not changed for so long that the run need not go on. */
  #hasLastedLongEnough(): boolean {
    const { tickMs, timeoutMs, keepsFollowedLeader } = this.simulator;
    if (this.now * tickMs - this.#leaderChangedMs >= stableTimeouts * timeoutMs) return true;
    return keepsFollowedLeader && this.electedMs !== null && this.#isLeaderFollowed();
  }

  /** Tests whether every member within reach has heard from the leader, and no higher term is in flight. */
  #isLeaderFollowed(): boolean {
    const { members } = this;
    const leader = members.find(({ isolated, node }) => node.role === "leader" && !isolated)?.node;
    if (leader === undefined) return false;

    const follows = ({ lead, term }: NodeState) => lead === leader.id && term === leader.term;
    return (
      members.every(
        ({ up, node }) => !up || follows(node) || !canReach(members, leader.id, node.id),
      ) && !this.hasInFlight(({ term }) => term > leader.term)
    );
  }
}
