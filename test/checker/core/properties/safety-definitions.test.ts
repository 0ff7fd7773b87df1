/**
 * Tests that the proof of safety and the random searches can see every violation of a safety invariant. Neither
 * shows it a whole cluster (see `SafetyDefinition` in invariants.ts). So this draws small clusters, lets the
 * invariant judge each as a whole, and requires a violation to survive what those methods hide.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { History } from "#checker/core/properties/history.ts";
import {
  electionSafetyInvariant,
  safetyProperties,
  type ClusterInvariant,
} from "#checker/core/properties/invariants.ts";
import { hideUnreadFields } from "#checker/model-check/methods/proofs/any-network/invariant-checks.ts";
import {
  isViolatedByStep,
  unreadSharedState,
} from "#checker/model-check/methods/sampling/observed-steps.ts";
import type { ObservableMemberState as Member } from "#model/cluster/member.ts";
import { asLogIndex, asNodeId, asTerm, noIndex, noTerm } from "#model/raft/ids.ts";
import { appendSingleEntry } from "#model/raft/log.ts";
import type { RaftLog } from "#model/raft/node.ts";
import { getTestSeed, testSeed } from "#test/support/seeded.ts";

const emptyLog: RaftLog = { base: { term: noTerm, last: noIndex }, runs: [] };

const upTo = (max: number, min = 0) => fc.integer({ min, max });
const rarely = upTo(9).map((number) => number === 0);

const arbitraryMember = (id: number): fc.Arbitrary<Member> =>
  fc
    .record({
      term: upTo(3, 1),
      vote: upTo(3),
      role: fc.constantFrom("leader", "follower", "candidate", "preCandidate"),
      entryTerms: fc.array(upTo(3, 1), { maxLength: 3 }),
      commit: upTo(3),
      isDown: rarely,
      panics: rarely,
    })
    .map(({ term, vote, role, entryTerms, commit, isDown, panics }) => ({
      id: asNodeId(id),
      up: !isDown,
      role: isDown ? "follower" : role,
      term: asTerm(term),
      vote: asNodeId(vote),
      log: entryTerms
        .map((each) => asTerm(Math.min(each, term)))
        .sort()
        .reduce((log, each) => appendSingleEntry(log, each), emptyLog),
      commit: asLogIndex(Math.min(commit, entryTerms.length)),
      panic: panics ? "on purpose" : null,
    }));

const clusters = await fc.sample(
  fc.noBias(fc.tuple(arbitraryMember(1), arbitraryMember(2), arbitraryMember(3))),
  {
    seed: testSeed,
    numRuns: 1000,
  },
);

const isViolatedIn = ({ checkState }: ClusterInvariant, localStates: readonly Member[]): boolean =>
  Boolean(checkState?.({ localStates, shared: unreadSharedState }));

/** Both methods show each member by itself after its steps. That is how they see a panic. */
const isSeenAlone = (invariant: ClusterInvariant, member: Member): boolean =>
  isViolatedByStep(
    { ...invariant, checkTransition: null },
    { before: member, after: { ...member, up: true }, sent: [] },
  );

/** Returns two members as the proof shows them, in the term of the one that is ahead. */
function viewAsProof(first: Member, second: Member): Member[] {
  const currentTerm = Math.max(first.term, second.term);
  return [first, second].map((member, i) => ({
    ...hideUnreadFields(member),
    id: asNodeId(i + 1),
    up: true,
    panic: null,
    ...(member.term < currentTerm && { role: "follower" }),
  }));
}

/** The proof takes each pair in one order only, so either order must show the violation. */
function isSeenByProof(invariant: ClusterInvariant, members: readonly Member[]): boolean {
  const isSeenInPair = (a: Member, b: Member): boolean =>
    isViolatedIn(invariant, viewAsProof(a, b)) && isViolatedIn(invariant, viewAsProof(b, a));
  return members.some(
    (a) => isSeenAlone(invariant, a) || members.some((b) => a !== b && isSeenInPair(a, b)),
  );
}

const isSeenByRandomSearch = (invariant: ClusterInvariant, members: readonly Member[]): boolean =>
  members.some((member) => isSeenAlone(invariant, member)) ||
  History.begin([invariant], members).violations.size > 0;

/** Makes all terms huge and far apart, but keeps their order. */
function spreadTerms(member: Member): Member {
  const spread = (term: number) => asTerm(term * 1e9);
  const runs = member.log.runs.map((run) => ({ ...run, term: spread(run.term) }));
  return { ...member, term: spread(member.term), log: { ...member.log, runs } };
}

/** Gives each member the ID of the next one, and keeps for whom it has voted. */
function rotateIds(member: Member): Member {
  const rotate = (id: number) => asNodeId(id === 0 ? 0 : (id % 3) + 1);
  return { ...member, id: rotate(member.id), vote: rotate(member.vote) };
}

/** Judges a cluster, and a step that takes its first member to the state of its second. */
function judgeStateAndStep(invariant: ClusterInvariant, members: readonly Member[]): string {
  const [before, other] = members as [Member, Member];
  const step = invariant.checkTransition?.(before, { ...other, id: before.id });
  return [isViolatedIn(invariant, members), Boolean(step)].join();
}

const isViolatedByCrash = ({ checkTransition }: ClusterInvariant, member: Member): boolean =>
  member.up && Boolean(checkTransition?.(member, { ...member, up: false, role: "follower" }));

const hiddenFromProof = "the proof hides a violation: see rule 1 in CONTRIBUTING.md";
const hiddenFromRandomSearch =
  "the random searches miss a violation: see rule 2 in CONTRIBUTING.md";

function listBrokenRules(invariant: ClusterInvariant): string[] {
  const violating = clusters.filter((members) => isViolatedIn(invariant, members));
  // The proof keeps only the order of terms, and lets only the member with the first ID lead.
  const readsTermOrId = [spreadTerms, rotateIds].some((rename) =>
    clusters.some(
      (members) =>
        judgeStateAndStep(invariant, members) !== judgeStateAndStep(invariant, members.map(rename)),
    ),
  );
  const readsCrash = clusters.some(([member]) => isViolatedByCrash(invariant, member));

  const broken: string[] = [];
  if (readsTermOrId || readsCrash || !violating.every((each) => isSeenByProof(invariant, each)))
    broken.push(hiddenFromProof);
  if (!violating.every((each) => isSeenByRandomSearch(invariant, each)))
    broken.push(hiddenFromRandomSearch);
  return broken;
}

test.for(safetyProperties)("no method hides a violation of $name", (invariant, context) => {
  getTestSeed(context);
  expect(listBrokenRules(invariant)).toStrictEqual([]);

  // An invariant that none of the clusters violates would obey any rule. Widen `arbitraryMember` for it.
  const violating = clusters.filter((members) => isViolatedIn(invariant, members));
  if (invariant.checkState !== null) expect(violating.length).toBeGreaterThan(10);
});

const defineWithoutChecks = (): ClusterInvariant => ({
  kind: "safety",
  name: "New",
  description: "",
  source: "",
  checkState: null,
  checkTransition: null,
  relevant: () => true,
});

const forbidState = (isBad: (members: readonly Member[]) => boolean): ClusterInvariant => ({
  ...defineWithoutChecks(),
  checkState: ({ localStates }) => (isBad(localStates) ? "violated" : null),
});

const forbidPair = (isBad: (a: Member, b: Member) => boolean): ClusterInvariant =>
  forbidState((members) => members.some((a) => members.some((b) => a !== b && isBad(a, b))));

const forbidStep = (isBad: (before: Member, after: Member) => boolean): ClusterInvariant => ({
  ...defineWithoutChecks(),
  checkTransition: (before, after) => (isBad(before, after) ? "violated" : null),
});

const both = [hiddenFromProof, hiddenFromRandomSearch];

test.for([
  [
    "two candidates in one term",
    forbidPair((a, b) => a.role === "candidate" && b.role === "candidate" && a.term === b.term),
    both,
  ],
  ["different votes", forbidPair((a, b) => a.term === b.term && a.vote !== b.vote), both],
  ["a leader of an old term", forbidPair((a, b) => a.role === "leader" && a.term < b.term), both],
  [
    "three members in one term",
    forbidState((all) => all.filter(({ term }) => term === all[0]!.term).length === 3),
    both,
  ],
  ["a member that is down", forbidState((all) => all.some(({ up }) => !up)), both],
  ["a high term", forbidState((all) => all.some(({ term }) => term > 1000)), [hiddenFromProof]],
  ["a jump of terms", forbidStep((old, { term }) => term > old.term + 5), [hiddenFromProof]],
  [
    "a commit at one particular member",
    forbidState((all) => all.some(({ id, commit }) => id === 3 && commit > 0)),
    [hiddenFromProof],
  ],
  ["a vote for one particular member", forbidStep((_, { vote }) => vote === 3), [hiddenFromProof]],
  ["a crash", forbidStep((_, { up }) => !up), [hiddenFromProof]],
  [
    "two leaders, without a history",
    { ...defineWithoutChecks(), checkState: electionSafetyInvariant.checkState },
    [hiddenFromRandomSearch],
  ],
  [
    "different commit indexes, with the history of another invariant",
    { ...forbidPair((a, b) => a.commit > b.commit), history: electionSafetyInvariant.history! },
    [hiddenFromRandomSearch],
  ],
] as const)("an invariant that forbids %s is refused", ([, invariant, rules], context) => {
  getTestSeed(context);
  expect(listBrokenRules(invariant)).toStrictEqual(rules);
});
