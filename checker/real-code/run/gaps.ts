/**
 * Says what is missing where in a cluster that is stuck. With the logs 1 2 2| at the leader and 1|2 at a
 * follower, that follower lacks entry 3.
 */

import { formatList } from "#traces/util/format.ts";
import { findLastAgreedIndex, lastIndexOf, type MemberState } from "./member-state.ts";

/** The first thing that a follower has not got from the leader. */
export interface LogGap {
  readonly member: number;
  readonly leader: number;
  /** The entry itself, or the news that it is committed. */
  readonly lacks: "entry" | "commit";
  readonly index: number;
}

type LogState = Pick<MemberState, "isLeader" | "term" | "log" | "commit" | "voters">;

/**
 * Compares each voter with the leader of the highest term. There are no gaps without a leader, or without logs.
 *
 * @param running - The state of each member that is not down, by its ID.
 */
export function findGaps(running: ReadonlyMap<number, LogState>): LogGap[] {
  const leaders = [...running].filter(([, { isLeader }]) => isLeader);
  const [latest] = leaders.toSorted(([, a], [, b]) => (b.term ?? 0) - (a.term ?? 0));
  if (latest === undefined) return [];
  const [leader, { log: whole, commit: committed = 0, voters }] = latest;
  if (whole === undefined) return [];

  return [...running].flatMap(([member, { log, commit = Infinity }]): LogGap[] => {
    if (log === undefined || voters?.includes(member) === false) return [];
    const common = findLastAgreedIndex(whole, log);
    if (common < lastIndexOf(whole)) return [{ member, leader, lacks: "entry", index: common + 1 }];
    return commit < committed ? [{ member, leader, lacks: "commit", index: commit + 1 }] : [];
  });
}

/** Returns a verb phrase, such as "still lacks entry 11 from the leader, member 1". */
export function describeGap({ leader, lacks, index }: LogGap, isPlural = false): string {
  if (lacks === "entry")
    return `still ${isPlural ? "lack" : "lacks"} entry ${index} from the leader, member ${leader}`;
  return `still ${isPlural ? "do" : "does"} not know that the leader, member ${leader}, has committed entry ${index}`;
}

/** Returns a clause for each different gap, such as "members 2 and 3 still lack entry 11 from …". */
export function describeGaps(gaps: readonly LogGap[]): string[] {
  return Array.from(Map.groupBy(gaps, (gap) => describeGap(gap)).values(), (same) => {
    const names = formatList(same.map(({ member }) => String(member)));
    const isPlural = same.length > 1;
    return `${isPlural ? "members" : "member"} ${names} ${describeGap(same[0]!, isPlural)}`;
  });
}
