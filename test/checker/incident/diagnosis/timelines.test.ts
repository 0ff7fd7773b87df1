/**
 * Pins the timeline that the diagnosis derives: downtimes, tenures, outages, causes and last states.
 * Each recording is here because its timeline changes if one of the diagnosis's special cases is
 * switched off. Those for cut and filtered logs are tested by weakening.test.ts.
 */

import { readFileSync } from "node:fs";

import { chunk } from "es-toolkit";
import { expect, test } from "vitest";

import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { findRecording } from "./incidents.support.ts";
import { readArchive } from "./samples.ts";
import { formatTimeline } from "./timelines.support.ts";

/** The logs of golden.txt, whose own test compares only the sentences. */
const examples = readFileSync(new URL("golden.txt", import.meta.url), "utf8")
  .split(/^# /m)
  .slice(1)
  .map((text) => {
    const [title, ...parts] = text.split(/^----\n/m)[0]!.split(/^==> (.*) <==\n/m);
    const logs = chunk(parts, 2).map(([name, text]) => ({ name: name!, text: text! }));
    return { title: title!.trim(), logs };
  });

test.for([
  "The outage after a leader is isolated ends when the others elect a new one",
  "The outage includes the election timeout that passed before two followers reported it",
  "A learner does not count toward the quorum, so one voter of three shows only its own state",
  "Logs that end an hour apart do not prove that the cluster has no leader",
  "A log that starts in the middle of a member id belongs to a single member",
  "A former leader has already restarted",
  "The leader removes an unreachable member",
  "Two of three members are stopped in turn",
  "All three members exit at once and restart",
  "A single-member cluster is stopped repeatedly, and has no peer to transfer leadership to",
  "A member rejoins with a higher term and a stale log (etcd 3.4)",
  "The Raft log ends before the commit index",
  "The log is in reverse order and has one-second timestamps",
  "A probe that failed before the peers connected is logged afterward",
  "The journal shows that the host rebooted and etcd restarted",
  "A follower votes, and the leader changes immediately",
  "A log ends just after its member starts a campaign",
  "The leader changes, and then changes back",
  "The host of the only member reboots, and etcd is about to start",
  "One of two members has been campaigning since long before the excerpt",
  "A second process finds the port in use while the first one keeps running",
  "A leader learns of its successor",
  "Two members that mention different peers may belong to one cluster",
  "A member restarts with a lower term",
  "A log ends during a leadership transfer",
  "The only member exits with a fatal error after each election",
  "The only log is that of a follower that restarts and wins",
  "An excerpt starts without a leader, and the first one is deposed at once",
])("%s", async (name) => {
  const { logs } = examples.find(({ title }) => title === name)!;
  expect(formatTimeline(await readLogHistoryOrThrow(...logs))).toMatchSnapshot();
});

test.for([
  ["current", "all-partitioned-3.5.30"],
  ["failures", "3.1/damaged-wal"],
  ["failures", "3.1/invalid-value"],
  ["failures", "3.1/unknown-flag"],
  ["first-screen", "leader-removed.log"],
  ["handed-over", "nul.log"],
  ["lost-data", "short-timeout"],
  ["misleading", "second-fault"],
  ["operations", "etcd-upgrade"],
  ["phases", "why-flips"],
  ["repairs", "3.1/all-restored-with-new-ids"],
  ["repairs", "3.4/all-restored"],
  ["repairs", "power-cut"],
  ["repairs", "snapshot-restore"],
  ["repairs", "two-wiped"],
  ["settings", "flag-on-33"],
  ["settings", "no-outage"],
  ["unreachable", "3.1.12 expiredCertificate"],
  ["unreachable", "3.1.12 noRoute"],
] as const)("%s: %s", async ([archive, name]) => {
  const { logs } = readArchive(archive).find((recording) => recording.name === name)!;
  expect(formatTimeline(await readLogHistoryOrThrow(...logs))).toMatchSnapshot();
});

test.for([1041, 1046, 9106])("the incident with the seed %i", async (seed) => {
  const { logs } = findRecording(seed);
  expect(formatTimeline(await readLogHistoryOrThrow(...logs))).toMatchSnapshot();
});
