/** Tests a member that is removed, and whose ID a restore from a snapshot then brings back. */

import { expect, test } from "vitest";

import { findClosedConnection } from "#checker/incident/diagnosis/connections.ts";
import { findMemberFaults } from "#checker/incident/diagnosis/member-faults.ts";
import { hasLeftCluster } from "#checker/incident/diagnosis/member-states.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";
import { formatCapnslogLines, readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";

type Line = readonly [seconds: number, text: string];

const [a, b, c] = ["aaaaaaaaaaaaaaa1", "bbbbbbbbbbbbbbb2", "ccccccccccccccc3"];
const removalOfC = `removed member ${c} from cluster 5f`;
const signal = "received terminated signal, shutting down";

const start = (seconds: number, id: string, voters: string[], term: number): Line[] => [
  [seconds, "etcd Version: 3.4.23"],
  [
    seconds,
    `newRaft ${id} [peers: [${voters.join()}], term: ${term}, commit: ${voters.length}, applied: ${voters.length}, lastindex: ${voters.length}, lastterm: ${term}]`,
  ],
];

/** Everyone logs the removal of c and stops. The `voters` are restored, and the last of them leads. */
async function restore(voters: string[], laterLines: Record<string, Line[]>) {
  const files = Object.entries(laterLines).map(([id, later]) => {
    const elect = (leader: string, term: number) =>
      id === leader
        ? `${id} became leader at term ${term}`
        : `raft.node: ${id} elected leader ${leader} at term ${term}`;
    const lines: Line[] = [
      [0, elect(a, 7)],
      [5, removalOfC],
      [10, signal],
    ];
    if (voters.includes(id))
      lines.push(...start(20, id, voters, 1), [21, elect(voters.at(-1)!, 2)]);
    return [`${id}.log`, formatCapnslogLines(...lines, ...later)] as const;
  });
  return describeIncident(await readHistoryFromTexts(Object.fromEntries(files)));
}

const restoreAll = (laterLines: Record<string, Line[]>) =>
  restore([a, b, c], { [a]: [], [b]: [], ...laterLines });

test.for([
  ["with", { [c]: [] }],
  ["without", {}],
] as [string, Record<string, Line[]>][])("it is a voter again, %s its log", async ([, logs]) => {
  const { latest } = await restoreAll(logs);
  expect.soft(hasLeftCluster(c, latest)).toBe(false);
  expect(latest.listVoters(Infinity)).toContain(c);
});

test("it stays removed if the restore leaves it out", async () => {
  const { latest } = await restore([a, b], { [a]: [], [b]: [] });
  expect(hasLeftCluster(c, latest)).toBe(true);
});

test("it comes back only with the restore that includes it", async () => {
  const restoreAgain = (id: string): Line[] => [[55, signal], ...start(60, id, [a, b, c], 1)];
  const { latest } = await restore([a, b], { [a]: restoreAgain(a), [b]: restoreAgain(b) });
  expect(latest.listVoters(40_000)).toEqual([a, b]);
  expect(latest.listVoters(Infinity)).toContain(c);
});

test("it stays removed from a cluster that runs on beside a restored member", async () => {
  const history = await readHistoryFromTexts({
    "a.log": formatCapnslogLines(
      ...start(0, a, [a, b, c], 6),
      [1, `${a} became leader at term 7`],
      [5, removalOfC],
      [50, `${a} became candidate at term 8`],
    ),
    "b.log": formatCapnslogLines(
      [1, `raft.node: ${b} elected leader ${a} at term 7`],
      [5, removalOfC],
      [10, signal],
      ...start(20, b, [a, b, c], 1),
    ),
  });
  expect(describeIncident(history).latest.listVoters(Infinity)).toEqual([a, b]);
});

test("a later outage is not blamed on the removal", async () => {
  const { findings } = await restoreAll({
    [c]: [[40, signal]],
    [a]: [
      [42, `${a} became candidate at term 3`],
      [43, `${a} became leader at term 3`],
    ],
  });
  expect(findings.outages.at(-1)?.cause.kind).toBe("leaderDown");
  expect(findings.outages.at(-1)?.cause.message).not.toContain("removed");
});

test("its later faults are reported", async () => {
  const panic =
    "tocommit(61) is out of range [lastIndex(1)]. Was the raft log corrupted, truncated, or lost?";
  const { latest } = await restoreAll({ [c]: [[40, panic]] });
  expect(findMemberFaults(latest, [])).toMatchObject([{ kind: "lostLog", member: c }]);
});

test("its reports of closed connections count again", async () => {
  const { latest } = await restoreAll({
    [c]: [
      [
        40,
        `failed to dial ${b} on stream Message (dial tcp 10.0.0.2:2380: connect: connection refused)`,
      ],
    ],
  });
  expect(findClosedConnection(b, { startMs: 30_000, endMs: Infinity }, latest)).toBeDefined();
});

test("it can be removed a second time", async () => {
  const { latest } = await restoreAll({ [a]: [[30, removalOfC]], [c]: start(40, c, [a, b, c], 2) });
  expect(hasLeftCluster(c, latest)).toBe(true);
  expect(findMemberFaults(latest, [])).toMatchObject([
    { kind: "startedAfterRemoval", removal: { timeMs: 30_000 } },
  ]);
});
