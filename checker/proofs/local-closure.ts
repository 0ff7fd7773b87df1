/**
 * Computes the closure of a single member, which is the set of states that it can reach within one
 * term given a set of incoming messages. `term-search.ts` combines the closures of all members.
 * Nodes (the Raft states of a member), messages and sets of them are interned, so each transition
 * is computed and checked only once.
 */

import { listFreeTimerExpiryChoices } from "../../model/cluster/free-timers.ts";
import {
  createMember,
  messageKey,
  nodeStateKey,
  toObservableMemberState,
} from "../../model/cluster/member.ts";
import type { ObservableMemberState } from "../../model/cluster/member.ts";
import type { NodeInput, RaftStepResult } from "../../model/raft/inputs.ts";
import { lastIndex } from "../../model/raft/log.ts";
import type { Message } from "../../model/raft/message.ts";
import { asLogIndex, noNode, asNodeId } from "../../model/raft/ids.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { NodeId } from "../../model/raft/ids.ts";
import { Interner } from "../explore/interner.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { termByTermInvariants } from "../properties/properties.ts";
import {
  findAssumptionBrokenByNode,
  findAssumptionBrokenByTransition,
  forceNodeToCampaign,
  obeysVotingRules,
  resetTimerAndMarkEntriesInflight,
} from "./assumptions.ts";
import type { TermByTermAssumptionName } from "./assumptions.ts";
import { IntegerSetInterner, memoizeByIds } from "./id-sets.ts";
import type { InternedSetId } from "./id-sets.ts";
import {
  eraseTimersAndFlowControl,
  createAbstractFollower,
  createLogTermRanker,
  currentTermPlaceholder,
  createDeliveryInput,
  onlyElectableNodeId,
  earlierTermsPlaceholder,
  logEntriesKey,
  isAssumedAlwaysInFlight,
  isPlainDataEqual,
  isRivalCampaignMessage,
  listMessagesAssumedInFlight,
  listPossibleAppends,
  listRivalCampaignMessages,
  clientProposalInput,
  nodeRestartInput,
  expiringTickInput,
} from "./term-model.ts";
import type { ProtocolUnderTest, LogAndCommitIndex } from "./term-model.ts";

/** A set of invariants: bit `i` stands for `termByTermInvariants[i]`. */
export type InvariantBitmask = number;

/** Returns the set of safety invariants for which `isSelected` is true. */
export function selectInvariantsAsBitmask(
  isSelected: (property: ClusterInvariant) => boolean,
): InvariantBitmask {
  return termByTermInvariants.reduce(
    (mask, property, i) => (isSelected(property) ? mask | (1 << i) : mask),
    0,
  );
}

/** States of one member that share a core (see `coreOf`), and the messages sent to reach them. */
interface NodeGroup {
  readonly core: number;
  readonly nodes: InternedSetId;
  readonly sent: InternedSetId;
}

/**
 * The states that a member can reach with a given inbox without changing its core (see `coreOf`).
 */
export interface MemberReachableStates extends NodeGroup {
  /** The results of the transitions that change the core. */
  readonly exits: readonly NodeGroup[];
  /** The log that the nodes share, and the highest of their commit indexes. */
  readonly replica: LogAndCommitIndex;
  readonly observations: InternedSetId;
  /** The invariants that a transition from one of the nodes violates. */
  readonly violated: InvariantBitmask;
}

interface LocalTransition {
  readonly target: number;
  readonly sent: readonly number[];
  /**
   * The ID of the state of a newly elected leader, as the invariants observe it. It is present only
   * if the entry that the leader appends on election exceeds the bound on log length. The
   * invariants are checked on this state, but its successors are not explored.
   */
  readonly overflow?: number;
  readonly violated: InvariantBitmask;
}

/**
 * The maximum number of nodes in one closure. This limit stops the search if the step function
 * keeps an unbounded counter.
 */
const maxNodesPerClosure = 5000;

/** A placeholder for the shared state, which the safety invariants never read. */
const shared = { campaigns: 0, stepDowns: 0 };

/**
 * Tests whether a member's step, or its new state together with `others`, violates an invariant.
 */
export function stepViolatesInvariant(
  property: ClusterInvariant,
  before: NodeState,
  { node, panic }: RaftStepResult,
  others: readonly NodeState[] = [],
): boolean {
  const after = { ...observe(node), panic };
  const localStates = [after, ...others.map(observe)];
  return Boolean(
    property.checkTransition?.(observe(before), after) ??
    property.checkState?.({ localStates, shared }),
  );
}

const observe = (node: NodeState): ObservableMemberState =>
  toObservableMemberState(createMember(node));

/** Computes and caches the closures of single members, and checks the invariants on them. */
export class MemberReachableStatesCache {
  readonly sets = new IntegerSetInterner();
  /** The number of distinct local transitions computed so far. */
  transitions = 0;
  brokenAssumption: TermByTermAssumptionName | null = null;
  /**
   * Whether a transition was found for which the single-leader search is unsound. That search
   * allows only one fixed member to lead. If so, the search must be repeated with every member
   * allowed to lead.
   */
  needsAllLeaders = false;
  /** The invariants that some state exercises. The others are vacuous. */
  exercised: InvariantBitmask = 0;

  readonly #nodes: NodeState[] = [];
  readonly #messages: Message[] = [];
  readonly #observations: ObservableMemberState[] = [];
  readonly #audited = new Set<string>();
  readonly #coreByNode: number[] = [];
  readonly #coreIds = new Interner<string>(String);
  readonly #nodeIds = new Interner(
    nodeStateKey,
    (_id, node) => this.#coreByNode.push(this.coreOf(node)),
    this.#nodes,
  );
  readonly #messageIds = new Interner(messageKey, undefined, this.#messages);
  readonly #observationIds = new Interner<ObservableMemberState>(
    JSON.stringify,
    undefined,
    this.#observations,
  );

  constructor(
    readonly protocol: ProtocolUnderTest,
    readonly maxEntries: number,
    readonly isSingleLeader: boolean,
  ) {}

  /**
   * Returns the ID of a node's core: its log and, unless the search has a single leader, its vote.
   * The search merges nodes that have the same core into one abstract state.
   */
  coreOf({ log, vote }: Pick<NodeState, "log" | "vote">): number {
    return this.#coreIds.idOf(`${this.isSingleLeader ? noNode : vote} ${logEntriesKey(log)}`);
  }

  /**
   * Returns the nodes with which a member starts a term: one for each commit index from 0 to
   * `commit`.
   */
  startNodes(id: NodeId, { log, commit }: LogAndCommitIndex): InternedSetId {
    const nodes: number[] = [];
    for (let lower = 0; lower <= commit; lower += 1) {
      const node = createAbstractFollower(
        this.#localId(id),
        { log, commit: asLogIndex(lower) },
        earlierTermsPlaceholder,
        this.protocol.rules,
      );
      nodes.push(this.#nodeIds.idOf(node));
    }
    return this.sets.of(nodes);
  }

  nodesIn(set: InternedSetId): readonly NodeState[] {
    return this.sets.elements(set).map((id) => this.#nodes[id]!);
  }

  /**
   * Computes the closure of a non-empty set of nodes that all have the same core, given a set of
   * incoming messages.
   */
  readonly close = memoizeByIds(
    (start: InternedSetId, inbox: InternedSetId): MemberReachableStates => {
      const { sets } = this;
      const first = sets.elements(start)[0]!;
      const sameCore = { nodes: new Set(sets.elements(start)), sent: new Set<number>() };
      const byCore = new Map([[this.#coreByNode[first]!, sameCore]]);
      const overflows: number[] = [];
      let violated = 0;
      const take = (transition: LocalTransition | null): void => {
        if (transition === null) return;
        const core = this.#coreByNode[transition.target]!;
        let group = byCore.get(core);
        if (group === undefined) byCore.set(core, (group = { nodes: new Set(), sent: new Set() }));
        group.nodes.add(transition.target);
        for (const message of transition.sent) group.sent.add(message);
        violated |= transition.violated;
        if (transition.overflow !== undefined) overflows.push(transition.overflow);
      };
      for (const node of sameCore.nodes) {
        if (sameCore.nodes.size > maxNodesPerClosure) this.brokenAssumption = "finiteState";
        if (this.brokenAssumption === "finiteState") break;
        this.#spontaneous(node).forEach(take);
        for (const message of sets.elements(inbox)) take(this.#deliver(message, node));
      }

      const [closed, ...exits] = [...byCore].map(([core, { nodes, sent }]) => ({
        core,
        nodes: sets.of(nodes),
        sent: sets.of(sent),
      }));
      const summary = this.#summarize(closed!.nodes);
      const observations = sets.union(summary.observations, sets.of(overflows));
      return { ...closed!, ...summary, observations, exits, violated };
    },
  );

  /** Splits the messages that the member with index `position` sent into one set per receiver. */
  readonly route = memoizeByIds((sent: InternedSetId, position): readonly InternedSetId[] => {
    const { members } = this.protocol.rules;
    const messages = this.sets.elements(sent).map((id) => this.#messages[id]!);
    return members.map((receiver) => {
      const address = { from: members[position]!, to: this.#localId(receiver) };
      const received = messages.filter(({ to }) => to === receiver);
      return this.sets.of(
        received.map((message) => this.#messageIds.idOf({ ...message, ...address })),
      );
    });
  });

  /**
   * Returns the ID under which a member's transitions are computed. In a single-leader search, all
   * followers use ID 2, so that they share cached transitions.
   */
  #localId(member: NodeId): NodeId {
    return this.isSingleLeader && member !== onlyElectableNodeId ? asNodeId(2) : member;
  }

  readonly #summarize = memoizeByIds((set: InternedSetId) => {
    const { log, commit } = this.nodesIn(set).reduce((a, b) => (b.commit > a.commit ? b : a));
    const observations = this.sets.of(this.sets.elements(set).map((id) => this.#observe(id)));
    return { replica: { log, commit }, observations };
  });

  /**
   * Interns the part of a node that the state invariants read. These invariants ignore IDs and
   * votes, and treat all non-leaders alike, so these fields are normalized to reduce the number of
   * pairs to check.
   */
  readonly #observe = memoizeByIds((id) => {
    const node = this.#nodes[id]!;
    this.#markExercised([observe(node)]);
    const role = node.role === "leader" ? "leader" : "follower";
    return this.#observationIds.idOf({ ...observe(node), id: asNodeId(1), vote: noNode, role });
  });

  /** Returns the state invariants that two members violate, given the observations of each. */
  readonly checkPairs = memoizeByIds(
    (first: InternedSetId, second: InternedSetId): InvariantBitmask => {
      let violated = 0;
      for (const a of this.sets.elements(first)) {
        for (const b of this.sets.elements(second)) violated |= this.#checkPair(a, b);
      }
      return violated;
    },
  );

  readonly #checkPair = memoizeByIds((a, b) => {
    const localStates = [this.#observations[a]!, { ...this.#observations[b]!, id: asNodeId(2) }];
    this.#markExercised(localStates);
    return selectInvariantsAsBitmask((property) =>
      Boolean(property.checkState?.({ localStates, shared })),
    );
  });

  #markExercised(localStates: readonly ObservableMemberState[]): void {
    for (const [i, { relevant }] of termByTermInvariants.entries()) {
      if ((this.exercised & (1 << i)) === 0 && relevant({ localStates, shared }))
        this.exercised |= 1 << i;
    }
  }

  readonly #deliver = memoizeByIds((message, node) =>
    this.#apply(node, createDeliveryInput(this.#messages[message]!)),
  );

  /** Lists the transitions of a node that need no message from its inbox. */
  readonly #spontaneous = memoizeByIds((id): readonly LocalTransition[] => {
    const { protocol } = this;
    const { rules } = protocol;
    const node = this.#nodes[id]!;
    const messages = listMessagesAssumedInFlight(node, rules);
    if (this.isSingleLeader) messages.push(...listRivalCampaignMessages(node, rules));
    const transitions = messages.map((message) => this.#apply(id, createDeliveryInput(message)));

    if (node.term === earlierTermsPlaceholder) {
      const target = this.#nodeIds.idOf(
        createAbstractFollower(node.id, node, currentTermPlaceholder, rules),
      );
      transitions.push({ target, sent: [], violated: 0 });
      transitions.push(this.#record(id, expiringTickInput, forceNodeToCampaign(protocol, node)));
    } else {
      transitions.push(this.#apply(id, nodeRestartInput), this.#apply(id, clientProposalInput));
      for (const { member } of listFreeTimerExpiryChoices(createMember(node), rules)) {
        const step = protocol.step(member.node, expiringTickInput);
        // Skip campaigns, because they belong to the next term. `findAssumptionBrokenByNode` checks
        // that the search of that term covers them.
        const isCampaign = node.role !== "leader" && step.node.term > currentTermPlaceholder;
        if (!isCampaign) transitions.push(this.#record(id, expiringTickInput, step));
      }
      if (protocol.isBuiltIn) this.#audit(node);
    }
    if (node.role === "leader") {
      const sent = listPossibleAppends(node, rules).map((message) =>
        this.#messageIds.idOf(message),
      );
      transitions.push({ target: id, sent, violated: 0 });
    }
    if (node.role === "leader" && protocol.isBuiltIn) {
      // Also tick the leader with all of its entries marked as in flight. If heartbeats depend on
      // the flow control state, this step lets the search find a counterexample instead of only
      // reporting a broken assumption.
      const tick = protocol.step(resetTimerAndMarkEntriesInflight(node), expiringTickInput);
      transitions.push(this.#record(id, expiringTickInput, tick));
    }
    return transitions.filter((transition) => transition !== null);
  });

  #apply(source: number, input: NodeInput): LocalTransition | null {
    return this.#record(source, input, this.protocol.step(this.#nodes[source]!, input));
  }

  /**
   * Checks a step against the invariants and the search's assumptions, and interns its result.
   * Returns null if there is nothing to explore or check.
   */
  #record(source: number, input: NodeInput, step: RaftStepResult): LocalTransition | null {
    const { protocol, isSingleLeader } = this;
    const before = this.#nodes[source]!;
    const { node, panic } = step;
    this.transitions += 1;
    if (lastIndex(node.log) > this.maxEntries) {
      const mayLead = !isSingleLeader || node.id === onlyElectableNodeId;
      if (!mayLead || node.role !== "leader" || before.role === "leader") return null;
      const overflow = this.#observe(this.#nodeIds.idOf(node));
      return { target: source, sent: [], violated: 0, overflow };
    }
    if (protocol.isBuiltIn)
      this.brokenAssumption ??= findAssumptionBrokenByTransition(protocol, before, input, step);
    const recorded = step.sent.filter(
      (message) =>
        !isAssumedAlwaysInFlight(message) && !(isSingleLeader && isRivalCampaignMessage(message)),
    );
    this.needsAllLeaders ||= !obeysVotingRules(protocol, before, input, step);

    const isUnchanged = panic === null && isPlainDataEqual(node, before);
    const violated = isUnchanged
      ? 0
      : selectInvariantsAsBitmask((property) => stepViolatesInvariant(property, before, step));
    if (isSingleLeader && node.id !== onlyElectableNodeId) {
      if (node.role === "leader") return null;
      this.needsAllLeaders ||= recorded.some(({ to }) => to !== onlyElectableNodeId);
    }
    if (node.term !== currentTermPlaceholder) return { target: source, sent: [], violated };

    const after = isUnchanged ? before : eraseTimersAndFlowControl(node, protocol.rules);
    const target = isPlainDataEqual(after, before) ? source : this.#nodeIds.idOf(after);
    const sent = recorded.map((message) => this.#messageIds.idOf(message));
    return target === source && sent.length === 0 && violated === 0
      ? null
      : { target, sent, violated };
  }

  /**
   * Checks the search's assumptions on a node. Skips the node if it differs from an already checked
   * node only in the numbering of earlier terms.
   */
  #audit(node: NodeState): void {
    const runs = node.log.runs.filter((run) => run.term < currentTermPlaceholder);
    const rank = createLogTermRanker([{ ...node, log: { ...node.log, runs } }]);
    const key = nodeStateKey({ ...node, log: rank(node.log) });
    if (this.#audited.has(key)) return;
    this.#audited.add(key);
    this.brokenAssumption ??= findAssumptionBrokenByNode(this.protocol, node);
  }
}
