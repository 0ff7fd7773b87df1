/**
 * Repeats the incident of etcd#9464 on real servers: a follower is partitioned, campaigns, is
 * killed, and rejoins with a stale log.
 */

import { copyFileSync, mkdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import {
  EtcdCluster,
  memberNames,
  type EtcdServerSettings,
  type MemberName,
  type ObservedLine,
} from "./cluster.ts";
import { createNamespaceNetwork, type NamespaceNetwork } from "./netns.ts";

/** What happened after a member rejoined. */
export interface RejoinRun {
  readonly campaigns: number;
  readonly elections: number;
  readonly stepDowns: number;
  /**
   * The time from the restart until the member's timer was running as in the model's first state.
   * The model takes no time for this, but a real member may already depose the leader meanwhile.
   */
  readonly startupMs: number;
  /** The time from the end of the startup to the last election, or 0 if there was no election. */
  readonly timeToStableMs: number;
  /**
   * Whether the member rejoined as in the model's scenario: with a stale log and, unless it had
   * PreVote while cut off, one term ahead. A real member may campaign twice before it is killed.
   */
  readonly matchesScenario: boolean;
  /** Whether CPU or disk contention, which the model lacks, delayed the leader or this process. */
  readonly wasOverloaded: boolean;
}

/** The runs on one cluster. */
export interface RejoinBatch {
  readonly runs: readonly RejoinRun[];
  readonly logDirectory: string;
}

/**
 * The number of clusters that run concurrently on each core. A cluster uses only a few percent of a
 * core, so heartbeats are still sent on time.
 */
const clustersPerCore = 4;
/** The maximum number of runs on one cluster. It keeps the logs short enough to validate quickly. */
const maxRunsPerCluster = 20;
/**
 * How long to wait after a campaign is logged, in heartbeat intervals: long enough for the new term
 * to reach the disk, but too short for a second campaign.
 */
const persistHeartbeats = 2;
/** The event loop delay above which the machine is considered overloaded, in heartbeat intervals. */
const overloadHeartbeats = 2;
const nsPerMs = 1e6;

const lateHeartbeatPattern = /failed to send out heartbeat on time/;
/** The server logs this just before it starts Raft, with a precise time in every log format. */
const restartPattern = /restarting (local )?member/;
const tickAdvancePattern = /fast-forwarding (election|\d+) ticks/;

/**
 * Measures `runCount` rejoins, distributed over concurrent clusters.
 *
 * @param outDirectory - Receives one directory of logs per cluster.
 */
export async function measureRejoins(
  settings: EtcdServerSettings,
  runCount: number,
  outDirectory: string,
): Promise<readonly RejoinBatch[]> {
  const concurrency = clustersPerCore * availableParallelism();
  const rounds = Math.ceil(runCount / (concurrency * maxRunsPerCluster));
  const batchSize = Math.ceil(runCount / (concurrency * rounds));
  const batches: RejoinBatch[] = [];
  let [runsStarted, clustersStarted] = [0, 0];
  const runBatches = async (): Promise<void> => {
    while (runsStarted < runCount) {
      const size = Math.min(batchSize, runCount - runsStarted);
      runsStarted += size;
      clustersStarted += 1;
      const logDirectory = join(outDirectory, `cluster-${clustersStarted}`);
      batches.push(await measureBatch(settings, size, logDirectory));
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runBatches));
  return batches;
}

async function measureBatch(
  settings: EtcdServerSettings,
  size: number,
  logDirectory: string,
): Promise<RejoinBatch> {
  const network = await createNamespaceNetwork(memberNames);
  const urlOf = (member: MemberName): string => `http://${network.addressOf(member)}:2380`;
  const cluster = new EtcdCluster(settings, {
    urlsOf: (member) => ({ listen: urlOf(member), peer: urlOf(member) }),
    commandOn: network.commandOn,
  });
  try {
    for (const member of memberNames) cluster.start(member);
    const runs: RejoinRun[] = [];
    while (runs.length < size) runs.push(await measureRejoin(cluster, network));
    await cluster.stop();
    mkdirSync(logDirectory, { recursive: true });
    for (const member of memberNames)
      copyFileSync(cluster.logFileOf(member), join(logDirectory, `${member}.log`));
    return { runs, logDirectory };
  } finally {
    await cluster.close();
    network.close();
  }
}

/** Waits for a stable leader, makes a random follower rejoin, and measures the recovery. */
async function measureRejoin(cluster: EtcdCluster, network: NamespaceNetwork): Promise<RejoinRun> {
  const { heartbeatMs, electionMs, preVote, isPreVoteLate = false } = cluster.settings;
  const campaignsAlone = !preVote || isPreVoteLate;
  const leader = await cluster.waitForStableLeader();
  const followers = memberNames.filter((name) => name !== leader);
  const follower = followers[Math.floor(Math.random() * followers.length)]!;
  let firstLine = cluster.lines.length;
  const listFollowerLines = (): readonly ObservedLine[] =>
    cluster.lines.slice(firstLine).filter(({ member }) => member === follower);
  const waitForFollower = (kind: ParsedRaftLine["kind"]): Promise<ObservedLine> =>
    cluster.waitFor(`${follower} to log ${kind}`, () => filterLines(listFollowerLines(), kind)[0]);
  const eventLoopDelay = monitorEventLoopDelay();
  eventLoopDelay.enable();

  await network.setInterfaceUp(follower, false);
  const hasStaleLog = await cluster.write(leader, "missed", electionMs);
  if (isPreVoteLate) {
    await cluster.kill(follower);
    cluster.start(follower, false);
  }
  await waitForFollower(campaignsAlone ? "becameCandidate" : "becamePreCandidate");
  // etcd logs a new term before persisting it, so killing the member now could lose the term.
  await sleep(persistHeartbeats * heartbeatMs);
  await cluster.kill(follower);
  const termsAhead = filterLines(listFollowerLines(), "becameCandidate").length;
  await network.reboot(follower);
  // The downtime lets in-flight messages drain. Its random part varies the phase of the follower's
  // ticks relative to the other members.
  await sleep(electionMs + Math.random() * heartbeatMs);
  await network.setInterfaceUp(follower, true);
  // Only the recovery is measured, and tested for overload.
  firstLine = cluster.lines.length;
  cluster.start(follower);
  const restart = await waitForFollower("newRaft");
  await cluster.waitForStableLeader();
  eventLoopDelay.disable();

  // In the model, peers connect immediately. Since etcd 3.1.13, a restarted server advances its
  // election timer only after its peers connect, so the measurement starts when the timer is
  // advanced.
  const tickAdvance = listFollowerLines().find(({ text }) => tickAdvancePattern.test(text));
  const startMs = (tickAdvance ?? restart).atMs;
  const restarting = listFollowerLines().find(({ text }) => restartPattern.test(text));
  const recovery = cluster.lines.slice(cluster.lines.indexOf(restart));
  const elections = filterLines(recovery, "becameLeader");
  return {
    campaigns: filterLines(recovery, "becameCandidate").length,
    elections: elections.length,
    stepDowns: countStepDowns(recovery, leader),
    startupMs: startMs - (restarting ?? restart).atMs,
    timeToStableMs: (elections.at(-1)?.atMs ?? startMs) - startMs,
    matchesScenario: hasStaleLog && termsAhead === (campaignsAlone ? 1 : 0),
    wasOverloaded:
      cluster.lines.slice(firstLine).some(({ text }) => lateHeartbeatPattern.test(text)) ||
      eventLoopDelay.max / nsPerMs > overloadHeartbeats * heartbeatMs,
  };
}

const filterLines = (
  lines: readonly ObservedLine[],
  kind: ParsedRaftLine["kind"],
): readonly ObservedLine[] => lines.filter(({ raft }) => raft?.kind === kind);

function countStepDowns(lines: readonly ObservedLine[], initialLeader: MemberName): number {
  const leaders = new Set([initialLeader]);
  let stepDowns = 0;
  for (const { member, raft } of lines) {
    if (raft?.kind === "becameLeader") leaders.add(member);
    if (raft?.kind === "becameFollower" && leaders.delete(member)) stepDowns += 1;
  }
  return stepDowns;
}
