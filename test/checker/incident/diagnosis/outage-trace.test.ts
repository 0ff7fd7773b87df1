/** Tests the reason that the search gives for a trace that ends before its episode does. */

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { OutageTraceFinder } from "#checker/incident/diagnosis/outage-trace.ts";
import { explain, formatLogs } from "./causes.support.ts";

// The leader, a, is cut off. It learns of its successor only some seconds after the election.
const lateStepDown = `
  a 01.000 raft.node: a elected leader a at term 4
  b 01.000 raft.node: b elected leader a at term 4
  c 01.000 raft.node: c elected leader a at term 4
  b 11.400 b is starting a new election at term 4
  b 11.400 b became candidate at term 5
  b 11.400 b received MsgVoteResp from b at term 5
  b 11.400 b [logterm: 4, index: 20] sent MsgVote request to a at term 5
  b 11.400 b [logterm: 4, index: 20] sent MsgVote request to c at term 5
  b 11.400 raft.node: b lost leader a at term 5
  c 11.401 c [term: 4] received a MsgVote message with higher term from b [term: 5]
  c 11.401 c became follower at term 5
  c 11.401 c [logterm: 4, index: 20, vote: 0] cast MsgVote for b [logterm: 4, index: 20] at term 5
  c 11.401 raft.node: c lost leader a at term 5
  b 11.402 b received MsgVoteResp from c at term 5
  b 11.402 b has received 2 MsgVoteResp votes and 0 vote rejections
  b 11.402 b became leader at term 5
  b 11.402 raft.node: b elected leader b at term 5
  c 11.403 raft.node: c elected leader b at term 5
  a 14.500 a [term: 4] received a MsgHeartbeat message with higher term from b [term: 5]
  a 14.500 a became follower at term 5
  a 14.500 raft.node: a changed leader from a to b at term 5`;

test("a trace that ends with the recovery says so, even if later lines were skipped", async () => {
  const { logs, facts } = await explain(formatLogs(lateStepDown));
  // The parser sets this mark only in logs of many thousands of lines.
  Object.assign(logs.order.all.at(-1)!.line, { followsDroppedLines: true });
  expect(await new OutageTraceFinder(logs).find(facts, new Limits())).toMatchObject({
    kind: "found",
    earlyEnd: { reason: "recovered" },
  });
});
