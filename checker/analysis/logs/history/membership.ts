/**
 * Determines how many voters the cluster had, and whose logs are missing. Users often give only some of
 * the logs, but we need the cluster's size to tell whether two exits cost the quorum. Lines such as
 * `switched to configuration voters=(a1 b2 c3)` and the recipients of vote requests reveal it.
 */

import type { MemberAlias, MemberHistory, MemberWithoutLog } from "./history.ts";
import { noMemberId } from "./identifiers.ts";
import { listLoggedVoters } from "./voter-lists.ts";

/**
 * Returns the number of voters at the end of the logs, or else the odd one that fits the quorum.
 *
 * The members' last lists can differ, and the longest counts. The latest would not do: a member that was
 * wiped may have started a cluster of its own, and a list may have lost a line. A removed member's list
 * is out of date, and is left out.
 */
export function inferClusterSize(members: readonly MemberHistory[]): number | null {
  const removed = new Set(members.flatMap(listReportedRemovals));
  const remaining = members.filter(({ id }) => !removed.has(id));
  const size = findLongestLastList(remaining) ?? findLongestLastList(members);
  if (size !== null) return size;

  // Before 3.4, a tally states the quorum: `a1 [quorum:2] has received 1 MsgVoteResp votes …`.
  const quorum = members
    .flatMap(({ raft }) => raft)
    .flatMap(({ parsed: { fields } }) => ("quorum" in fields ? fields.quorum : []))
    .at(-1);
  return quorum === undefined || quorum === 0 ? null : quorum * 2 - 1;
}

const listReportedRemovals = ({ id, server }: MemberHistory): string[] =>
  server.flatMap(({ event }) => (event.kind === "removed" ? (event.member ?? id) : []));

function findLongestLastList(members: readonly MemberHistory[]): number | null {
  const sizes = members.flatMap(
    (member) => [...listLoggedVoters(member).values()].at(-1)?.length ?? [],
  );
  return sizes.length === 0 ? null : Math.max(...sizes);
}

/** The fields of Raft's lines that can name a peer. */
const peerFields = ["from", "to", "lead", "vote"];

/** Returns the member IDs that a member's log mentions, including its own. */
export function listMentionedIds({ id, raft, server }: MemberHistory): ReadonlySet<string> {
  const mentioned = new Set([id]);
  for (const { parsed } of raft) {
    const fields = parsed.fields as Readonly<Record<string, unknown>>;
    for (const key of peerFields) {
      const peer = fields[key];
      if (typeof peer === "string" && peer !== noMemberId) mentioned.add(peer);
    }
  }
  for (const { event } of server) {
    if ("peer" in event) mentioned.add(event.peer);
  }
  return mentioned;
}

/** Returns the members that the logs or the user mention, but whose own log is missing. */
export function listMembersWithoutLog(
  members: readonly MemberHistory[],
  names: ReadonlyMap<string, string | null>,
  userAliases: readonly MemberAlias[],
): readonly MemberWithoutLog[] {
  const present = new Set(members.map(({ id }) => id));
  const loggedIds = members.flatMap((member) => [...listMentionedIds(member)]);
  const configuredIds = members
    .flatMap(({ raft }) => raft)
    .flatMap(({ parsed: { kind, fields } }) =>
      kind === "switchedConfiguration" ? [...fields.voters, ...fields.learners] : [],
    );

  const mentioned = new Set([...userAliases.map(({ id }) => id), ...loggedIds, ...configuredIds]);
  return [...mentioned]
    .filter((id) => !present.has(id))
    .toSorted()
    .map((id) => ({ id, name: names.get(id) ?? null }));
}
