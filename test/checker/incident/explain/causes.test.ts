/** Tests which cause an outage is given, and which members are blamed. */

import { expect, test } from "vitest";

import {
  findPendingDisruptions,
  listRepeatedDisruptors,
} from "#checker/incident/explain/disruption.ts";
import { describeCause } from "#checker/incident/wording/cause.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  obstruct,
} from "#test/checker/incident/timeline.ts";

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
    "a, was stopped, and handed over to b.",
  ],
  ["an earlier stop", `4009 a stopped; ${handOver}; 5010 b elected 3`, "a, handed over to b."],
  ["another's stop", `4010 c stopped; ${handOver}; 5010 b elected 3`, "a, handed over to b."],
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
    "A higher term from c deposed the leader, a.",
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
  ["away for a timeout", "10 c campaign 3; 1010 a deposed 2→3 c", "c reached"],
  ["away for longer", "10 c campaign 3; 1011 a deposed 2→3 c", "c rejoined"],
  ["a restart with a higher term", "10 c started 3; 20 a deposed 2→3 c", "c rejoined"],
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
])("obstruction: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(`${disrupt}; ${timeline}; 9000 a elected 7`);
  expect(describeCause(outage).text.includes("kept the others")).toBe(expected);
});

test.for<[string, string, string[]]>([
  ["one deposal", disrupt, []],
  ["and a lost election", `${disrupt}; ${obstruct(6000, 4)}`, ["c"]],
  ["that resets no timer", `${disrupt}; 6000 c campaign 4; 6001 a refused c staleLog`, []],
  ["a request is no reply", `10 a deposed 2→3 c request; ${obstruct(20, 4)}`, []],
])("repeated disruptors: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(`${timeline}; 7000 a elected 5`);
  expect(listRepeatedDisruptors(outage)).toEqual(expected);
});

test.for<[string, string, string[]]>([
  ["one campaign", "1 c campaign 3", []],
  ["two", "1 c campaign 3; 2 c campaign 4", ["c"]],
  ["with PreVote", "1 c campaign 3 wonPreVotes; 2 c campaign 4 wonPreVotes", []],
  ["a leader has caught up", "1 c campaign 3; 2 c campaign 4; 3 b elected 4", []],
  ["requests of a member without a log", "1 a refused d lease; 2 a refused d lease", ["d"]],
  ["requests of one with a log", "1 a refused c lease; 2 a refused c lease", []],
])("pending disruptions: %s", ([, timeline, expected]) => {
  const pending = findPendingDisruptions(continueTerm2(timeline));
  expect(pending.map(({ member }) => member)).toEqual(expected);
});
