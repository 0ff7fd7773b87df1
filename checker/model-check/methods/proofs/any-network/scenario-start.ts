/**
 * Lets the term-by-term search start from a scenario's initial state instead of empty logs.
 *
 * In rejoin, for example, sn-2 leads term 151, and mn-1 is in term 152 with a stale log. The search explores
 * the rest of term 151 from these very nodes, and every later term as usual. That covers any delay, loss,
 * duplication and reordering, and any number of restarts and writes. The one bound is that no log grows by
 * more than `maxNewEntries` beyond the longest initial one.
 *
 * ## Soundness
 *
 * This extends the argument in term-search.ts. No message is in flight initially, and every member is a
 * follower or a leader. A fault only keeps a member from taking steps, or restarts it, or loses messages.
 *
 * 1. **Indexes** stay as they are, but logs are sliced only at *cuts* (cuts.ts). The cuts are 0, every index at
 *    which an initial run, snapshot, commit or acknowledgment ends, and every index from the highest initial
 *    commit on. The assumption `cuts` says that no step makes one of those, or a message, end anywhere else. So
 *    by induction, a log has either all entries of a gap between two cuts or none, and they are of one term.
 *    An append may still *begin* in a gap, as when a leader probes backwards. All indexes of a gap compare
 *    alike with every cut, so the search sends only the appends that begin at the first and the last of them.
 *    The audit requires that the others have the same effect as the last. It tests that on a sample, so a
 *    module that singles out another index of a long gap can escape it.
 * 2. **Snapshots.** Logs keep their compaction points, and a leader may send its snapshot at any time. A
 *    snapshot hides entries from the state invariants, on which step 5 of the other argument relies. So we
 *    require that each initial entry up to the highest compaction point is committed by its holder. These
 *    entries then agree, new ones lie above them (LeaderCompleteness), and no log is compacted further
 *    (`cuts`). So no hidden entry can be in conflict with another.
 * 3. **The first term** is the latest that is known to have had a leader, or else the lowest term of a member.
 *    No election can succeed in it or before it (see 4). So it is searched only once, from the members' real
 *    nodes, with its leader as member 1 if that is still the leader.
 * 4. **Members behind** the first term could campaign in it. If there are none, nobody can (`oneLeader`), and no
 *    step belongs to an earlier term. Otherwise we require that none of them leads, and that those who may still
 *    vote for one are no majority. The earlier terms, which are not searched, then have no leader. That nothing
 *    but terms and votes change in such a term follows from reading `model/raft`, so a module is declined.
 * 5. **Members ahead** of the first term take no step until the sorted execution reaches their term. In the
 *    search they do take part, which only adds behavior, and compares their commits with more leaders. When its
 *    own term comes, such a member is a follower without a leader (by 3), but it may have voted. So each later
 *    term also starts with followers that have cast such a vote.
 * 6. **The past.** The histories of the invariants begin with what the initial state shows, and we require that
 *    this violates none. Its leaders conflict with no later one, by 3. Its commit indexes and votes are in the
 *    nodes of the search. The only new entries of its terms come from the first term's leader, which already has
 *    all others of that term. A state that may lack this, or any other invariant of Raft, is declined
 *    (model/cluster/scenarios/inconsistent-start.ts).
 *
 * `cuts` is checked on every transition of the search, and tested on the audit's sample, whose random executions
 * begin in the scenario. The other requirements concern only the initial state, and this file checks them.
 */

import { omit, sortBy, uniq } from "es-toolkit";

import { ProofFailure } from "#checker/core/findings/method.ts";
import { History } from "#checker/core/properties/history.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { observeNode } from "#checker/model-check/methods/sampling/observed-steps.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { invertPermutation, relabelNode } from "#model/reductions/relabel.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { Cuts } from "./cuts.ts";
import {
  createAbstractFollower,
  createLogTermRanker,
  currentTermPlaceholder,
  earlierTermsPlaceholder,
  eraseHiddenState,
} from "./term-model.ts";

export interface ScenarioStart {
  readonly cuts: Cuts;
  /** The abstract node of each member in the first term. */
  readonly firstTerm: readonly NodeState[];
  /** Whom the members that are ahead of the first term have voted for. */
  readonly laterVotes: readonly ("itself" | "another")[];
}

/**
 * We decline an initial state with more cuts, because the number of possible appends grows with their
 * cube.
 */
const maxInitialCuts = 10;

/**
 * Prepares a scenario's initial state for the search. The steps named below are those of the argument
 * above.
 *
 * @param setup - The caller must have ruled out the features that the argument does not cover, such as
 *   an inconsistent initial state.
 * @throws ProofFailure if the argument does not cover the initial state.
 */
export function createScenarioStart(setup: ModelSetup, maxNewEntries: number): ScenarioStart {
  const rules = resolveSetupRules(setup);
  const nodes = listInitialNodes(setup, rules);
  const firstTerm = findFirstTerm(nodes);

  assertPastIsKnown(nodes, listInitialNodes(setup, omit(rules, ["module"])));
  assertNoEarlyElection(nodes, firstTerm, rules);

  const votersAhead = nodes.filter(({ term, vote }) => term > firstTerm && vote !== noNode);
  return {
    cuts: findCuts(nodes, maxNewEntries, rules),
    firstTerm: abstractFirstTerm(nodes, firstTerm, rules),
    laterVotes: uniq(votersAhead.map(({ id, vote }) => (vote === id ? "itself" : "another"))),
  };
}

/** Lists the votes with which a member may already be in a later term (step 5). */
export const listLaterVotes = (
  { laterVotes }: ScenarioStart,
  id: NodeId,
  { members }: RaftRules,
): NodeId[] => members.filter((vote) => laterVotes.includes(vote === id ? "itself" : "another"));

const listInitialNodes = ({ scenario, searchConfig }: ModelSetup, rules: RaftRules): NodeState[] =>
  createInitialState(rules, scenario, searchConfig).localStates.map(({ node }) => node);

/**
 * Returns the latest term that is known to have had a leader, or else the lowest term of a member (step
 * 3).
 */
function findFirstTerm(nodes: readonly NodeState[]): number {
  const ledTerms = nodes.map(({ lead, term, log }) => (lead === noNode ? lastTerm(log) : term));
  return Math.max(...ledTerms, Math.min(...nodes.map(({ term }) => term)));
}

/**
 * Checks that the initial state is safe, and that it is the one which the scenario describes (step 6).
 *
 * @param described - The nodes as the scenario describes them. A module's restart may since have
 *   changed them.
 */
function assertPastIsKnown(nodes: readonly NodeState[], described: readonly NodeState[]): void {
  const listFields = ({ role, term, vote, log, commit }: NodeState) => [
    role,
    term,
    vote,
    log,
    commit,
  ];
  if (!isJsonEqual(nodes.map(listFields), described.map(listFields)))
    throw new ProofFailure("the module changes the initial state");
  if (History.begin(safetyProperties, nodes.map(observeNode), nodes).violations.size > 0)
    throw new ProofFailure("the initial state is unsafe");
}

/**
 * Checks that no member that is behind can still be elected in the first term or an earlier one (step
 * 4).
 */
function assertNoEarlyElection(nodes: readonly NodeState[], firstTerm: number, rules: RaftRules) {
  const isBehind = ({ term }: NodeState): boolean => term < firstTerm;
  if (!nodes.some(isBehind)) return;
  if (rules.module !== undefined)
    throw new ProofFailure("it does not run a module in a term before that of the latest leader");
  if (nodes.some((node) => isBehind(node) && node.role === "leader"))
    throw new ProofFailure("a deposed leader still acts as leader");

  const mayVote = (node: NodeState): boolean =>
    isBehind(node) ||
    (node.term === firstTerm && (node.vote === noNode || isBehind(nodes[node.vote - 1]!)));
  if (nodes.filter(mayVote).length >= quorumSize(nodes.length))
    throw new ProofFailure("a majority may still vote in a term that has had a leader");
}

/**
 * Collects the indexes at which logs are sliced (step 1), and checks that no snapshot hides a conflict
 * (step 2).
 */
function findCuts(nodes: readonly NodeState[], maxNewEntries: number, rules: RaftRules): Cuts {
  const bases = nodes.map(({ log }) => log.base.last);
  const maxCompacted = Math.max(...bases);
  if (nodes.some(({ log, commit }) => commit < Math.min(lastIndex(log), maxCompacted)))
    throw new ProofFailure("a member has an uncommitted entry that another has compacted");

  const longest = Math.max(...nodes.map(({ log }) => lastIndex(log)));
  const highestCommit = Math.max(...nodes.map(({ commit }) => commit));
  // An append of a single entry can end anywhere.
  const denseFrom = rules.oneEntryPerAppend ? Math.min(...bases) : highestCommit;
  const ends = nodes.flatMap(({ log, commit, progress }) => [
    ...log.runs.map(({ last }) => last),
    ...progress.map(({ match }) => match),
    commit,
  ]);
  const sparse = uniq([0, ...bases, ...ends]).filter((index) => index < denseFrom);
  if (sparse.length + longest - denseFrom >= maxInitialCuts)
    throw new ProofFailure("the initial logs have too many runs or uncommitted entries");
  return new Cuts(longest + maxNewEntries, sparse, denseFrom, maxCompacted);
}

/** Renames the members and their terms as the search does, and puts the leader first. */
function abstractFirstTerm(
  nodes: readonly NodeState[],
  firstTerm: number,
  rules: RaftRules,
): NodeState[] {
  const [leader, ...others] = sortBy(nodes, [({ role }) => Number(role !== "leader")]);
  const rankTerms = createLogTermRanker(nodes, firstTerm);

  return [leader!, ...others].map((real) => {
    // Every follower takes its steps under ID 2 (abstract-members.ts).
    const order = [leader!, ...sortBy(others, [(other) => Number(other !== real)])];
    const permutation = invertPermutation(order.map(({ id }) => id - 1));
    const { id, role, vote, lead, progress } = relabelNode(real, { permutation });
    const replica = { log: rankTerms(real.log), commit: real.commit };

    if (real.term < firstTerm)
      return createAbstractFollower(id, replica, earlierTermsPlaceholder, rules);
    const follower = createAbstractFollower(id, replica, currentTermPlaceholder, rules);
    if (real.term > firstTerm) return { ...follower, vote: id };
    return eraseHiddenState({ ...follower, role, vote, lead, progress }, rules);
  });
}
