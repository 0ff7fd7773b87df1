/** Writes the logs of a cluster of a, b and c from a script of steps, as etcd 3.4 words them. */

import { sortBy } from "es-toolkit";

import { formatCapnslogLines } from "#test/checker/analysis/logs/parse/fixtures.ts";

export type Step = readonly [seconds: number, member: string, lines: readonly string[]];

const members = ["a", "b", "c"];
const idOf = (member: string): string => member.repeat(16);

/** In the lines, `$a` stands for the ID of a, and `$` for that of their writer. */
export function writeLogs(...steps: readonly Step[]) {
  const byMember = Map.groupBy(sortBy(steps, [([seconds]) => seconds]), ([, member]) => member);
  return [...byMember].map(([member, own]) => {
    const lines = own.flatMap(([seconds, , texts]) =>
      texts.map((text) => [seconds, text] as const),
    );
    const text = formatCapnslogLines([lines[0]![0], `name = ${member}`], ...lines);
    return {
      name: `${member}.log`,
      text: text.replaceAll(/\$([abc]?)/g, (_, name: string) => idOf(name || member)),
    };
  });
}

export const start = (term: number, version = "3.4.23") => [
  `etcd Version: ${version}`,
  "heartbeat = 100ms",
  "election = 1000ms",
  `$ became follower at term ${term}`,
  `newRaft $ [peers: [$a,$b,$c], term: ${term}, commit: 0, applied: 0, lastindex: 0, lastterm: 0]`,
];

export const stop = ["received terminated signal, shutting down..."];

export function campaign(seconds: number, member: string, term: number): Step {
  const requests = members
    .filter((peer) => peer !== member)
    .map((peer) => `$ [logterm: 1, index: 3] sent MsgVote request to $${peer} at term ${term}`);
  const lines = [
    `$ is starting a new election at term ${term - 1}`,
    `$ became candidate at term ${term}`,
    `$ received MsgVoteResp from $ at term ${term}`,
  ];
  return [seconds, member, [...lines, ...requests]];
}

export const hear = (type: string, from: string, oldTerm: number, term: number) => [
  `$ [term: ${oldTerm}] received a ${type} message with higher term from $${from} [term: ${term}]`,
  `$ became follower at term ${term}`,
];

export const depose = (from: string, oldTerm: number, term: number) => [
  ...hear("MsgAppResp", from, oldTerm, term),
  `raft.node: $ lost leader $ at term ${term}`,
];

export function elect(seconds: number, winner: string, term: number, ...voters: string[]): Step[] {
  const elected = `raft.node: $ elected leader $${winner} at term ${term}`;
  return [
    campaign(seconds, winner, term),
    ...voters.map((voter): Step => [
      seconds + 0.01,
      voter,
      hear("MsgVote", winner, term - 1, term),
    ]),
    [seconds + 0.02, winner, [`$ became leader at term ${term}`, elected]],
    ...voters.map((voter): Step => [seconds + 0.03, voter, [elected]]),
  ];
}

export const refusedBy = (peer: string) => [
  `failed to dial $${peer} on stream Message (dial tcp 10.0.0.1:2380: connection refused)`,
];

/** A new cluster, which a leads from term 2 on. */
export const bootstrap: readonly Step[] = [
  ...members.map((member): Step => [0, member, start(0)]),
  [0.5, "a", ["peer $b became active", "peer $c became active"]],
  ...elect(1, "a", 2, "b", "c"),
];
