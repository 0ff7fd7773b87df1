/**
 * Generates initial states from a history of several terms, whose logs may diverge. Some members
 * then suffer what Raft does not tolerate: a restored backup, a wiped disk or a lost vote.
 */

import { range, uniq } from "es-toolkit";
import * as fc from "fast-check";

import type { ScenarioFile } from "#traces/format/input-files.ts";

export type InitialMember = NonNullable<ScenarioFile["cluster"]>[number];

/** A member's state, with the term of each entry. */
interface Replica {
  readonly term: number;
  readonly vote: string | null;
  readonly entries: readonly number[];
  readonly commit: number;
  readonly isLeader: boolean;
}

/** The events of one term. */
interface Reign {
  readonly gap: number;
  /** The members' indexes. The first majority votes, for the one with the best log. */
  readonly order: readonly number[];
  readonly writes: number;
  /** How many members, from the start of `order`, receive the leader's log. */
  readonly reach: number;
}

const emptyReplica: Replica = { term: 0, vote: null, entries: [], commit: 0, isLeader: false };

function runReign(
  replicas: readonly Replica[],
  { gap, order, writes, reach }: Reign,
  names: readonly string[],
): Replica[] {
  const voters = order.slice(0, (order.length >> 1) + 1);
  const rank = (i: number) =>
    100 * (replicas[i]!.entries.at(-1) ?? 0) + replicas[i]!.entries.length;
  const leader = voters.reduce((best, i) => (rank(i) > rank(best) ? i : best));
  const term = Math.max(...replicas.map((replica) => replica.term)) + gap;
  const entries = [...replicas[leader]!.entries, ...range(writes).map(() => term)];
  return replicas.map((replica, i) => {
    const voted = { ...replica, term, vote: names[leader]!, isLeader: i === leader };
    if (i !== leader && order.indexOf(i) >= reach) return voters.includes(i) ? voted : replica;
    return { ...voted, entries, commit: reach >= voters.length ? entries.length : replica.commit };
  });
}

/** What may happen to a member after the last term. Raft tolerates only the first two. */
const mishaps = {
  none: (now) => now,
  campaigned: (now, _backup, name) => ({ ...now, term: now.term + 1, vote: name, isLeader: false }),
  restored: (_now, backup) => ({ ...backup, isLeader: false }),
  wiped: () => emptyReplica,
  lostVote: (now) => ({ ...now, vote: null, isLeader: false }),
  lostTail: (now, { entries, commit }) => ({ ...now, entries, commit }),
  forcedCommit: (now) => ({ ...now, commit: now.entries.length }),
  forcedLeader: (now) => ({ ...now, isLeader: true }),
} satisfies Record<string, (now: Replica, backup: Replica, name: string) => Replica>;

type Mishap = keyof typeof mishaps;

const rarelyTrue = fc.nat(5).map((value) => value === 5);

/** Generates a cluster in which one of `kinds` has happened to some members. */
export function arbitraryCluster(
  names: readonly string[],
  kinds = Object.keys(mishaps) as readonly Mishap[],
): fc.Arbitrary<InitialMember[]> {
  const { length } = names;
  const reign = fc.record({
    gap: fc.constantFrom(1, 1, 1, 2),
    order: fc.shuffledSubarray(range(length), { minLength: length }),
    writes: fc.constantFrom(1, 2, 3),
    reach: fc.constantFrom(0, ...range(length + 1)),
  });
  const circumstances = fc.record({
    isAffected: fc.boolean(),
    hasResigned: fc.boolean(),
    isCompacted: rarelyTrue,
    condition: fc.oneof(
      { arbitrary: fc.constant("up"), weight: 6 },
      fc.constantFrom("restarted", "down", "isolated"),
    ),
  });
  return fc
    .tuple(
      fc.array(reign, { minLength: 1, maxLength: 3 }),
      fc.constantFrom(...kinds),
      fc.tuple(...names.map(() => circumstances)),
    )
    .map(([reigns, kind, members]) => {
      const history = [
        names.map((): Replica => ({ ...emptyReplica, term: 1, entries: [1], commit: 1 })),
      ];
      for (const next of reigns) history.push(runReign(history.at(-1)!, next, names));
      return members.map(({ isAffected, hasResigned, isCompacted, condition }, i) => {
        const [name, now, backup] = [names[i]!, history.at(-1)![i]!, history.at(-2)![i]!];
        const { term, vote, entries, commit, isLeader } = mishaps[isAffected ? kind : "none"](
          now,
          backup,
          name,
        );
        const leads = isLeader && !hasResigned && (condition === "up" || condition === "isolated");
        return {
          name,
          condition,
          term,
          commit,
          log: uniq(entries).map((each) => ({ term: each, last: entries.lastIndexOf(each) + 1 })),
          ...(leads ? { role: "leader" } : { vote }),
          ...(isCompacted && commit > 0 && { compacted: commit }),
        };
      });
    });
}
