/**
 * Builds the timing automaton for absent-member.ts, which gives the soundness argument (its steps 1 and 2).
 *
 * stage-search.ts visits every node that each member can reach without regard to time. Erasing their logs
 * and flow control leaves few *timing states*. For example, a follower whose timer is at 2 is one
 * timing state, whatever it has stored: a tick leads to 3, and a heartbeat to 0.
 *
 * A transition is *suspicious* if it could start a disruption, such as a campaign or a change of term.
 */

import { Interner } from "#checker/core/explore/interner.ts";
import { logEntriesKey } from "#checker/model-check/methods/proofs/any-network/term-model.ts";
import { memoizeByIds } from "#checker/model-check/methods/proofs/id-sets.ts";
import { messageKey, nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { StepOutcomeWithProbability } from "#model/cluster/keys/step-cache.ts";
import { listSnapshotStatusMessages } from "#model/cluster/requests/snapshot-reports.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { noIndex, noTerm, type NodeId } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createPeerProgress } from "#model/raft/peer-progress.ts";
import { countImmediateRestartTicks } from "#model/raft/restart.ts";
import {
  StageSearch,
  type InputNumber,
  type LocalTransition,
  type StageNodeNumber,
  type ProofStage,
} from "./stage-search.ts";

/**
 * A transition between timing states, with the heartbeats and heartbeat responses that it sends to
 * members other than the absent member.
 */
interface TimingAutomatonEdge {
  /** The next timing state, or null if the transition is suspicious. */
  readonly target: NodeState | null;
  readonly sent: readonly Message[];
}

/** Returns a copy of a node without its log, commit index and flow control state. */
export const eraseLogAndFlowControl = (node: NodeState): NodeState => ({
  ...node,
  log: { base: { term: noTerm, last: noIndex }, runs: [] },
  commit: noIndex,
  progress: node.progress.map(({ id, recentActive }) => ({
    ...createPeerProgress(id, noIndex, noIndex),
    recentActive,
  })),
});

const isProposal = (input: InputWithoutTimeoutDraws): boolean =>
  input.kind === "propose" || (input.kind === "deliver" && input.message.type === "MsgProp");

const eraseCommit = (message: Message): Message => ({ ...message, commit: noIndex });

/**
 * The timer and heartbeat behavior of all members except the absent member (the follower that
 * suffers the faults), computed from the step function.
 */
export class MemberTimingAutomaton {
  /**
   * Whether the first suspicious transition of an execution, such as a campaign or a term change,
   * can be taken by the absent member.
   */
  mayDisrupt = false;

  /** The edges, indexed by source state and label, and then by target and messages. */
  readonly #edges = new Map<string, Map<string, TimingAutomatonEdge>>();
  readonly #nodes = new Interner(nodeStateKey);
  readonly #inputs = new Interner<InputWithoutTimeoutDraws>(JSON.stringify);
  readonly #firstStage: ProofStage;

  constructor(
    readonly cluster: ClusterTransitionSystem,
    readonly absent: NodeId,
    readonly maxWrites: number,
  ) {
    const nodes = cluster.initial[0].localStates.map(({ node }) => node);
    this.#firstStage = {
      writes: 0,
      logs: nodes.map(({ log }) => logEntriesKey(log)),
      nodes: nodes.map((node) => new Set([this.#nodes.idOf(node)])),
      inputs: nodes.map(
        ({ id }) => new Set(this.#listLocalInputs(id).map((input) => this.#inputs.idOf(input))),
      ),
    };
  }

  /** The distinct node states found so far, across all members. */
  get nodes(): readonly NodeState[] {
    return this.#nodes.values;
  }

  /**
   * Lists the edges that leave a timing state on the given input. Edges are recorded separately for
   * each kind of tick, and for each heartbeat or heartbeat response that does not involve the
   * absent member. All other inputs share one set of edges.
   */
  edgesFrom(state: NodeState, input: InputWithoutTimeoutDraws): readonly TimingAutomatonEdge[] {
    return [...(this.#edges.get(nodeStateKey(state) + this.#labelOf(input))?.values() ?? [])];
  }

  /** Builds the automaton. Yields after each node, so that the caller can enforce limits. */
  build(): Generator<void> {
    const search = new StageSearch((node, input, writes) => {
      const exceedsBound = writes >= this.maxWrites && this.#isWrite(node, input);
      return exceedsBound ? [] : this.#transitions(node, input);
    });
    return search.run(this.#firstStage);
  }

  #listLocalInputs(id: NodeId): InputWithoutTimeoutDraws[] {
    const inputs: InputWithoutTimeoutDraws[] = [
      { kind: "tick", fires: false },
      { kind: "tick", fires: true },
    ];
    if (this.maxWrites > 0) inputs.push({ kind: "propose" });
    if (id === this.absent) {
      const advance = countImmediateRestartTicks(this.cluster.memberRules[id - 1]!);
      inputs.push({ kind: "restart", advance });
    }
    return inputs;
  }

  #isWrite(node: StageNodeNumber, input: InputNumber): boolean {
    return isProposal(this.#inputs.valueOf(input)) && this.#nodes.valueOf(node).role === "leader";
  }

  /** Runs the step function, records the edges, and returns the transitions that are not suspicious. */
  readonly #transitions = memoizeByIds((source, inputId): readonly LocalTransition[] => {
    const node = this.#nodes.valueOf(source);
    const input = this.#inputs.valueOf(inputId);
    const transitions: LocalTransition[] = [];
    for (const outcome of this.cluster.steps.outcomes(node, input)) {
      const after = this.#isSuspicious(node, input, outcome) ? null : outcome.result.node;
      const target = after === null ? null : this.#nodes.idOf(after);
      if (node.id === this.absent) this.mayDisrupt ||= target === null;
      else this.#addEdge(source, input, target, outcome.step.sent);
      if (target === null) continue;

      // The server may report on a pending snapshot at any time, so its reports count as sent messages.
      const reports = listSnapshotStatusMessages(outcome.step.node);
      const sent = [...outcome.step.sent, ...reports].map((message) => ({
        receiver: message.to - 1,
        input: this.#inputs.idOf({ kind: "deliver", message }),
      }));
      const log = logEntriesKey(this.#nodes.valueOf(target).log);
      transitions.push({
        member: node.id - 1,
        target,
        log,
        isWrite: this.#isWrite(source, inputId),
        sent,
      });
    }
    return transitions;
  });

  #isSuspicious(
    before: NodeState,
    input: InputWithoutTimeoutDraws,
    { step, result: { node, campaigns, isElected } }: StepOutcomeWithProbability,
  ): boolean {
    if (node === null || node.term !== before.term || campaigns > 0 || isElected) return true;
    // The bound on writes assumes that every proposal comes from a client, so it is suspicious for
    // a member to send a proposal other than by forwarding one.
    const mayForward = isProposal(input) && node.role !== "leader";
    if (step.sent.filter(({ type }) => type === "MsgProp").length > (mayForward ? 1 : 0))
      return true;
    if (node.id === this.absent) return node.role === "leader";
    return (
      node.role !== before.role ||
      step.sent.some(({ type, reject }) => type === "MsgPreVoteResp" && !reject)
    );
  }

  #addEdge(
    source: StageNodeNumber,
    input: InputWithoutTimeoutDraws,
    targetId: StageNodeNumber | null,
    messages: readonly Message[],
  ): void {
    const target = targetId === null ? null : this.#timingState(targetId);
    const sent = messages.filter((message) => this.#isTimed(message)).map(eraseCommit);
    const sourceKey = nodeStateKey(this.#timingState(source)) + this.#labelOf(input);
    const edgeKey = [target && nodeStateKey(target), ...sent.map(messageKey)].join("|");
    if (!this.#edges.has(sourceKey)) this.#edges.set(sourceKey, new Map());
    this.#edges.get(sourceKey)!.set(edgeKey, { target, sent });
  }

  readonly #timingState = memoizeByIds((node) => eraseLogAndFlowControl(this.#nodes.valueOf(node)));

  #labelOf(input: InputWithoutTimeoutDraws): string {
    if (input.kind === "tick") return `tick ${input.fires}`;
    return input.kind === "deliver" && this.#isTimed(input.message)
      ? messageKey(eraseCommit(input.message))
      : "untimed";
  }

  /** Tests whether the timed search sends a message over its network. Any other may arrive at any time. */
  #isTimed({ type, from, to }: Message): boolean {
    return (
      (type === "MsgHeartbeat" || type === "MsgHeartbeatResp") &&
      from !== this.absent &&
      to !== this.absent
    );
  }
}
