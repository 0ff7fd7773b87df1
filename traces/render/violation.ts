/**
 * Locates the parties of a violation in a trace, so that a page can mark them. The judge has decided
 * which invariant is violated, in which step and by which members (checker/properties/invariants.ts).
 * This finds the entries, elections and votes in question, of which one may lie in the past.
 */

import { isEqual, partition, takeRightWhile, uniq } from "es-toolkit";

import type { Trace, TraceClaim } from "../format/documents.ts";
import type { TraceMemberState } from "../format/model-schema.ts";
import { computeMembership } from "./step-events.ts";
import type { ExecutionTimeline, TimelineStep } from "./timeline.ts";
import { formatChange, formatVoters } from "./values.ts";

/** A member's state after one of its steps. */
interface Moment {
  readonly member: string;
  /** Undefined before the first step. */
  readonly step: TimelineStep | undefined;
  readonly state: TraceMemberState;
}

interface Election {
  readonly voters: readonly string[];
  /** The voters in the leader's view, unless the membership is fixed. */
  readonly among: string | undefined;
}

/** One side of a violation: what a member does, and the moment since which that has been so. */
export interface Party extends Moment {
  /** A verb phrase, such as "commits entry 2 of term 4". */
  readonly text: string;
  /** The indexes to mark in its log. */
  readonly indexes?: readonly number[];
  /** For a leader, the members that voted for it. */
  readonly election?: Election | undefined;
  /** Tests whether another state of the member shows the same. By default, none does. */
  readonly isShownBy?: (state: TraceMemberState) => boolean;
}

export interface ExplainedViolation {
  readonly property: string;
  /** The index of the violating step, or -1 for the initial state. */
  readonly step: number;
  /** In the order of their steps. There are none if the property is not a built-in invariant. */
  readonly parties: readonly Party[];
}

const stepIndexOf = ({ step }: Moment): number => step?.index ?? -1;

/** Finds the parties of the violation that a counterexample claims. */
export function explainViolation(
  trace: Trace,
  timeline: ExecutionTimeline,
  { property, step: claimed, members }: TraceClaim,
): ExplainedViolation {
  const step = claimed ?? -1;
  const moments = listMoments(trace, timeline.steps.slice(0, step + 1));
  let parties: readonly Party[] = [];
  if (property === "LinearizableReads") parties = findStaleRead(moments);
  else if (Object.hasOwn(rules, property)) {
    const named = moments.filter(({ member }) => members?.includes(member) ?? true);
    parties = findPair(named.toReversed(), rules[property]!, trace);
  }
  const dated = parties.map((party) => backdate(party, moments));
  return { property, step, parties: dated.sort((a, b) => stepIndexOf(a) - stepIndexOf(b)) };
}

/** Lists the states that the members have had, oldest first. */
function listMoments({ initial, members, scenarioSettings }: Trace, steps: TimelineStep[]) {
  const starts = members.flatMap(({ name: member }, i): Moment[] => {
    const state = initial.members[member]!;
    // A member that starts after a restart may have forgotten what it had committed.
    const commits = uniq([scenarioSettings.cluster?.[i]!.commit ?? state.commit, state.commit]);
    return commits.map((commit) => ({ member, step: undefined, state: { ...state, commit } }));
  });
  const later = steps.map((step): Moment => {
    const { member, after } = step;
    return { member, step, state: after.get(member) as TraceMemberState };
  });
  return [...starts, ...later];
}

/** Returns the parties if two moments violate an invariant. They may be one and the same. */
type Rule = (other: Moment, last: Moment, trace: Trace) => readonly Party[] | null;

/** Pairs the last moment with the latest that conflicts with it, if possible another member's. */
function findPair(newestFirst: readonly Moment[], rule: Rule, trace: Trace): readonly Party[] {
  const lastStep = newestFirst[0]?.step;
  // In the initial state, no moment is later than another.
  for (const last of newestFirst.filter(({ step }) => step === lastStep)) {
    for (const other of partition(newestFirst, ({ member }) => member !== last.member).flat()) {
      const parties = rule(other, last, trace);
      if (parties !== null) return parties;
    }
  }
  return [];
}

/** Moves a party back to the step that brought it about. */
function backdate(party: Party, moments: readonly Moment[]): Party {
  const past = moments.filter(
    (moment) => moment.member === party.member && stepIndexOf(moment) <= stepIndexOf(party),
  );
  const [first] = takeRightWhile(past, ({ state }) => party.isShownBy?.(state) ?? false);
  const dated = { ...party, ...first };
  return party.election ? { ...dated, election: countVotes(dated, party.election.voters) } : dated;
}

/** Returns the votes with which a leader wins in a step. Before the first step, they are those that are `known`. */
function countVotes({ member, step, state }: Moment, known: readonly string[]) {
  const elected = step?.events.find((event) => event.kind === "elected");
  if (step !== undefined && elected === undefined) return undefined;
  // A faulty candidate may have replaced its vote for itself, and still count it.
  const own =
    state.vote === member || step?.before.get(member)!.role === "candidate" ? [member] : [];
  const membership = computeMembership(state);
  return {
    voters: elected ? [...own, ...(elected.voters ?? [])] : known,
    among: membership && formatVoters(membership),
  };
}

const leads = ({ up, role }: TraceMemberState): boolean => up && role === "leader";

/** Restricts a rule to two moments of one member. */
const withinMember =
  (rule: Rule): Rule =>
  (other, last, trace) =>
    other.member === last.member ? rule(other, last, trace) : null;

const rules: Readonly<Record<string, Rule>> = {
  ElectionSafety(other, last, trace) {
    // Without a rival, the leader is not a voter in its own view.
    if (other === last)
      return last.step && leads(last.state) ? [toLeader(last, last.state.term, trace)] : null;
    const terms = listLedTerms(other, trace);
    const term = listLedTerms(last, trace).find((led) => terms.includes(led));
    if (term === undefined || other.member === last.member) return null;
    return [toLeader(other, term, trace), toLeader(last, term, trace)];
  },
  LeaderAppendOnly: withinMember((other, last) => {
    const index = findMissingEntry(last.state, other.state, other.state.index);
    if (index === undefined || !leads(other.state) || other.state.term !== last.state.term)
      return null;
    const holder = toHolder(other, [index]);
    return [
      {
        ...holder,
        text: `leads term ${other.state.term} and ${holder.text}`,
        isShownBy: (state) => leads(state) && holder.isShownBy(state),
      },
      toLoser(last, index),
    ];
  }),
  LogMatching: (other, last) => findMismatch(other, last) ?? findReusedIndex(other, last),
  LeaderCompleteness(other, last, trace) {
    for (const [leader, committer] of [
      [last, other],
      [other, last],
    ] as const) {
      const { term } = leader.state;
      const index = findMissingEntry(leader.state, committer.state, committer.state.commit);
      // Within one term, an earlier log of the leader may lack what is committed later.
      const now = (last.step?.after.get(leader.member) ?? leader.state) as TraceMemberState;
      const isCurrent = leads(now) && now.term === term && now.log === leader.state.log;
      const isBound = isCurrent ? term >= committer.state.term : term > committer.state.term;
      if (index === undefined || !leads(leader.state) || !isBound) continue;
      const elected = toLeader(leader, term, trace);
      const text = `${elected.text} without that entry`;
      const isShownBy = (state: TraceMemberState): boolean =>
        elected.isShownBy(state) && findMissingEntry(state, committer.state, index) === index;
      return [toCommitter(committer, index), { ...elected, text, indexes: [index], isShownBy }];
    }
    return null;
  },
  StateMachineSafety(other, last) {
    const index = findConflict(other.state, last.state);
    if (index === undefined || index > Math.min(other.state.commit, last.state.commit)) return null;
    return [toCommitter(other, index), toCommitter(last, index)];
  },
  VoteOncePerTerm: withinMember((other, last) => {
    const toVoter = (moment: Moment, { term, vote }: Vote): Party => ({
      ...moment,
      text: `votes for ${vote} in term ${term}`,
      isShownBy: (state) => state.term === term && state.vote === vote,
    });
    for (const first of other === last ? [] : listVotes(other)) {
      const second = listVotes(last).find(
        ({ term, vote }) => term === first.term && vote !== first.vote,
      );
      if (second) return [toVoter(other, first), toVoter(last, second)];
    }
    const { term, vote } = other.state;
    if (vote === null || last.state.term !== term || last.state.vote !== null) return null;
    return [toVoter(other, { term, vote }), { ...last, text: `has no vote in term ${term}` }];
  }),
  TermMonotonic: withinMember((other, last) => {
    const { term } = other.state;
    if (term <= last.state.term) return null;
    return [
      { ...other, text: `is in term ${term}`, isShownBy: (state) => state.term === term },
      { ...last, text: `falls back to term ${last.state.term}` },
    ];
  }),
  CommitMonotonic: withinMember((other, last) => {
    const [index, { commit }] = [other.state.commit, last.state];
    if (index <= commit) return null;
    const text = `lowers its commit index to ${commit}`;
    return [toCommitter(other, index), { ...last, text, indexes: [index] }];
  }),
  CommittedEntriesSurvive: withinMember((other, last) => {
    const index = findMissingEntry(last.state, other.state, other.state.commit);
    return index === undefined ? null : [toCommitter(other, index), toLoser(last, index)];
  }),
  NoPanic: (_, last) => (last.state.panic === null ? null : [{ ...last, text: "panics" }]),
};

/** Lists the terms that a member leads. Before the first step, its followers also tell. */
function listLedTerms({ member, step, state }: Moment, { initial }: Trace): number[] {
  const followers = Object.values(step ? {} : initial.members).filter(
    ({ lead, term, logTerm }) => lead === member && logTerm === term,
  );
  return [...(leads(state) ? [state] : []), ...followers].map(({ term }) => term);
}

function toLeader(moment: Moment, term: number, { initial }: Trace) {
  const voters = Object.entries(initial.members).flatMap(([name, state]) =>
    state.term === term && state.vote === moment.member ? name : [],
  );
  return {
    ...moment,
    text: `leads term ${term}`,
    election: { voters, among: undefined },
    isShownBy: (state: TraceMemberState) => leads(state) && state.term === term,
  };
}

interface Vote {
  readonly term: number;
  readonly vote: string;
}

/** Lists the votes that a step sends, and the one that its member has recorded. */
function listVotes({ member, step, state }: Moment): Vote[] {
  const sent = (step?.traceStep!.sent ?? []).flatMap(({ type, to, term = 0, reject }) => {
    if (type === "MsgVote") return { term, vote: member };
    return type === "MsgVoteResp" && !reject ? { term, vote: to } : [];
  });
  return state.vote === null ? sent : [...sent, { term: state.term, vote: state.vote }];
}

function findMismatch(other: Moment, last: Moment): Party[] | null {
  const [a, b] = [other.state, last.state];
  const index = findConflict(a, b);
  if (index === undefined) return null;
  const same = listRunEnds(a, b).find(
    (i) => i >= index && i <= a.index && findEntry(a, i)?.term === findEntry(b, i)?.term,
  );
  if (same === undefined) return null;
  return [other, last].map((moment) => toHolder(moment, uniq([index, same])));
}

/** Finds a write that gets the index and term of another. The model gives writes no contents. */
function findReusedIndex(other: Moment, last: Moment): Party[] | null {
  const before = last.step?.before.get(last.member) as TraceMemberState | undefined;
  const { term } = last.state;
  if (before === undefined || other === last || ![before, last.state].some(leads)) return null;
  // The first entry of a term is empty, so it is the same whoever appends it.
  const index = before.index + (leads(before) || before.logTerm === term ? 1 : 2);
  if ([other, last].some(({ state }) => findEntry(state, index)?.term !== term)) return null;
  const text = `appends another write as ${nameEntry(last.state, index)}`;
  return [toHolder(other, [index]), { ...toHolder(last, [index]), text }];
}

/** Finds the commit that a read misses, and the read. The environment records the indexes. */
function findStaleRead(moments: readonly Moment[]): Party[] {
  const last = moments.at(-1)!;
  const stale = last.step?.traceStep!.changes.environment.clients?.[1]?.stale;
  if (!stale) return [];
  const { member, index, floor } = stale;
  const committer = moments.find(({ state }) => state.commit >= floor);
  const invoked = moments.findLast(
    ({ step }) => step?.member === member && step.traceStep!.action.kind === "read",
  );
  const text = `answers it from index ${index}, without entry ${floor}`;
  return [
    ...(committer ? [toCommitter(committer, floor)] : []),
    ...(invoked ? [{ ...invoked, text: "gets a client's read" }] : []),
    { ...last, text, indexes: index === 0 ? [] : [index] },
  ];
}

function toHolder(moment: Moment, indexes: readonly number[]) {
  return {
    ...moment,
    text: `has ${indexes.map((index) => nameEntry(moment.state, index)).join(" and ")}`,
    indexes,
    isShownBy: (state: TraceMemberState): boolean =>
      indexes.every((index) => isEqual(findEntry(state, index), findEntry(moment.state, index))),
  };
}

function toCommitter(moment: Moment, index: number): Party {
  const holder = toHolder(moment, [index]);
  return {
    ...holder,
    text: `commits ${nameEntry(moment.state, index)}`,
    isShownBy: (state) => state.commit >= index && holder.isShownBy(state),
  };
}

const toLoser = (moment: Moment, index: number): Party => ({
  ...toHolder(moment, [index]),
  text:
    index > moment.state.index
      ? `discards entry ${index}`
      : `replaces it with ${nameEntry(moment.state, index)}`,
});

/** Returns the entry at an index, or undefined if it is beyond the log or within its snapshot. */
function findEntry({ log: { base, runs } }: TraceMemberState, index: number) {
  if (index === base.last) return { term: base.term, change: undefined };
  const run = index < base.last ? undefined : runs.find(({ last }) => index <= last);
  return run && { term: run.term, change: run.last === index ? run.change : undefined };
}

function nameEntry(state: TraceMemberState, index: number): string {
  const entry = findEntry(state, index);
  const change = entry?.change ? ` (${formatChange(entry.change)})` : "";
  return `entry ${index}${entry ? ` of term ${entry.term}` : ""}${change}`;
}

/** Lists the last index of each run of entries in some logs, in ascending order. */
const listRunEnds = (...states: TraceMemberState[]): number[] =>
  uniq(states.flatMap(({ log }) => [log.base, ...log.runs].map(({ last }) => last))).sort(
    (a, b) => a - b,
  );

/** Returns the first index at which two logs have different entries, which begins or ends a run. */
const findConflict = (a: TraceMemberState, b: TraceMemberState): number | undefined =>
  listRunEnds(a, b)
    .flatMap((end) => [end, end + 1])
    .find((index) => {
      const [inA, inB] = [findEntry(a, index), findEntry(b, index)];
      if (inA === undefined || inB === undefined) return false;
      // A snapshot keeps only the term of its last entry.
      const hasContents = index > Math.max(a.log.base.last, b.log.base.last);
      return hasContents ? !isEqual(inA, inB) : inA.term !== inB.term;
    });

/** Returns the first index up to `to` at which `source` has an entry that `state` lacks. */
function findMissingEntry(state: TraceMemberState, source: TraceMemberState, to: number) {
  const index = findConflict(state, source) ?? state.index + 1;
  return index <= Math.min(to, source.index) ? index : undefined;
}
