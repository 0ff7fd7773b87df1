/** Tests what is inferred about lineages, leaders, voters and timers, each from a few lines. */

import { mapValues } from "es-toolkit";
import { expect, test } from "vitest";

import { formatCapnslogLines, readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";
import { collectLogObservations } from "#traces/logs/history/observations.ts";
import { resolveTimers } from "#traces/logs/history/timers.ts";

const [a, b, c] = ["aaaaaaaaaaaaaaa1", "bbbbbbbbbbbbbbb2", "ccccccccccccccc3"];

type Line = readonly [seconds: number, text: string];

async function observe(files: Readonly<Record<string, readonly Line[]>>) {
  const texts = mapValues(files, (lines) => formatCapnslogLines(...lines));
  return collectLogObservations(await readHistoryFromTexts(texts));
}

const follows = (id: string, leader: string, term: number) =>
  `raft.node: ${id} elected leader ${leader} at term ${term}`;
const startsEmpty = `newRaft ${a} [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]`;
const startsRestored = `newRaft ${a} [peers: [${a},${b},${c}], term: 1, commit: 3, applied: 3, lastindex: 3, lastterm: 1]`;
const panics =
  "tocommit(90) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or lost?";

test.for<[string, string[], number]>([
  ["is forced", [`forcing restart of member ${a} in cluster 5f at commit index 7`], 1],
  ["is wiped, and finds no leader", [startsEmpty], 0],
  ["is wiped, and follows its old leader", [startsEmpty, follows(a, b, 7)], 0],
  ["is wiped, and follows a leader of an earlier term", [startsEmpty, follows(a, c, 2)], 1],
  ["is wiped, and is elected", [startsEmpty, `${a} became leader at term 2`], 1],
  ["is restored, and finds no leader", [startsRestored], 1],
  ["is restored, and panics at its old leader's commit index", [startsRestored, panics], 0],
])("finds the lineage of a follower that %s", async ([, texts, lineage]) => {
  const later = texts.map((text, i): Line => [10 + i, text]);
  const { lineageOf } = await observe({ "a.log": [[0, follows(a, b, 7)], ...later] });
  expect(lineageOf(a)).toBe(lineage);
});

test("a follower whose data was kept joins the lineage of its leader", async () => {
  const { lineageOf } = await observe({
    "a.log": [
      [0, `forcing restart of member ${a} in cluster 5f at commit index 7`],
      [1, `${a} became leader at term 8`],
    ],
    "b.log": [[2, follows(b, a, 8)]],
  });
  expect([lineageOf(a), lineageOf(b)]).toEqual([1, 1]);
});

const campaign = (seconds: number, term: number): Line[] => [
  [seconds, `${a} is starting a new election at term ${term - 1}`],
  [seconds, `${a} became candidate at term ${term}`],
  [seconds, `${a} received MsgVoteResp from ${a} at term ${term}`],
  [seconds, `${a} [logterm: 2, index: 9] sent MsgVote request to ${b} at term ${term}`],
  [seconds, `${a} [logterm: 2, index: 9] sent MsgVote request to ${c} at term ${term}`],
];

test.for([
  [10, false],
  [40, true],
] as const)(
  "in whole logs, a silence of %i s ends a leaderless interval: %s",
  async ([s, ends]) => {
    const lost: Line = [0, `raft.node: ${a} lost leader ${b} at term 3`];
    const { leaderless } = await observe({ "a.log": [...campaign(0, 3), lost, ...campaign(s, 4)] });
    expect(leaderless[0]?.endedSilently).toBe(ends);
  },
);

test.for([
  [2, []],
  [20, [b]],
] as const)(
  "a successor that is given up after %i s counts as sighted: %j",
  async ([s, leaders]) => {
    const { sightings } = await observe({
      "a.log": [
        [0, `${a} became follower at term 8`],
        [0, `raft.node: ${a} changed leader from ${a} to ${b} at term 8`],
        [s, `raft.node: ${a} lost leader ${b} at term 9`],
      ],
    });
    expect(sightings.filter(({ kind }) => kind === "followed").map(({ leader }) => leader)).toEqual(
      leaders,
    );
  },
);

test("the cluster's size does not depend on the order of its members", async () => {
  const starts = (id: string, peers: string[]) =>
    `newRaft ${id} [peers: [${peers.join()}], term: 5, commit: 9, applied: 9, lastindex: 9, lastterm: 5]`;
  const findSize = async (files: Record<string, Line[]>) =>
    (await observe(files)).history.clusterSize;

  const withoutRemovedMember = await findSize({
    "a.log": [
      [20, `removed member ${c} from cluster 5f`],
      [30, starts(a, [a, b])],
    ],
    "c.log": [[0, starts(c, [a, b, c])]],
  });
  const besideLoneMember = await findSize({
    "a.log": [[0, starts(a, [a, b, c])]],
    "c.log": [[30, starts(c, [c])]],
  });
  expect([withoutRemovedMember, besideLoneMember]).toEqual([2, 3]);
});

test("a tick's length is estimated for the number of ticks that the user states", async () => {
  const lease = `${b} [logterm: 2, index: 9, vote: 0] ignored MsgVote from ${a} [logterm: 2, index: 9] at term 2: lease is not expired (remaining ticks: 5)`;
  const times = [0, 2.1, 4.2, 6.3];
  const { history, electionEvents } = await observe({
    "a.log": times.flatMap((seconds, i) => campaign(seconds, 3 + i)),
    "b.log": times.map((seconds) => [seconds, lease]),
  });
  const estimateTickMs = (options = {}) =>
    resolveTimers(history.members, electionEvents, options).tickMs;
  expect([estimateTickMs(), estimateTickMs({ electionTick: 10 })]).toEqual([300, 150]);
});
