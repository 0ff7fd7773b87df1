/**
 * Lists the transitions of one abstract node within a term, for the term-by-term search. For example, a
 * follower that has not voted can grant a vote, accept an append, tick, restart or step down.
 *
 * Nodes and messages are numbered, so each transition is computed once. At that time it is also checked
 * against the transition invariants and the assumptions of term-search.ts, which has the argument.
 */

import { memoize } from "es-toolkit";

import { copiesEntries } from "#checker/core/exhaustive/invariants/step-rules.ts";
import { Interner } from "#checker/core/explore/interner.ts";
import { memoizeByIds, type InternedSetId } from "#checker/model-check/methods/proofs/id-sets.ts";
import {
  isViolatedByStep,
  observeStep,
} from "#checker/model-check/methods/sampling/observed-steps.ts";
import { drawTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import { messageKey, nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, RaftLog } from "#model/raft/node.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { AbstractProtocol } from "./abstract-protocol.ts";
import {
  obeysTermOrder,
  obeysVotingRules,
  type BrokenAssumption,
  type AuditedCall,
} from "./assumptions.ts";
import { ensureCounterpart } from "./counterpart.ts";
import type { Cuts } from "./cuts.ts";
import { selectInvariantsAsBitmask, type InvariantBitmask } from "./invariant-checks.ts";
import {
  createDeliveryInput,
  currentTermPlaceholder,
  isAssumedAlwaysInFlight,
  isCompetingCampaignMessage,
  listPossibleAppends,
  listCompetingCampaignMessages,
  listSpontaneousInputs,
  logEntriesKey,
  onlyElectableNodeId,
  asLeaderlessFollower,
} from "./term-model.ts";

/** Indexes into `MemberTransitions.nodes` and `MemberTransitions.messages`. */
export type NodeNumber = number;
export type MessageNumber = number;

/** Equal logs have the same number. */
export type LogNumber = number;

/** Interned sets of `NodeNumber`s and of `MessageNumber`s. */
export type NodeSet = InternedSetId;
export type MessageSet = InternedSetId;

export interface MemberTransition {
  /** The next node. If that is not explored, this is the node from which the transition starts. */
  readonly target: NodeNumber;
  readonly sent: readonly MessageNumber[];
  readonly violated: InvariantBitmask;
  /**
   * A newly elected leader whose first entry exceeds the bound on logs. It is not explored, but the state
   * invariants are checked on it. Otherwise, no election of a member with a full log would be checked.
   */
  readonly leaderBeyondBound?: NodeNumber;
}

/** An input that the search has applied to an abstract node. */
export interface AbstractNodeInput {
  readonly node: NodeState;
  readonly input: InputWithoutTimeoutDraws;
}

export class MemberTransitions {
  /** Every input that has been applied so far, each once. */
  readonly steps: AbstractNodeInput[] = [];
  /** The first assumption that one of those steps has broken. */
  brokenAssumption: BrokenAssumption | null = null;

  readonly nodes = new Interner(nodeStateKey, (_number, node) =>
    this.#logByNode.push(this.numberLog(node.log)),
  );
  readonly messages = new Interner(messageKey);
  readonly #logs = new Interner<string>(String);
  readonly #logByNode: LogNumber[] = [];

  constructor(
    private readonly protocol: AbstractProtocol,
    private readonly cuts: Cuts,
  ) {}

  numberLog(log: RaftLog): LogNumber {
    return this.#logs.idOf(logEntriesKey(log));
  }

  logNumberOf(node: NodeNumber): LogNumber {
    return this.#logByNode[node]!;
  }

  readonly listDeliveries = memoizeByIds((message: MessageNumber, source: NodeNumber) =>
    this.#applyInput(source, createDeliveryInput(this.messages.valueOf(message))),
  );

  /** Lists the transitions that a node can take whatever the other members have sent. */
  readonly listSpontaneous = memoizeByIds((source: NodeNumber): readonly MemberTransition[] => {
    const { rules } = this.protocol;
    const node = this.nodes.valueOf(source);
    const competingInputs = listCompetingCampaignMessages(node, rules).map(createDeliveryInput);
    const inputs = [...listSpontaneousInputs(node, rules), ...competingInputs];

    const transitions = inputs.flatMap((input) => this.#applyInput(source, input));
    // Any node may step down at any time, and a leader may send any slice of its log.
    transitions.push({
      target: this.nodes.idOf(asLeaderlessFollower(node, rules)),
      sent: [],
      violated: 0,
    });
    if (node.role === "leader")
      transitions.push({ target: source, sent: this.#listAppends(node), violated: 0 });
    return transitions;
  });

  readonly #listAppends = memoize(
    (leader: NodeState): MessageNumber[] =>
      listPossibleAppends(leader, this.protocol.rules, this.cuts).map((sent) =>
        this.messages.idOf(sent),
      ),
    { getCacheKey: ({ id, term, log, commit }) => `${id} ${term} ${logEntriesKey(log)} ${commit}` },
  );

  #applyInput(source: NodeNumber, input: InputWithoutTimeoutDraws): MemberTransition[] {
    const node = this.nodes.valueOf(source);
    this.steps.push({ node, input });

    const transitions: MemberTransition[] = [];
    for (const result of this.protocol.listOutcomes(node, input)) {
      const step = { node, input, result };
      const broken = this.#findBrokenAssumption(step);
      if (broken !== null) this.brokenAssumption ??= { name: broken, step };

      const transition = this.#toTransition(source, step);
      if (transition !== null) transitions.push(transition);
    }
    return transitions;
  }

  /** Returns the name of the first assumption of term-search.ts that a step breaks, or null. */
  #findBrokenAssumption(step: AuditedCall): BrokenAssumption["name"] | null {
    const { protocol } = this;
    const { rules } = protocol;
    const { node: before, input, result } = step;

    if (result.node.term !== currentTermPlaceholder) {
      // This step belongs to the search of the term in which it ends, which must have a counterpart.
      const call = {
        node: before,
        input: { ...input, draws: drawTimeouts(0, rules) },
        rules,
        result,
      };
      const hasCounterpart = ensureCounterpart(protocol, call, protocol.renamings[0]!);
      if (!obeysTermOrder(before, result)) return "termOrder";
      return hasCounterpart ? null : "simulation";
    }

    const received = input.kind === "deliver" ? input.message : undefined;
    const nodeStep = { before, received, after: result.node, sent: result.sent };
    if (!obeysTermOrder(before, result)) return "termOrder";
    if (!obeysVotingRules(rules, nodeStep) || sendsBetweenFollowers(result)) return "oneLeader";
    if (!copiesEntries.isObeyed(nodeStep, rules.members)) return "copiedEntries";
    if (!isCompetingLeader(result.node) && !this.cuts.areKeptBy(step)) return "cuts";
    return null;
  }

  /** Returns null if a step leaves nothing to explore or to check. */
  #toTransition(source: NodeNumber, step: AuditedCall): MemberTransition | null {
    const { node: before, result } = step;
    const after = result.node;
    const violated = findViolations(step);

    if (after.term !== currentTermPlaceholder) return { target: source, sent: [], violated };
    // The search of this term with another leader covers what follows (step 4 in term-search.ts).
    if (isCompetingLeader(after)) return null;
    // Do not explore beyond the bound on logs. Nor beyond the cuts: such a step has already failed the
    // proof, and could lead to a state for every index.
    if (lastIndex(after.log) > this.cuts.maxIndex || !this.cuts.areKeptBy(step)) {
      const isElection = after.role === "leader" && before.role !== "leader";
      if (!isElection) return null;
      return { target: source, sent: [], violated, leaderBeyondBound: this.nodes.idOf(after) };
    }

    const target = isJsonEqual(after, before) ? source : this.nodes.idOf(after);
    const sent = result.sent.filter(isTracked).map((message) => this.messages.idOf(message));
    const hasEffect = target !== source || sent.length > 0 || violated !== 0;
    return hasEffect ? { target, sent, violated } : null;
  }
}

function findViolations({ node, input, result }: AuditedCall): InvariantBitmask {
  const observed = observeStep(node, input, result);
  if (observed === null) return 0;
  return selectInvariantsAsBitmask((invariant) => isViolatedByStep(invariant, observed));
}

/**
 * Tests whether the search must record that a message was sent. It assumes that all others are always
 * in flight.
 */
const isTracked = (message: Message): boolean =>
  !isAssumedAlwaysInFlight(message) && !isCompetingCampaignMessage(message);

const isCompetingLeader = ({ id, role }: NodeState): boolean =>
  role === "leader" && id !== onlyElectableNodeId;

/**
 * Tests for a message from one follower to another. The search cannot deliver it, because all followers
 * share one ID there (abstract-members.ts).
 */
const sendsBetweenFollowers = ({ node, sent }: RaftStepResult): boolean =>
  node.id !== onlyElectableNodeId &&
  node.role !== "leader" &&
  sent.some((message) => isTracked(message) && message.to !== onlyElectableNodeId);
