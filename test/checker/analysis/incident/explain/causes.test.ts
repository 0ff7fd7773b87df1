/** Tests which cause an outage is given, and which members are blamed. */

import { expect, test } from "vitest";

import { findCause } from "#checker/analysis/incident/explain/cause.ts";
import {
  findPendingDisruptions,
  listRepeatedDisruptors,
} from "#checker/analysis/incident/explain/disruption.ts";
import { describeCause } from "#checker/analysis/incident/wording/cause.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  obstruct,
  parseTimeline,
  timeOut,
} from "#test/checker/analysis/incident/timeline.ts";

test.for<[string, string, string]>([
  ["an exit", "10 a exited", "The leader, a, was stopped."],
  ["an error", "10 a failed", "The leader, a, exited with an error."],
  ["a restart", "10 a started 2", "The leader, a, restarted."],
  ["starts of followers", "10 b started 2; 20 c started 2", "c started, and found no leader."],
  ["a step-down", "10 a lostQuorum 2", "The leader, a, stepped down"],
  [
    "timeouts",
    "10 c campaign 3; 20 b preCampaign 2",
    "b and c heard nothing from the leader, a, and",
  ],
  ["the leader's own timeout", "10 a campaign 3; 20 b campaign 3", "heard nothing from a leader"],
  [
    "an unseen campaign",
    "10 b enteredTerm 3 a; 20 c enteredTerm 3 a",
    "c heard of a higher term from a.",
  ],
  [
    "a stop near a handover",
    `4010 a stopped; ${handOver}; 5010 b elected 3`,
    "a, was stopped, and transferred its leadership to b.",
  ],
  [
    "an earlier stop",
    `4009 a stopped; ${handOver}; 5010 b elected 3`,
    "a, transferred its leadership to b.",
  ],
  [
    "another's stop",
    `4010 c stopped; ${handOver}; 5010 b elected 3`,
    "a, transferred its leadership to b.",
  ],
  ["a handover without an end", handOver, "asked b to take over"],
  [
    "a contested handover",
    `${handOver}; 5005 c campaign 3; 5010 b elected 3`,
    "asked b to take over",
  ],
  [
    "two exits within half a timeout",
    "10 a exited; 510 b exited",
    "a and b had exited, which left no quorum.",
  ],
  ["exits further apart", "10 a exited; 511 b exited", "a, was stopped"],
  ["a learner's exit", "10 a exited; 20 b exited; 30 d exited", "a and b had exited"],
  ["a return after a timeout", "10 a exited; 20 b exited; 1010 b started 2", "no quorum"],
  ["an earlier return", "10 a exited; 20 b exited; 1009 b started 2", "a, was stopped"],
  ["a leader after a timeout", "10 a exited; 20 b exited; 1010 c elected 3", "no quorum"],
  ["an earlier leader", "10 a exited; 20 b exited; 1009 c elected 3", "a, was stopped"],
  [
    "a reply without campaigns",
    "10 a deposed 2→3 c",
    "A higher term from c forced the leader, a, to step down.",
  ],
  [
    "a reply after a pre-vote",
    "5 c campaign 3 wonPreVotes; 10 a deposed 2→3 c",
    "A higher term from c",
  ],
  [
    "an ignored request",
    "5 a refused c lease; 10 a deposed 2→3 c",
    "c reached a higher term (3 > 2)",
  ],
  [
    "an ignored pre-vote",
    "5 a refused c lease preVote; 10 a deposed 2→3 c",
    "A higher term from c",
  ],
  ["another's ignored request", "5 a refused b lease; 10 a deposed 2→3 c", "A higher term from c"],
  ["a stall a timeout earlier", `3900 a stalled 500; ${disrupt}`, "A higher term from c"],
  ["an older stall", `3899 a stalled 500; ${disrupt}`, "c reached"],
  ["a follower's stall", `3900 b stalled 500; ${disrupt}`, "c reached"],
  ["a long campaign", "10 c campaign 3; 9000 a deposed 2→3 c", "c reached"],
  ["a new connection", "10 c campaign 3; 900 a connected c; 1000 a deposed 2→3 c", "c rejoined"],
  [
    "one before the campaign",
    "5 a connected c; 10 c campaign 3; 1000 a deposed 2→3 c",
    "c reached",
  ],
  ["one to another peer", "10 c campaign 3; 900 a connected b; 1000 a deposed 2→3 c", "c reached"],
  ["a restart with a higher term", "10 c started 3; 20 a deposed 2→3 c", "c rejoined"],
  [
    "a stop a timeout after a handover",
    `${handOver}; 5010 b elected 3; 6010 a stopped`,
    "a, was stopped, and transferred its leadership to b.",
  ],
  [
    "a later stop",
    `${handOver}; 5010 b elected 3; 6011 a stopped`,
    "a, transferred its leadership to b.",
  ],
  ["a handover that another wins", `${handOver}; 5010 c elected 4`, "asked b to take over"],
  [
    "a handover that a pre-vote contests",
    `${handOver}; 5005 c preCampaign 2; 5010 b elected 3`,
    "asked b to take over",
  ],
  [
    "a reply after a transfer and a timeout",
    "4 c campaign 3 transfer; 5 c campaign 4; 10 a deposed 2→4 c",
    "A higher term from c",
  ],
  [
    "a request refused for its log",
    "5 a refused c staleLog; 10 a deposed 2→3 c",
    "A higher term from c",
  ],
  [
    "a campaign only after the reply",
    "10 a deposed 2→3 c; 20 c campaign 4",
    "A higher term from c",
  ],
  [
    "an ignored request only after the reply",
    "10 a deposed 2→3 c; 20 a refused c lease",
    "A higher term from c",
  ],
  [
    "a reply from a newer leader's follower",
    "4 c campaign 3; 5 c follows 3 b; 10 a deposed 3→4 c",
    "A higher term from c",
  ],
  [
    "away, and the third voter is back",
    "5 b exited; 10 c campaign 3; 1999 a connected b; 1999 c connected a; 2000 a deposed 2→3 c",
    "c rejoined",
  ],
])("cause: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(timeline);
  expect(describeCause(outage).text).toContain(expected);
});

test.for<[string, string, boolean]>([
  ["one lost election", obstruct(6000, 4), false],
  ["two", `${obstruct(6000, 4)}; ${obstruct(7000, 5)}`, true],
  [
    "one, and another deposal",
    `${obstruct(6000, 4)}; 7000 a elected 5; 7010 a deposed 5→6 c`,
    true,
  ],
  [
    "a win in the end",
    `${obstruct(6000, 4)}; ${obstruct(7000, 5)}; 8000 c campaign 6; 8010 c elected 6`,
    false,
  ],
  [
    "one, and a deposal by another",
    `${obstruct(6000, 4)}; 7000 a elected 5; 7010 a deposed 5→6 b`,
    false,
  ],
  [
    "one, and a split vote",
    `${obstruct(6000, 4)}; 7000 c campaign 5; 7001 a enteredTerm 5 c; 7002 b refused c otherVote`,
    false,
  ],
  ["two, and another's win", `${obstruct(6000, 4)}; ${obstruct(7000, 5)}; 8990 a campaign 7`, true],
])("obstruction: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(`${disrupt}; ${timeline}; 9000 a elected 7`);
  expect(describeCause(outage).text.includes("kept disrupting")).toBe(expected);
});

test.for<[string, string, string[]]>([
  ["one deposal", disrupt, []],
  ["and a lost election", `${disrupt}; ${obstruct(6000, 4)}`, ["c"]],
  ["that resets no timer", `${disrupt}; 6000 c campaign 4; 6001 a refused c staleLog`, []],
  ["a request is no reply", `10 a deposed 2→3 c request; ${obstruct(20, 4)}`, []],
  [
    "a pre-vote raises no term",
    `${disrupt}; 6000 c preCampaign 3; 6001 a enteredTerm 4 c; 6002 a refused c staleLog`,
    [],
  ],
  ["an election won despite a refusal", `${disrupt}; ${obstruct(6000, 4)}; 6010 c elected 4`, []],
  ["two members once each", `${disrupt}; 6000 a elected 4; 6010 a deposed 4→5 b`, []],
])("repeated disruptors: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(`${timeline}; 7000 a elected 5`);
  expect(listRepeatedDisruptors(outage)).toEqual(expected);
});

test.for<[string, string, string[]]>([
  ["one campaign", "1 c campaign 3", []],
  ["two", "1 c campaign 3; 2 c campaign 4", ["c"]],
  ["with PreVote", "1 c campaign 3 wonPreVotes; 2 c campaign 4 wonPreVotes", []],
  ["a leader has caught up", "1 c campaign 3; 2 c campaign 4; 3 b elected 4", []],
  ["requests of a member without a log", "1 a refused d lease; 2 a refused d lease", []],
  ["requests of one with a log", "1 a refused c lease; 2 a refused c lease", []],
  ["a follower shows that it has caught up", "1 c campaign 3; 2 c campaign 4; 3 a follows 4 b", []],
  ["only the last campaign is ahead", "1 c campaign 3; 2 b elected 3; 3 c campaign 4", ["c"]],
  ["a leader between the campaigns", "1 c campaign 3; 2 c follows 3 b; 3 c campaign 4", []],
  ["one request each of two members", "1 a refused d lease; 2 a refused e lease", []],
])("pending disruptions: %s", ([, timeline, expected]) => {
  const pending = findPendingDisruptions(continueTerm2(timeline));
  expect(pending.map(({ member }) => member)).toEqual(expected);
});

test("a disruption can be pending in logs that name no leader", () => {
  const logs = parseTimeline("1 c campaign 2; 2 c campaign 3");
  expect(findPendingDisruptions(logs)).toEqual([{ member: "c", evidence: logs.facts }]);
});

const at = (...times: number[]) => times.map((timeMs) => ({ timeMs }));

test.for<[string, string, object]>([
  [
    "each member's first campaign",
    "1 b campaign 3; 2 b campaign 4; 3 c campaign 3",
    { campaigns: at(1, 3) },
  ],
  [
    "no campaign after the trigger",
    `${timeOut}; 5010 c campaign 4 transfer`,
    { campaigns: at(4990) },
  ],
  ["the campaign behind a deposing request", `${disrupt} request`, { campaigns: at(4900) }],
  [
    "the transfer among the campaigns",
    "1 c campaign 3; 2 b campaign 3 transfer",
    { campaign: { member: "b" } },
  ],
  [
    "a disruptor's own stops, starts and terms",
    "1 c stopped; 2 c exited; 3 c started 2; 4 c enteredTerm 3 b; 5 c campaign 4; 6 a refused c lease; 7 a deposed 2→4 c",
    { before: at(1, 3, 4, 5), rejoin: { timeMs: 3 } },
  ],
  [
    "the first rejection of a disruptor's log",
    `${disrupt}; 6000 c campaign 4; 6001 b refused c lease; 6002 a enteredTerm 4 c; 6003 a refused c staleLog; ${obstruct(7000, 5)}; 8000 a elected 6`,
    { obstruction: { timeMs: 6003 } },
  ],
  [
    "a disruption before the loss of the quorum",
    `${disrupt}; 5010 a exited; 5020 b exited`,
    { kind: "disruption" },
  ],
])("a cause cites %s", ([, timeline, expected]) => {
  expect(findLastOutage(timeline)[0].cause).toMatchObject(expected);
});

test("every exit counts against the quorum if no log lists the voters", () => {
  const [outage, logs] = findLastOutage("10 a exited; 20 d exited");
  expect(findCause(outage, { ...logs, listVoters: () => null }).kind).toBe("noQuorum");
});
