/** Tests the rules that assign members to lineages. Each case has the few lines that need one rule. */

import { expect, test } from "vitest";

import { formatCapnslogLines, readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";
import { computeCausalOrder } from "#traces/logs/history/causal-order.ts";
import { findLineages } from "#traces/logs/history/lineages.ts";

const ids = { a: "aaaaaaaaaaaaaaa1", b: "bbbbbbbbbbbbbbb2", c: "ccccccccccccccc3" };
const { a, b, c } = ids;

type Line = readonly [writer: string, text: string];

const leads = (id: string, term: number): Line => [id, `${id} became leader at term ${term}`];
const isInTerm = (id: string, term: number): Line => [
  id,
  `${id} no leader at term ${term}; dropping proposal`,
];
const follows = (id: string, leader: string, term: number): Line => [
  id,
  `raft.node: ${id} elected leader ${leader} at term ${term}`,
];
const startsIn = (id: string, cluster: string): Line => [
  id,
  `restarting member ${id} in cluster ${cluster} at commit index 7`,
];
const startsEmpty = (id: string): Line => [
  id,
  `newRaft ${id} [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]`,
];
const isRestored = (id: string): Line => [
  id,
  `newRaft ${id} [peers: [${a},${b},${c}], term: 1, commit: 3, applied: 3, lastindex: 3, lastterm: 1]`,
];
const votesForEmptyLog = (id: string, candidate: string): Line => [
  id,
  `${id} [logterm: 1, index: 3, vote: 0] cast MsgVote for ${candidate} [logterm: 1, index: 3] at term 2`,
];

test.for<[rule: string, lines: Line[], finalLineages: Record<string, number>]>([
  [
    "the first bootstrap is no repair",
    [startsEmpty(a), startsEmpty(b), votesForEmptyLog(b, a), leads(a, 2), follows(b, a, 2)],
    { a: 0, b: 0 },
  ],
  ["an ordinary election is no repair", [leads(b, 7), leads(a, 8)], { a: 0, b: 0 }],
  ["a restored leader begins a lineage", [isRestored(a), leads(a, 2)], { a: 1 }],
  [
    "a bootstrap after an earlier leader begins a lineage",
    [leads(b, 7), startsEmpty(a), leads(a, 2)],
    { a: 1, b: 0 },
  ],
  [
    "a bootstrap with a wiped peer begins a lineage",
    [isInTerm(b, 7), startsEmpty(a), startsEmpty(b), leads(a, 2)],
    { a: 1, b: 1 },
  ],
  [
    "leaders with different cluster IDs are in different lineages",
    [startsIn(b, "5f"), leads(b, 7), startsIn(a, "7e"), leads(a, 8)],
    { a: 1, b: 0 },
  ],
  [
    "a new cluster ID needs no leader to begin a lineage",
    [startsIn(a, "5f"), startsIn(a, "7e")],
    { a: 1 },
  ],
  [
    "a wiped member that votes for an empty log begins a lineage",
    [follows(a, b, 7), startsEmpty(a), votesForEmptyLog(a, c)],
    { a: 1 },
  ],
  [
    "a follower joins a leader that started after it",
    [isInTerm(b, 1), isRestored(a), leads(a, 2), follows(b, a, 2)],
    { a: 1, b: 1 },
  ],
  [
    "members that are restored together share a lineage",
    [isRestored(a), isRestored(b)],
    { a: 1, b: 1 },
  ],
  [
    "restored followers share a lineage without their leader's log",
    [isRestored(a), isRestored(b), follows(a, c, 2), follows(b, c, 2)],
    { a: 1, b: 1 },
  ],
  [
    "a restored follower of a later term joins its restored peer",
    [isRestored(a), follows(a, c, 2), isRestored(b), follows(b, c, 3)],
    { a: 1, b: 1 },
  ],
  [
    "a second restore begins a further lineage",
    [isRestored(a), leads(a, 2), isRestored(a)],
    { a: 2 },
  ],
  [
    "a leader whose log ends before a restore may have been restored too",
    [leads(b, 2), isRestored(a), follows(a, b, 2)],
    { a: 1, b: 0 },
  ],
  [
    "a restored member rejoins a leader whose log goes on without a repair",
    [leads(b, 2), isRestored(c), leads(c, 2), isRestored(a), follows(a, b, 2), leads(b, 3)],
    { a: 0, b: 0, c: 1 },
  ],
  [
    "a voter whose log begins after a restore was restored too",
    [isRestored(a), leads(a, 2), isInTerm(b, 2)],
    { a: 1, b: 1 },
  ],
  [
    "a voter whose log begins before a restore was not",
    [isInTerm(b, 7), isRestored(a), leads(a, 2)],
    { a: 1, b: 0 },
  ],
  [
    "an empty member joins the repaired cluster that lists it",
    [isRestored(a), leads(a, 2), startsEmpty(b)],
    { a: 1, b: 1 },
  ],
])("%s", async ([, lines, finalLineages]) => {
  const writers = Object.entries(ids).filter(([name]) => name in finalLineages);
  const files = writers.map(([name, id]) => {
    const own = lines.flatMap(([writer, text], second) =>
      writer === id ? [[second, text] as const] : [],
    );
    return [`${name}.log`, formatCapnslogLines(...own)] as const;
  });
  const history = await readHistoryFromTexts(Object.fromEntries(files));
  expect(history.members).toHaveLength(writers.length);

  const { lineageOf } = findLineages(history, computeCausalOrder(history));
  expect(Object.fromEntries(writers.map(([name, id]) => [name, lineageOf(id)]))).toEqual(
    finalLineages,
  );
});
