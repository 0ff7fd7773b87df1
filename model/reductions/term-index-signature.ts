/**
 * Collects the terms and log indexes of a member, from which renumbering.ts computes a state's numbering.
 * That collection is the member's _signature_. For example, a follower in term 7 has entries of term 5 up
 * to index 10, and of term 7 up to index 12, all committed. Its signature is:
 *
 *     liveTerms   7
 *     extents     term 5 at 1 to 10, term 7 at 11 to 12
 *     boundaries  after index 10, from term 5 to term 7
 *     positions   0, 1, 12, 13, 14
 *
 * A signature is passed on as a string, because many members have the same one, and a search caches a
 * numbering under the strings from which it was computed.
 */

import { mapValues, memoize } from "es-toolkit";

import { listOwnNumbers } from "#model/cluster/keys/numbered-fields.ts";
import type { Member } from "#model/cluster/member.ts";
import { memoizeByInterned } from "#model/memoize.ts";
import { noTerm } from "#model/raft/ids.ts";
import { lastIndex, logTermAt } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { LogEntryRun, NodeState, PeerProgress } from "#model/raft/node.ts";

/** The indexes from `first` to `last`, among which the entries of a term lie. */
export interface TermExtent {
  readonly term: number;
  readonly first: number;
  readonly last: number;
}

/** The place at which a run of entries of the term `before` ends, and one of `after` follows. */
interface RunBoundary {
  readonly index: number;
  readonly before: number;
  readonly after: number;
}

/** The terms and indexes of one member and its inbox that determine the numbering. */
export interface TermIndexSignature {
  /** The terms of the member and its messages. A string has only the lowest, unless terms may diverge. */
  readonly liveTerms: readonly number[];
  readonly extents: readonly TermExtent[];
  readonly boundaries: readonly RunBoundary[];
  /** The indexes that must get a number: those in the state, and those that one step can derive. */
  readonly positions: readonly number[];

  // The remaining fields are empty unless the search discards an `AbstractedLogDetail`.

  /** The commit indexes that may turn out to be unread. Any others are among `positions`. */
  readonly commits: readonly number[];
  /** For each append that is in flight or will be sent next, the index that precedes its entries. */
  readonly appends: readonly number[];
  /** The terms of leaders and candidates, in which new entries can still be appended. */
  readonly appending: readonly number[];
}

/**
 * The details that a search discards in addition to term normalization (`reductions.abstraction`),
 * because no later step reads them. Both safety searches and progress (liveness and worst-case)
 * searches discard the terms of entries, since their properties compare these terms only with each
 * other. Only progress searches also discard commit indexes. The two soundness arguments follow.
 *
 *  1. The term of an entry is compared with the terms of other entries. It is compared with a
 *     member's own term only if that member is a leader or candidate. The entry's term can
 *     therefore be treated as dead if it is below the terms of all leaders and candidates, even if
 *     it is not below every live term. No later campaign can win in the term of an existing entry.
 *     The leader that created the latest entry was elected by a quorum, and the members of that
 *     quorum grant no further vote at or below that leader's term.
 *  2. A follower reads its commit index when it receives an append that starts below that index. If
 *     every append that is in flight or is sent next starts at or above all commit indexes, this
 *     never happens. A leader also compares its commit index with the quorum's match index, but
 *     commits only entries of its own term. The first such entry is above all commit indexes. Once a
 *     leader has committed that entry, no commit index is discarded, so that liveness properties
 *     can observe how it spreads (`committedEntryInCurrentTerm`). The only remaining difference is
 *     the index in a repeated MsgAppResp, and only the first of those responses has an effect. This
 *     argument requires FIFO channels, no message loss, and a leader that ignores its followers'
 *     commit indexes. The last condition excludes etcd 3.6 (see compose.ts).
 */
export type AbstractedLogDetail = "nothing" | "terms" | "termsAndCommits";

/**
 * Creates a memoized function from a member to its serialized signature.
 *
 * @param termsMayDiverge - Whether the members' terms can drift apart without bound.
 * @param copiesTerms - Whether a module may copy old terms (see renumbering.ts).
 */
export function createTermIndexSignatureFunction(
  abstracted: AbstractedLogDetail = "nothing",
  termsMayDiverge = false,
  copiesTerms = false,
): (member: Member) => string {
  const abstractsCommits = abstracted === "termsAndCommits";

  // A search sees each node and message in many members, so their signatures are computed only once.
  // Equal signatures get the same ID, and a member's string is cached under the IDs of its parts.
  const partsById: TermIndexSignature[] = [];
  const idOf = memoize((part: TermIndexSignature) => partsById.push(part) - 1, {
    getCacheKey: (part) => JSON.stringify(part),
  });
  const idOfNode = memoizeByInterned((node: NodeState) =>
    idOf(computeNodeSignature(node, abstractsCommits)),
  );
  const idOfMessage = memoizeByInterned((message: Message) =>
    idOf(computeMessageSignature(message, abstractsCommits, copiesTerms)),
  );
  const serializeParts = memoize((ids: string) => {
    const signature = uniteSignatures(ids.split(",").map((id) => partsById[Number(id)]!));
    const appending = abstracted === "nothing" ? [] : signature.appending;
    return serializeTermIndexSignature({ ...signature, appending }, termsMayDiverge);
  });

  return ({ node, inbox }) => {
    const ids = [idOfNode(node), ...inbox.map(({ message }) => idOfMessage(message))];
    return serializeParts(sortDistinct(ids).join());
  };
}

function computeNodeSignature(node: NodeState, abstractsCommits: boolean): TermIndexSignature {
  const { log, role, term, commit } = node;
  const mayDiscardCommit = abstractsCommits && !committedEntryInCurrentTerm(node);
  return {
    liveTerms: [term],
    extents: withoutTermZero([...listRunExtents(log.base, log.runs), ...listOwnExtents(node)]),
    boundaries: listBoundaries(log.runs),
    positions: [...listNodePositions(node), ...(mayDiscardCommit ? [] : withNext(commit))],
    commits: mayDiscardCommit ? [commit] : [],
    appends: abstractsCommits ? listNextAppends(node) : [],
    appending: role === "leader" || role === "candidate" ? [term] : [],
  };
}

/** Tests whether the member is a leader that has committed an entry of its own term. */
export const committedEntryInCurrentTerm = ({ role, log, commit, term }: NodeState): boolean =>
  role === "leader" && logTermAt(log, commit) === term;

/** Listing this among `appends` keeps all commit indexes, because such an append would read them all. */
export const appendFromStart = 0;

/** Lists the indexes after which a leader's next appends begin. */
function listNextAppends(node: NodeState): number[] {
  // Liveness properties watch how this commit spreads.
  if (committedEntryInCurrentTerm(node)) return [appendFromStart];
  return node.progress.filter(({ id }) => id !== node.id).map(({ next }) => next - 1);
}

/** Lists the indexes in a node apart from its commit index, and those that one step can derive. */
function listNodePositions(node: NodeState): number[] {
  const { log, progress, applied, pendingConfIndex, reads } = node;
  const last = lastIndex(log);
  return [
    ...withNext(log.base.last),
    ...withNext(last),
    // A peer's `next` index, once the next entry has been sent to it.
    last + 2,
    ...progress.flatMap(listProgressPositions),
    pendingConfIndex,
    ...listOwnNumbers(node.own, "index").flatMap(withNext),
    ...(applied === undefined ? [] : [...withNext(applied), ...listChangePositions(log.runs)]),
    ...(reads?.pending.map(({ index }) => index) ?? []),
  ];
}

function listProgressPositions(progress: PeerProgress): number[] {
  const { match, next, inflights, sentCommit = match, pendingSnapshot = match } = progress;
  // An append starts at `next - 1`. No step derives `next + 1`, since `next` is only ever assigned.
  return [
    ...withNext(match),
    next - 1,
    next,
    ...inflights,
    sentCommit,
    ...withNext(pendingSnapshot),
  ];
}

function computeMessageSignature(
  message: Message,
  abstractsCommits: boolean,
  copiesTerms: boolean,
): TermIndexSignature {
  const { type, term, logTerm, index, entries, commit } = message;
  const logTermIndex = locateLogTerm(message);
  const extents = [
    ...listRunExtents({ term: noTerm, last: index }, entries),
    { term: logTerm, first: logTermIndex, last: logTermIndex },
    ...listOwnExtents(message),
  ];
  // Such a module may send a message in an old term, so that term is treated like one in its `own`.
  if (copiesTerms) extents.push(spanAllIndexes(term));

  return {
    liveTerms: term === noTerm || copiesTerms ? [] : [term],
    extents: withoutTermZero(extents),
    boundaries: listBoundaries(entries),
    positions: [...listMessagePositions(message), ...(abstractsCommits ? [] : withNext(commit))],
    commits: abstractsCommits ? [commit] : [],
    appends: abstractsCommits && type === "MsgApp" ? [index] : [],
    appending: [],
  };
}

/** Returns the index of the entry whose term is a message's `logTerm`. A rejection names it in its hint. */
export const locateLogTerm = ({ reject, rejectHint, index }: Message): number =>
  reject && rejectHint > 0 ? rejectHint : index;

/** Lists the indexes in a message and their successors, which can become a peer's `match` and `next`. */
const listMessagePositions = ({ index, rejectHint, entries, own }: Message): number[] => [
  ...withNext(index),
  ...withNext(rejectHint),
  ...withNext(entries.at(-1)?.last ?? index),
  ...listChangePositions(entries),
  ...listOwnNumbers(own, "index").flatMap(withNext),
];

/** Lists the indexes of membership changes, at which an append may end, and their successors. */
const listChangePositions = (runs: readonly LogEntryRun[]): number[] =>
  runs.flatMap(({ change, last }) => (change === undefined ? [] : withNext(last)));

/** Returns an index, and the one that a step derives by incrementing it. */
export const withNext = (index: number): readonly number[] => [index, index + 1];

/** Lists the extent of each run. Of the compacted entries, only the last is known: it is `base`. */
function listRunExtents(base: LogEntryRun, runs: readonly LogEntryRun[]): TermExtent[] {
  const extents = runs.map(({ term, last }, i) => {
    const previous = runs[i - 1] ?? base;
    return { term, first: previous.last + 1, last };
  });
  return [{ term: base.term, first: base.last, last: base.last }, ...extents];
}

const listBoundaries = (runs: readonly LogEntryRun[]): RunBoundary[] =>
  runs.slice(1).map((next, i) => {
    const previous = runs[i]!;
    return { index: previous.last, before: previous.term, after: next.term };
  });

/** A term that a module stores can be compared at any index, so it must share its number with no other. */
const listOwnExtents = ({ own }: NodeState | Message): TermExtent[] =>
  listOwnNumbers(own, "term").map(spanAllIndexes);

const spanAllIndexes = (term: number): TermExtent => ({
  term,
  first: 0,
  last: Number.MAX_SAFE_INTEGER,
});

/** Term 0 marks a local message or an unknown entry, and is never renumbered. */
const withoutTermZero = (extents: readonly TermExtent[]): TermExtent[] =>
  extents.filter(({ term }) => term !== noTerm);

export const emptySignature: TermIndexSignature = {
  liveTerms: [],
  extents: [],
  boundaries: [],
  positions: [],
  commits: [],
  appends: [],
  appending: [],
};

/** The serialized signature of a member that does not affect the numbering. */
export const emptyTermIndexSignature = JSON.stringify(emptySignature);

/** Serializes a signature. Members with the same effect on the numbering get equal strings. */
export function serializeTermIndexSignature(
  signature: TermIndexSignature,
  termsMayDiverge = false,
): string {
  const { liveTerms, extents, boundaries, positions, commits, appends, appending } = signature;
  const boundariesByKey = new Map(boundaries.map((each) => [JSON.stringify(each), each]));
  return JSON.stringify({
    liveTerms: termsMayDiverge ? sortDistinct(liveTerms) : keepLowest(liveTerms),
    extents: uniteExtents(extents),
    boundaries: [...boundariesByKey.keys()].sort().map((key) => boundariesByKey.get(key)!),
    positions: sortDistinct(positions),
    commits: sortDistinct(commits),
    appends: keepLowest(appends),
    appending: keepLowest(appending),
  } satisfies TermIndexSignature);
}

/** Returns the signature of a whole state, given the serialized ones of its members. */
export const parseStateSignature = (texts: readonly string[]): TermIndexSignature =>
  uniteSignatures(texts.map((text) => JSON.parse(text) as TermIndexSignature));

/** Concatenates each field of the signatures. */
const uniteSignatures = (signatures: readonly TermIndexSignature[]): TermIndexSignature =>
  mapValues(emptySignature, (_, field) =>
    ([] as unknown[]).concat(...signatures.map((signature) => signature[field])),
  ) as TermIndexSignature;

/** Returns one extent for each term, in ascending order of terms. */
export const uniteExtents = (extents: readonly TermExtent[]): TermExtent[] =>
  sortDistinct(extents.map(({ term }) => term)).map((term) => {
    const ofTerm = extents.filter((extent) => extent.term === term);
    const first = Math.min(...ofTerm.map((extent) => extent.first));
    return { term, first, last: Math.max(...ofTerm.map((extent) => extent.last)) };
  });

const keepLowest = (numbers: readonly number[]): number[] =>
  numbers.length === 0 ? [] : [Math.min(...numbers)];

export const sortDistinct = (numbers: readonly number[]): number[] =>
  [...new Set(numbers)].sort((a, b) => a - b);
