/** Tests which reasons for a silence an answer may offer. */

import { expect, test } from "vitest";

import { describeContext } from "#checker/analysis/incident/wording/context.ts";
import { findLastOutage } from "#test/checker/analysis/incident/timeline.ts";

const anyReason = /A disk stall, a process pause and a network partition/;
const onlyNetwork = /^Meanwhile b .* Both sides kept running/;
const noPause = /a was running, but a disk stall and a network partition/;
const campaigns = "7000 b preCampaign 2; 9000 b preCampaign 2";

test.for<[string, string, RegExp]>([
  [
    "a follower times out before the step-down",
    "4900 b preCampaign 2; 5000 a lostQuorum 2",
    onlyNetwork,
  ],
  [
    "too soon after it to have heard the leader",
    "5000 a lostQuorum 2; 5750 b preCampaign 2",
    onlyNetwork,
  ],
  ["a whole timeout after it", "5000 a lostQuorum 2; 5800 b preCampaign 2", anyReason],
  [
    "right after its start",
    "5000 a lostQuorum 2; 5100 b started 2; 5300 b preCampaign 2",
    anyReason,
  ],
  [
    "the leader is being stopped",
    "4000 a stopped; 5000 a lostQuorum 2; 5100 b preCampaign 2",
    anyReason,
  ],
  [
    "the leader logs while one follower campaigns",
    `5000 b preCampaign 2; 6000 a disconnected b; ${campaigns}`,
    noPause,
  ],
  [
    "it logs only at the end",
    `5000 b preCampaign 2; ${campaigns}; 9100 a disconnected b; 9200 b follows 2 a`,
    anyReason,
  ],
])("%s", ([, timeline, expected]) => {
  expect(describeContext(...findLastOutage(timeline))[0]!.text).toMatch(expected);
});
