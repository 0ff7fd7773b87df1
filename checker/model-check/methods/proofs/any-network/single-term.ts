/**
 * Explores what can happen within one term (step 3 of the argument in term-search.ts).
 *
 * There is one abstract state for each combination of the members' logs. It holds every Raft state (*node*)
 * that each member may have with those logs, and every message that may have been sent. For example, a
 * term of two members with at most one entry has three states:
 *
 *     logs [], []  ── member 1 is elected ──▶  logs [1], []  ── member 2 appends ──▶  logs [1], [1]
 *
 * The whole campaign takes place within the first state, and the commit within the last.
 */

import type {
  IntegerSetInterner,
  InternedSetId,
} from "#checker/model-check/methods/proofs/id-sets.ts";
import type { AbstractMembers } from "./abstract-members.ts";
import type { InvariantBitmask } from "./invariant-checks.ts";
import type { Closure } from "./local-closure.ts";
import type { LogNumber, MessageSet, NodeSet } from "./member-transitions.ts";
import type { LogAndCommitIndex } from "./term-model.ts";

/** An abstract state within one term. Each array has one element per member. */
export interface AbstractStateInTerm {
  /** The members' logs, which identify the state. */
  readonly logs: readonly LogNumber[];
  readonly nodes: NodeSet[];
  readonly inboxes: MessageSet[];
  /** Empty until the state is first expanded. */
  readonly closures: Closure[];
  /** The invariants that this abstract state violates. The violations may be spurious. */
  suspected: InvariantBitmask;
}

/**
 * Yields the abstract states of a term that starts from `replicas`. A state is yielded again, as the
 * same object, whenever another path has added to its sets.
 *
 * @param nodes - The nodes of each member. By default, none has entered the term yet.
 */
export function* exploreSingleTerm(
  members: AbstractMembers,
  replicas: readonly LogAndCommitIndex[],
  nodes = members.protocol.rules.members.map((id, i) => members.startNodes(id, replicas[i]!)),
): Generator<AbstractStateInTerm> {
  const { sets, transitions } = members;
  const worklist = new Worklist(sets);
  worklist.add(
    replicas.map(({ log }) => transitions.numberLog(log)),
    nodes,
    replicas.map(() => sets.empty),
  );

  for (const state of worklist.pending) {
    worklist.pending.delete(state);
    exchangeMessages(members, state);
    state.suspected |= findViolations(members, state.closures);
    addSuccessors(members, state, worklist);
    yield state;
  }
}

/** Extends each member's nodes to their closure, and delivers what they send, until no inbox grows. */
function exchangeMessages(members: AbstractMembers, state: AbstractStateInTerm): void {
  const { nodes, inboxes, closures } = state;
  let hasGrown: boolean;
  do {
    hasGrown = false;
    for (let i = 0; i < nodes.length; i += 1) {
      const closure = members.close(nodes[i]!, inboxes[i]);
      closures[i] = closure;
      nodes[i] = closure.nodes;
      if (mergeInto(members.sets, inboxes, members.route(closure.sent, i))) hasGrown = true;
    }
  } while (hasGrown);
}

/** Returns the invariants that a transition of one member violates, or the nodes of two members. */
function findViolations(
  { pairChecker }: AbstractMembers,
  closures: readonly Closure[],
): InvariantBitmask {
  const observations = closures.map(({ nodesToCheck }) => pairChecker.observeAll(nodesToCheck));
  let violated = 0;
  for (let i = 0; i < closures.length; i += 1) {
    violated |= closures[i]!.violated;
    for (let j = 0; j < i; j += 1)
      violated |= pairChecker.checkPairs(observations[i]!, observations[j]);
  }
  return violated;
}

/**
 * Adds the states in which one member's log has changed, one for each exit of its closure
 * (local-closure.ts).
 */
function addSuccessors(
  members: AbstractMembers,
  state: AbstractStateInTerm,
  worklist: Worklist,
): void {
  const { logs, nodes, inboxes, closures } = state;
  for (const [i, { exits }] of closures.entries()) {
    for (const exit of exits) {
      const nextInboxes = [...inboxes];
      mergeInto(members.sets, nextInboxes, members.route(exit.sent, i));
      worklist.add(logs.with(i, exit.logNumber), nodes.with(i, exit.nodes), nextInboxes);
    }
  }
}

class Worklist {
  /** The states that are new, or have grown since they were last expanded. */
  readonly pending = new Set<AbstractStateInTerm>();
  readonly #states = new Map<string, AbstractStateInTerm>();

  constructor(private readonly sets: IntegerSetInterner) {}

  /** Adds a state, or merges its nodes and messages into the known state with the same logs. */
  add(logs: readonly LogNumber[], nodes: NodeSet[], inboxes: MessageSet[]): void {
    const key = logs.join();
    const known = this.#states.get(key);
    if (known === undefined) {
      const state = { logs, nodes, inboxes, closures: [], suspected: 0 };
      this.#states.set(key, state);
      this.pending.add(state);
      return;
    }
    const hasNewNodes = mergeInto(this.sets, known.nodes, nodes);
    const hasNewMessages = mergeInto(this.sets, known.inboxes, inboxes);
    if (hasNewNodes || hasNewMessages) this.pending.add(known);
  }
}

/** Adds each set of `source` to the set at the same index of `target`. Returns whether any has grown. */
function mergeInto(
  sets: IntegerSetInterner,
  target: InternedSetId[],
  source: readonly InternedSetId[],
): boolean {
  let hasGrown = false;
  for (let i = 0; i < target.length; i += 1) {
    const merged = sets.union(target[i]!, source[i]!);
    hasGrown ||= merged !== target[i];
    target[i] = merged;
  }
  return hasGrown;
}
