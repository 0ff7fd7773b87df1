/**
 * Serializes nodes, messages and members into _keys_, by which a search recognizes a state that it has seen.
 * Two values have the same key exactly if they are equal, apart from the numbers in a panic's message. For
 * example, a log with entries of term 5 up to index 10, and of term 7 up to 12, has the key "0.0/5.10,7.12".
 *
 * A field that a key omitted would merge different states, and so hide executions. The types `FieldKeys` and
 * `EveryField` make that a compile error. A trace holds hashes of keys, so the key of an existing state must
 * never change: a new field must add nothing while it is absent.
 */

import type {
  BrokenLink,
  InFlightMessage,
  Member,
  ReadIndexLoopState,
} from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { Message } from "#model/raft/message.ts";
import type {
  CompactionPoint,
  ConfChange,
  JointChange,
  LogEntryRun,
  Membership,
  NodeState,
  OutgoingVoters,
  PeerProgress,
  PendingRead,
  RaftLog,
  ReadIndexQueue,
  ReadRequest,
  ReceivedVote,
  SingleChange,
  StalledDisk,
  StoredState,
} from "#model/raft/node.ts";
import type { EveryField } from "#model/raft/update.ts";

/**
 * A key function for each field of `Value`. All fields are required, so omitting a new field is a
 * compile error.
 */
type FieldKeys<Value> = {
  readonly [Field in keyof Value]-?: (value: Value[Field]) => string | undefined;
};

/**
 * Builds a key function that joins the fields' keys. An absent optional field is left out of the
 * key, so the keys of optional fields need distinct prefixes.
 */
function createKeyFunction<Value extends object>(
  fieldKeys: FieldKeys<Value>,
): (value: Value) => string {
  const fields = Object.keys(fieldKeys) as (keyof Value)[];
  const keyFunctions = fields.map((field) => fieldKeys[field]);
  return (value) => {
    let key = "";
    for (let i = 0; i < fields.length; i += 1) {
      const text = keyFunctions[i]!(value[fields[i]!]);
      if (text !== undefined) key += text + " ";
    }
    return key;
  };
}

/** Equivalent to `items.map(keyOf).join()`, but several times faster for the usual list of up to three. */
function joinKeys<Item>(items: readonly Item[], keyOf: (item: Item) => string): string {
  let key = "";
  for (let i = 0; i < items.length; i += 1)
    key += i === 0 ? keyOf(items[i]!) : `,${keyOf(items[i]!)}`;
  return key;
}

function membershipKey({
  voters,
  learners,
  outgoing,
}: EveryField<Membership, "voters" | "learners" | "outgoing">): string {
  const key = `${voters.join(".")}-${learners.join(".")}`;
  return outgoing === undefined ? key : `${key}&${outgoingKey(outgoing)}`;
}

const outgoingKey = (
  outgoing: EveryField<OutgoingVoters, "voters" | "learners" | "autoLeave">,
): string => `${membershipKey(outgoing)}-${outgoing.autoLeave}`;

const singleChangeKey = ({ kind, member }: EveryField<SingleChange, "kind" | "member">): string =>
  `${kind}${member}`;

const jointChangeKey = (
  change: EveryField<JointChange, "kind" | "changes" | "autoLeave">,
): string => `(${change.changes.map(singleChangeKey).join("+")})${change.autoLeave}`;

function changeKey(change: ConfChange): string {
  if (change.kind === "leaveJoint") return change.kind;
  return change.kind === "enterJoint" ? jointChangeKey(change) : singleChangeKey(change);
}

const runKey = ({
  term,
  last,
  change,
}: EveryField<LogEntryRun, "term" | "last" | "change">): string =>
  `${term}.${last}${change === undefined ? "" : changeKey(change)}`;

const runsKey = (runs: readonly LogEntryRun[]): string => joinKeys(runs, runKey);

const baseKey = (base: EveryField<CompactionPoint, "term" | "last" | "membership">): string =>
  `${base.term}.${base.last}${base.membership ? `:${membershipKey(base.membership)}` : ""}`;

const logKey = ({ base, runs }: EveryField<RaftLog, "base" | "runs">): string =>
  `${baseKey(base)}/${runsKey(runs)}`;

function storedKey(
  stored: EveryField<StoredState, "term" | "vote" | "commit" | "log" | "applied" | "own">,
): string {
  const { term, vote, commit, log, applied, own } = stored;
  return JSON.stringify([term, vote, commit, logKey(log), applied, own]);
}

const diskKey = (disk: EveryField<StalledDisk, "synced" | "torn" | "status">): string =>
  disk.status + [disk.synced, ...disk.torn].map(storedKey).join();

const voteKey = ({ from, granted }: EveryField<ReceivedVote, "from" | "granted">): string =>
  `${from}${granted ? "+" : "-"}`;

const votesKey = (votes: readonly ReceivedVote[]): string => joinKeys(votes, voteKey);

type ProgressField =
  | ("id" | "match" | "next" | "state" | "paused" | "recentActive" | "inflights")
  | ("sentCommit" | "pendingSnapshot");

export const progressKey = (peer: EveryField<PeerProgress, ProgressField>): string =>
  `${peer.id}:${peer.match}:${peer.next}:${peer.state}:${peer.paused}:${peer.recentActive}:` +
  `${peer.inflights.join(".")}:${peer.sentCommit ?? ""}:` +
  (peer.pendingSnapshot === undefined ? "" : `${peer.pendingSnapshot}:`);

const progressesKey = (peers: readonly PeerProgress[]): string => joinKeys(peers, progressKey);

const requestKey = ({ context, from }: EveryField<ReadRequest, "context" | "from">): string =>
  `${context}:${from}`;

const pendingKey = (
  read: EveryField<PendingRead, keyof ReadRequest | "index" | "acks" | "number">,
): string => `${requestKey(read)}:${read.index}:${read.acks.join(".")}:${read.number}`;

const readsKey = (reads: EveryField<ReadIndexQueue, "pending" | "postponed" | "count">): string =>
  `reads ${reads.pending.map(pendingKey).join()};${reads.postponed.map(requestKey).join()};${reads.count}`;

/** Returns the key of an optional field and its separator, or nothing if the field is absent. */
const optional = (key: string | number | undefined): string => (key === undefined ? "" : `${key} `);

type ScalarNodeField =
  | ("id" | "term" | "vote" | "lead" | "role" | "leadTransferee" | "pendingConfIndex" | "commit")
  | ("electionElapsed" | "heartbeatElapsed" | "timeout" | "timeoutOpen");
type RareNodeField =
  "applied" | "membership" | "isApplyPaused" | "disk" | "reads" | "maxTimeout" | "undrawn" | "own";

// The two keys below are written out, because a search spends more time on them than on Raft's steps.

export function nodeStateKey(
  node: EveryField<NodeState, ScalarNodeField | RareNodeField | "votes" | "log" | "progress">,
): string {
  const { membership, disk, reads, maxTimeout, undrawn, own } = node;
  return (
    `${node.id} ${node.term} ${node.vote} ${node.lead} ${node.role} ` +
    `${node.electionElapsed} ${node.heartbeatElapsed} ${node.timeout} ${node.timeoutOpen} ` +
    `${votesKey(node.votes)} ${node.leadTransferee} ${node.pendingConfIndex} ${node.commit} ` +
    optional(node.applied) +
    optional(membership && `uses ${membershipKey(membership)}`) +
    optional(node.isApplyPaused && "apply paused") +
    optional(disk && diskKey(disk)) +
    `${logKey(node.log)} ${progressesKey(node.progress)} ` +
    optional(reads && readsKey(reads)) +
    optional(maxTimeout === undefined ? undefined : `max ${maxTimeout}`) +
    optional(undrawn && JSON.stringify(undrawn)) +
    optional(own && JSON.stringify(own))
  );
}

type MessageField =
  | ("type" | "from" | "to" | "term" | "logTerm" | "index" | "commit" | "reject" | "rejectHint")
  | ("entries" | "context" | "membership" | "own");

/** Like `messageKey`, but without its cache, for a caller that seldom sees the same object twice. */
export const computeMessageKey = (message: EveryField<Message, MessageField>): string =>
  `${message.type} ${message.from} ${message.to} ${message.term} ${message.logTerm} ` +
  `${message.index} ${message.commit} ${message.reject} ${message.rejectHint} ` +
  `${runsKey(message.entries)} ${message.context} ` +
  optional(message.membership && membershipKey(message.membership)) +
  optional(message.own && JSON.stringify(message.own));

export const messageKey = memoizeByObject(computeMessageKey);

export function readStateKey(
  loop: EveryField<ReadIndexLoopState, "count" | "waiting" | "late">,
): string {
  const key = `reading ${loop.count} ${loop.waiting.join()}`;
  return loop.late === undefined ? key : `${key} late ${loop.late.join()}`;
}

const linkKey = ({ to, oneWay }: EveryField<BrokenLink, "to" | "oneWay">): string =>
  `${oneWay ? ">" : "-"}${to}`;

/** Builds a key function for members from key functions for nodes and messages. */
export const createMemberKeyFunction = (
  keyOfNode: (node: NodeState) => string,
  keyOfMessage: (message: Message) => string,
): ((member: Member) => string) =>
  createKeyFunction<Member>({
    node: keyOfNode,
    up: String,
    isolated: String,
    pendingAdvanceTicks: String,
    advancing: String,
    peerWaitTicks: String,
    // Mask the numbers in a panic message. They are log indexes that term normalization cannot
    // renumber, so equivalent states would otherwise get different keys.
    panic: (panic) => JSON.stringify(panic && panic.replaceAll(/\d+/g, "N")),
    inbox: (inbox: readonly EveryField<InFlightMessage, "message" | "age">[]) =>
      inbox.map(({ message, age }) => `${age}:${keyOfMessage(message)}`).join("&"),
    broken: (links) => links?.map(linkKey).join(" "),
    paused: (ticks) => (ticks === undefined ? undefined : `paused ${ticks}`),
    snapshotTicks: (ticks) => (ticks === undefined ? undefined : `snapshot ${ticks}`),
    isNew: (isNew) => isNew && "new",
    isInStableCluster: (isStable) => isStable && "stable",
    serverReads: (serverReads) => serverReads && readStateKey(serverReads),
  });

/** Returns a string that is equal for two members if and only if their states are equivalent. */
export const memberKey: (member: Member) => string = memoizeByObject(
  createMemberKeyFunction(memoizeByObject(nodeStateKey), messageKey),
);
