/** Who holds which data, and the only advice after which a member's data are gone from it. */

import { quorumOf } from "../ingest/members.ts";
import type { HistoryViolation } from "../history/invariants.ts";
import type { History, MemberHistory } from "../history/history.ts";
import { formatList } from "../../timeline/narrate.ts";
import { formatTimeOfDay } from "../history/timestamps.ts";
import { isMemberId } from "../etcd/server-lines.ts";
import type { FoundCause, Kind } from "./cause.ts";
import type { ActionKind } from "../../schema/explanation.ts";

/** Advice that empties a data directory or forces a list of members: a wrong guess may destroy data. */
type Emptying = "removeAndAddMember" | "recoverPeers";

/** After all other advice each member still has its data; only `unionOf`, below, also empties one side. */
export type HarmlessKind = Exclude<ActionKind, Emptying>;

declare const isCopiedFirst: unique symbol;

/** Only this file makes the second kind, and each of its texts begins with a copy. */
export type Action =
  | { readonly kind: HarmlessKind; readonly message: string }
  | { readonly kind: Emptying; readonly message: string; readonly [isCopiedFirst]: true };

export const action = (kind: HarmlessKind, message: string): Action => ({ kind, message });

/** What an error means, and what helps without harm. */
export interface Meaning {
  readonly message: string;
  readonly helps: readonly [HarmlessKind, string];
}

/** By the words of the error. `who` is the member; `found` the error, with the groups of its pattern. */
export type Meanings = readonly (readonly [
  RegExp,
  (who: string, found: RegExpExecArray) => Meaning,
])[];

const emptying = (message: string, kind: Emptying = "removeAndAddMember"): Action =>
  ({ kind, message: `Copy ${message}` }) as Action;

/** What the sentences need of a situation. */
interface Told {
  readonly history: History;
  readonly namesOf: (ids: readonly string[]) => string;
}

/**
 * For a member whose data are damaged or lost. Logs rarely prove that the others hold everything, so the
 * operator compares before anything is emptied.
 */
export function replacementOf({ members, error }: FoundCause, { history, namesOf }: Told): Action {
  const who = namesOf(members);
  const copy = `the data directory of ${who} first.`;
  if (history.clusterSize === 1)
    return emptying(
      `${copy} A cluster of one has no other: restore a snapshot (etcdutl snapshot restore).`,
    );
  if (/different hash|data inconsistency/.test(error ?? ""))
    return emptying(
      "each data directory first. Compare the hashes (etcdctl endpoint hashkv --cluster): remove the member " +
        "that differs from the majority, and add it again with an empty directory.",
    );
  // In 3.3.21 and 3.4.8 sound logs fail this check (etcd issue 11918).
  const version = history.members.find(({ id }) => members.includes(id))?.version ?? null;
  const mayBeSound = version === null || /^v?3\.(?:3\.21|4\.8)$/.test(version);
  if (/crc mismatch/.test(error ?? "") && mayBeSound)
    return emptying(
      `${copy} etcd 3.3.21 and 3.4.8 say this of sound data: instead of them, start the next ` +
        `patch release. If that fails too, and the others have a leader and all your data, remove ${who}, and add it again with an empty directory.`,
    );

  return emptying(
    `${copy} If the others have a leader and all your data (etcdctl endpoint status --cluster), remove ${who}, ` +
      "and add it again with an empty directory.",
  );
}

/** For a member that was removed and may be wanted again, or one that this side does not know. */
export function returnOf({ members, error }: FoundCause, { namesOf }: Told): Action {
  const who = namesOf(members);
  // This side may be the one that lacks the data.
  if ((error ?? "").startsWith("failed to find"))
    return action(
      "fixInitialCluster",
      `Compare etcdctl member list here and on ${who} before you change anything: they may be of different clusters.`,
    );
  return emptying(
    `the data directory of ${who}. If the others have a leader and all your data (etcdctl endpoint status ` +
      "--cluster), leave it stopped, or add it anew (etcdctl member add) with an empty directory.",
  );
}

/** For members of two clusters: the larger side may be the newborn one, and hold nothing. */
export const unionOf = (): Action =>
  action(
    "fixInitialCluster",
    "Copy each data directory first. Compare both sides (etcdctl endpoint status: index, size): the one with your " +
      "data stays; the others join it with an empty directory and --initial-cluster-state existing.",
  );

/**
 * For Consul, Nomad and Vault, if all servers are there, but look for each other at old addresses. They keep
 * their data, and all get the same list.
 */
export const recoveryOf = (program: string, folder: string, peers: string): Action =>
  emptying(
    `each data directory, with ${program} stopped on all servers. Put this into peers.json in ${folder} on each, ` +
      `and start all: ${peers}`,
    "recoverPeers",
  );

/** Where a rule of Raft is violated, members may differ, whatever else is wrong. */
export function withCopyFirst(
  actions: readonly Action[],
  violations: readonly HistoryViolation[],
): readonly Action[] {
  if (violations.length === 0 || actions.some(({ message }) => message.startsWith("Copy ")))
    return actions;
  const copy =
    "Unless a backup was restored on purpose, copy each data directory, and compare the members (etcdctl endpoint hashkv --cluster).";
  return [action("seeOtherLogs", copy), ...actions.filter(({ kind }) => kind !== "none")];
}

interface Entry {
  readonly term: number;
  readonly index: number;
}

/** The last entry that any line shows of a member's log; null: none does. */
export function lastEntryOf(
  id: string,
  { members }: Pick<History, "members">,
): (Entry & { when: string }) | null {
  const entries = members.flatMap(({ raft }) =>
    raft.flatMap(({ parsed, timestamp }) => {
      const time = formatTimeOfDay(timestamp);
      return entriesIn(parsed).map((entry) => ({
        ...entry,
        when: time === null ? "" : ` by ${time}`,
      }));
    }),
  );
  const own = entries.filter(({ member }) => member === id);
  return own.toSorted((one, other) => other.term - one.term || other.index - one.index)[0] ?? null;
}

/** Whose logs end where, by one line. */
function entriesIn({
  kind,
  fields,
}: MemberHistory["raft"][number]["parsed"]): readonly (Entry & { member: string })[] {
  switch (kind) {
    case "newRaft":
      return [{ member: fields.node, term: fields.lastTerm, index: fields.lastIndex }];
    case "sentVoteRequest":
      return [{ member: fields.node, term: fields.logTerm, index: fields.index }];
    case "castVote":
    case "rejectedVote":
    case "leaseNotExpired":
      return [
        { member: fields.node, term: fields.logTerm, index: fields.index },
        { member: fields.from, term: fields.messageLogTerm, index: fields.messageIndex },
      ];
    default:
      return [];
  }
}

/** The cluster id of each member, as lines show it. */
export function clustersIn({ members }: Pick<History, "members">): ReadonlyMap<string, string> {
  const clusters = new Map<string, string>();
  for (const { id, server } of members) {
    for (const { event } of server) {
      if (event.kind !== "clusterIdMismatch") continue;
      if (event.ours !== null) clusters.set(id, event.ours);
      if (event.peer !== null && event.theirs !== null) clusters.set(event.peer, event.theirs);
    }
  }
  // A member whose log does not have its id may be the one that a peer names.
  for (const { id } of members.filter((member) => !isMemberId(member.id))) {
    const isSame = ([other, cluster]: [string, string]): boolean =>
      cluster === clusters.get(id) && members.every((member) => member.id !== other);
    const [double] = [...clusters].filter(isSame);
    if (double !== undefined) clusters.delete(double[0]);
  }
  return clusters;
}

const ofData: ReadonlySet<Kind> = new Set([
  "dataCorrupt",
  "logLost",
  "memberRemoved",
  "clusterIdMismatch",
]);

/** `kinds`: of the causes, the first one first. null: the logs can say nothing about the data. */
export function dataSays(
  violations: readonly HistoryViolation[],
  kinds: readonly Kind[],
  told: Told,
): string | null {
  if (violations[0] !== undefined)
    return `These logs violate a rule of Raft: ${violations[0].message}.`;
  if (kinds.some((kind) => ofData.has(kind))) return holdersSay(told);
  const isAsked = kinds[0] !== "none" && kinds[0] !== "bootstrap";
  return isAsked && couldShowLoss(told.history) ? "No sign of lost or conflicting entries." : null;
}

/** A lost or conflicting entry shows where the logs of a quorum tell how far they reach. */
function couldShowLoss({ members, clusterSize }: History): boolean {
  const quorum = quorumOf(clusterSize ?? Infinity);
  const own = members.filter(({ id, raft }) =>
    raft.some(({ parsed }) => entriesIn(parsed).some(({ member }) => member === id)),
  );
  return own.length > 1 && own.length >= quorum;
}

/** Which side holds what. */
function holdersSay({ history, namesOf }: Told): string | null {
  const clusters = clustersIn(history);
  const ids = [...new Set([...clusters.keys(), ...history.members.map(({ id }) => id)])];
  const whoIs = (id: string): string => {
    const cluster = clusters.get(id);
    return cluster === undefined ? namesOf([id]) : `${namesOf([id])} (cluster ${cluster})`;
  };
  const held = ids.flatMap((id) => {
    const entry = lastEntryOf(id, history);
    return entry === null ? [] : [`${whoIs(id)} had reached index ${entry.index}${entry.when}`];
  });
  const hidden = ids
    .filter((id) => clusters.has(id) && lastEntryOf(id, history) === null)
    .map(whoIs);
  const hold = hidden.length > 1 ? "hold" : "holds";
  const all = [
    ...held.slice(0, 5),
    ...(hidden.length === 0 ? [] : [`what ${formatList(hidden)} ${hold} is not shown`]),
  ];
  const caveat =
    held.length === 0 ? "" : " These are lower bounds: the logs do not show later writes.";
  return all.length === 0 ? null : `${all.join("; ").replace(/^what/, "What")}.${caveat}`;
}
