/**
 * Recognizes a split, which is a partition with several members on each side. Here, d4 and e5 reach
 * each other long before any line shows contact with the leader a1:
 *
 *     10:00:01  e5 […] rejected MsgVote from d4 […] at term 8
 *     10:00:05  a1 [term: 7] received a MsgAppResp message with higher term from e5 [term: 9]
 *
 * The model can isolate only single members, so it must represent a split by lost messages on up to
 * twelve links. The search would find that far too costly. So one of its strategies assumes the split,
 * and loses those messages for free. A wrong guess can make that strategy fail, but cannot cause a
 * false match.
 */

import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { LogSegment, MemberIndex } from "./segments.ts";
import { indexLoggedMessages, type LoggedArrival } from "./logged-messages.ts";

/** The members on the other side than the leader. It is empty if there is no split. */
export type Split = ReadonlySet<MemberIndex>;

export const noSplit: Split = new Set();

export const crossesSplit = (split: Split, from: MemberIndex, to: MemberIndex): boolean =>
  split.has(from) !== split.has(to);

/** The links of a network that heals come back within about this many ticks of each other. */
const healingTicks = 4;
const minSideSize = 2;

export function findSplit(segment: LogSegment, { cluster = [], tickMs }: Scenario): Split {
  const leader = cluster.findIndex(({ role }) => role === "leader");
  if (leader === -1) return noSplit;

  const timeOf = ({ line, member }: LoggedArrival) =>
    (line.line.timestamp?.ms ?? Infinity) + segment.members[member]!.clockOffset.estimateMs;
  const { arrivals } = indexLoggedMessages(segment);
  const contact = arrivals.find(({ from, member }) => from === leader || member === leader);
  const endMs = contact === undefined ? Infinity : timeOf(contact) - healingTicks * tickMs;

  // A member that still has its lease hears the leader.
  const early = arrivals.filter(
    (each) => timeOf(each) < endMs && each.line.kind !== "leaseNotExpired",
  );
  const split = new Set(early.flatMap(({ from, member }) => [from, member]));
  return split.size >= minSideSize && cluster.length - split.size >= minSideSize ? split : noSplit;
}
