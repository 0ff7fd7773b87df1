/** Tests which fact the lines of one step prove. */

import { expect, test } from "vitest";

import { prepareLogs } from "#checker/analysis/incident/explain/logs.ts";
import {
  depose,
  hear,
  start,
  stop,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const reject = (type: string, index: number, vote: string) =>
  `$ [logterm: 2, index: 9, vote: ${vote}] rejected ${type} from $c [logterm: 2, index: ${index}] at term 3`;
const ignore = (type: string) =>
  `$ [term: 3] ignored a ${type} message with lower term from $c [term: 2]`;
const lostLeader = "raft.node: $ lost leader $ at term 3";
const candidate = "$ became candidate at term 3";
const transfer =
  "$ [term 2] received MsgTimeoutNow from $b and starts an election to get leadership.";
const followB = "raft.node: $ changed leader from $ to $b at term 3";
const aboutEntries = (count: number) =>
  Array.from({ length: count }, (_, i) => `replace the unstable entries from index ${i + 1}`);
const active = "peer $b became active";
const inactive = "peer $b became inactive";
const probe = "health check for peer $b could not connect: dial tcp: connection refused";
const [b, c] = ["b", "c"].map((letter): unknown => expect.stringMatching(`^${letter}+$`));
const kinds = (...names: string[]) => names.map((kind) => ({ kind }));

test.for<[string, string[], object[]]>([
  ["a stale log", [reject("MsgVote", 8, "$b")], [{ reason: "staleLog", isPreVote: false }]],
  ["a stale log in a pre-vote", [reject("MsgPreVote", 8, "0")], [{ isPreVote: true }]],
  ["another vote", [reject("MsgVote", 9, "$b")], [{ reason: "otherVote" }]],
  ["no other vote", [reject("MsgVote", 9, "0")], []],
  ["a vote binds no pre-vote", [reject("MsgPreVote", 9, "$b")], []],
  ["an old request", [ignore("MsgVote")], [{ reason: "oldTerm" }]],
  ["an old heartbeat", [ignore("MsgHeartbeat")], []],
  ["a candidate's term", hear("MsgVote", "b", 2, 3), [{ kind: "enteredTerm" }]],
  [
    "a leader's term at the end of a log",
    hear("MsgApp", "b", 2, 3),
    [{ kind: "follows", leader: b }],
  ],
  ["a deposing reply", depose("b", 2, 3), [{ oldTerm: 2, term: 3, isReply: true }]],
  ["a deposing request", [...hear("MsgVote", "b", 2, 3), lostLeader], [{ isReply: false }]],
  ["another step's loss", [...hear("MsgVote", "b", 1, 2), lostLeader], [{ kind: "enteredTerm" }]],
  [
    "another's successor",
    ["raft.node: $ changed leader from $c to $b at term 3"],
    [{ kind: "follows" }],
  ],
  ["a timeout", [candidate], [{ by: "timeout" }]],
  ["a transfer", [transfer, candidate], [{ by: "transfer" }]],
  [
    "a transfer since 3.5",
    [transfer, "$ is starting a new election at term 2", candidate],
    [{ by: "transfer" }],
  ],
  [
    "won pre-votes",
    ["$ has received 2 MsgPreVoteResp votes and 0 vote rejections", candidate],
    [{ by: "wonPreVotes" }],
  ],
  [
    "the only voter's pre-vote",
    ["$ received MsgPreVoteResp from $ at term 2", candidate],
    [{ by: "wonPreVotes" }],
  ],
  [
    "a pre-vote without its votes",
    ["$ became pre-candidate at term 2", candidate],
    [{ kind: "preCampaign" }, { by: "wonPreVotes" }],
  ],
  ["a stop", stop, [{ kind: "stopped" }, { kind: "exited" }]],
  ["a panic", ["panic: out of cheese"], [{ kind: "failed" }]],
  [
    "an exit that systemd reports",
    ["etcd.service: Main process exited, code=killed, status=9/KILL"],
    kinds("failed"),
  ],
  [
    "a slow disk",
    ["sync duration of 5s, expected less than 1s"],
    [{ durationMs: 5000, isDisk: true }],
  ],
  [
    "a new stream",
    ["established a TCP streaming connection with peer $b (stream Message reader)"],
    [{ kind: "connected", peer: b }],
  ],
  [
    "a lost stream",
    ["lost the TCP streaming connection with peer $b (stream Message reader)"],
    [{ peer: b, isClosedByPeer: false, isProbe: false }],
  ],
  [
    "a probe of another peer",
    ["peer $c became active", probe],
    [{ peer: c }, { peer: b, isClosedByPeer: true, isProbe: true }],
  ],
  ["probes of a connected peer", [active, probe, probe], kinds("connected")],
  [
    "a probe after a disconnection",
    [active, inactive, probe],
    [{ kind: "connected" }, { wasOutOfContact: false }, { wasOutOfContact: true }],
  ],
  [
    "a pre-vote",
    ["$ became pre-candidate at term 2"],
    [{ kind: "preCampaign", term: 2, by: "timeout" }],
  ],
  [
    "its own election",
    ["$ became leader at term 3", "raft.node: $ elected leader $ at term 3"],
    [{ kind: "elected", term: 3 }],
  ],
  ["another's election", ["raft.node: $ elected leader $b at term 3"], [{ term: 3, leader: b }]],
  [
    "a step-down",
    ["$ stepped down to follower since quorum is not active", "$ became follower at term 3"],
    [{ kind: "lostQuorum", term: 3 }],
  ],
  ["a lost election", [candidate, "$ became follower at term 3"], kinds("campaign")],
  [
    "a follower's loss",
    [...hear("MsgVote", "b", 2, 3), "raft.node: $ lost leader $c at term 3"],
    [{ kind: "enteredTerm", term: 3, from: b }],
  ],
  [
    "a deposing heartbeat reply",
    [...hear("MsgHeartbeatResp", "b", 2, 3), lostLeader],
    [{ isReply: true }],
  ],
  [
    "a deposal, and then a leader",
    [...depose("b", 2, 3), "raft.node: $ elected leader $c at term 3"],
    kinds("deposed", "follows"),
  ],
  [
    "a successor eight lines after its message",
    [...hear("MsgApp", "b", 2, 3), ...aboutEntries(6), followB],
    [{ kind: "deposed" }, { leader: b }],
  ],
  ["an old pre-vote", [ignore("MsgPreVote")], []],
  [
    "a lease",
    [
      "$ [logterm: 2, index: 9, vote: $b] ignored MsgVote from $c [logterm: 2, index: 9] at term 3: lease is not expired (remaining ticks: 4)",
    ],
    [{ reason: "lease", candidate: c, isPreVote: false }],
  ],
  ["a restart without its last line", start(2).slice(0, -1), [{ kind: "started", term: 2 }]],
])("facts: %s", async ([, lines, expected]) => {
  const history = await readLogs(writeLogs([0, "a", start(1)], [1, "a", lines]));
  expect(prepareLogs(history).facts).toMatchObject([{ kind: "started" }, ...expected]);
});

test.for<[string, string[], string[]]>([
  ["follows a response", [...hear("MsgAppResp", "b", 2, 3), followB], ["deposed"]],
  ["has no reason", [followB], []],
  [
    "is nine lines after its message",
    [...hear("MsgApp", "b", 2, 3), ...aboutEntries(7), followB],
    ["deposed"],
  ],
  ["is beyond the step", [...hear("MsgApp", "b", 2, 3), ...aboutEntries(8), followB], []],
])("a successor that %s is believed only since etcd 3.3", async ([, lines, expected]) => {
  async function readKinds(version: string): Promise<string[]> {
    const history = await readLogs(writeLogs([0, "a", start(1, version)], [1, "a", lines]));
    return prepareLogs(history)
      .facts.slice(1)
      .map(({ kind }) => kind);
  }
  expect(await readKinds("3.2.32")).toEqual(expected);
  expect(await readKinds("3.3.0")).toEqual([...expected, "follows"]);
});

test.for<[string, string[], string[], string[]]>([
  ["a second request to stop", stop, stop, ["stopped", "exited"]],
  ["a panic in a shutdown", stop, ["panic: out of cheese"], ["stopped", "exited"]],
  ["a peer lost in a shutdown", stop, [inactive], ["stopped", "exited"]],
  ["a campaign in a shutdown", stop, [candidate], ["stopped", "campaign", "exited"]],
  ["a peer lost before a shutdown", [inactive], stop, ["disconnected", "stopped", "exited"]],
  [
    "a peer lost by the next process",
    stop,
    [...start(2), inactive],
    ["stopped", "exited", "started", "disconnected"],
  ],
])("the end of a process: %s", async ([, first, second, expected]) => {
  const history = await readLogs(writeLogs([0, "a", start(1)], [1, "a", first], [2, "a", second]));
  expect(prepareLogs(history).facts.map(({ kind }) => kind)).toEqual(["started", ...expected]);
});

test.for<[string, string[], object[]]>([
  ["a change of term is no start", ["$ became follower at term 2"], []],
  ["newRaft shows a start", start(2).slice(-2), kinds("started")],
])("at the beginning of an excerpt, %s", async ([, lines, expected]) => {
  const excerpts = writeLogs([1, "a", lines]).map((log) => ({
    ...log,
    text: log.text.replace(/.*name = a\n/, ""),
  }));
  expect(prepareLogs(await readLogs(excerpts)).facts).toMatchObject(expected);
});

test.for<[string, number[], number | undefined]>([
  ["that stop", [5, 10], undefined],
  ["that go on until one is news", [5, 10, 15, 20], 5],
  ["that stop, and begin again", [5, 20], 20],
])("failed probes after a connection %s", async ([, seconds, firstSecond]) => {
  const logs = writeLogs(
    [0, "a", [candidate, active]],
    ...seconds.map((each): Step => [each, "a", [probe]]),
  );
  const { facts, listFacts } = prepareLogs(await readLogs(logs));
  const [report] = listFacts("disconnected");
  expect(report && Math.round((report.timeMs - facts[0]!.timeMs) / 1000)).toBe(firstSecond);
});
