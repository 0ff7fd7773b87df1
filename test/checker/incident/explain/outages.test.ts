/** Tests when absences and outages begin and end, on each side of their boundaries. */

import { expect, test } from "vitest";

import { findAbsences } from "#checker/incident/explain/absences.ts";
import { findClusterOutages } from "#checker/incident/explain/cluster-outages.ts";
import { leaveNoQuorum } from "#checker/incident/explain/logs.ts";
import { findMemberOutages } from "#checker/incident/explain/member-outages.ts";
import { listStalls, measureOutage } from "#checker/incident/explain/outage.ts";
import { chooseOutage, findOutages } from "#checker/incident/explain/outages.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  parseTimeline,
  timeOut,
} from "#test/checker/incident/timeline.ts";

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
])("absence: %s", ([, timeline, expected]) => {
  const absences = findAbsences(parseTimeline(timeline).facts);
  const spans = absences.map(
    ({ member, evidence, endMs }) => `${member} ${evidence.timeMs}-${endMs}`,
  );
  expect(spans.join(", ")).toBe(expected);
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
  ["an unstable successor", "10 a exited; 20 b elected 3; 2019 b deposed 3→4 c", "10-2019"],
  ["a stable successor", "10 a exited; 20 b elected 3; 2020 b deposed 3→4 c", "10-20 2020-2020"],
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
  ["the others have a stable leader", "10 c campaign 3; 20 b elected 3; 2020 c campaign 4", ""],
  ["theirs is not yet stable", "10 c campaign 3; 20 b elected 3; 2019 c campaign 4", "10-2019"],
  ["theirs has a newer term", "5 b elected 3; 10 c preCampaign 2; 2020 c preCampaign 2", ""],
  ["theirs has its own term", "10 c preCampaign 2; 2020 c preCampaign 2", "10-2020"],
  ["theirs was at work", "10 c campaign 3; 5000 a deposed 2→3 c", ""],
  ["three timeouts after the cluster's", "10 a exited; 20 b elected 3; 3020 c campaign 4", ""],
  ["later than that", "10 a exited; 20 b elected 3; 3021 c campaign 4", "3021-3021"],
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
    "a member's beyond that",
    `10 c preCampaign 2; 2111 c follows 2 a; ${timeOut}; 5100 b elected 3`,
    10,
  ],
])("the chosen outage begins: %s", ([, timeline, expected]) => {
  expect(chooseOutage(findOutages(continueTerm2(timeline)))!.trigger.timeMs).toBe(expected);
});
