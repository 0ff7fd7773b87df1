/**
 * The canonical form of a cluster: one state for all that differ only in how terms and log positions are
 * numbered. It makes the graph of an endless election finite, and a livelock a real cycle.
 *
 * Terms. The rules compare terms, and add one to a member's own. A term is *live* if it is no lower than
 * the lowest term of a member or a message, and *dead* otherwise. Terms of members never decrease, so only
 * entries have dead terms, and no new entry gets one.
 *  - Live terms are shifted by one constant: that keeps order and successors.
 *  - Dead terms are read in two ways: entries are compared by (term, index), and terms at the same index
 *    are compared for equality. (The commit rule compares with a live term, which a dead one never equals.)
 *    Numbering them by rank keeps both. Two neighbours in rank may share a number if every position of the
 *    lower term, in any log or message, is below every position of the higher: the index then decides as
 *    the term did, and no index has both. Entries are only copied to the index that they had, so this stays
 *    true.
 * Term 0 marks local messages and unknown entries, and stays 0; a state in which it is live is left alone.
 *
 * Positions. The rules compare indexes, copy them, and go one up or down. Each index in the state counts
 * together with the neighbours that a step may make of it. A gap between such indexes stays if it is
 * shorter than `nearGap`, and becomes `farGap` otherwise. That keeps order and neighbours, so every step
 * commutes with it, unless a step makes a new index within a far gap: its true length would then matter. A
 * leader does so if it appends entry after entry below another's last index. Such a step leaves a gap just
 * below `farGap`, which counts as a hit of the bound "farGap", so that a verdict says if it rests on this.
 */

import { permuteEnvironment } from "../cluster/environment.ts";
import type { ClusterEnvironment } from "../cluster/environment.ts";
import { asIndex, noIndex, asTerm } from "../raft/ids.ts";
import type {
  RaftLog,
  NodeState,
  PeerProgress,
  ReadIndexQueue,
  LogEntryRun,
} from "../raft/node.ts";
import type { LogIndex, Term } from "../raft/ids.ts";
import { mergeEntryRuns } from "../raft/log.ts";
import { sortInbox } from "../cluster/member.ts";
import type { Member } from "../cluster/member.ts";
import type { Message } from "../raft/message.ts";
import {
  emptyNumberingSignature,
  computeTermIndexRenumbering,
  committedEntryInCurrentTerm,
  createNumberingSignatureFunction,
} from "./renumbering.ts";
import type { TermIndexRenumbering } from "./renumbering.ts";
import type { SearchConfig } from "../cluster/config.ts";
import type { ClusterCanonicalizer, MemberRelabelling } from "../cluster/system.ts";
import { hashConsTablesFor } from "../cluster/hash-consing.ts";
import { memoizeByObject, memoizeByString } from "../memoize.ts";
import {
  computeMemberSortKey,
  listSymmetryPermutations,
  createMemberPermuter,
  findSortingPermutation,
  sortKeyWithoutTimer,
} from "./symmetry.ts";
import type { SymmetryClasses, MemberSortKey, MemberPermutation } from "./symmetry.ts";
import type { RaftRules } from "../raft/rules.ts";
import {
  isLosslessFifo,
  deliversBeforeNextTick,
  findStaleMembers,
  rejectsStalePreVotes,
  summarizeLogStaleness,
  dropStalePreVotes,
} from "./idle-members.ts";
import type { LogStalenessSummary } from "./idle-members.ts";
import type { StableLeaderReduction } from "./stable-leader.ts";

/** Which reductions apply: to the numbers of terms and positions, and to the names of members. */
export interface CanonicalizerOptions {
  readonly normalizesTerms: boolean;
  /** The classes of interchangeable members. An empty list disables symmetry. */
  readonly classes: SymmetryClasses;
  readonly searchConfig: SearchConfig;
  /** Null disables the stable-leader reduction. */
  readonly stableLeader: StableLeaderReduction | null;
  /** Whether the members' terms can diverge without bound. */
  readonly termsMayDiverge: boolean;
  /** Whether crashed members never restart. A progress search then ignores their state. */
  readonly areCrashesPermanent: boolean;
  readonly hasClients: boolean;
  readonly rules: RaftRules;
}

/** Creates the canonicalizer, or returns null if every state is already canonical. */
export function createCanonicalizer(
  members: number,
  reductions: CanonicalizerOptions,
): ClusterCanonicalizer | null {
  const {
    normalizesTerms,
    classes,
    searchConfig,
    stableLeader,
    termsMayDiverge,
    areCrashesPermanent,
    hasClients,
  } = reductions;
  const forgetsTerms = normalizesTerms && stableLeader !== null;
  if (forgetsTerms && searchConfig.reductions.abstraction === "progress")
    return progressForm(stableLeader, reductions);
  const signatureOf = createNumberingSignatureFunction(
    forgetsTerms ? "terms" : "nothing",
    true,
    termsMayDiverge,
  );
  const numbered = (_processIndex: number, member: Member): string => signatureOf(member);
  if (classes.length > 0)
    return symmetricForm(members, normalizesTerms ? numbered : () => "", reductions);
  if (!normalizesTerms) return null;
  // Nobody reads the state of a member that stays down, and its old term would keep all later terms live.
  // A member that has never run may still start.
  const ignoresDown = areCrashesPermanent && searchConfig.reductions.abstraction === "progress";
  const isIgnored = ({ up, node }: Member): boolean =>
    ignoresDown && !up && node.applied !== noIndex;
  return {
    signature: (_processIndex, member) =>
      isIgnored(member) ? emptyNumberingSignature : signatureOf(member),
    relabelling: (signatures) => {
      const found = relabellingOf(
        computeTermIndexRenumbering(signatures, forgetsTerms, termsMayDiverge, false, hasClients),
        null,
        searchConfig,
      );
      if (found === null) return null;
      return {
        ...found,
        apply: (processIndex, member) =>
          isIgnored(member) ? member : found.apply(processIndex, member),
      };
    },
    symmetries: [],
  };
}

/** Maps all stable states with the same leader to one, and keeps only what progress depends on. */
function progressForm(
  stableLeader: StableLeaderReduction,
  { searchConfig, rules }: CanonicalizerOptions,
): ClusterCanonicalizer {
  // A leader of 3.6 reads its followers' commit indexes to decide what to send.
  const commitsAreRead = rules.commitUpdate === "ifCommitAdvances";
  const forgetsCommits =
    !commitsAreRead && searchConfig.network.order === "fifo" && searchConfig.network.loss === 0;
  const signatureOf = createNumberingSignatureFunction(
    forgetsCommits ? "termsAndCommits" : "terms",
  );
  const read = memoizeByString((signature) => JSON.parse(signature) as readonly [string, string]);
  const known = new Map<string, MemberRelabelling | null>();
  return {
    signature: (_processIndex, member) =>
      JSON.stringify([signatureOf(member), stableLeader.localView(member)]),
    relabelling: (signatures) => {
      const found = signatures.map(read);
      const leader = stableLeader.findStableLeader(found.map(([, localView]) => localView));
      if (leader !== null) {
        const apply = (processIndex: number): Member =>
          stableLeader.createRepresentativeMember(processIndex, leader);
        const applyShared = (environment: ClusterEnvironment) => ({ ...environment, inFlight: 0 });
        return { key: `settled ${leader}`, apply, applyShared, hit: null };
      }
      const texts = found.map(([text]) => text).sort();
      const key = texts.join(" ");
      const before = known.get(key);
      if (before !== undefined) return before;
      const relabelling = relabellingOf(
        computeTermIndexRenumbering(texts, true),
        null,
        searchConfig,
      );
      known.set(key, relabelling);
      return relabelling;
    },
    symmetries: [],
  };
}

function signatureRead(signature: string, numberOf: (text: string) => number) {
  const [text = "", sortKey = "", localView = "", settled = "", standing = ""] =
    signature.split(separator);
  const numbered = { number: numberOf(text), settled: numberOf(settled) };
  const standings = standing === "" ? [] : [JSON.parse(standing) as LogStalenessSummary];
  return { ...numbered, localView, standings, sortKey: JSON.parse(sortKey) as MemberSortKey };
}

/** The same numberings recur with different sort keys, so both are memoized apart. */
function symmetricForm(
  members: number,
  numbered: ClusterCanonicalizer["signature"],
  {
    normalizesTerms,
    classes,
    searchConfig,
    stableLeader,
    termsMayDiverge,
    rules,
    hasClients,
  }: CanonicalizerOptions,
): ClusterCanonicalizer {
  const seeksOutdated =
    stableLeader !== null && deliversBeforeNextTick(searchConfig) && rejectsStalePreVotes(rules);
  const texts: string[] = [];
  const numberOf = memoizeByString((text) => texts.push(text) - 1);
  const read = memoizeByString((signature) => signatureRead(signature, numberOf));
  // In a stable cluster nobody appends a new entry, so distances between logs stay as they are.
  const settledSignature =
    normalizesTerms && stableLeader !== null
      ? createNumberingSignatureFunction("terms", false)
      : () => "";
  const known = new Map<string, MemberRelabelling | null>();
  return {
    signature: (processIndex, member) => {
      const sortKey = JSON.stringify(
        computeMemberSortKey(member, stableLeader !== null || hasClients),
      );
      const localView = stableLeader?.localView(member) ?? "";
      const settled = localView === "" ? "" : settledSignature(member);
      const standing = seeksOutdated ? JSON.stringify(summarizeLogStaleness(member)) : "";
      return [numbered(processIndex, member), sortKey, localView, settled, standing].join(
        separator,
      );
    },
    relabelling: (signatures) => {
      const found = signatures.map(read);
      const leader = stableLeader?.findStableLeader(found.map((one) => one.localView)) ?? null;
      const timers = stableLeader === null || leader === null ? null : stableLeader.withoutTimers;
      const sortKeys = found.map((one) =>
        timers === null ? one.sortKey : sortKeyWithoutTimer(one.sortKey),
      );
      const permutation = findSortingPermutation(sortKeys, classes);
      // A numbering depends on all members together, whatever their order.
      const numbersOf = found.map(({ number, settled }) => (timers === null ? number : settled));
      const ordered = numbersOf.sort((a, b) => a - b);
      const outdated = findStaleMembers(found.flatMap(({ standings }) => standings));
      const key = `${ordered.join()} ${permutation?.join() ?? ""} ${timers === null} ${outdated.join()}`;
      const before = known.get(key);
      if (before !== undefined) return before;
      const signatureTexts = ordered.map((number) => texts[number] ?? "");
      const relabelling = relabelForBothGaps(
        (isNear) =>
          normalizesTerms
            ? computeTermIndexRenumbering(
                signatureTexts,
                stableLeader !== null,
                termsMayDiverge,
                isNear,
                hasClients,
              )
            : null,
        (numbering) => {
          const plain = relabellingOf(numbering, permutation, searchConfig);
          const timed = outdated.length === 0 ? plain : afterOutdated(plain, outdated, rules);
          return timers === null ? timed : followedBy(timed, timers, isLosslessFifo(searchConfig));
        },
        stableLeader !== null,
      );
      known.set(key, relabelling);
      return relabelling;
    },
    symmetries: listSymmetryPermutations(members, classes).flatMap(
      (permutation) => relabellingOf(null, permutation, searchConfig) ?? [],
    ),
  };
}

/** Composes an optional relabelling with a change to each member. */
const followedBy = (
  plain: MemberRelabelling | null,
  change: (member: Member) => Member,
  clearsClocks: boolean,
): MemberRelabelling => ({
  ...plain,
  ...(clearsClocks ? { applyShared: withoutClocks } : {}),
  key: `${plain?.key ?? ""} without timers`,
  hit: plain?.hit ?? null,
  apply: (processIndex, member) => change(plain?.apply(processIndex, member) ?? member),
});

/** In a stable cluster all members are up. */
const withoutClocks = (environment: ClusterEnvironment): ClusterEnvironment => ({
  ...environment,
  clocks: environment.clocks.map(() => 0),
});

/** Removes the pre-votes of outdated members, then applies a relabelling. */
const afterOutdated = (
  plain: MemberRelabelling | null,
  outdated: readonly number[],
  rules: RaftRules,
): MemberRelabelling => ({
  ...plain,
  key: `${plain?.key ?? ""} without ${outdated.join()}`,
  hit: plain?.hit ?? null,
  apply: (processIndex, member) => {
    const rest = dropStalePreVotes(processIndex, member, outdated, rules);
    return plain?.apply(processIndex, rest) ?? rest;
  },
});

/** This character occurs in no signature or sort key. */
const separator = " ";

/**
 * After a step shortens a far gap by one, it may be near or still far. A safety search explores
 * both, and confirms any violation without this abstraction.
 */
function relabelForBothGaps(
  numberingIf: (isNear: boolean) => TermIndexRenumbering | null,
  relabellingBy: (numbering: TermIndexRenumbering | null) => MemberRelabelling | null,
  isSafety: boolean,
): MemberRelabelling | null {
  const numbering = numberingIf(false);
  const far = relabellingBy(numbering);
  const near = isSafety && numbering?.mayBeNear === true ? relabellingBy(numberingIf(true)) : null;
  return far === null || near === null ? far : { ...far, hit: null, other: { ...near, hit: null } };
}

/** Combines a renumbering and a permutation, which are independent. */
function relabellingOf(
  numbering: TermIndexRenumbering | null,
  permutation: MemberPermutation | null,
  searchConfig: SearchConfig,
): MemberRelabelling | null {
  if (numbering === null && permutation === null) return null;
  const numbered =
    numbering === null
      ? (member: Member) => member
      : createMemberRenumberer(numbering, searchConfig);
  const common = {
    key: `${numbering?.key ?? ""} ${permutation?.join() ?? ""}`,
    hit: numbering?.isWithinFarGap === true ? "farGap" : null,
  };
  const positioned = (environment: ClusterEnvironment): ClusterEnvironment =>
    numbering === null ? environment : renumberedClients(environment, numbering);
  if (permutation === null) {
    return {
      ...common,
      apply: (_processIndex, member) => numbered(member),
      applyShared: positioned,
    };
  }
  const renamed = createMemberPermuter(permutation, searchConfig);
  return {
    ...common,
    apply: (_processIndex, member) => renamed(numbered(member)),
    processIndexes: permutation,
    applyShared: (environment) => permuteEnvironment(positioned(environment), permutation),
  };
}

/**
 * Rounds a read's floor up to the next index in the state. This is exact, because the floor is only
 * compared with read indexes, which derive from indexes in the state.
 */
function renumberedClients(
  environment: ClusterEnvironment,
  { indexOf, ceilingOf }: TermIndexRenumbering,
): ClusterEnvironment {
  const { clients } = environment;
  if (clients === undefined) return environment;
  const ceiling = (at: LogIndex): LogIndex => (at === noIndex ? at : asIndex(ceilingOf(at)));
  const { committed, floors, stale } = clients;
  return {
    ...environment,
    clients: {
      committed: asIndex(indexOf(committed)),
      floors: floors.map(ceiling),
      stale: stale && { ...stale, index: noIndex, floor: ceiling(stale.floor) },
    },
  };
}

/** Renumbers a member. An unordered inbox is sorted again, because its keys have changed. */
function createMemberRenumberer(
  numbering: TermIndexRenumbering,
  searchConfig: SearchConfig,
): (member: Member) => Member {
  const shared = hashConsTablesFor(searchConfig);
  const nodeOf = memoizeByObject((node: NodeState) => shared.node(renumberedNode(node, numbering)));
  const messageOf = memoizeByObject((message: Message) =>
    shared.message(renumberedMessage(message, numbering)),
  );
  return (member) => {
    const inbox = member.inbox.map(({ message, age }) => ({ message: messageOf(message), age }));
    return {
      ...member,
      node: nodeOf(member.node),
      inbox: searchConfig.network.order === "any" ? sortInbox(inbox, searchConfig) : inbox,
    };
  };
}

function renumberedNode(node: NodeState, numbering: TermIndexRenumbering): NodeState {
  return {
    ...node,
    term: mapTerm(numbering, node.term),
    commit: committedEntryInCurrentTerm(node)
      ? mapIndex(numbering, node.commit)
      : mapCommit(numbering, node.commit),
    ...(node.applied !== undefined && { applied: mapIndex(numbering, node.applied) }),
    pendingConfIndex: mapIndex(numbering, node.pendingConfIndex),
    log: renumberedLog(node.log, numbering),
    ...(node.reads && { reads: renumberedReads(node.reads, numbering) }),
    progress: node.progress.map((progress) => renumberedProgress(progress, numbering)),
  };
}

const renumberedReads = (
  reads: ReadIndexQueue,
  numbering: TermIndexRenumbering,
): ReadIndexQueue => ({
  ...reads,
  pending: reads.pending.map((read) => ({ ...read, index: mapIndex(numbering, read.index) })),
});

const renumberedProgress = (
  progress: PeerProgress,
  numbering: TermIndexRenumbering,
): PeerProgress => ({
  ...progress,
  match: mapIndex(numbering, progress.match),
  next: mapIndex(numbering, progress.next),
  inflights: progress.inflights.map((at) => mapIndex(numbering, at)),
  ...(progress.sentCommit === undefined
    ? {}
    : { sentCommit: mapIndex(numbering, progress.sentCommit) }),
  ...(progress.pendingSnapshot === undefined
    ? {}
    : { pendingSnapshot: mapIndex(numbering, progress.pendingSnapshot) }),
});

const renumberedMessage = (message: Message, numbering: TermIndexRenumbering): Message => ({
  ...message,
  term: mapTerm(numbering, message.term),
  logTerm: mapEntryTerm(numbering, message.logTerm),
  index: mapIndex(numbering, message.index),
  commit: mapCommit(numbering, message.commit),
  rejectHint: mapIndex(numbering, message.rejectHint),
  entries: renumberedRuns(message.entries, numbering),
});

function renumberedLog({ base, runs }: RaftLog, numbering: TermIndexRenumbering): RaftLog {
  return {
    base: {
      ...base,
      term: mapEntryTerm(numbering, base.term),
      last: mapIndex(numbering, base.last),
    },
    runs: renumberedRuns(runs, numbering),
  };
}

/** Neighbours that now have the same term are merged, unless a membership change ends the first. */
const renumberedRuns = (
  runs: readonly LogEntryRun[],
  numbering: TermIndexRenumbering,
): readonly LogEntryRun[] =>
  mergeEntryRuns(runs, (run) => mapEntryTerm(numbering, run.term)).map((run) => ({
    ...run,
    term: mapEntryTerm(numbering, run.term),
    last: mapIndex(numbering, run.last),
  }));

const mapTerm = (numbering: TermIndexRenumbering, value: Term): Term =>
  asTerm(numbering.termOf(value));
const mapEntryTerm = (numbering: TermIndexRenumbering, value: Term): Term =>
  asTerm(numbering.entryTermOf(value));
const mapCommit = (numbering: TermIndexRenumbering, value: LogIndex): LogIndex =>
  asIndex(numbering.commitOf(value));
const mapIndex = (numbering: TermIndexRenumbering, value: LogIndex): LogIndex =>
  asIndex(numbering.indexOf(value));
