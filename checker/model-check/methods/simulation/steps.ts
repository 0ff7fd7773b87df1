/**
 * Caches the steps of single members as a graph. A simulation takes millions of steps, but reaches few
 * distinct states, so most steps only follow an edge that was already computed.
 *
 * For example, the tick of a follower whose timeout may expire has two edges: to a candidate with a
 * probability of 0.1, and to a follower that has waited one tick longer with a probability of 0.9.
 */

import { memoize, sortBy } from "es-toolkit";

import { ProofFailure } from "#checker/core/findings/method.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import {
  isPossible,
  applyAtServer,
  toRaftInput,
  applyRaftResult,
} from "#model/cluster/apply-action.ts";
import type { MemberStep } from "#model/cluster/concrete.ts";
import {
  computeMessageKey,
  createMemberKeyFunction,
  nodeStateKey,
} from "#model/cluster/keys/state-keys.ts";
import { createUncachedSteps, type StepCache } from "#model/cluster/keys/step-cache.ts";
import type { RaftStepEffects } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import { stopsIfRemoved, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";

/** The state of a member, with the cached outcomes of the actions that it has taken so far. */
export interface LinkedState {
  readonly member: Member;
  tick: readonly SimulatedStep[] | undefined;
  /**
   * The outcomes of all other actions, keyed by the delivered message or else by the action as JSON. It
   * is created on demand, because many states only ever tick.
   */
  others: Map<Message | string, readonly SimulatedStep[]> | undefined;
}

/** One outcome of an action. The probabilities of all its outcomes add up to 1. */
export interface SimulatedStep extends Pick<MemberStep, "member" | "sent"> {
  readonly next: LinkedState;
  /** Null if the action involves no Raft step. */
  readonly effects: RaftStepEffects | null;
  readonly probability: number;
}

/**
 * Picks one of an action's outcomes by their probabilities. If there is only one, it uses no random
 * number.
 */
export function drawOutcome<Outcome extends { readonly probability: number }>(
  outcomes: readonly Outcome[],
  drawFraction: () => number,
): Outcome {
  if (outcomes.length === 1) return outcomes[0]!;
  let rest = drawFraction();
  for (const outcome of outcomes) {
    rest -= outcome.probability;
    if (rest < 0) return outcome;
  }
  // After rounding, the probabilities may add up to a little less than 1.
  return outcomes.at(-1)!;
}

/**
 * Returns the chance that a timeout which is still open expires on the next tick.
 *
 * etcd draws a timeout uniformly from [electionTick, 2 × electionTick) at every reset, whereas the
 * model keeps only a lower bound b until a tick reaches it. The timeout is then uniform on
 * [b, 2 × electionTick), so it expires with probability 1 / (2 × electionTick - b). That gives the
 * same distribution, because draws are independent and nothing but a tick reads the timeout.
 */
export function computeExpiryChance(cluster: ClusterTransitionSystem, node: NodeState): number {
  const { id, role, electionElapsed, timeout, timeoutOpen } = node;
  const { electionTick } = cluster.memberRules[id - 1]!;
  const reachesBound = role !== "leader" && timeoutOpen && electionElapsed + 1 >= timeout;
  return (
    cluster.steps.expiryProbability(node) ?? (reachesBound ? 1 / (2 * electionTick - timeout) : 0)
  );
}

/**
 * We give up after this many leaders. Each adds a term to the logs, which makes every step slower, and
 * a cluster that changes its leader on every tick would have thousands before its run ends.
 */
const maxNewTermsInLog = 100;

const computeMemberKey = createMemberKeyFunction(nodeStateKey, computeMessageKey);

export class StepGraph {
  /**
   * The members, sorted by name. Their random offsets and latencies are chosen in this order, so that a
   * seed gives the same estimate however a scenario lists them.
   */
  readonly drawOrder: readonly NodeId[];
  readonly #maxTermsInLog: number;
  readonly #steps: StepCache;
  readonly #states = new Map<string, LinkedState>();
  /** Makes equal messages the same object, so that they can be keys in `LinkedState.others`. */
  readonly #internMessage = memoize((message: Message) => message, {
    getCacheKey: computeMessageKey,
  });

  constructor(
    readonly cluster: ClusterTransitionSystem,
    readonly scenario: Scenario,
  ) {
    this.drawOrder = sortBy(cluster.members, ["name"]).map(({ node }) => node);
    // This graph already stores each step, so the model's own cache would be redundant. A module still
    // needs it, because it audits the module's steps.
    this.#steps =
      cluster.rules.module === undefined ? createUncachedSteps(cluster.memberRules) : cluster.steps;
    const initialTerms = cluster.initial[0].localStates.map(({ node }) => node.log.runs.length);
    this.#maxTermsInLog = Math.max(...initialTerms) + maxNewTermsInLog;
  }

  get size(): number {
    return this.#states.size;
  }

  /**
   * Returns the one state of the graph that stands for all members equal to this one.
   *
   * @throws ProofFailure if its log shows too many leaders.
   */
  intern(member: Member): LinkedState {
    if (member.node.log.runs.length > this.#maxTermsInLog)
      throw new ProofFailure(`one run had more than ${maxNewTermsInLog} leaders`);
    const key = computeMemberKey(member);
    return this.#states.getOrInsertComputed(key, () => ({
      member,
      tick: undefined,
      others: undefined,
    }));
  }

  /** Lists the outcomes of an action. There are none if it is not possible. */
  listOutcomes(state: LinkedState, action: MemberAction): readonly SimulatedStep[] {
    if (action.kind === "tick") return (state.tick ??= this.#compute(state.member, action));
    const key = action.kind === "deliver" ? action.message : JSON.stringify(action);
    state.others ??= new Map();
    return state.others.getOrInsertComputed(key, () => this.#compute(state.member, action));
  }

  #compute(before: Member, action: MemberAction): SimulatedStep[] {
    const rules = this.cluster.memberRules[action.member - 1]!;
    if (!isPossible(before, action, rules)) return [];
    const member = applyAtServer(before, action, rules, this.scenario);
    const input = toRaftInput(action, member.node);
    if (input === null) return [this.#link(member, [], null, 1)];
    if (input.kind !== "tick") return this.#step(member, input, 1);

    const expiry = computeExpiryChance(this.cluster, member.node);
    return [
      ...this.#step(member, { kind: "tick", fires: true }, expiry),
      ...this.#step(member, { kind: "tick", fires: false }, 1 - expiry),
    ];
  }

  /**
   * Lists the outcomes of a Raft input. `chance` is the input's probability, which is divided among
   * them.
   */
  #step(member: Member, input: InputWithoutTimeoutDraws, chance: number): SimulatedStep[] {
    if (chance === 0) return [];
    return this.#steps.outcomes(member.node, input).map(({ result, step, probability }) => {
      const stops = result.isRemoved && stopsIfRemoved(this.scenario);
      const after = applyRaftResult(
        member,
        result.node ?? member.node,
        step.panic,
        stops,
        result.rules,
      );
      const sent = step.sent
        .map((message) => this.#internMessage(message))
        .sort((a, b) => this.drawOrder.indexOf(a.to) - this.drawOrder.indexOf(b.to));
      return this.#link(after, sent, result, chance * probability);
    });
  }

  #link(
    member: Member,
    sent: readonly Message[],
    effects: RaftStepEffects | null,
    probability: number,
  ): SimulatedStep {
    const next = this.intern(member);
    return { member: next.member, sent, next, effects, probability };
  }
}
