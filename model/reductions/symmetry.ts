/**
 * Member symmetry: states that differ only by which member is which are one.
 *
 * No rule reads a member's name except to compare it for equality: names are stored, sent to and answered,
 * never ordered. What is kept in the order of names (votes, progress, inboxes) is sorted again after a
 * renaming, and that order decides nothing: messages to different members commute. So a renaming commutes
 * with every step, with the environment's guard and with every bound; it also keeps the environment's
 * counts.
 *
 * Only the scenario tells members apart: by its targets, if it has faults that need one, by its loose
 * links, and by rules of single members. Two members are interchangeable if both are targets or neither is,
 * no flapping link ends at either, and neither has rules of its own. They need not start alike: two states
 * that are renamings of each other have the same future up to that renaming, however each was reached.
 *
 * This holds for every property of a state, or about one member's step, that names no member. A cycle of
 * representatives may return with its members exchanged, and edge labels name senders. So this reduction
 * is not for graphs; checker/check/plan.ts refuses it there.
 *
 * The representative has interchangeable members sorted by a cheap key. Members with equal keys stay where
 * they are, so several representatives may stand for the same states. That costs states, never soundness:
 * each is a renaming of a state that was reached.
 */

import { noNode, asNodeId } from "../raft/ids.ts";
import type { NodeState, PendingRead, ReadRequest, ReadIndexQueue } from "../raft/node.ts";
import type { NodeId } from "../raft/ids.ts";
import { lastIndex } from "../raft/log.ts";
import type { Member } from "../cluster/member.ts";
import type { SearchConfig } from "../cluster/config.ts";
import { sortInbox } from "../cluster/member.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { Message } from "../raft/message.ts";
import { hashConsTablesFor } from "../cluster/hash-consing.ts";
import { memoizeByObject } from "../memoize.ts";

/** Groups of two or more interchangeable process indexes. */
export type SymmetryClasses = readonly (readonly number[])[];

const targeted = ["crashes", "restarts", "partitions", "heals"] as const;

type FaultsOfMembers = Pick<Scenario, "targets" | "budgets"> &
  Partial<Pick<Scenario, "flappingLinks" | "unlimitedFaults" | "memberOverrides">>;

/** Returns the classes of a scenario with this many members. */
export function computeSymmetryClasses(
  members: number,
  { targets, budgets, flappingLinks = [], unlimitedFaults, memberOverrides = {} }: FaultsOfMembers,
): SymmetryClasses {
  const ends = flappingLinks.flatMap(({ from, to }) => [from, to]).map(Number);
  const named = [...ends, ...Object.keys(memberOverrides).map(Number)];
  const all = Array.from({ length: members }, (_, processIndex) => processIndex);
  const processIndexes = all.filter((processIndex) => !named.includes(processIndex + 1));
  const haveTargets = unlimitedFaults === true || targeted.some((name) => budgets[name] > 0);
  const isTarget = (processIndex: number): boolean =>
    haveTargets && targets.includes(processIndex + 1);
  const classes = [
    processIndexes.filter(isTarget),
    processIndexes.filter((processIndex) => !isTarget(processIndex)),
  ];
  return classes.filter((own) => own.length > 1);
}

/** The key by which interchangeable members are sorted. It names no member. */
export interface MemberSortKey {
  readonly text: string;
  /** Compared as numbers, one by one, so that a shift of all terms or positions changes no order. */
  readonly numbers: readonly number[];
}

/**
 * Computes the sort key. `isFiner` adds log and messages, to break ties when timers are abstracted.
 */
export function computeMemberSortKey(
  { node, up, isolated, inbox, serverReads }: Member,
  isFiner: boolean,
): MemberSortKey {
  const kind = (id: NodeId): string => (id === noNode ? "-" : id === node.id ? "own" : "other");
  const { role, electionElapsed, vote, lead, term, log, commit } = node;
  const messages = isFiner ? inbox.map(({ message }) => message.type).sort() : [inbox.length];
  const text = [role, up, isolated, kind(vote), kind(lead), ...messages].join();
  const numbers = [electionElapsed, term];
  const asked = serverReads === undefined ? [] : [serverReads.count, serverReads.waiting.length];
  return { text, numbers: isFiner ? [...numbers, lastIndex(log), commit, ...asked] : numbers };
}

/** Returns the same key without the timer. */
export const sortKeyWithoutTimer = (key: MemberSortKey): MemberSortKey => ({
  ...key,
  numbers: key.numbers.with(0, 0),
});

/** Returns the permutation that sorts each class, or null if all are sorted. */
export function findSortingPermutation(
  keys: readonly MemberSortKey[],
  classes: SymmetryClasses,
): MemberPermutation | null {
  const permutation = keys.map((_, processIndex) => processIndex);
  for (const processIndexes of classes) {
    const sorted = [...processIndexes].sort((a, b) => compare(keys[a], keys[b]) || a - b);
    sorted.forEach((processIndex, i) => {
      permutation[processIndex] = processIndexes[i] ?? processIndex;
    });
  }
  return permutation.every((to, processIndex) => to === processIndex) ? null : permutation;
}

function compare(a: MemberSortKey | undefined, b: MemberSortKey | undefined): number {
  if (a === undefined || b === undefined) throw new Error("a process has no sort key");
  if (a.text !== b.text) return a.text < b.text ? -1 : 1;
  const differs = a.numbers.findIndex((number, i) => number !== b.numbers[i]);
  return (a.numbers[differs] ?? 0) - (b.numbers[differs] ?? 0);
}

/** Returns every permutation within the classes, without the identity. */
export function listSymmetryPermutations(
  members: number,
  classes: SymmetryClasses,
): readonly MemberPermutation[] {
  const unchanged = Array.from({ length: members }, (_, processIndex) => processIndex);
  const all = classes.reduce<readonly MemberPermutation[]>(
    (permutations, processIndexes) =>
      permutations.flatMap((permutation) =>
        arrangements(processIndexes).map((arranged) =>
          permutation.map(
            (to, processIndex) => arranged[processIndexes.indexOf(processIndex)] ?? to,
          ),
        ),
      ),
    [unchanged],
  );
  return all.filter((permutation) => permutation.some((to, processIndex) => to !== processIndex));
}

const arrangements = (processIndexes: readonly number[]): readonly (readonly number[])[] =>
  processIndexes.length === 0
    ? [[]]
    : processIndexes.flatMap((first) =>
        arrangements(processIndexes.filter((processIndex) => processIndex !== first)).map(
          (rest) => [first, ...rest],
        ),
      );

/* Applying a permutation to a state. */

/** Process `i` becomes process `permutation[i]`, and member `i + 1` is renamed to match. */
export type MemberPermutation = readonly number[];

const permuteNodeId = (permutation: MemberPermutation, id: NodeId): NodeId =>
  id === noNode ? noNode : asNodeId((permutation[id - 1] ?? id - 1) + 1);

/**
 * Requires every field, so that a new one must be considered here. Membership is not permuted,
 * because symmetry is off wherever it can change.
 */
type Written<Noun> = { readonly [Field in keyof Required<Noun>]: Noun[Field] };

/** Creates a function that renames members, and sorts the inbox and per-member lists again. */
export function createMemberPermuter(
  permutation: MemberPermutation,
  searchConfig: SearchConfig,
): (member: Member) => Member {
  const shared = hashConsTablesFor(searchConfig);
  const nodeOf = memoizeByObject((node: NodeState) => shared.node(renamedNode(node, permutation)));
  const messageOf = memoizeByObject((message: Message) =>
    shared.message(renamedMessage(message, permutation)),
  );
  return (member) => {
    const inbox = member.inbox.map(({ message, age }) => ({ message: messageOf(message), age }));
    const renamed: Written<Member> = {
      node: nodeOf(member.node),
      up: member.up,
      isolated: member.isolated,
      broken: renamedLinks(member.broken, permutation),
      paused: member.paused,
      pendingAdvanceTicks: member.pendingAdvanceTicks,
      advancing: member.advancing,
      peerWaitTicks: member.peerWaitTicks,
      // No panic of the library names a member.
      panic: member.panic,
      serverReads: member.serverReads && {
        ...member.serverReads,
        waiting: member.serverReads.waiting.map((id) => renamedContext(id, permutation)),
      },
      inbox: sortInbox(inbox, searchConfig),
    };
    return renamed;
  };
}

const renamedLinks = (links: Member["broken"], permutation: MemberPermutation): Member["broken"] =>
  links
    ?.map(({ to, oneWay }) => ({ to: permuteNodeId(permutation, to), oneWay }))
    .sort((a, b) => a.to - b.to);

function renamedNode(node: NodeState, permutation: MemberPermutation): NodeState {
  const named = (id: NodeId): NodeId => permuteNodeId(permutation, id);
  const votes = node.votes.map(({ from, granted }) => ({ from: named(from), granted }));
  const progress = node.progress.map((peer) => ({ ...peer, id: named(peer.id) }));
  // Variant modules, which alone set `own` and `maxTimeout`, are searched without symmetry.
  const renamed: Written<Omit<NodeState, "applied" | "reads" | "own" | "maxTimeout">> = {
    id: named(node.id),
    term: node.term,
    vote: named(node.vote),
    lead: named(node.lead),
    role: node.role,
    electionElapsed: node.electionElapsed,
    heartbeatElapsed: node.heartbeatElapsed,
    timeout: node.timeout,
    timeoutOpen: node.timeoutOpen,
    votes: votes.sort((a, b) => a.from - b.from),
    leadTransferee: named(node.leadTransferee),
    pendingConfIndex: node.pendingConfIndex,
    commit: node.commit,
    log: node.log,
    progress: progress.sort((a, b) => a.id - b.id),
  };
  return node.reads === undefined
    ? renamed
    : { ...renamed, reads: renamedReads(node.reads, permutation) };
}

/** Renames the member in the id of a read request. */
const renamedContext = (context: string, permutation: MemberPermutation): string =>
  context.replace(/^\d+(?=\.)/, (id) => String(permuteNodeId(permutation, asNodeId(Number(id)))));

function renamedReads(
  { pending, postponed, count }: ReadIndexQueue,
  permutation: MemberPermutation,
): ReadIndexQueue {
  const renamed = <Request extends ReadRequest>(request: Request): Request => ({
    ...request,
    context: renamedContext(request.context, permutation),
    from: permuteNodeId(permutation, request.from),
  });
  const acksOf = ({ acks }: PendingRead): readonly NodeId[] =>
    acks.map((id) => permuteNodeId(permutation, id)).sort((a, b) => a - b);
  return {
    pending: pending.map((read) => ({ ...renamed(read), acks: acksOf(read) })),
    postponed: postponed.map(renamed),
    count,
  };
}

function renamedMessage(message: Message, permutation: MemberPermutation): Message {
  const renamed: Written<Omit<Message, "membership">> = {
    type: message.type,
    from: permuteNodeId(permutation, message.from),
    to: permuteNodeId(permutation, message.to),
    term: message.term,
    logTerm: message.logTerm,
    index: message.index,
    commit: message.commit,
    reject: message.reject,
    rejectHint: message.rejectHint,
    entries: message.entries,
    context: renamedContext(message.context, permutation),
  };
  return renamed;
}
