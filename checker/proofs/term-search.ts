/**
 * Verifies Raft's safety invariants one term at a time, from empty logs, under any delay, loss,
 * duplication, reordering and clock drift, and for any number of restarts and terms. Only the
 * length of the logs is bounded. Membership changes, snapshots, transfers and reads are not
 * covered.
 *
 * The search over-approximates. If it finds no violation, the invariants hold. A violation may be
 * spurious, so it is reported only after `counterexample.ts` has found a real execution that
 * reproduces it.
 *
 * ## Soundness
 *
 * 1. **Sort by term.** Stably sort the steps of an execution by the acting member's term after the
 *    step. In the sorted execution, each member takes the same steps in the same order
 *    (`termOrder`), and a message that is handled in its own term is still sent before it is
 *    handled. Any other message has at most the same effect on its receiver as a restart. In
 *    response to it, the receiver sends only messages that the search treats as always in flight,
 *    such as rejections (`inertMessages`). We call these messages *ambient*. Pre-votes only
 *    restrict when a member campaigns, and this search lets it campaign at any time.
 * 2. **Term boundaries.** A member keeps only its log and commit index when it enters a term
 *    (`termEntry`). We call the logs and commit indexes of all members a *boundary*. The search
 *    replaces each term in the logs with its rank and sorts the members, so there are finitely many
 *    boundaries. Each boundary also represents the boundaries that have the same logs and lower
 *    commit indexes.
 * 3. **Within a term** the network is a growing set of messages, any timer may expire, and a leader
 *    may send any slice of its log (`appends`, `erasedState`). For each member, an abstract state
 *    records a *core* (the member's log and vote) and the set of *nodes* (Raft states) that the
 *    member may have with that core. Abstract states with equal cores are merged by taking the
 *    union of their sets. Merging can add behaviors, but never removes any.
 * 4. **One leader.** As long as every transition passes `obeysVotingRules`, the search lets only
 *    member 1 lead, and omits the vote from cores. To cover every possible leader, it explores each
 *    term repeatedly, renaming each member to member 1 in turn. The other members still campaign,
 *    and their requests and votes are always in flight. A step in which one of them becomes leader
 *    is checked against the voting rules, but its successors are not explored. This restriction
 *    does not assume ElectionSafety, because the search covers every execution up to the first step
 *    that elects a second leader in a term. If such a step existed, both leaders would have counted
 *    votes from a majority, so some member would have granted two votes, which the voting rules
 *    exclude. If a transition breaks those rules, the search restarts and lets every member lead.
 * 5. **Invariants.** Transition invariants are checked on each local transition. State invariants
 *    relate two members, and depend on a member's role only if its term is at least as high as the
 *    other member's. It therefore suffices to check them in the higher of the two terms, on every
 *    pair of nodes.
 *
 * ## Assumptions
 *
 * `assumptions.ts` checks the assumptions named above during the search. If one fails, nothing is
 * verified. `termOrder`, `appends` and the voting rules are checked on every local transition.
 * `erasedState` is checked in three ways. Every transition is repeated with a reset timer and with
 * the whole log in flight. Every tick is repeated once with a reset timer and once with a timer
 * that is about to expire. A leader's ticks and its handling of responses are repeated in every
 * flow control state. `termEntry` and `inertMessages` are checked on every node, with both an
 * expired and a reset timer, using one message of each kind.
 *
 * Three further assumptions are not checked, and follow from reading `model/raft`. First, the
 * sampled inputs, including the ambient messages and those of competing campaigns, are
 * representative. Second, terms are only compared and incremented. Third, member IDs are only
 * tested for equality. For any other step function, the search can find bugs but proves nothing.
 */

import { noIndex, noNode, noTerm } from "../../model/raft/ids.ts";
import type { InternedSetId } from "./id-sets.ts";
import type {
  MemberReachableStates,
  InvariantBitmask,
  MemberReachableStatesCache,
} from "./local-closure.ts";
import { createLogTermRanker, logEntriesKey } from "./term-model.ts";
import type { LogAndCommitIndex } from "./term-model.ts";

/** An abstract state within a term. Each array has one element per member. */
export interface AbstractStateInTerm {
  /** The key that identifies the state: the IDs of its cores, joined by commas. */
  readonly key: string;
  readonly cores: readonly number[];
  readonly nodes: InternedSetId[];
  readonly inboxes: InternedSetId[];
  readonly closures: MemberReachableStates[];
  readonly predecessors: AbstractStateInTerm[];
  /** The invariants that this abstract state violates. The violations may be spurious. */
  suspected: InvariantBitmask;
}

/**
 * A boundary: the members' logs and commit indexes at the start of a term, and how they were
 * reached.
 */
export interface ClusterStateAtTermStart {
  /**
   * The log and commit index of each member. `source` is the member's index in the previous term's
   * `replicas`, which may be in a different order.
   */
  readonly replicas: readonly (LogAndCommitIndex & { readonly source: number })[];
  /**
   * The boundary at which the previous term started and the key of that term's last state, or null
   * for the initial boundary.
   */
  readonly previous: {
    readonly boundary: ClusterStateAtTermStart;
    readonly stateKey: string;
  } | null;
}

/**
 * Yields the abstract states that are reachable within one term. A state is yielded again, as the
 * same object, whenever its sets have grown.
 */
export function* exploreSingleTerm(
  local: MemberReachableStatesCache,
  replicas: readonly LogAndCommitIndex[],
): Generator<AbstractStateInTerm> {
  const { sets } = local;
  const states = new Map<string, AbstractStateInTerm>();
  const queue = new Set<AbstractStateInTerm>();

  const mergeInto = (target: InternedSetId[], source: readonly InternedSetId[]): boolean => {
    let hasGrown = false;
    for (let i = 0; i < target.length; i += 1) {
      const merged = sets.union(target[i]!, source[i]!);
      hasGrown ||= merged !== target[i];
      target[i] = merged;
    }
    return hasGrown;
  };
  const reach = (
    cores: readonly number[],
    nodes: InternedSetId[],
    inboxes: InternedSetId[],
  ): AbstractStateInTerm => {
    const key = cores.join();
    let state = states.get(key);
    if (state === undefined) {
      state = { key, cores, nodes, inboxes, closures: [], predecessors: [], suspected: 0 };
      states.set(key, state);
      queue.add(state);
    }
    if (mergeInto(state.nodes, nodes)) queue.add(state);
    if (mergeInto(state.inboxes, inboxes)) queue.add(state);
    return state;
  };

  reach(
    replicas.map(({ log }) => local.coreOf({ log, vote: noNode })),
    local.protocol.rules.members.map((id, i) => local.startNodes(id, replicas[i]!)),
    replicas.map(() => sets.empty),
  );
  for (const state of queue) {
    queue.delete(state);
    const { cores, nodes, inboxes, closures } = state;
    for (let hasGrown = true; hasGrown;) {
      hasGrown = false;
      for (let i = 0; i < nodes.length; i += 1) {
        const closure = local.close(nodes[i]!, inboxes[i]);
        closures[i] = closure;
        nodes[i] = closure.nodes;
        if (mergeInto(inboxes, local.route(closure.sent, i))) hasGrown = true;
      }
    }
    for (const [i, { violated, observations, exits }] of closures.entries()) {
      state.suspected |= violated;
      for (let j = 0; j < i; j += 1)
        state.suspected |= local.checkPairs(observations, closures[j]!.observations);
      for (const exit of exits) {
        const delivered = local
          .route(exit.sent, i)
          .map((sent, to) => sets.union(inboxes[to]!, sent));
        reach(cores.with(i, exit.core), nodes.with(i, exit.nodes), delivered).predecessors.push(
          state,
        );
      }
    }
    yield state;
  }
}

/** A breadth-first search over boundaries. */
export class TermByTermSearch {
  /** The total number of abstract states in all terms searched so far. */
  states = 0;
  /** The largest number of terms on the path to a state. */
  depth = 0;
  readonly #queue = new Set<ClusterStateAtTermStart>();
  /** For each combination of logs, the boundaries with maximal commit indexes. */
  readonly #boundaries = new Map<string, readonly ClusterStateAtTermStart[]>();

  constructor(readonly local: MemberReachableStatesCache) {
    const empty = { log: { base: { term: noTerm, last: noIndex }, runs: [] }, commit: noIndex };
    this.#add(
      local.protocol.rules.members.map(() => empty),
      null,
    );
  }

  /** The number of boundaries that have not been searched completely. */
  get frontier(): number {
    return this.#queue.size;
  }

  /** Yields every abstract state, with the boundary at which its term starts. */
  *run(): Generator<{
    readonly boundary: ClusterStateAtTermStart;
    readonly state: AbstractStateInTerm;
  }> {
    for (const sorted of this.#queue) {
      this.depth = Math.max(this.depth, countTerms(sorted));
      for (const boundary of this.local.isSingleLeader ? rotateLeader(sorted) : [sorted]) {
        const states = new Set<AbstractStateInTerm>();
        for (const state of exploreSingleTerm(this.local, boundary.replicas)) {
          if (!states.has(state)) this.states += 1;
          states.add(state);
          yield { boundary, state };
        }
        for (const { key, closures } of states) {
          this.#add(
            closures.map(({ replica }) => replica),
            { boundary, stateKey: key },
          );
        }
      }
      this.#queue.delete(sorted);
    }
  }

  #add(ends: readonly LogAndCommitIndex[], previous: ClusterStateAtTermStart["previous"]): void {
    const rank = createLogTermRanker(ends);
    const replicas = ends.map(({ log, commit }, source) => {
      const ranked = rank(log);
      return {
        log: ranked,
        commit,
        source,
        core: this.local.coreOf({ log: ranked, vote: noNode }),
      };
    });
    replicas.sort((a, b) => a.core - b.core || a.commit - b.commit);
    const key = replicas.map(({ core }) => core).join();
    const added = { replicas, previous };
    const known = this.#boundaries.get(key) ?? [];
    if (known.some((boundary) => subsumes(boundary, added))) return;

    const kept: ClusterStateAtTermStart[] = [added];
    for (const boundary of known) {
      if (subsumes(added, boundary)) this.#queue.delete(boundary);
      else kept.push(boundary);
    }
    this.#boundaries.set(key, kept);
    this.#queue.add(added);
  }
}

const countTerms = ({ previous }: ClusterStateAtTermStart): number =>
  previous === null ? 1 : 1 + countTerms(previous.boundary);

const subsumes = (a: ClusterStateAtTermStart, b: ClusterStateAtTermStart): boolean =>
  a.replicas.every(({ commit }, i) => commit >= b.replicas[i]!.commit);

/**
 * Returns a copy of a boundary for each distinct replica, with that replica as the designated
 * leader.
 */
function rotateLeader({ replicas, previous }: ClusterStateAtTermStart): ClusterStateAtTermStart[] {
  const distinct = new Map(
    replicas.map(({ log, commit }, i) => [`${logEntriesKey(log)} ${commit}`, i]),
  );
  return [...distinct.values()].map((i) => ({
    replicas: [replicas[i]!, ...replicas.toSpliced(i, 1)],
    previous,
  }));
}
