/**
 * Generates concrete steps on which simulation-audit.ts tests the abstraction. Each starts from a node
 * of the term-by-term search, and fills in at random what the abstraction omits: member IDs, terms and
 * the distances between them, timers, flow control, rejected votes and a module's custom state.
 *
 * For example, the search has "a leader with one entry of an earlier term ticks". That may become:
 * member 3 leads term 212, has an entry of term 202 and a paused follower, and ticks with its timer at
 * 4.
 *
 * Messages are copied from random executions, so that they have values that can occur. Timers take any
 * value in their range, because those executions seldom show a long timeout that has nearly expired.
 */

import { groupBy } from "es-toolkit";

import { evenChancePercent, type Random } from "#checker/core/random.ts";
import { incrementIndex, type Term } from "#model/raft/ids.ts";
import { withTimeoutDraws, type StepFunctionCall } from "#model/raft/inputs.ts";
import { lastIndex, lastIndexOfEntries } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, PeerProgress } from "#model/raft/node.ts";
import { copyNode, copyProgress } from "#model/raft/update.ts";
import {
  relabelInput,
  relabelMessage,
  relabelNode,
  type MemberPermutation,
} from "#model/reductions/relabel.ts";
import { copyTimers, kindOf, type AbstractProtocol } from "./abstract-protocol.ts";
import { listLogTerms } from "./counterpart.ts";
import type { Cuts } from "./cuts.ts";
import type { AbstractNodeInput } from "./member-transitions.ts";
import {
  createDeliveryInput,
  currentTermPlaceholder,
  isAssumedAlwaysInFlight,
  listPeerIds,
} from "./term-model.ts";

/** A concrete step, and for each member of the abstraction the index of the one that it stands for. */
export interface NamedCall {
  readonly call: StepFunctionCall;
  readonly ids: MemberPermutation;
}

// In these lists of choices, a value is repeated to make it more likely.

/** The distances between consecutive terms of a step. */
const termDistances = [1, 1, 1, 1, 2, 2, 3, 4, 10, 1000];

/**
 * By how many terms a message is ahead of its receiver. The first list omits 0, because the search
 * itself delivers most messages of the receiver's term.
 */
const otherTermOffsets = [-2, -1, 1, 2];
const anyTermOffsets = [-2, -1, 0, 0, 0, 1, 1, 2];

/** Half of the steps have a term below this. */
const smallTermLimit = 200;

export class StepGenerator {
  readonly #realCallsByRole = new Map<string, StepFunctionCall[]>();
  /** The messages of the random executions, by type and by whether they reject. */
  readonly #realMessagesByKind = new Map<string, Message[]>();

  constructor(
    private readonly protocol: AbstractProtocol,
    private readonly cuts: Cuts,
    private readonly notableTerms: readonly number[],
    private readonly random: Random,
  ) {}

  /** Keeps the timers of a real step, and those of its messages that fit the short logs of the search. */
  learnFrom(call: StepFunctionCall): void {
    // Skip restarts. A member that was down has no timeout, so we could not reuse its timers for
    // another step.
    if (call.input.kind !== "restart") append(this.#realCallsByRole, call.node.role, call);
    for (const message of call.result.sent) {
      if (lastIndexOfEntries(message.entries, message.index) <= this.cuts.maxIndex + 1)
        append(this.#realMessagesByKind, `${message.type} ${message.reject}`, message);
    }
  }

  /**
   * Yields steps without end. They alternate between an input that the search has applied, and a
   * message that it omits. Every kind of step is equally likely, however many nodes of that kind the
   * search has.
   */
  *generate(searched: readonly AbstractNodeInput[]): Generator<NamedCall, never> {
    const describeKind = ({ node, input }: AbstractNodeInput) =>
      [node.role, node.term, kindOf(input)].join();
    const stepsByKind = Object.values(groupBy(searched, describeKind));
    const nodes = [...new Set(searched.map(({ node }) => node))];
    const nodesInTerm = nodes.filter(({ term }) => term === currentTermPlaceholder);
    const nodesByRole = Object.values(groupBy(nodesInTerm, ({ role }) => role));
    const messagesByKind = [...this.#realMessagesByKind.values()];

    const pickOfAnyKind = <Item>(kinds: Item[][]): Item =>
      this.random.pick(this.random.pick(kinds));
    for (;;) {
      yield this.#makeConcrete(pickOfAnyKind(stepsByKind));
      if (messagesByKind.length === 0) continue;

      const node = pickOfAnyKind(nodesByRole);
      const message = this.#readdress(pickOfAnyKind(messagesByKind), node);
      yield this.#makeConcrete({ node, input: createDeliveryInput(message) });
    }
  }

  /** Turns a real message into one for an abstract node, in a term in which the search does not deliver it. */
  #readdress(real: Message, receiver: NodeState): Message {
    const { random } = this;
    // The search delivers only two extreme vote requests of a competing candidate, so any real one is
    // worth testing.
    const isOmittedInAnyTerm = isAssumedAlwaysInFlight(real) || real.type === "MsgVote";
    const offset = random.pick(isOmittedInAnyTerm ? anyTermOffsets : otherTermOffsets);
    const term = currentTermPlaceholder + offset;

    // The message's entries of earlier terms get consecutive terms. These either begin at 1 or 2, as in
    // the log of an abstract node, so that they may match it, or they end just below the message's term.
    const earlier = listLogTerms([], [real]).filter((logTerm) => logTerm < real.term);
    const first = random.drawInteger(2) === 0 ? 1 + random.drawInteger(2) : term - earlier.length;
    const message = relabelMessage(real, {
      termOf: () => term,
      entryTermOf: (logTerm) => (logTerm < real.term ? first + earlier.indexOf(logTerm) : term),
    });

    const from = random.pick(listPeerIds(receiver, this.protocol.rules));
    return Object.assign(message, { from, to: receiver.id });
  }

  /** Fills in what an abstract step omits, and runs the result. */
  #makeConcrete(abstract: AbstractNodeInput): NamedCall {
    const { protocol, random } = this;
    // The random executions may have had no leader, but they always have a follower.
    const realCalls =
      this.#realCallsByRole.get(abstract.node.role) ?? this.#realCallsByRole.get("follower")!;
    const real = random.pick(realCalls);
    const termOf = this.#chooseTerms(abstract);
    const ids = random.pick(protocol.renamings);
    const relabeling = { permutation: ids, termOf, entryTermOf: termOf };

    const timers = random.chance(evenChancePercent)
      ? real.node
      : chooseTimers(real, (range) => this.#pickIn(range));
    const node = copyTimers(timers, relabelNode(abstract.node, relabeling));
    node.progress = node.progress.map((peer) =>
      peer.id === node.id ? peer : this.#chooseFlowControl(peer, node),
    );
    if (node.role === "candidate" || node.role === "preCandidate")
      node.votes = this.#chooseVotes(node);
    // Prefer the latest value, so that a counter can grow higher than in any of the executions.
    const own =
      random.drawInteger(4) === 0 ? protocol.ownValues.at(-1) : random.pick(protocol.ownValues);
    if (own !== undefined) node.own = own;

    const request = this.cuts.toAnyInput(abstract.input, random);
    const { electionTick } = real.rules;
    const draws = real.input.draws.map(() => this.#pickIn([electionTick, 2 * electionTick - 1]));
    const input = relabelInput(withTimeoutDraws(request, draws), relabeling);
    const result = protocol.runGeneratedStep(node, input, real.rules);
    return { call: { node, input, rules: real.rules, result }, ids };
  }

  /** Prefers the ends of the range, since a rule about a timer is usually a threshold. */
  #pickIn([lowest, highest]: Range): number {
    const any = lowest + this.random.drawInteger(highest - lowest + 1);
    return this.random.pick([lowest, any, any, highest, highest]);
  }

  /**
   * Chooses concrete terms that are in the same order as those of an abstract step. One of them is a
   * notable or a small term, so that the others lie on both sides of it.
   */
  #chooseTerms({ node, input }: AbstractNodeInput): (term: Term) => number {
    const { random } = this;
    const received = input.kind === "deliver" ? [input.message] : [];
    // A local message has term 0, which is never replaced.
    const messageTerm = received[0]?.term || node.term;
    const terms = [...listLogTerms([node], received), node.term, messageTerm].sort((a, b) => a - b);

    const spaced = new Map<Term, number>();
    let last = 0;
    for (const term of new Set(terms)) {
      last += random.pick(termDistances);
      spaced.set(term, last);
    }

    const anchor =
      random.drawInteger(2) === 0
        ? random.pick(this.notableTerms)
        : random.drawInteger(smallTermLimit);
    const shift = Math.max(0, anchor - spaced.get(random.pick(terms))!);
    return (term) => spaced.get(term)! + shift;
  }

  #chooseFlowControl(peer: PeerProgress, { log }: NodeState): PeerProgress {
    const { random } = this;
    const unacknowledged = this.cuts.starts.filter(
      (index) => index > peer.match && index <= lastIndex(log),
    );
    const sent = random.pick([peer.match, ...unacknowledged]);
    const isReplicating = random.drawInteger(2) === 0;
    return copyProgress(peer, {
      state: isReplicating ? "replicate" : "probe",
      next: incrementIndex(sent),
      paused: !isReplicating && random.drawInteger(2) === 0,
      recentActive: random.drawInteger(2) === 0,
      inflights: isReplicating && sent > peer.match ? [sent] : [],
    });
  }

  /** Adds the responses that the abstraction erases: rejections, and all pre-votes. */
  #chooseVotes({ id, role, votes }: NodeState): NodeState["votes"] {
    const { random } = this;
    return this.protocol.rules.members.flatMap((from) => {
      const vote = votes.find((known) => known.from === from);
      if (vote !== undefined) return vote;
      if (from === id) return role === "preCandidate" ? { from, granted: true } : [];
      if (random.drawInteger(3) !== 0) return [];
      return { from, granted: role === "preCandidate" && random.drawInteger(2) === 0 };
    });
  }
}

/** The lowest and the highest value. */
type Range = readonly [number, number];

/** Returns the node of a call with another election timeout and timer, which `pick` takes from their ranges. */
export function chooseTimers(
  { node, rules }: StepFunctionCall,
  pick: (range: Range) => number,
): NodeState {
  // etcd's timeouts are those from T to 2T - 1. If a module has chosen one from 2T to 3T - 1, those are tried.
  const { electionTick } = rules;
  const shortest = node.timeout - (node.timeout % electionTick);
  const timeout = pick([Math.max(1, shortest), shortest + electionTick - 1]);

  // A module may let its timer run on beyond that.
  const expiry = node.role === "leader" ? electionTick : timeout;
  const electionElapsed = pick([0, Math.max(expiry - 1, node.electionElapsed)]);
  return copyNode(node, { timeout, electionElapsed });
}

function append<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  lists.getOrInsert(key, []).push(item);
}
