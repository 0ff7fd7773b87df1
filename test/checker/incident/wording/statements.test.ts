/** Tests what is said about an outage, given its facts. */

import { expect, test } from "vitest";

import { describeCircumstances } from "#checker/incident/wording/circumstances.ts";
import { listLastFacts } from "#checker/incident/wording/last-facts.ts";
import { summarizeOutage } from "#checker/incident/wording/outage.ts";
import { formatCitation } from "#checker/incident/wording/statement.ts";
import { tellStory } from "#checker/incident/wording/story.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  obstruct,
  timeOut,
} from "#test/checker/incident/timeline.ts";

test.for<[string, string, string]>([
  ["a lost connection", `2000 b disconnected a; ${timeOut}`, "b lost contact with a."],
  ["an older one", `1999 b disconnected a; ${timeOut}`, ""],
  ["one after the end", `${timeOut}; 5010 b elected 3; 5011 b disconnected a`, ""],
  [
    "a closed one says more",
    `3000 b disconnected a; 3001 c disconnected a closed; ${timeOut}`,
    "a closed or refused connections from c.",
  ],
  ["an exit says most", "10 c exited; 20 b disconnected c; 30 a lostQuorum 2", "c had exited."],
  [
    "the longest stall",
    `3000 a stalled 600; 4000 a stalled 900; ${timeOut}`,
    "a reported that it had sent no heartbeat for 0.9 s.",
  ],
  [
    "a disk's stall says more",
    `3000 a stalled 600 disk; 4000 a stalled 900; ${timeOut}`,
    "a reported that it had waited for its disk for 0.6 s.",
  ],
  ["a silent restart", `${timeOut}; 6000 a started 2`, "a restarted, and its log shows no exit."],
  ["a restart after a stop", `10 a stopped; ${timeOut}; 6000 a started 2`, ""],
  [
    "a late step-down",
    `${timeOut}; 6000 a lostQuorum 2`,
    "a had not exited. It stepped down, because it heard from no quorum.",
  ],
  [
    "a late deposal",
    `${timeOut}; 6000 a deposed 2→3 b`,
    "a had not exited. It stepped down, because it heard of a higher term.",
  ],
  ["a handover", `4000 a stalled 900; ${handOver}; 5010 b elected 3`, ""],
  ["a disruption", `4000 b disconnected c; ${disrupt}`, ""],
  [
    "the same term again",
    "10 c preCampaign 2; 20 c follows 2 a",
    "c followed a again, still in term 2.",
  ],
  [
    "a lease after a timeout",
    "10 c campaign 3; 1010 b refused c lease; 2000 c campaign 4",
    "b still believed in a leader.",
  ],
  [
    "an earlier lease",
    "10 c campaign 3; 1009 b refused c lease; 2000 c campaign 4",
    "The logs do not show whether the other members had a leader.",
  ],
  [
    "the leader's lease",
    "10 c campaign 3; 1010 a refused c lease; 2000 c campaign 4",
    "The logs do not show whether the other members had a leader.",
  ],
])("circumstances: %s", ([, timeline, expected]) => {
  const statements = describeCircumstances(...findLastOutage(timeline));
  expect(statements.map(({ text }) => text).join(" ")).toBe(expected);
});

test.for<[string, string, RegExp]>([
  ["one round", `${timeOut}; 5010 b elected 3`, /^b timed out and won term 3\.$/],
  [
    "two rounds",
    `${timeOut}; 6000 b campaign 4; 6010 b elected 4`,
    /^b campaigned once without.*round 2\.$/,
  ],
  [
    "a won pre-vote",
    "10 a exited; 20 b preCampaign 2; 30 b campaign 3 wonPreVotes; 40 b elected 3",
    /^b timed out and won term 3\.$/,
  ],
  ["a handover", `${handOver}; 5010 b elected 3`, /^b won term 3\.$/],
  ["a follower's word", `${timeOut}; 5010 c follows 3 b`, /^c followed b in term 3\.$/],
  [
    "voters differ",
    `${timeOut}; 5001 a refused b lease; 5002 c refused b otherVote; 6000 c elected 4`,
    /in which c had already voted/,
  ],
  [
    "a lease",
    "10 c preCampaign 2; 20 b refused c lease; 30 c follows 2 a",
    /1 pre-vote, which b ignored while/,
  ],
  [
    "an old term",
    `${timeOut}; 5001 a refused b oldTerm; 6000 c elected 4`,
    /because of its lower term/,
  ],
  [
    "one obstruction",
    `10 a lostQuorum 2; ${obstruct(20, 3)}; 90 a elected 5`,
    /^c lost 1 election because/,
  ],
  [
    "two obstructions",
    `10 a lostQuorum 2; ${obstruct(20, 3)}; ${obstruct(30, 4)}; 90 a elected 5`,
    /^Loop 1: c lost 2 elections/,
  ],
  ["one deposal", disrupt, /^c campaigned once, which.*reply deposed a\.$/],
  [
    "two deposals",
    `${disrupt}; 6000 a elected 4; 6010 a deposed 4→5 c`,
    /Loop 1: .* deposed 2 leaders\.$/,
  ],
  [
    "ignored requests",
    `${disrupt}; 5010 c campaign 4; 5020 b refused c lease; 6000 a elected 5`,
    /stayed ahead\. a won/,
  ],
  ["a restart first", `4000 c started 2; ${disrupt}`, /^c restarted and campaigned once/],
  ["a restart last", "10 c campaign 3; 20 c started 3; 30 a deposed 2→3 c", /^While cut off/],
  ["only a restart", "20 c started 3; 30 a deposed 2→3 c", /^c restarted\./],
  ["another's term", "20 c enteredTerm 3 b; 30 a deposed 2→3 c", /^c took on the term/],
  [
    "repeated events",
    "10 a failed; 20 a started 2; 30 a failed; 40 a started 2",
    /^a started \(2 times\)\. a exited with an error\.$/,
  ],
])("story: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(timeline);
  const chapters = tellStory(outage, null);
  expect(chapters.map(({ text }) => text).join(" ")).toMatch(expected);
});

test.for<[string, string, RegExp]>([
  [
    "different leaders",
    "10 c elected 3",
    /b followed a in term 2\. c became the leader of term 3\.$/,
  ],
  ["lost contact", "10 b disconnected c", /b lost contact with it\.$/],
  ["renewed contact", "10 b disconnected c; 20 a connected c", /^$/],
  ["contact before and after", "5 a connected c; 10 b disconnected c; 20 a connected c", /^$/],
  ["a line of its own", "10 b disconnected c; 10 c connected a", /^$/],
  ["following while it stops", "10 c stopped; 20 c follows 2 a", /c was stopped\.$/],
  ["following after a restart", "10 c stopped; 15 c started 2; 20 c follows 2 a", /^$/],
  [
    "no leader at all",
    `10 a lostQuorum 2; ${timeOut}`,
    /^a stepped down\. b campaigned\. c entered term 3/,
  ],
])("last facts: %s", ([, timeline, expected]) => {
  const statements = listLastFacts(continueTerm2(timeline));
  expect(statements.map(({ text }) => text).join(" ")).toMatch(expected);
});

test.for<[string, string, string]>([
  [
    "half a timeout",
    "10 a exited; 20 b campaign 3; 511 b elected 3",
    "no stable leader for at least 0.5 s",
  ],
  ["less", "10 a exited; 20 b campaign 3; 510 b elected 3", "no stable leader for an unknown time"],
  ["ongoing", timeOut, "no stable leader for at least 0.8 s, until the logs end"],
  ["one member", "10 c campaign 3", "c had no leader for at least 0.8 s, until its log ends"],
])("summary: %s", ([, timeline, expected]) => {
  expect(summarizeOutage(...findLastOutage(timeline), false).text).toBe(expected);
});

test.for<[string, number[], string[], string]>([
  ["one line", [7], [], "line 7"],
  ["three lines", [10, 7, 9], [], "lines 7,9,10"],
  ["four lines", [10, 7, 9, 8], [], "lines 7-10"],
  ["files of different names", [7], ["y/b.log"], "a.log:7"],
  ["files of the same name", [7], ["y/a.log"], "x/a.log:7"],
])("citation: %s", ([, numbers, others, expected]) => {
  const lines = numbers.map((line) => ({ file: "x/a.log", line, text: "" }));
  expect(formatCitation({ text: "", lines }, ["x/a.log", ...others])).toBe(expected);
});
