/** Tests when an outage is the cluster's although few members log it, and what outweighs it. */

import { expect, test } from "vitest";

import { chooseOutage } from "#checker/analysis/incident/explain/choose-outage.ts";
import { findLongerStalls } from "#checker/analysis/incident/explain/longer-stall.ts";
import { findBeginning, measureOutage } from "#checker/analysis/incident/explain/outage.ts";
import { findOutages } from "#checker/analysis/incident/explain/outages.ts";
import { continueTerm2, findLastOutage } from "#test/checker/analysis/incident/timeline.ts";

const blip = "2000 a lostQuorum 2; 4000 b campaign 3; 6000 c campaign 4; 6010 c elected 4";

test.for(
  ["abc", "acb", "bac", "bca", "cab", "cba"].flatMap((order) =>
    ["abc", "bca", "cab"].flatMap((crashes) =>
      [30, 2000].map((gapMs) => ({ order, crashes, gapMs })),
    ),
  ),
)(
  "a loss of power outweighs a blip: $crashes die, and $order return $gapMs ms apart",
  ({ order, crashes, gapMs }) => {
    const [first, second, witness] = crashes;
    const reports = `10000 ${witness} disconnected ${first} closed; 10100 ${witness} disconnected ${second} closed`;
    const starts = [0, 1, 2].map((i) => `${35_000 + i * gapMs} ${order[i]} started 4`).join("; ");
    const logs = continueTerm2(
      `${blip}; ${reports}; ${starts}; 39500 a campaign 5; 39510 a elected 5`,
    );

    const chosen = chooseOutage(findOutages(logs), logs)!;
    expect([chosen.cause.kind, findBeginning(chosen, logs).timeMs]).toEqual(["noQuorum", 10_100]);
  },
);

const campaigns = "5000 b preCampaign 2; 7000 b preCampaign 2; 9000 b preCampaign 2";

test.for<[string, string, boolean]>([
  ["the leader reports a stall throughout", "10000 a stalled 6000; 10001 b follows 2 a", true],
  ["it reports none", "10001 b follows 2 a", false],
  ["its stall begins later", "10000 a stalled 3000; 10001 b follows 2 a", false],
  ["another follower stalls", "10000 c stalled 6000 disk; 10001 b follows 2 a", false],
  ["the follower's log ends too early", "10000 a stalled 6000", false],
])("a follower campaigns alone, and %s", ([, end, isClusterWide]) => {
  expect(findLastOutage(`${campaigns}; ${end}`)[0].isClusterWide).toBe(isClusterWide);
});

test("the cluster is down for no longer than its leader's stall, if only that shows it", () => {
  const [outage, logs] = findLastOutage(
    "5000 b preCampaign 2; 7000 b preCampaign 2; 7500 a stalled 3000; 9000 b follows 2 a",
  );
  expect([outage.isClusterWide, measureOutage(outage, logs)!.ms]).toEqual([true, 3000]);
});

test.for([
  [3, true],
  [4, false],
] as const)(
  "only the leader of term 2 logs its step-down, and then wins term %i",
  ([term, expected]) => {
    const [outage] = findLastOutage(
      `5000 a lostQuorum 2; 7000 a preCampaign 2; 9000 a elected ${term}`,
    );
    expect(outage.isClusterWide).toBe(expected);
  },
);

const failover = "30000 b campaign 3; 30010 c enteredTerm 3 b; 30020 b elected 3";

test.for<[string, string, string]>([
  [
    "all disks",
    "15000 a stalled 9000 disk; 15010 b stalled 9000 disk; 15020 c stalled 9000 disk",
    "abc",
  ],
  ["the followers' disks", "15010 b stalled 9000 disk; 15020 c stalled 9000 disk", "bc"],
  ["the leader's disk", "15000 a stalled 9000 disk; 15001 a stalled 9000", "a"],
  ["one follower's disk", "15010 b stalled 9000 disk", ""],
  ["two disks in turn", "10000 b stalled 9000 disk; 20000 c stalled 9000 disk", ""],
  ["all disks, briefly", "15000 a stalled 2000 disk; 15010 b stalled 2000 disk", ""],
  [
    "the disks that led to the failover",
    "29000 a stalled 9000 disk; 29010 b stalled 9000 disk",
    "",
  ],
])("the stalls that outweigh a failover: %s", ([, stalls, expected]) => {
  const [outage, logs] = findLastOutage(`${stalls}; ${failover}`);
  const longer = findLongerStalls(outage, [outage], logs);
  expect(longer.map(({ member }) => member).join("")).toBe(expected);
});
