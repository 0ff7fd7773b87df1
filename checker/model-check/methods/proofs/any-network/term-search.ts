/**
 * Verifies Raft's safety invariants one term at a time, from empty logs, under any delay, loss,
 * duplication, reordering and clock drift, and for any number of restarts and terms. Only the
 * length of the logs is bounded. Membership changes, compactions, transfers and reads are not
 * covered. scenario-start.ts extends the argument to the initial state of a scenario.
 *
 * For example, a whole term in which member 1 is elected and copies one entry to member 2 becomes a
 * single step: from three empty logs to the logs [1], [1] and []. Later terms start from those logs, and
 * need not know in which order any message arrived.
 *
 * The search over-approximates. If its assumptions are true and it finds no violation, the
 * invariants hold. A violation may be spurious, so it is reported only after the random search has
 * found a real execution that reproduces it.
 *
 * ## Soundness
 *
 * 1. **Sort by term.** Stably sort the steps of an execution by the acting member's term after the
 *    step. In the sorted execution, each member takes the same steps in the same order, and a
 *    message that is handled in its own term is still sent before it is handled (`termOrder`). Any
 *    other message has only effects that the search allows at any time, such as stepping down. So
 *    do the messages that the search treats as always in flight, such as rejections. Pre-votes only
 *    restrict when a member campaigns, and this search lets it campaign at any time.
 * 2. **Term boundaries.** A member keeps only its log and commit index when it enters a term. We
 *    call the logs and commit indexes of all members a *boundary*. The search replaces each term in
 *    the logs with its rank and sorts the members, so there are finitely many boundaries. Each
 *    boundary also represents the boundaries that have the same logs and lower commit indexes.
 * 3. **Within a term** the network is a growing set of messages, any timer may expire, and a leader
 *    may send any slice of its log. For each member, an abstract state records its log, and
 *    the set of *nodes* (Raft states) that the member may have with that log (single-term.ts).
 *    Abstract states with equal logs are merged by taking the union of their sets. Merging can add
 *    behaviors, but never removes any.
 * 4. **One leader.** The search lets only member 1 lead. To cover every possible leader, it explores
 *    each term repeatedly, renaming each member to member 1 in turn. The other members still
 *    campaign, and their requests and votes are always in flight. A step in which one of them
 *    becomes leader is checked against the voting rules (`oneLeader`), but its successors are not
 *    explored. This restriction does not assume ElectionSafety, because the search covers every
 *    execution up to the first step that elects a second leader in a term. If such a step existed,
 *    both leaders would have counted votes from a majority, so some member would have granted two
 *    votes, which the voting rules exclude.
 * 5. **Invariants.** Transition invariants are checked on each local transition. State invariants
 *    relate two members, and depend on a member's role only if its term is at least as high as the
 *    other member's. It therefore suffices to check them in the higher of the two terms, on every
 *    pair of nodes. That covers the past too. A member's nodes include one with the highest commit
 *    index that it has had, even if a restart forgets it, and its log keeps those entries. So every
 *    commit meets all later ones, and the leaders of all later terms. The histories of the other
 *    invariants follow from `oneLeader` and `copiedEntries`, as exhaustive/invariants/step-rules.ts shows.
 *
 * ## Assumptions
 *
 * `termOrder`, `oneLeader` and `copiedEntries` are checked on every transition. Everything else that
 * steps 1 to 4 say about a member is one assumption, `simulation`: each concrete step, under any
 * naming of the members, has a counterpart among the transitions of the search (see
 * `counterpart.ts`). There are infinitely many concrete steps, so this assumption is tested on a
 * sample of them (`simulation-audit.ts`). For `model/raft` it also follows from reading the code,
 * so that sample is smaller. If an assumption fails, nothing is verified.
 */

import { uniqBy } from "es-toolkit";

import { noIndex, noTerm } from "#model/raft/ids.ts";
import type { AbstractMembers } from "./abstract-members.ts";
import type { NodeSet } from "./member-transitions.ts";
import { exploreSingleTerm, type AbstractStateInTerm } from "./single-term.ts";
import { createLogTermRanker, logEntriesKey, type LogAndCommitIndex } from "./term-model.ts";

/** The members' logs and commit indexes at the start of a term. */
type Boundary = readonly LogAndCommitIndex[];

/** A breadth-first search over boundaries. */
export class TermByTermSearch {
  /** The total number of abstract states in all terms searched so far. */
  states = 0;
  readonly #queue = new Set<Boundary>();
  /** For each combination of logs, the boundaries with maximal commit indexes. */
  readonly #boundaries = new Map<string, readonly Boundary[]>();

  constructor(private readonly members: AbstractMembers) {
    if (members.start !== undefined) {
      // Begin with the rest of the scenario's first term. Nobody can be elected in it, so it cannot
      // stand for any other boundary, and is not added to `#boundaries`.
      this.#queue.add(members.start.firstTerm);
      return;
    }
    const log = { base: { term: noTerm, last: noIndex }, runs: [] };
    const emptyReplicas = members.protocol.rules.members.map(() => ({ log, commit: noIndex }));
    this.#add(emptyReplicas);
  }

  /** The number of boundaries that have not been searched completely. */
  get frontier(): number {
    return this.#queue.size;
  }

  /** Yields every abstract state, term by term. */
  *run(): Generator<AbstractStateInTerm> {
    const { members } = this;
    for (const boundary of this.#queue) {
      if (boundary === members.start?.firstTerm) {
        const nodes = members.start.firstTerm.map((node) => members.toSet([node]));
        yield* this.#searchTerm(boundary, nodes);
      } else {
        for (const rotated of rotateLeader(boundary)) yield* this.#searchTerm(rotated);
      }
      this.#queue.delete(boundary);
    }
  }

  *#searchTerm(boundary: Boundary, nodes?: NodeSet[]): Generator<AbstractStateInTerm> {
    const states = new Set<AbstractStateInTerm>();
    for (const state of exploreSingleTerm(this.members, boundary, nodes)) {
      if (!states.has(state)) this.states += 1;
      states.add(state);
      yield state;
    }

    // The term may end in any of its states.
    for (const { closures } of uniqBy([...states], describeEndsInAnyOrder)) {
      const ends = closures.map(({ replica }) => replica);
      this.#add(ends);
    }
  }

  /** Queues the boundary that follows a term, unless a known boundary already represents it (step 2). */
  #add(ends: readonly LogAndCommitIndex[]): void {
    const rankTerms = createLogTermRanker(ends);
    const added = ends.map((end) => {
      const log = rankTerms(end.log);
      return { log, commit: end.commit, logNumber: this.members.transitions.numberLog(log) };
    });
    added.sort((a, b) => a.logNumber - b.logNumber || a.commit - b.commit);

    const key = added.map(({ logNumber }) => logNumber).join();
    const known = this.#boundaries.get(key) ?? [];
    if (known.some((boundary) => subsumes(boundary, added))) return;

    const kept: Boundary[] = [added];
    for (const boundary of known) {
      if (subsumes(added, boundary)) this.#queue.delete(boundary);
      else kept.push(boundary);
    }
    this.#boundaries.set(key, kept);
    this.#queue.add(added);
  }
}

/**
 * Returns a key that is equal for states which lead to the same boundary. A boundary ignores the order
 * of the members.
 */
const describeEndsInAnyOrder = ({ closures }: AbstractStateInTerm): string =>
  closures
    .map(({ logNumber, replica }) => `${logNumber}:${replica.commit}`)
    .sort()
    .join();

/** Tests whether `a` represents `b`, given that both have the same logs. */
const subsumes = (a: Boundary, b: Boundary): boolean =>
  a.every(({ commit }, i) => commit >= b[i]!.commit);

/**
 * Lists the boundary once for each distinct member, with that member first, where it can become the
 * leader (step 4).
 */
function rotateLeader(replicas: Boundary): Boundary[] {
  const distinct = new Map(
    replicas.map(({ log, commit }, i) => [`${logEntriesKey(log)} ${commit}`, i]),
  );
  return [...distinct.values()].map((i) => [replicas[i]!, ...replicas.toSpliced(i, 1)]);
}
