/**
 * Proves that a connected majority with PreVote elects a stable leader from any state. README.md has the
 * whole argument. Its core is a contradiction between two searches over elections (elections.ts).
 *
 * The *top term* is the highest term of any member. Suppose that no leader ever has the top term.
 *
 * 1. Search 1 shows that the top term then rises at most once. So all terms are eventually constant.
 * 2. With constant terms, every member eventually has no leader and times out. Search 2 shows that the
 *    election of the member with the most up-to-date log then raises some term.
 */

import { range } from "es-toolkit";

import { quorumSize } from "#model/raft/quorum.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { assertProved, type Protocol } from "./checked-steps.ts";
import { createElectionModel, isOver, toElectionKey, type Election } from "./elections.ts";
import { checkFacts } from "./facts.ts";
import type { AbstractMember } from "./representatives.ts";

type ElectionModel = ReturnType<typeof createElectionModel>;

interface Search {
  readonly initial: readonly Election[];
  /** Lists the successors of a state. Throws `ProofFailure` if the state refutes what is to be shown. */
  readonly expand: (election: Election) => Election[];
}

/**
 * Proves the theorem of README.md for every majority of the members.
 *
 * @returns The number of abstract states.
 * @throws ProofFailure if a part of the argument cannot be shown, or LimitReachedError.
 */
export async function proveFromAnyState(protocol: Protocol, limits: Limits): Promise<number> {
  checkFacts(protocol);

  const model = createElectionModel(protocol);
  const size = protocol.rules.members.length;
  let states = 0;
  for (const running of range(quorumSize(size), size + 1)) {
    states += await explore(searchForSecondRise(model, running), limits, states);
    states += await explore(searchForFutileElection(model, running), limits, states);
  }
  return states;
}

/** Search 1: the top term rises at most once without electing a leader. */
function searchForSecondRise(model: ElectionModel, running: number): Search {
  return {
    initial: listClusters(running, nothingKnown).flatMap((members) =>
      timeOutAny(model, members, 0),
    ),
    expand(election) {
      const { campaigner, rises } = election;
      if (campaigner.campaign!.role === "leader" && campaigner.term === "top") return [];
      if (!isOver(election)) return model.advance(election);
      assertProved(rises <= 1, "terms stop rising");
      // The initial states already cover whatever follows an election without a rise.
      return rises === 0 ? [] : timeOutAny(model, forgetElection(election), rises);
    },
  };
}

/** Search 2: no election ends without raising a term. A path is followed only until it raises one. */
function searchForFutileElection(model: ElectionModel, running: number): Search {
  const starts = listClusters(running, allLeaderless).flatMap((members) =>
    timeOutAny(model, members, 0),
  );
  return {
    initial: starts.filter(keepsTerms),
    expand(election) {
      assertProved(!isOver(election), "some pre-vote succeeds");
      return model.advance(election).filter(keepsTerms);
    },
  };
}

/** Expands every reachable state, and returns their number. `earlierStates` count toward the limits. */
async function explore(
  { initial, expand }: Search,
  limits: Limits,
  earlierStates: number,
): Promise<number> {
  const found = new Map(initial.map((election) => [toElectionKey(election), election]));
  let expanded = 0;
  for (const election of found.values()) {
    expanded += 1;
    await limits.pollOrThrow(earlierStates + expanded);
    for (const next of expand(election)) found.set(toElectionKey(next), next);
  }
  return expanded;
}

const timeOutAny = (
  model: ElectionModel,
  members: readonly AbstractMember[],
  rises: number,
): Election[] => members.flatMap((_, i) => model.start(members, i, rises));

/** What a search knows about each member at its start, apart from its term. */
type Knowledge = Pick<AbstractMember, "isLeaderless" | "isNotAhead">;

const nothingKnown: Knowledge = { isLeaderless: false, isNotAhead: false };
/** All members are leaderless, and the one with the most up-to-date log will campaign. */
const allLeaderless: Knowledge = { isLeaderless: true, isNotAhead: true };

/** Lists the ways to give the members their terms. At least one has the top term. */
const listClusters = (running: number, knowledge: Knowledge): AbstractMember[][] =>
  range(1, running + 1).map((atTop) =>
    range(running).map((i) => ({
      term: i < atTop ? "top" : "lower",
      ...knowledge,
    })),
  );

const keepsTerms = ({ raisesTerm }: Election): boolean => !raisesTerm;

/** Returns the members after an election. `isNotAhead` was relative to its campaigner, so it is dropped. */
const forgetElection = ({ campaigner, others }: Election): AbstractMember[] =>
  [campaigner, ...others.map(({ member }) => member)].map(({ term, isLeaderless }) => ({
    term,
    isLeaderless,
    isNotAhead: false,
  }));
