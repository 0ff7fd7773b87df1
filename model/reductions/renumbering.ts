/** The numbering of terms and log positions that makes a state canonical (argued in canonical.ts). */

import { noTerm } from "../raft/ids.ts";
import type { Member } from "../cluster/member.ts";
import type { Message } from "../raft/message.ts";
import type { NodeState, LogEntryRun } from "../raft/node.ts";
import { memoizeByObject, memoizeByString } from "../memoize.ts";
import { termAt } from "../raft/log.ts";

/** The positions `first` to `last`, which hold entries of one term. */
export interface TermIndexRange {
  readonly term: number;
  readonly first: number;
  readonly last: number;
}

/** The terms and indexes of one member and its inbox that determine the numbering. */
export interface NumberingSignature {
  /** All live terms if their distances are abstracted, and otherwise only the lowest. */
  readonly liveTerms: readonly number[];
  readonly extents: readonly TermIndexRange[];
  /** Where one run of entries ends and the next begins. */
  readonly boundaries: readonly {
    readonly at: number;
    readonly before: number;
    readonly after: number;
  }[];
  readonly positions: readonly number[];
  /**
   * The remaining fields are empty unless unread numbers are abstracted; see `AbstractedLogDetail`.
   */
  readonly commits: readonly number[];
  /** The index before each append that is in flight or comes next. */
  readonly appends: readonly number[];
  /** The terms of members that may append: they lead, or may win an election at this term. */
  readonly appending: readonly number[];
}

/** The signature of a member that does not affect the numbering. */
export const emptyNumberingSignature = JSON.stringify([[], [], [], [], [], [], []]);

export interface TermIndexRenumbering {
  readonly key: string;
  readonly termOf: (term: number) => number;
  readonly entryTermOf: (term: number) => number;
  readonly commitOf: (index: number) => number;
  readonly indexOf: (index: number) => number;
  /** The number of the first position in the state that is no lower than this one. */
  readonly ceilingOf: (index: number) => number;
  /** Whether a step created an index inside a far gap, whose true length is unknown. */
  readonly isWithinFarGap: boolean;
  /** Whether exactly one gap shrank by exactly one, so that it may now be near. */
  readonly mayBeNear: boolean;
}

/** A gap of this many positions or more is far: its length is forgotten. */
const nearGap = 2;
/** The length of every far gap: more than a near one can grow to. */
const farGap = 2 ** 20;
/** No step shortens a far gap by more than this. */
const maxShrink = 2 ** 10;
/** The corresponding threshold for gaps between terms. */
const nearTerms = 3;

/** Serializes a signature. Members that affect the numbering alike get equal strings. */
export function serializeNumberingSignature(
  signature: NumberingSignature,
  termsMayDiverge = false,
): string {
  const { liveTerms, extents, boundaries, positions, commits, appends, appending } = signature;
  const live = termsMayDiverge ? sortedDistinct(liveTerms) : [Math.min(...liveTerms)];
  const byTerm = [...new Set(extents.map(({ term }) => term))].sort(ascending).map((term) => {
    const own = extents.filter((extent) => extent.term === term);
    const first = Math.min(...own.map((extent) => extent.first));
    return [term, first, Math.max(...own.map((extent) => extent.last))];
  });
  const ends = boundaries.map(({ at, before, after }) => JSON.stringify([at, before, after]));
  const distinctEnds = [...new Set(ends)].sort().map((end) => JSON.parse(end) as number[]);
  const read = [live, byTerm, distinctEnds, sortedDistinct(positions)];
  return JSON.stringify([...read, sortedDistinct(commits), leastOf(appends), leastOf(appending)]);
}

const leastOf = (numbers: readonly number[]): readonly number[] =>
  numbers.length === 0 ? [] : [Math.min(...numbers)];

function signatureFrom(text: string): NumberingSignature {
  const [liveTerms, extents, boundaries, positions, commits, appends, appending] = JSON.parse(
    text,
  ) as [
    number[],
    [number, number, number][],
    [number, number, number][],
    number[],
    number[],
    number[],
    number[],
  ];
  return {
    liveTerms,
    extents: extents.map(([term, first, last]) => ({ term, first, last })),
    boundaries: boundaries.map(([at, before, after]) => ({ at, before, after })),
    positions,
    commits,
    appends,
    appending,
  };
}

/**
 * Computes the numbering of a state, or returns null if it is already canonical.
 *
 * @param forgets - Also abstracts unread numbers; see `AbstractedLogDetail`.
 * @param isNear - Treats a far gap that has shrunk as near; see `mayBeNear`.
 * @param hasClients - Forces a numbering, because the environment holds indexes too.
 */
export function computeTermIndexRenumbering(
  signatures: readonly string[],
  forgets = false,
  termsMayDiverge = false,
  isNear = false,
  hasClients = false,
): TermIndexRenumbering | null {
  const read = signatures.map(signatureFrom);
  const liveTerms = read.flatMap((signature) => signature.liveTerms);
  const deadBelow = Math.min(
    ...(forgets ? read.flatMap((signature) => signature.appending) : liveTerms),
  );
  const extents = read.flatMap((signature) => signature.extents);
  const terms = termNumbers(liveTerms, extents, deadBelow);
  const live = termsMayDiverge && !liveTerms.includes(0) ? liveNumbers(liveTerms, extents) : null;
  const termOf = (term: number): number =>
    term === 0 ? 0 : (live?.numbers.get(term) ?? term) + terms.shift;
  const entryTermOf = (term: number): number => terms.dead.get(term) ?? termOf(term);
  const ends = read
    .flatMap((signature) => signature.boundaries)
    .filter(({ before, after }) => entryTermOf(before) !== entryTermOf(after))
    .flatMap(({ at }) => [at, at + 1]);
  const commits = read.flatMap((signature) => signature.commits);
  const leastAppend = Math.min(...read.flatMap((signature) => signature.appends));
  const areCommitsUnread = commits.length > 0 && Math.max(...commits) <= leastAppend;
  const readCommits = areCommitsUnread ? [] : commits.flatMap((at) => [at, at + 1]);
  const positions = read.flatMap((signature) => signature.positions);
  const indexes = indexNumbers([...ends, ...readCommits, ...positions], isNear);
  const isForgotten = areCommitsUnread && commits.some((at) => at !== 0);
  const areTermsSame = terms.shift === 0 && (live === null || changeNothing(live.numbers));
  const isSame =
    areTermsSame && changeNothing(terms.dead) && changeNothing(indexes.numbers) && !isForgotten;
  if (isSame && !hasClients) return null;
  const indexOf = (index: number): number => {
    const number = indexes.numbers.get(index);
    if (number === undefined) throw new Error(`index ${index} has no number`);
    return number;
  };
  return {
    key: JSON.stringify([
      terms.shift,
      [...terms.dead],
      [...indexes.numbers],
      areCommitsUnread,
      ...(live === null ? [] : [[...live.numbers]]),
    ]),
    termOf,
    entryTermOf,
    commitOf: (index) => (areCommitsUnread ? 0 : indexOf(index)),
    indexOf,
    ceilingOf: (index) =>
      indexOf(Math.min(...[...indexes.numbers.keys()].filter((at) => at >= index))),
    isWithinFarGap: indexes.shrunk.length > 0 || (live !== null && live.shrunk.length > 0),
    mayBeNear: indexes.shrunk.length === 1 && indexes.shrunk[0] === 1 && live === null,
  };
}

/** Renumbers the live terms, giving all far gaps the same length. */
function liveNumbers(liveTerms: readonly number[], extents: readonly TermIndexRange[]): Gapped {
  const least = Math.min(...liveTerms);
  const terms = [...liveTerms, ...extents.map(({ term }) => term)].filter((term) => term > least);
  return compressGaps(least, terms, nearTerms);
}

const changeNothing = (numbers: ReadonlyMap<number, number>): boolean =>
  [...numbers].every(([from, to]) => from === to);

/** Returns numbers for dead terms, from 1; live terms follow, shifted. */
function termNumbers(
  liveTerms: readonly number[],
  extents: readonly TermIndexRange[],
  deadBelow: number,
): { readonly shift: number; readonly dead: ReadonlyMap<number, number> } {
  const least = Math.min(...liveTerms);
  if (least === 0) return { shift: 0, dead: new Map() };
  const deadExtents = extents.filter(({ term }) => term < deadBelow);
  const dead = new Map<number, number>();
  let group = 0;
  let groupLast = Infinity;
  for (const term of sortedDistinct(deadExtents.map((extent) => extent.term))) {
    const own = deadExtents.filter((extent) => extent.term === term);
    const first = Math.min(...own.map((extent) => extent.first));
    const last = Math.max(...own.map((extent) => extent.last));
    if (first <= groupLast) group += 1;
    groupLast = last;
    dead.set(term, group);
  }
  return { shift: group + 1 - least, dead };
}

interface Gapped {
  readonly numbers: ReadonlyMap<number, number>;
  /** The amount by which each shortened far gap has shrunk. */
  readonly shrunk: readonly number[];
}

/** Returns new numbers for 0, 1 and each position, with each far gap of the same length. */
const indexNumbers = (positions: readonly number[], isNear: boolean): Gapped =>
  compressGaps(0, [1, ...positions.filter((at) => at > 0)], nearGap, isNear);

/** Renumbers the values above `first`. With `isNear`, far gaps that have shrunk become near. */
function compressGaps(
  first: number,
  greater: readonly number[],
  near: number,
  isNear = false,
): Gapped {
  const numbers = new Map<number, number>([[first, first]]);
  const shrunk: number[] = [];
  let before = first;
  let number = first;
  for (const at of sortedDistinct(greater)) {
    const gap = at - before;
    const isShrunk = gap < farGap && gap >= farGap - maxShrink;
    if (isShrunk) shrunk.push(farGap - gap);
    number += gap < near ? gap : isShrunk && isNear ? near - 1 : farGap;
    numbers.set(at, number);
    before = at;
  }
  return { numbers, shrunk };
}

const ascending = (a: number, b: number): number => a - b;
const sortedDistinct = (values: readonly number[]): readonly number[] =>
  [...new Set(values)].sort(ascending);

/**
 * Creates a memoized function from a member to its serialized signature.
 *
 * @param growsLogs - Whether elections or proposals can still add entries.
 * @param termsMayDiverge - Whether terms can diverge without bound.
 */
export function createNumberingSignatureFunction(
  forgets: AbstractedLogDetail = "nothing",
  growsLogs = true,
  termsMayDiverge = false,
): (member: Member) => string {
  const forgetsCommits = forgets === "termsAndCommits";
  const added: NumberingSignature[] = [];
  const numberOfText = memoizeByString(
    (text) => added.push(JSON.parse(text) as NumberingSignature) - 1,
  );
  const numberOf = (signature: NumberingSignature): number =>
    numberOfText(JSON.stringify(signature));
  const ofNode = memoizeByObject((node: NodeState) =>
    numberOf(signatureOfNode(node, forgetsCommits, growsLogs)),
  );
  const ofMessage = memoizeByObject((message: Message) =>
    numberOf(signatureOfMessage(message, forgetsCommits)),
  );
  const textOf = memoizeByString((all) => {
    const signatures = all.split(",").flatMap((number) => added[Number(number)] ?? []);
    return serializeNumberingSignature(
      {
        liveTerms: signatures.flatMap(({ liveTerms }) => liveTerms),
        extents: signatures.flatMap(({ extents }) => extents),
        boundaries: signatures.flatMap(({ boundaries }) => boundaries),
        positions: signatures.flatMap(({ positions }) => positions),
        commits: signatures.flatMap(({ commits }) => commits),
        appends: signatures.flatMap(({ appends }) => appends),
        appending: forgets === "nothing" ? [] : signatures.flatMap(({ appending }) => appending),
      },
      termsMayDiverge,
    );
  });
  return ({ node, inbox }) =>
    textOf(
      sortedDistinct([ofNode(node), ...inbox.map(({ message }) => ofMessage(message))]).join(),
    );
}

function signatureOfNode(
  node: NodeState,
  forgetsCommits: boolean,
  growsLogs: boolean,
): NumberingSignature {
  const isForgotten = forgetsCommits && !committedEntryInCurrentTerm(node);
  const sendsNext = node.progress.filter(({ id }) => id !== node.id).map(({ next }) => next - 1);
  return {
    liveTerms: [node.term],
    extents: ofKnownTerms(runsExtents(node.log.base, node.log.runs)),
    boundaries: boundariesOf(node.log.runs),
    positions: [...nodePositions(node, growsLogs), ...(isForgotten ? [] : withNext(node.commit))],
    commits: isForgotten ? [node.commit] : [],
    appends: forgetsCommits ? sendsNext : [],
    appending: node.role === "leader" || node.role === "candidate" ? [node.term] : [],
  };
}

function signatureOfMessage(message: Message, forgetsCommits: boolean): NumberingSignature {
  const { term: sentAt, logTerm, index: at, entries } = message;
  const end = { term: logTerm, first: at, last: at };
  return {
    liveTerms: sentAt === noTerm ? [] : [sentAt],
    extents: ofKnownTerms([...runsExtents({ term: noTerm, last: at }, entries), end]),
    boundaries: boundariesOf(entries),
    positions: [...messagePositions(message), ...(forgetsCommits ? [] : withNext(message.commit))],
    commits: forgetsCommits ? [message.commit] : [],
    appends: forgetsCommits && message.type === "MsgApp" ? [at] : [],
    appending: [],
  };
}

const ofKnownTerms = (extents: readonly TermIndexRange[]): readonly TermIndexRange[] =>
  extents.filter((extent) => extent.term !== noTerm);

/** Returns the extent of each run; of the base only its last index is known. */
function runsExtents(base: LogEntryRun, runs: readonly LogEntryRun[]): readonly TermIndexRange[] {
  const starts = [base, ...runs].map(({ last }) => last + 1);
  return [
    { term: base.term, first: base.last, last: base.last },
    ...runs.map((run, i) => ({ term: run.term, first: starts[i] ?? run.last, last: run.last })),
  ];
}

const boundariesOf = (runs: readonly LogEntryRun[]): NumberingSignature["boundaries"] =>
  runs.slice(1).map((next, i) => {
    const before = runs[i] ?? next;
    return { at: before.last, before: before.term, after: next.term };
  });

/** Returns the indexes in a member's state, and those that a step may make of them. */
function nodePositions(node: NodeState, growsLogs: boolean): readonly number[] {
  const { log, progress, applied, pendingConfIndex, reads } = node;
  const last = log.runs[log.runs.length - 1]?.last ?? log.base.last;
  return [
    ...withNext(log.base.last),
    // Its next entry, and the index from which a leader sends after that.
    ...withNext(last),
    ...(growsLogs ? [last + 2] : []),
    // An append begins one before `next`, which is always set, never counted up.
    ...progress.flatMap(
      ({ match, next, inflights, sentCommit = match, pendingSnapshot = match }) => [
        ...withNext(match),
        next - 1,
        next,
        ...inflights,
        sentCommit,
        ...withNext(pendingSnapshot),
      ],
    ),
    pendingConfIndex,
    ...(applied === undefined ? [] : [...withNext(applied), ...listChangeIndexes(log.runs)]),
    ...(reads === undefined ? [] : reads.pending.map(({ index }) => index)),
  ];
}

/** Returns the indexes of configuration changes, at which an append may end. */
const listChangeIndexes = (runs: readonly LogEntryRun[]): readonly number[] =>
  runs.flatMap(({ change, last }) => (change === undefined ? [] : withNext(last)));

/** A response's index or hint becomes a match, or a `next`, which is one more. */
const messagePositions = (message: Message): readonly number[] => [
  ...withNext(message.index),
  ...withNext(message.rejectHint),
  ...withNext(message.entries[message.entries.length - 1]?.last ?? message.index),
  ...listChangeIndexes(message.entries),
];

const withNext = (at: number): readonly number[] => [at, at + 1];

/*
 * Numbers that nobody reads any more. Some searches forget them (`reductions.abstraction`), on top of the canonical
 * form (canonical.ts): the first kind for progress and for safety, whose properties compare terms of
 * entries only with each other; the second kind for progress.
 *
 *  1. Terms of entries are compared with each other, and with a member's own term only if it leads or may
 *     still be elected at it. So an entry's term is dead below the lowest of those terms, not only below
 *     every live term. No later campaign has the term of an entry: a quorum elected the leader that made
 *     the latest entry, and grants nothing at its term or below.
 *  2. A commit index is read when an append arrives that begins below it. If no append that is in flight or
 *     comes next begins below any commit index, none is read. A leader also compares its own with what a
 *     quorum holds, but commits only entries of its own term: the first of those is above all commit
 *     indexes, and from then on this leader's index is kept (`committedEntryInCurrentTerm`). What may differ is the index
 *     of a repeated acceptance, which has no effect after the first. So this needs ordered channels, no
 *     loss, and a leader that ignores its followers' commit indexes, which that of 3.6 does not
 *     (`progressForm` in canonical.ts).
 */

export type AbstractedLogDetail = "nothing" | "terms" | "termsAndCommits";

/** Tests whether the member is a leader that has committed an entry of its own term. */
export const committedEntryInCurrentTerm = ({ role, log, commit, term }: NodeState): boolean =>
  role === "leader" && termAt(log, commit) === term;
