/**
 * Finds what the followers of a stuck cluster are missing, so that a liveness failure can point to it.
 *
 * For example, if the leader n1 has the log t1 t2 t2 and n2 has t1 t2, the report says "n2 still lacks
 * index 3 from the leader n1".
 */

import { labelMember, labelMembers } from "./labels.ts";
import { findLastAgreedIndex, lastIndexOf, type MemberState } from "./member-state.ts";

/** The first thing that a follower has not received from the leader. */
export interface LogGap {
  readonly member: number;
  readonly leader: number;
  /** Whether the follower lacks the entry at `index`, or only does not know that it is committed. */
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
  const [leader, { log: leaderLog, commit: leaderCommit = 0, voters }] = latest;
  if (leaderLog === undefined) return [];

  return [...running].flatMap(([member, { log, commit = Infinity }]): LogGap[] => {
    if (log === undefined || voters?.includes(member) === false) return [];
    const common = findLastAgreedIndex(leaderLog, log);
    if (common < lastIndexOf(leaderLog))
      return [{ member, leader, lacks: "entry", index: common + 1 }];
    return commit < leaderCommit ? [{ member, leader, lacks: "commit", index: commit + 1 }] : [];
  });
}

/** Describes the first gap, naming all members that share it. For example: "n2 and n3 still lack index 11 from the leader n1". */
export function describeFirstGap(gaps: readonly LogGap[]): string | undefined {
  if (gaps.length === 0) return undefined;
  const { leader, lacks, index } = gaps[0]!;
  const same = gaps.filter((gap) => gap.lacks === lacks && gap.index === index);
  const members = labelMembers(same.map(({ member }) => member));
  const isPlural = same.length > 1;

  if (lacks === "entry")
    return `${members} still ${isPlural ? "lack" : "lacks"} index ${index} from the leader ${labelMember(leader)}`;
  return `${members} still ${isPlural ? "do" : "does"} not know that the leader ${labelMember(leader)} has committed index ${index}`;
}
