/**
 * Specifies single rules of the timeline with logs of a few lines. Each line has its writer, its time
 * in seconds, and its message. The election timeout is 1 s, and a leads b and c from time 0.
 */

import { expect, test } from "vitest";

import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import { findLastBrokenLinks } from "#checker/incident/diagnosis/unreachable.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { groupToMap } from "#traces/util/group.ts";

type Line = readonly [writer: string, seconds: number, message: string];

function formatLine([, seconds, message]: Line): string {
  const time = new Date(Date.UTC(2026, 0, 5) + 1000 * seconds).toISOString();
  return `${time.replace("T", " ").replace("Z", "000")} ${message}\n`;
}

async function analyze(lines: readonly Line[]) {
  const voters = raft("a", 0, "a switched to configuration voters=(10 11 12)");
  const given = [...voters, ...elect("a", 0, 2, "bc"), ...lines];
  const files = [...groupToMap(given, ([writer]) => writer)].map(([writer, own]) => ({
    name: `${writer}.log`,
    text: own.map(formatLine).join(""),
  }));
  const history = await readLogHistoryOrThrow(...files);
  return analyzeLogHistory(history, { heartbeatInterval: 100, electionTick: 10 });
}

const raft = (id: string, seconds: number, ...messages: string[]): Line[] =>
  messages.map((message) => [id, seconds, `I | raft: ${message}`]);

const follow = (id: string, seconds: number, leader: string, term: number) =>
  raft(
    id,
    seconds,
    `${id} became follower at term ${term}`,
    `raft.node: ${id} elected leader ${leader} at term ${term}`,
  );

const elect = (id: string, seconds: number, term: number, followers = "") => [
  ...raft(
    id,
    seconds,
    `${id} became candidate at term ${term}`,
    `${id} became leader at term ${term}`,
  ),
  ...[...followers].flatMap((follower) => follow(follower, seconds, id, term)),
];

const timeOut = (id: string, seconds: number) =>
  raft(
    id,
    seconds,
    `${id} is starting a new election at term 2`,
    `${id} became pre-candidate at term 2`,
    `raft.node: ${id} lost leader a at term 2`,
  );

const stepDown = (id: string, seconds: number, term: number) =>
  raft(
    id,
    seconds,
    `${id} stepped down to follower since quorum is not active`,
    `${id} became follower at term ${term}`,
  );

const deposeByC = (id: string, seconds: number, term: number) =>
  raft(
    id,
    seconds,
    `${id} [term: ${term}] received a MsgAppResp message with higher term from c [term: ${term + 1}]`,
    `${id} became follower at term ${term + 1}`,
  );

const stop = (id: string, seconds: number): Line[] => [
  [id, seconds, "N | pkg/osutil: received terminated signal, shutting down..."],
];

const stall = (id: string, seconds: number, length: string): Line[] => [
  [id, seconds, `W | wal: sync duration of ${length}, expected less than 1s`],
];

test.for([
  ["1.5 timeouts before it steps down", [stepDown("a", 20, 2)], 18.5],
  ["a timeout before a follower misses it", [timeOut("b", 20), elect("b", 21, 3)], 19],
  [
    "when it is deposed, although a follower missed it",
    [timeOut("c", 19), deposeByC("a", 20, 2)],
    20,
  ],
  [
    "when its quorum last heard it",
    [timeOut("b", 19), timeOut("c", 19.5), deposeByC("a", 20, 2)],
    18.5,
  ],
  [
    "when its stall begins",
    [timeOut("b", 19), stall("a", 20, "2.5s"), deposeByC("a", 20, 2)],
    17.5,
  ],
  [
    "at its exit, if its silence seems to begin just before",
    [stop("a", 20), timeOut("b", 20.7), timeOut("c", 20.8)],
    20,
  ],
  [
    "never, if the follower that missed it returns",
    [timeOut("b", 20), follow("b", 21, "a", 2)],
    Infinity,
  ],
] as const)("a leader's tenure ends %s", async ([, lines, seconds]) => {
  const { tenures } = await analyze(lines.flat());
  expect(tenures[0]!.endMs / 1000).toBeCloseTo(seconds, 1);
});

const failover = [...deposeByC("a", 20, 2), ...timeOut("b", 21), ...elect("b", 21, 3)];

test.for([
  ["a stall shorter than a timeout", [stall("a", 20, "0.9s")], 0],
  ["a longer stall", [stall("a", 20, "1.5s")], 1],
  ["two stalls in a row", [stall("a", 20, "1.5s"), stall("a", 22, "1.5s")], 1],
  ["a successor that is deposed at once", [failover, deposeByC("b", 21.5, 3)], 1],
  ["a successor that is deposed later", [failover, deposeByC("b", 24, 3)], 2],
  ["a successor that is stopped at once", [failover, stop("b", 21.5)], 2],
] as const)("counts one outage for each fault: %s", async ([, lines, count]) => {
  const { outages } = await analyze(lines.flat());
  expect(outages.filter(({ previous }) => previous !== null)).toHaveLength(count);
});

const failProbe = (id: string, seconds: number, error: string): Line => [
  id,
  seconds,
  `W | rafthttp: health check for peer c could not connect: ${error}`,
];
const refused = "dial tcp 10.0.0.3:2380: getsockopt: connection refused";
const timeout = "dial tcp 10.0.0.3:2380: i/o timeout";
const expired = "x509: certificate has expired or is not yet valid";
const reconnection: Line = ["a", 21, "I | rafthttp: peer c became active"];

test.for([
  [
    "the most specific error",
    [failProbe("a", 20, refused), failProbe("a", 22, expired)],
    ["expiredCertificate"],
  ],
  [
    "the error of the last probe",
    [failProbe("a", 20, expired), failProbe("a", 30, refused)],
    ["refused"],
  ],
  ["no error from before a reconnection", [failProbe("a", 20, refused), reconnection], []],
  ["no outdated result of a probe", [reconnection, failProbe("a", 22, refused)], []],
  [
    "a rejection just after a reconnection",
    [reconnection, failProbe("a", 22, expired)],
    ["expiredCertificate"],
  ],
] as const)("the last broken links have %s", async ([, lines, reasons]) => {
  const links = findLastBrokenLinks(await analyze(lines));
  expect(links.map(({ error }) => error.reason)).toEqual(reasons);
});

const forceNewCluster: Line[] = [
  ["c", 20, "I | etcdserver: forcing restart of member c in cluster 5f at commit index 9"],
  ...elect("c", 21, 3),
];

test.for([
  ["the old one if it keeps logging", [failProbe("b", 25, timeout)], 0],
  ["the new one if the old one is silent", [], 1],
  ["the new one if the old leader is stopped", [...stop("a", 24), failProbe("b", 25, timeout)], 1],
] as const)("after a split, the main cluster is %s", async ([, lines, lineage]) => {
  const { groups, mainLineage } = await analyze([...forceNewCluster, ...lines]);
  expect(groups.map(({ members }) => members)).toEqual([["a", "b"], ["c"]]);
  expect(mainLineage).toBe(lineage);
});
