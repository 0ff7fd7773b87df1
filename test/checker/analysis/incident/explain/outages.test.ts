/** Tests when downtimes and outages begin and end, on each side of their boundaries. */

import { expect, test } from "vitest";

import { findDowntimes, isLateMessage } from "#checker/analysis/incident/explain/downtimes.ts";
import { chooseOutage } from "#checker/analysis/incident/explain/choose-outage.ts";
import { findClusterOutages } from "#checker/analysis/incident/explain/cluster-outages.ts";
import { leaveNoQuorum } from "#checker/analysis/incident/explain/logs.ts";
import { findMemberOutages } from "#checker/analysis/incident/explain/member-outages.ts";
import {
  beganWithTimeout,
  listStalls,
  measureOutage,
} from "#checker/analysis/incident/explain/outage.ts";
import { findOutages } from "#checker/analysis/incident/explain/outages.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  parseTimeline,
  timeOut,
} from "#test/checker/analysis/incident/timeline.ts";

test.for<[string, string, string]>([
  ["an exit", "1 a exited", "a 1-Infinity"],
  ["a request to stop", "1 a stopped", ""],
  ["a closed connection", "1 b disconnected a closed", "a 1-Infinity"],
  ["a connection that times out", "1 b disconnected a", ""],
  ["a second report", "1 b disconnected a closed; 2 c disconnected a closed", "a 1-Infinity"],
  ["its own line after a peer's", "1 b disconnected a closed; 2 a failed", "a 1-2, a 2-Infinity"],
  ["a start that fails", "1 a exited; 2 a failed", "a 1-Infinity"],
  ["a start", "1 a exited; 2 a started 2", "a 1-2"],
  ["a connection to it", "1 a exited; 2 b connected a", "a 1-2"],
  ["a connection to another", "1 a exited; 2 b connected c", "a 1-Infinity"],
  ["its vote request", "1 a exited; 2 b refused a lease", "a 1-2"],
  ["its follower", "1 a exited; 2 b follows 3 a", "a 1-2"],
  ["its term", "1 a exited; 2 b enteredTerm 3 a", "a 1-2"],
  ["its own connection", "1 a exited; 2 a connected b", "a 1-2"],
  ["its own refusal", "1 a exited; 2 a refused b lease", "a 1-2"],
  ["its own leader", "1 a exited; 2 a follows 3 b", "a 1-2"],
  ["its own change of term", "1 a exited; 2 a enteredTerm 3 b", "a 1-2"],
  ["its reply", "1 a exited; 2 b deposed 2→3 a", "a 1-2"],
])("absence: %s", ([, timeline, expected]) => {
  const downtimes = findDowntimes(parseTimeline(timeline).facts);
  const spans = downtimes.map(
    ({ member, evidence, endMs }) => `${member} ${evidence.timeMs}-${endMs}`,
  );
  expect(spans.join(", ")).toBe(expected);
});

test.for<[string, string, boolean]>([
  ["is gone again", "2001 b disconnected a closed", true],
  ["stays", "2001 b connected c", false],
  ["is soon back", "2001 b disconnected a closed; 3999 b connected a", false],
])("a message is late if its sender was gone, and %s", ([, later, expected]) => {
  const { facts, downtimes } = parseTimeline(
    `1000 c disconnected a closed; 2000 b follows 2 a; ${later}`,
  );
  expect(isLateMessage(facts[1]!, downtimes, 1000)).toBe(expected);
});

test.for<[string, string[], string[] | null, boolean]>([
  ["one of three", ["a"], ["a", "b", "c"], false],
  ["two of three", ["a", "b"], ["a", "b", "c"], true],
  ["two of four", ["a", "b"], ["a", "b", "c", "d"], true],
  ["the same one twice", ["a", "a"], ["a", "b", "c"], false],
  ["a learner", ["a", "d"], ["a", "b", "c"], false],
  ["unlisted voters", ["a", "d"], null, true],
])("loss of the quorum: %s", ([, gone, voters, expected]) => {
  const logs = { ...parseTimeline("0 a elected 2"), listVoters: () => voters };
  expect(leaveNoQuorum(gone, 0, logs)).toBe(expected);
});

test.for<[string, string, number]>([
  ["half a timeout", "1500 a stalled 500", 1],
  ["less", "1500 a stalled 499", 0],
  ["ends at the start", "1000 a stalled 500", 1],
  ["ends earlier", "999 a stalled 500", 0],
  ["begins at the end", "2500 a stalled 500", 1],
  ["begins later", "2501 a stalled 500", 0],
])("stalls from 1000 to 2000 ms: %s", ([, timeline, expected]) => {
  expect(listStalls(1000, 2000, parseTimeline(timeline))).toHaveLength(expected);
});

test.for<[string, string, string]>([
  ["the leader exits", "10 a exited; 20 b elected 3", "10-20"],
  ["a follower exits", "10 b exited", ""],
  ["an exit and a loss", "10 b exited; 20 c campaign 3; 3020 a connected b", "20-20"],
  [
    "an exit, and a loser that may be cut off",
    "10 b exited; 20 c campaign 3; 3020 c connected b",
    "",
  ],
  [
    "an exit, and the leader's loss of another",
    "10 b exited; 20 c campaign 3; 30 a disconnected c",
    "",
  ],
  [
    "an exit that the leader saw",
    "9 a disconnected b closed; 10 b exited; 20 c campaign 3",
    "20-20",
  ],
  ["a shorter exit and a loss", "10 b exited; 20 c campaign 3; 3019 a connected b", ""],
  ["an exit, and no line about connections", "10 b exited; 20 c campaign 3", ""],
  ["an exit that a peer bears out", "10 b exited; 20 c campaign 3; 3020 a disconnected b", "20-20"],
  ["a refusal and a loss", "10 c disconnected b closed; 20 c campaign 3", ""],
  ["losses three timeouts apart", "10 b campaign 3; 3010 c campaign 3", "3010-3010"],
  ["losses further apart", "10 b campaign 3; 3011 c campaign 3", ""],
  ["a loss that is over", "10 b preCampaign 2; 20 b follows 2 a; 30 c preCampaign 2", ""],
  ["a loss before a new term", "10 c campaign 3; 20 a elected 4; 30 b campaign 5", ""],
  ["late news of the leader's term", "10 b enteredTerm 2 a; 20 c campaign 3", ""],
  ["a late step-down", "10 b elected 3; 20 a lostQuorum 2", ""],
  ["a late deposal", "10 b elected 3; 20 a deposed 2→3 b", ""],
  [
    "following a leader that resigned",
    "10 a lostQuorum 2; 20 b follows 2 a; 30 b elected 3",
    "10-30",
  ],
  ["following an older leader", "10 a exited; 20 b follows 1 c; 30 b elected 3", "10-30"],
  [
    "finding the same leader again",
    "10 b preCampaign 2; 20 c preCampaign 2; 30 b follows 2 a",
    "20-30",
  ],
  [
    "an unstable successor",
    "10 a exited; 20 b elected 3; 30 c connected b; 2019 b deposed 3→4 c",
    "10-2019",
  ],
  [
    "a deposer that was not heard before",
    "10 a exited; 20 b elected 3; 40 b deposed 3→4 d",
    "10-20 40-40",
  ],
  ["one that was", "10 a deposed 2→3 d; 20 a elected 4; 40 a deposed 4→5 d", "10-40"],
  [
    "one that was lost since",
    "10 a deposed 2→3 d; 20 a elected 4; 30 b disconnected d; 40 a deposed 4→5 d",
    "10-20 40-40",
  ],
  [
    "a stable successor",
    "10 a exited; 20 b elected 3; 30 c connected b; 2020 b deposed 3→4 c",
    "10-20 2020-2020",
  ],
  [
    "a stop before the successor is deposed",
    "10 a exited; 20 b elected 3; 30 c stopped; 40 b deposed 3→4 c",
    "10-20 40-40",
  ],
  [
    "a start before the successor is deposed",
    "10 a exited; 20 b elected 3; 30 a started 2; 40 b deposed 3→4 a",
    "10-20 40-40",
  ],
  [
    "a request deposes the successor",
    "10 a exited; 20 b elected 3; 30 b deposed 3→4 c request",
    "10-20 30-30",
  ],
  [
    "a deposal after a handover",
    `${handOver}; 5010 b elected 3; 5020 b deposed 3→4 c`,
    "5000-5010 5020-5020",
  ],
  ["a leader that is only told to stop", "10 a stopped; 20 b campaign 3", ""],
  ["the terms begin anew", "10 a exited; 20 b elected 1", "10-20"],
  [
    "a loss outlasts another's news of the leader",
    "10 b preCampaign 2; 20 c follows 2 a; 30 c preCampaign 2",
    "30-30",
  ],
  [
    "a resignation outlasts a campaign",
    "10 a lostQuorum 2; 15 c campaign 3; 20 b follows 2 a; 30 c elected 3",
    "10-30",
  ],
  [
    "finding the successor again",
    "10 a lostQuorum 2; 20 b elected 3; 30 a preCampaign 3; 40 c preCampaign 3; 50 c follows 3 b; 60 a follows 3 b",
    "10-20 40-50",
  ],
  ["a leader that only a follower names exits", "10 c follows 3 b; 20 b exited", "20-20"],
  ["a late deposal and one loss", "10 b elected 3; 20 a deposed 2→3 b; 30 c campaign 4", ""],
  ["a late deposal by a candidate", "10 b elected 3; 20 c campaign 4; 30 a deposed 2→4 c", "30-30"],
  ["no log covers it", "10 a lostQuorum 2; 5000 b elected 3", ""],
  [
    "two unstable successors",
    "10 a exited; 20 b elected 3; 30 c connected b; 1500 b deposed 3→4 c; 2000 b elected 5; 3500 b deposed 5→6 c",
    "10-3500",
  ],
])("outage of the cluster: %s", ([, timeline, expected]) => {
  const outages = findClusterOutages(continueTerm2(timeline));
  expect(outages.map(({ trigger, last }) => `${trigger.timeMs}-${last.timeMs}`).join(" ")).toBe(
    expected,
  );
});

test.for<[string, string, string[]]>([
  ["a log ends three timeouts early", `${timeOut}; 8000 b campaign 4`, ["b", "c"]],
  ["a log ends earlier", `${timeOut}; 8001 b campaign 4`, ["b"]],
  ["it ends with an exit", `${timeOut}; 5001 c exited; 9000 b campaign 4`, ["b", "c"]],
  ["a member had exited", "10 c exited; 5000 a lostQuorum 2", ["a", "c"]],
  ["a log begins three timeouts late", "10 a exited; 3010 d campaign 3", ["a", "d"]],
  ["a log begins later", "10 a exited; 3011 d campaign 3", ["a"]],
  ["a member had failed", "10 c failed; 5000 a lostQuorum 2", ["a", "c"]],
  [
    "a member had exited, and returns later",
    "10 c exited; 5000 a lostQuorum 2; 5010 b connected c; 5020 b elected 3",
    ["a", "c"],
  ],
  ["only a peer shows an absence", "4000 b disconnected c closed; 5000 a lostQuorum 2", ["a"]],
  [
    "a campaign three timeouts before",
    "2000 c campaign 3; 4000 c connected a; 5000 a deposed 2→3 c",
    ["a", "c"],
  ],
  ["an older campaign", "1999 c campaign 3; 4000 c connected a; 5000 a deposed 2→3 c", ["a"]],
  [
    "a member had found the leader again",
    "4000 c preCampaign 2; 4010 c follows 2 a; 5000 a exited",
    ["a"],
  ],
  [
    "gone until three timeouts before the end",
    "10 a exited; 2000 b connected a; 5000 b campaign 3",
    ["a", "b"],
  ],
  ["back earlier, without a log", "10 a exited; 1999 b connected a; 5000 b campaign 3", ["b"]],
  [
    "a log ends early while another is gone",
    "10 a exited; 20 c campaign 3; 5000 b campaign 4",
    ["a", "b"],
  ],
])("witnesses: %s", ([, timeline, expected]) => {
  const [outage] = findClusterOutages(continueTerm2(timeline));
  expect(outage!.members.toSorted()).toEqual(expected);
});

test.for<[string, string, string]>([
  ["a silence of three timeouts", "10 c campaign 3; 3010 c campaign 4", "10-3010"],
  ["a longer silence", "10 c campaign 3; 3011 c campaign 4", "10-10 3011-3011"],
  ["a restart", "10 c campaign 3; 20 c started 3", "10-10"],
  [
    "a leader in between",
    "10 c preCampaign 2; 20 c follows 2 a; 30 c preCampaign 2",
    "10-20 30-30",
  ],
  ["two timeouts after a start", "10 c started 2; 2010 c campaign 3", "10-2010"],
  ["sooner after a start", "10 c started 2; 2009 c campaign 3", ""],
  ["one new term", "10 c enteredTerm 3 b", ""],
  ["two new terms", "10 c enteredTerm 3 b; 20 c enteredTerm 4 b", "10-20"],
  ["a new leader in one log", "10 c enteredTerm 3 b; 20 c follows 3 b", "10-20"],
  ["a new leader in two logs", "10 c enteredTerm 3 b; 15 b elected 3; 20 c follows 3 b", ""],
  ["the same leader", "10 c enteredTerm 3 a; 20 c follows 3 a", ""],
  ["the others have a stable leader", "10 c campaign 3; 20 b elected 3; 2020 c follows 3 b", ""],
  ["it never finds theirs", "10 c campaign 3; 20 b elected 3; 2020 c campaign 4", "10-2020"],
  ["theirs is not yet stable", "10 c campaign 3; 20 b elected 3; 2019 c campaign 4", "10-2019"],
  ["theirs has a newer term", "5 b elected 3; 10 c preCampaign 2; 2020 c follows 3 b", ""],
  ["theirs has its own term", "10 c preCampaign 2; 2020 c preCampaign 2", "10-2020"],
  ["theirs was at work", "10 c campaign 3; 5000 a deposed 2→3 c", ""],
  [
    "three timeouts after the cluster's",
    "10 a lostQuorum 2; 20 b elected 3; 3020 c campaign 4",
    "",
  ],
  ["later than that", "10 a lostQuorum 2; 20 b elected 3; 3021 c campaign 4", "3021-3021"],
  ["a stall does not prolong it", "10 c campaign 3; 20 c stalled 500", "10-10"],
  [
    "a new leader that another follows",
    "10 c enteredTerm 3 b; 15 a follows 3 b; 20 c follows 3 b",
    "",
  ],
  ["its own election", "10 c enteredTerm 3 b; 20 c elected 4", ""],
  ["a removed member's campaign", "10 c enteredTerm 3 a; 15 d campaign 3; 20 c follows 3 a", ""],
  [
    "theirs was elected as it began",
    "10 b elected 3; 10 c preCampaign 3; 2020 c preCampaign 3",
    "10-2020",
  ],
  ["theirs had stalled", "10 c campaign 3; 20 a stalled 500; 5000 a deposed 2→3 c", "10-10"],
  [
    "theirs had stalled before it began",
    "9 a stalled 500; 10 c campaign 3; 5000 a deposed 2→3 c",
    "",
  ],
  ["a request deposed theirs", "10 c campaign 3; 5000 a deposed 2→3 c request", "10-10"],
  [
    "only a later leader was at work",
    "10 c campaign 3; 4000 b elected 3; 9000 b deposed 3→4 c",
    "10-10",
  ],
  ["its own late deposal", "10 b elected 3; 20 a deposed 2→3 c; 30 a campaign 4", "20-30"],
  ["three timeouts before the cluster's", "10 c campaign 3; 20 c follows 3 a; 3010 a exited", ""],
  ["earlier than that", "10 c campaign 3; 20 c follows 3 a; 3011 a exited", "10-20"],
  ["within an ongoing one of the cluster", "10 a exited; 20 c campaign 3; 2500 c follows 2 a", ""],
  [
    "it outlasts the cluster's, whose leader is stable",
    "10 a exited; 15 c campaign 3; 20 b elected 3; 2000 c campaign 4; 4000 c campaign 5",
    "15-4000",
  ],
  [
    "it outlasts the cluster's, and no line shows the election",
    "10 a exited; 15 c campaign 3; 20 b follows 3 a; 2000 c campaign 4; 4000 c campaign 5",
    "15-4000",
  ],
  [
    "it outlasts a loop of unstable leaders",
    "10 a lostQuorum 2; 15 c campaign 3; 20 a elected 3; 30 a deposed 3→4 c; 40 a follows 5 b; 2000 c campaign 6; 4000 c campaign 7",
    "15-4000",
  ],
])("outage of a member: %s", ([, timeline, expected]) => {
  const logs = continueTerm2(timeline);
  const outages = findMemberOutages(findClusterOutages(logs), logs);
  expect(outages.map(({ trigger, last }) => `${trigger.timeMs}-${last.timeMs}`).join(" ")).toBe(
    expected,
  );
});

test.for<[string, string, object | null]>([
  ["a timeout adds the wait", `${timeOut}; 5101 b elected 3`, { ms: 900, isExact: false }],
  ["so does a lost quorum", "10 a lostQuorum 2; 111 b elected 3", { ms: 900, isExact: false }],
  ["an exit does not", "5 b campaign 3; 10 a exited; 111 b elected 3", { ms: 100, isExact: false }],
  [
    "nor does a start",
    "5 c started 2; 10 b campaign 3; 111 b elected 3",
    { ms: 100, isExact: false },
  ],
  ["a handover", `${handOver}; 5010 b elected 3`, { ms: 10, isExact: true }],
  ["a deposal that others confirm", `${disrupt}; 5100 a elected 4`, { ms: 100, isExact: true }],
  ["a deposal in one log", "5000 a deposed 2→3 c; 5101 a elected 4", { ms: 100, isExact: false }],
  ["a deposal without an end", disrupt, { ms: 0, isExact: false }],
  ["a silence of three timeouts", `${disrupt}; 8000 c follows 4 a`, { ms: 3000, isExact: true }],
  ["a clock jump", `${disrupt}; 8001 c campaign 4; 8002 a follows 4 c`, null],
  [
    "a leader that stalled a timeout before",
    `4000 a stalled 500; ${disrupt}; 5100 a elected 4`,
    { ms: 99, isExact: false },
  ],
  [
    "one that stalled earlier",
    `3999 a stalled 500; ${disrupt}; 5100 a elected 4`,
    { ms: 100, isExact: true },
  ],
  ["a deposing request", `${disrupt} request; 5100 a elected 4`, { ms: 99, isExact: false }],
  ["a silence leaves a lower bound", "10 a exited; 9011 b elected 3", { ms: 9000, isExact: false }],
])("length: %s", ([, timeline, expected]) => {
  expect(measureOutage(...findLastOutage(timeline))).toEqual(expected);
});

test.for<[string, string, number]>([
  [
    "the longest",
    `${disrupt}; 5100 a elected 4; 9000 a exited; 9001 b campaign 5; 9101 b elected 5`,
    9000,
  ],
  [
    "the wait counts",
    `${timeOut}; 5100 b elected 3; 9000 b exited; 9001 c campaign 4; 9900 c elected 4`,
    5000,
  ],
  ["an ongoing one", `${timeOut}; 5100 b elected 3; 9000 c campaign 4`, 9000],
  [
    "not one that a stop has ended",
    `${timeOut}; 5100 b elected 3; 9000 c campaign 4; 9001 c stopped`,
    5000,
  ],
  ["not a shutdown", `${timeOut}; 5100 b elected 3; 9000 b exited`, 5000],
  [
    "not a handover",
    `${handOver}; 5400 b elected 3; 9000 b exited; 9001 c campaign 4; 9010 c elected 4`,
    9000,
  ],
  [
    "the cluster's in a near tie",
    `10 c preCampaign 2; 2109 c follows 2 a; ${timeOut}; 5100 b elected 3`,
    5000,
  ],
  [
    "the cluster's, although a member's that has ended is longer",
    `10 c preCampaign 2; 2111 c follows 2 a; ${timeOut}; 5100 b elected 3`,
    5000,
  ],
  [
    "the cluster's within a member's",
    "10 c preCampaign 2; 3000 c preCampaign 2; 6000 c preCampaign 2; 6010 b preCampaign 2; 6020 c follows 2 a",
    6010,
  ],
  [
    "the failover before a late step-down",
    `${timeOut}; 5100 b elected 3; 5800 a lostQuorum 2; 7000 a preCampaign 2; 9900 a preCampaign 2`,
    5000,
  ],
  [
    "a member's ongoing one around a follower's restart",
    "10 c campaign 3; 3000 c campaign 4; 3100 b started 2; 3200 b follows 2 a; 6000 c campaign 5; 9000 c campaign 6",
    10,
  ],
  [
    "a member's ongoing one around a handover",
    `10 c campaign 3; 3000 c campaign 4; ${handOver}; 5010 b elected 3; 6000 c campaign 5; 9000 c campaign 6`,
    10,
  ],
  [
    "the cluster's among ongoing ones",
    "10 c campaign 3; 3000 c campaign 4; 9000 a lostQuorum 2; 9010 b campaign 3",
    9000,
  ],
  [
    "the longest of the members' ongoing ones",
    "10 c campaign 3; 5000 b campaign 3; 6000 b campaign 4",
    5000,
  ],
  ["a failure that ends the logs", `${timeOut}; 5100 b elected 3; 9000 b failed`, 9000],
  [
    "a handover that is over half a timeout longer",
    `${handOver}; 5511 b elected 3; 9000 b exited; 9001 c campaign 4; 9010 c elected 4`,
    5000,
  ],
  [
    "one that is longer than another's wait",
    `${timeOut}; 5100 b elected 3; 9000 b exited; 9001 c campaign 4; 10101 c elected 4`,
    9000,
  ],
  [
    "a member's that only an election ends",
    `${timeOut}; 5100 b elected 3; 9000 c campaign 4; 11000 c campaign 5; 11010 c elected 5`,
    9000,
  ],
  [
    "a member's during a longer pause of the leader",
    `${timeOut}; 5100 b elected 3; 5101 c follows 3 b; 9000 c preCampaign 3; 11000 c preCampaign 3; 13000 b stalled 5000; 13001 c follows 3 b`,
    9000,
  ],
])("the chosen outage begins: %s", ([, timeline, expected]) => {
  const logs = continueTerm2(timeline);
  expect(chooseOutage(findOutages(logs), logs)!.trigger.timeMs).toBe(expected);
});

test.for<[string, string, object]>([
  [
    "the first follower's campaign is the first sign",
    timeOut,
    { first: { timeMs: 4990 }, formerLeader: "a" },
  ],
  ["a disruptor's campaign is no sign", disrupt, { first: { timeMs: 5000 } }],
  ["whoever steps down was the leader", "10 b lostQuorum 3", { formerLeader: "b" }],
  [
    "a member has lost its latest leader",
    "5 c follows 3 b; 10 c campaign 4; 5000 c campaign 5",
    { formerLeader: "b", members: ["c"] },
  ],
  ["a member's ends with a failure", "10 c campaign 3; 20 c failed", { isOngoing: false }],
  ["a member's ends with a restart", "10 c campaign 3; 20 c started 3", { isOngoing: false }],
  ["a member's outlasts a connection", "10 c campaign 3; 20 c connected a", { isOngoing: true }],
])("outage: %s", ([, timeline, expected]) => {
  expect(findLastOutage(timeline)[0]).toMatchObject(expected);
});

test("the outage of one of two voters is the cluster's", () => {
  const logs = { ...continueTerm2("10 c campaign 3"), listVoters: () => ["a", "c"] };
  expect(findMemberOutages([], logs)).toMatchObject([{ isClusterWide: true }]);
});

test.for<[string, object, number]>([
  ["dropped lines are no silence", { source: "raft", parsed: {}, followsDroppedLines: true }, 1],
  [
    "another process begins another outage",
    { source: "raft", parsed: {}, followsDroppedLines: true, process: 1 },
    2,
  ],
])("between a member's campaigns, %s", ([, line, expected]) => {
  const logs = parseTimeline("10 c campaign 3; 9000 c campaign 9");
  Object.assign(logs.facts[1]!.source.line, line);
  expect(findMemberOutages([], logs)).toHaveLength(expected);
});

test.for<[string, string, number]>([
  ["a new cluster elects nobody", "1 a started 0; 2 b started 0", 1],
  ["an old cluster starts", "1 a started 1; 2 b started 1; 3 a elected 2", 1],
  [
    "a new member starts by the election",
    "1 a campaign 3; 2 b campaign 3; 3 c started 0; 3 a elected 3",
    0,
  ],
  [
    "a new member starts after it",
    "1 a campaign 3; 2 b campaign 3; 3 a elected 3; 4 c started 0",
    1,
  ],
  ["a first election whose starts are cut off", "1 a campaign 2; 2 b campaign 2; 3 a elected 2", 0],
  ["one with pre-votes", "1 a preCampaign 1; 2 b preCampaign 1; 3 a elected 2", 0],
  ["a first election in three timeouts", "1 a started 0; 2 b started 0; 3002 a elected 2", 0],
  ["a later one", "1 a started 0; 2 b started 0; 2000 b campaign 2; 3003 a elected 3", 1],
])("outages before the first leader: %s", ([, timeline, expected]) => {
  expect(findOutages(parseTimeline(timeline))).toHaveLength(expected);
});

test.for<[string, string, boolean]>([
  ["pre-votes", "5 b preCampaign 2; 10 c preCampaign 2", true],
  ["a start after the trigger", `${timeOut}; 5010 a started 2`, true],
  ["a timeout and a transfer", "5 b campaign 3; 10 c campaign 3 transfer", false],
  ["a failure", "5 b campaign 3; 10 a failed", false],
  ["a transfer", "5 b campaign 3 transfer; 10 c enteredTerm 3 b", false],
  [
    "a campaign after the trigger",
    "5 b enteredTerm 3 a; 10 c enteredTerm 3 a; 20 b campaign 4",
    false,
  ],
])("the members had waited for a timeout: %s", ([, timeline, expected]) => {
  expect(beganWithTimeout(findLastOutage(timeline)[0])).toBe(expected);
});

test.for<[string, string, number]>([
  ["an exact length is rounded down", `${disrupt}; 6499 a elected 4`, 1000],
  ["an exact length is rounded up", `${disrupt}; 6500 a elected 4`, 2000],
  ["a lower bound loses a second", "10 a exited; 2010 b elected 3", 1000],
])("with timestamps in seconds, %s", ([, timeline, expected]) => {
  const [outage, logs] = findLastOutage(timeline);
  Object.assign(outage.trigger.source.line, { timestamp: { resolutionMs: 1000 } });
  expect(measureOutage(outage, logs)?.ms).toBe(expected);
});

test.for<[string, object, string, number | undefined]>([
  ["no wait without a heartbeat interval", { electionMs: 1000 }, timeOut, 0],
  ["no negative wait", { electionMs: 1000, heartbeatMs: 600 }, timeOut, 0],
  [
    "an unstated timeout explains 30 s of silence",
    {},
    `${disrupt}; 35000 c campaign 4; 35000 a elected 5`,
    30_000,
  ],
  ["it explains no more", {}, `${disrupt}; 35001 c campaign 4; 35001 a elected 5`, undefined],
])("length with other timers: %s", ([, settings, timeline, expected]) => {
  const logs = continueTerm2(timeline);
  for (const { member } of logs.order.all)
    Object.assign(member, { sharedEvents: [{ kind: "setting", settings }] });
  expect(measureOutage(findClusterOutages(logs)[0]!, logs)?.ms).toBe(expected);
});

test.for<[string, string, number]>([
  ["hides no lost leader", "20000 a exited; 20001 b campaign 4; 20010 b elected 4", 20_000],
  [
    "counts more than a handover",
    "20000 b campaign 4 transfer; 20001 a deposed 3→4 b request; 20010 b elected 4",
    2,
  ],
])("a slow first election %s", ([, later, expected]) => {
  const first = "1 a started 0; 2 b started 0; 2500 b campaign 2; 5000 a elected 3";
  const logs = parseTimeline(`${first}; ${later}`);
  expect(chooseOutage(findOutages(logs), logs)!.trigger.timeMs).toBe(expected);
});

test.for<[string, string, string]>([
  [
    "together",
    "10 d campaign 3; 20 e campaign 3; 900 d follows 2 a; 990 e follows 2 a",
    "d,e 20-900",
  ],
  [
    "in turn",
    "10 d campaign 3; 20 d follows 2 a; 30 e campaign 3; 40 e follows 2 a",
    "d 10-20; e 30-40",
  ],
  [
    "one for much longer",
    "10 d campaign 3; 20 e campaign 3; 30 d follows 2 a; 2000 e campaign 4; 4000 e follows 2 a",
    "d 10-30; e 20-4000",
  ],
])("two of five members lose the leader: %s", ([, timeline, expected]) => {
  const voters = ["a", "b", "c", "d", "e"];
  const logs = continueTerm2(timeline);
  const history = {
    ...logs.history,
    members: voters.map((name) => ({ ...logs.history.members[0]!, name })),
  };
  const outages = findOutages({ ...logs, history, listVoters: () => voters });
  expect(
    outages
      .map(({ members, trigger, last }) => `${members.join()} ${trigger.timeMs}-${last.timeMs}`)
      .join("; "),
  ).toBe(expected);
});
