/** Tests which fact the lines of one step prove. */

import { expect, test } from "vitest";

import { prepareLogs } from "#checker/incident/explain/logs.ts";
import { depose, hear, start, stop, writeLogs } from "#test/checker/incident/script.ts";
import { readLogs } from "#traces/logs/parse/read-logs.ts";

const reject = (type: string, index: number, vote: string) =>
  `$ [logterm: 2, index: 9, vote: ${vote}] rejected ${type} from $c [logterm: 2, index: ${index}] at term 3`;
const ignore = (type: string) =>
  `$ [term: 3] ignored a ${type} message with lower term from $c [term: 2]`;
const lostLeader = "raft.node: $ lost leader $ at term 3";
const candidate = "$ became candidate at term 3";
const transfer =
  "$ [term 2] received MsgTimeoutNow from $b and starts an election to get leadership.";

test.for<[string, string[], object[]]>([
  ["a stale log", [reject("MsgVote", 8, "$b")], [{ reason: "staleLog", isPreVote: false }]],
  ["a stale log in a pre-vote", [reject("MsgPreVote", 8, "0")], [{ isPreVote: true }]],
  ["another vote", [reject("MsgVote", 9, "$b")], [{ reason: "otherVote" }]],
  ["no other vote", [reject("MsgVote", 9, "0")], []],
  ["a vote binds no pre-vote", [reject("MsgPreVote", 9, "$b")], []],
  ["an old request", [ignore("MsgVote")], [{ reason: "oldTerm" }]],
  ["an old heartbeat", [ignore("MsgHeartbeat")], []],
  ["a candidate's term", hear("MsgVote", "b", 2, 3), [{ kind: "enteredTerm" }]],
  ["a leader's term", hear("MsgApp", "b", 2, 3), []],
  ["a deposing reply", depose("b", 2, 3), [{ oldTerm: 2, term: 3, isReply: true }]],
  ["a deposing request", [...hear("MsgVote", "b", 2, 3), lostLeader], [{ isReply: false }]],
  ["another step's loss", [...hear("MsgVote", "b", 1, 2), lostLeader], [{ kind: "enteredTerm" }]],
  ["a successor without a reason", ["raft.node: $ changed leader from $ to $b at term 3"], []],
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
  ["a stop", stop, [{ kind: "stopped" }, { kind: "exited" }]],
  ["a panic", ["panic: out of cheese"], [{ kind: "failed" }]],
])("facts: %s", async ([, lines, expected]) => {
  const history = await readLogs(writeLogs([0, "a", start(1)], [1, "a", lines]));
  expect(prepareLogs(history).facts).toMatchObject([{ kind: "started" }, ...expected]);
});
