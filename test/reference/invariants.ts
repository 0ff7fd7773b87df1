/**
 * The invariants, as Figure 3 of the Raft paper and the guide state them. Each is violated by one
 * step, or by two facts of one history, however far apart they are.
 */

import type { SafetyInvariantName } from "#checker/core/properties/properties.ts";
import { findDescendants, type Edge, type Graph } from "./graph.ts";
import {
  committedLogOf,
  differ,
  lacks,
  lastIndexOf,
  listVoterSets,
  mismatch,
  termOf,
  wholeLogOf,
} from "./logs.ts";
import type { Cluster, Member, Step } from "./model.ts";

/** Tests whether some history in a graph has a certain feature. */
type Pattern = (graph: Graph<Cluster>) => boolean;

interface Invariant {
  readonly isViolated: Pattern;
  /** What violates a stricter reading. The reference does not say "holds" if that can happen. */
  readonly isDoubtful?: Pattern;
}

/** Lists what a member's state, or else a step, establishes. Facts are plain data. */
interface Facts<Fact> {
  readonly ofMember?: (member: Member) => Fact[];
  /** Replaces `ofMember` in the initial state. */
  readonly ofInitial?: (member: Member) => Fact[];
  readonly ofStep?: (step: Step) => Fact[];
}

const either =
  (...patterns: Pattern[]): Pattern =>
  (graph) =>
    patterns.some((pattern) => pattern(graph));

const someStep =
  (test: (step: Step, from: Cluster) => boolean): Pattern =>
  ({ states, edges }) =>
    edges.some(({ step, from }) => test(step, states[from]!));

/** Matches two members of one state, or one member twice. */
const someTwoMembers =
  (test: (a: Member, b: Member) => boolean): Pattern =>
  ({ states }) =>
    states.some(({ members }) => members.some((a) => members.some((b) => test(a, b))));

/** Matches a history with two facts that conflict. The second comes with the first, or after it. */
function someTwoFacts<First, Second>(
  first: Facts<First>,
  second: Facts<Second>,
  conflict: (first: First, second: Second) => boolean,
): Pattern {
  return (graph) => {
    const seconds = locateFacts(graph, second);
    return locateFacts(graph, first).some(({ fact, places }) => {
      const conflicts = seconds.filter((other) => conflict(fact, other.fact));
      if (conflicts.length === 0) return false;
      const targets = places.map(({ to }) => to);
      const [same, later] = [new Set(places), findDescendants(graph.edges, targets)];
      return conflicts.some((other) =>
        other.places.some((at) => same.has(at) || later.has(at.from)),
      );
    });
  };
}

type Place = Pick<Edge, "from" | "to">;

/** The place of the initial state's facts: before every step. */
const beginning: Place = { from: -1, to: 0 };

/** Lists each distinct fact, with the edges that establish it. */
function locateFacts<Fact>({ states, edges }: Graph<Cluster>, facts: Facts<Fact>) {
  const { ofMember, ofInitial = ofMember, ofStep } = facts;
  const located = new Map<string, { fact: Fact; places: Place[] }>();
  function locate(fact: Fact) {
    const key = JSON.stringify(fact);
    if (!located.has(key)) located.set(key, { fact, places: [] });
    return located.get(key)!;
  }
  for (const fact of states[0]!.members.flatMap((member) => ofInitial?.(member) ?? []))
    locate(fact).places.push(beginning);
  const byStep = new Map<Step, { places: Place[] }[]>();
  for (const edge of edges) {
    const { step } = edge;
    if (!byStep.has(step))
      byStep.set(step, [...(ofMember?.(step.after) ?? []), ...(ofStep?.(step) ?? [])].map(locate));
    for (const { places } of byStep.get(step)!) places.push(edge);
  }
  return [...located.values()];
}

export const leads = ({ up, node }: Member): boolean => up && node.role === "leader";

/** Returns a member with what it has on stable storage, which a stalled disk leaves behind its memory. */
const onDisk = (member: Member): Member => ({
  ...member,
  node: { ...member.node, ...member.node.disk?.synced },
});

const someStepOnDisk = (test: (before: Member["node"], after: Member["node"]) => boolean) =>
  someStep(({ before, after }) => test(onDisk(before).node, onDisk(after).node));

const factsOnDisk = <Fact>({ ofMember }: { ofMember: (member: Member) => Fact[] }) => ({
  ofMember: (member: Member) => ofMember(onDisk(member)),
});

const logs = {
  ofMember: ({ node }: Member) => [{ id: node.id, log: wholeLogOf(node) }],
};
const commits = {
  ofMember: ({ node }: Member) => [{ id: node.id, term: node.term, log: committedLogOf(node) }],
};
const leaders = {
  ofMember: (member: Member) => {
    const { id, term } = member.node;
    return leads(member) ? [{ id, term, log: wholeLogOf(member.node) }] : [];
  },
};
const votes = {
  ofMember: (member: Member) => {
    const { id, term, vote } = onDisk(member).node;
    return vote === 0 ? [] : [{ id, term, vote }];
  },
  ofStep: ({ sent, after }: Step) =>
    sent
      .filter(({ type, reject }) => type === "MsgVoteResp" && !reject)
      .map(({ term, to }) => ({ id: after.node.id, term, vote: to })),
};
/** Leaves out a `vote` that a member only carries into a new term, and that no candidate gets. */
const castVotes = {
  ofInitial: votes.ofMember,
  ofStep(step: Step) {
    const [{ node: before }, { node: after }] = [onDisk(step.before), onDisk(step.after)];
    const isNew =
      after.vote !== before.vote || (after.term > before.term && after.role !== "follower");
    return [...votes.ofStep(step), ...(isNew ? votes.ofMember(step.after) : [])];
  },
};

type Vote = ReturnType<typeof votes.ofMember>[number];

const isSecondVote = (a: Vote, b: Vote): boolean =>
  a.id === b.id && a.term === b.term && a.vote !== b.vote;

/**
 * Matches a leader that appends an entry with the index and term of an earlier one. The model's
 * entries have no payload, so the reference cannot tell the two apart afterwards.
 */
const isEntryCreatedTwice = someTwoFacts(
  { ofStep: ({ before }) => [before.node.log] },
  {
    ofStep: ({ before, after }) => {
      const index = lastIndexOf(after.node.log);
      const isNew = termOf(before.node.log, index) !== after.node.term;
      return leads(after) && isNew ? [{ index, term: after.node.term }] : [];
    },
  },
  (log, { index, term }) => termOf(log, index) === term,
);

const isTermLowered = someStep(({ before, after }) => after.node.term < before.node.term);

/** Unless terms are lowered, what a member knows to be committed was committed in its term, or before. */
const isEntryMissedByLeader = either(
  someTwoFacts(commits, leaders, (a, b) => a.term < b.term && lacks(b.log, a.log)),
  someTwoFacts(leaders, commits, (b, a) => a.term < b.term && lacks(b.log, a.log)),
);

const isCommitLowered = ({ before, after }: Step): boolean =>
  after.node.commit < before.node.commit;

/** Matches a read that is served at an index below one that was committed when it began. */
const isReadStale: Pattern = ({ states, edges }) =>
  edges.some(({ from, to, step: first }) => {
    if (first.action.kind !== "read") return false;
    const { context } = first.action;
    const floor = Math.max(...states[from]!.members.map(({ node }) => node.commit));
    const isStale = ({ action, before, after, readStates }: Step): boolean => {
      const waiting = [...(before.serverReads?.waiting ?? [])];
      if (action.kind === "read" || action.kind === "retryRead") waiting.push(action.context);
      // A server that learns of another leader gives up its read.
      if (waiting[0] !== context || after.node.lead !== before.node.lead) return false;
      return readStates.some((read) => waiting.includes(read.context) && read.index < floor);
    };
    const served = edges.filter(({ step }) => step.readStates.length > 0 && isStale(step));
    if (served.length === 0) return false;
    const later = findDescendants(edges, [to]);
    return isStale(first) || served.some((edge) => later.has(edge.from));
  });

export const invariants: Record<SafetyInvariantName | "LinearizableReads", Invariant> = {
  ElectionSafety: {
    isViolated: someTwoFacts(leaders, leaders, (a, b) => a.term === b.term && a.id !== b.id),
    // A leader must be "a voter in its own view", but one that is being removed may be elected.
    isDoubtful: someStep(({ before, after }, { members }) => {
      if (leads(before) || !leads(after)) return false;
      return !listVoterSets(after.node, members.length).flat().includes(after.node.id);
    }),
  },
  LeaderAppendOnly: {
    isViolated: someTwoFacts(
      leaders,
      leaders,
      (a, b) => a.id === b.id && a.term === b.term && lacks(b.log, a.log),
    ),
    isDoubtful: isEntryCreatedTwice,
  },
  LogMatching: {
    isViolated: someTwoMembers(
      ({ node: a }, { node: b }) => a.id < b.id && mismatch(wholeLogOf(a), wholeLogOf(b)),
    ),
    isDoubtful: either(
      isEntryCreatedTwice,
      someTwoFacts(logs, logs, (a, b) => mismatch(a.log, b.log)),
    ),
  },
  LeaderCompleteness: {
    isViolated: (graph) => !isTermLowered(graph) && isEntryMissedByLeader(graph),
    isDoubtful: either(
      isEntryCreatedTwice,
      isTermLowered,
      someTwoFacts(commits, leaders, (a, b) => a.term === b.term && lacks(b.log, a.log)),
    ),
  },
  StateMachineSafety: {
    isViolated: either(
      someTwoFacts(commits, commits, (a, b) => differ(a.log, b.log)),
      someStep(
        ({ before, after: { node } }) =>
          node.commit > before.node.commit && node.commit > lastIndexOf(node.log),
      ),
    ),
    isDoubtful: isEntryCreatedTwice,
  },
  VoteOncePerTerm: {
    isViolated: either(
      someTwoFacts(castVotes, castVotes, isSecondVote),
      someStepOnDisk((a, b) => a.term === b.term && a.vote !== 0 && b.vote !== a.vote),
    ),
    isDoubtful: either(
      someTwoFacts(votes, votes, isSecondVote),
      // A vote that is sent but not stored is as good as lost.
      someStep((step) =>
        votes
          .ofStep(step)
          .some(({ term }) => term === step.after.node.term && !step.after.node.vote),
      ),
    ),
  },
  TermMonotonic: {
    isViolated: someStepOnDisk((before, after) => after.term < before.term),
  },
  CommitMonotonic: {
    isViolated: someStep((step) => step.action.kind !== "restart" && isCommitLowered(step)),
  },
  CommittedEntriesSurvive: {
    isViolated: someTwoFacts(
      factsOnDisk(commits),
      factsOnDisk(logs),
      (a, b) => a.id === b.id && lacks(b.log, a.log),
    ),
    isDoubtful: isEntryCreatedTwice,
  },
  NoPanic: {
    isViolated: someTwoMembers(({ panic }) => panic !== null),
  },
  LinearizableReads: {
    isViolated: isReadStale,
    isDoubtful: someStep(isCommitLowered),
  },
};
