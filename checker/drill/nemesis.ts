/** Injects a fault into real servers, heals it, and measures the recovery. */

import { setTimeout as sleep } from "node:timers/promises";

import { monitorEventLoopDelay } from "node:perf_hooks";

import type { DrillRunMeasurements } from "../../traces/schema/drill.ts";
import type { DrillFault } from "./faults.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";
import type { DrillCluster, ObservedRaftLine, EtcdServerSettings } from "./servers.ts";
import { electionTickOf } from "./servers.ts";

const nsPerMs = 1e6;

/** Thrown when a server exits unexpectedly or the cluster stops making progress. */
export class DrillClusterError extends Error {}

/**
 * A leader counts as stable once no election has been logged for this many election timeouts. A
 * member without a leader would campaign within that time.
 */
const quietTimeouts = 2;
/** The maximum time to wait for a condition, in election timeouts. */
const maxWaitTimeouts = 100;
/**
 * How long to wait after a campaign is logged, in heartbeat intervals: long enough for the new term
 * to reach the disk, but too short for a second campaign.
 */
const persistHeartbeats = 2;
/**
 * How long a killed member stays down, in election timeouts. The delay allows its in-flight
 * messages to drain.
 */
const downtimeTimeouts = 1;
/**
 * The event loop delay above which the machine is considered overloaded, in heartbeat intervals.
 */
const overloadHeartbeats = 2;

/** A fault and the members that it affects. */
interface FaultContext {
  readonly fault: DrillFault;
  readonly cluster: DrillCluster;
  readonly settings: EtcdServerSettings;
  readonly leader: DrillMemberName;
  readonly follower: DrillMemberName;
}

/**
 * Waits for a stable leader, injects the fault and measures the recovery. This function may be
 * called repeatedly on the same cluster.
 *
 * @throws DrillClusterError if the cluster does not recover.
 */
export async function injectFaultAndMeasureRecovery(
  fault: DrillFault,
  cluster: DrillCluster,
  settings: EtcdServerSettings,
): Promise<DrillRunMeasurements> {
  const { raftLines, serverEvents, network } = cluster;
  await network.heal();
  const leader = await waitForStableLeader(cluster, settings);
  const followers = drillMemberNames.filter((name) => name !== leader);
  const follower = followers[Math.floor(Math.random() * followers.length)]!;
  const context = { fault, cluster, settings, leader, follower };
  const eventsBefore = serverEvents.length;
  const eventLoopDelay = monitorEventLoopDelay();
  eventLoopDelay.enable();
  const injected: LogCursor = { lineIndex: raftLines.length, ms: Date.now() };
  const duringFault = await injectFault(context, injected);
  const healed = fault.recovery === "never" ? injected : await healFault(context);
  eventLoopDelay.disable();
  // Late heartbeats indicate overload, unless the fault itself paused the leader.
  const hadLateHeartbeat =
    fault.target !== "leader" &&
    serverEvents.slice(eventsBefore).some(({ kind }) => kind === "heartbeatLate");
  const hostOverloaded =
    hadLateHeartbeat || eventLoopDelay.max / nsPerMs > overloadHeartbeats * settings.heartbeatMs;
  return {
    ...measureRecovery(raftLines, fault.duration === "untilCampaign" ? healed : injected),
    ...duringFault,
    hostOverloaded,
  };
}

/** Injects the fault and waits for its duration. */
async function injectFault(
  { fault, cluster, settings, leader, follower }: FaultContext,
  since: LogCursor,
): Promise<Pick<DrillRunMeasurements, "soloCampaigns" | "wroteDuringPartition">> {
  const { target, duration } = fault;
  const { heartbeatMs, preVote } = settings;
  const count = (kind: string): number =>
    filterLines(follower, kind, cluster.raftLines.slice(since.lineIndex)).length;
  if (target === "leader") cluster.setPaused(leader, true);
  else await cluster.network.breakLinks(follower, target === "link" ? leader : null);
  const wroteDuringPartition = target !== "leader" && (await cluster.put(leader));
  if (duration === "untilCampaign") {
    const campaignKind = preVote ? "becamePreCandidate" : "becameCandidate";
    await waitForClusterCondition(
      cluster,
      settings,
      `${follower} to campaign`,
      () => count(campaignKind) > 0,
    );
    // etcd logs a new term before persisting it, so killing the member now could lose the term.
    await sleep(persistHeartbeats * heartbeatMs);
  } else await sleep(duration(electionTickOf(settings)) * heartbeatMs);
  return {
    wroteDuringPartition,
    soloCampaigns: target === "leader" ? 0 : count("becameCandidate"),
  };
}

/**
 * Heals the fault and waits for a stable leader. Returns the time at which the fault was healed or,
 * if the member was restarted, the time at which it rejoined.
 */
async function healFault({
  fault,
  cluster,
  settings,
  leader,
  follower,
}: FaultContext): Promise<LogCursor> {
  const { raftLines, serverEvents, network } = cluster;
  const { heartbeatMs, electionMs } = settings;
  if (fault.recovery === "restarts") {
    await cluster.kill(follower);
    await network.reboot(follower);
    // The random delay varies the phase of the follower's ticks relative to the other members.
    await sleep(downtimeTimeouts * electionMs + Math.random() * heartbeatMs);
  }
  const healed: LogCursor = { lineIndex: raftLines.length, ms: Date.now() };
  const findRestartLine = (): ObservedRaftLine | undefined =>
    filterLines(follower, "newRaft", raftLines.slice(healed.lineIndex))[0];
  if (fault.target === "leader") cluster.setPaused(leader, false);
  else await network.heal();
  if (fault.recovery === "restarts") {
    cluster.start(follower);
    await waitForClusterCondition(
      cluster,
      settings,
      `${follower} to restart`,
      () => findRestartLine() !== undefined,
    );
  }
  await waitForStableLeader(cluster, settings);
  const restartLine = findRestartLine();
  if (restartLine === undefined) return healed;
  // In the model, peers connect immediately. Since etcd 3.1.13, a restarted server advances its
  // election timer only after its peers connect, so the measurement starts when the timer is
  // advanced.
  const tickAdvance = serverEvents.findLast(
    ({ kind, member }) => kind === "tickAdvance" && member === follower,
  );
  return {
    lineIndex: raftLines.indexOf(restartLine),
    ms: Math.max(restartLine.atMs, tickAdvance?.atMs ?? 0),
  };
}

const filterLines = (
  name: DrillMemberName,
  kind: string,
  lines: readonly ObservedRaftLine[],
): readonly ObservedRaftLine[] =>
  lines.filter(({ member, line }) => member === name && line.kind === kind);

const electionLines: ReadonlySet<string> = new Set([
  "startingElection",
  "becameCandidate",
  "becamePreCandidate",
  "becameLeader",
  "becameFollower",
  "newRaft",
]);

/**
 * Waits until there is a leader and no election has been logged for two election timeouts.
 *
 * @throws DrillClusterError if a server exits or the wait times out.
 */
export async function waitForStableLeader(
  cluster: DrillCluster,
  settings: EtcdServerSettings,
): Promise<DrillMemberName> {
  const quietMs = quietTimeouts * settings.electionMs;
  await waitForClusterCondition(
    cluster,
    settings,
    "a stable leader",
    () => findLeader(cluster.raftLines, quietMs) !== null,
  );
  return findLeader(cluster.raftLines, 0)!;
}

/**
 * Returns the current leader, or null if there is none or an election was logged within the last
 * `quietMs` milliseconds.
 */
function findLeader(
  raftLines: readonly ObservedRaftLine[],
  quietMs: number,
): DrillMemberName | null {
  const isElection = ({ line }: ObservedRaftLine): boolean => electionLines.has(line.kind);
  if (Date.now() - (raftLines.findLast(isElection)?.atMs ?? Infinity) <= quietMs) return null;
  const isLeader = (name: DrillMemberName): boolean =>
    raftLines.findLast((observed) => observed.member === name && isElection(observed))?.line
      .kind === "becameLeader";
  return drillMemberNames.find(isLeader) ?? null;
}

/** A point in time, and the number of Raft lines received before it. */
interface LogCursor {
  readonly lineIndex: number;
  readonly ms: number;
}

function measureRecovery(
  raftLines: readonly ObservedRaftLine[],
  { lineIndex: from, ms }: LogCursor,
): Omit<DrillRunMeasurements, "soloCampaigns" | "wroteDuringPartition" | "hostOverloaded"> {
  const since = raftLines.slice(from);
  const count = (kind: string): number => since.filter(({ line }) => line.kind === kind).length;
  const elected = since.findLast(({ line }) => line.kind === "becameLeader");
  const leaders = new Set<string>();
  let stepDowns = 0;
  for (const [i, { member, line }] of raftLines.entries()) {
    if (line.kind === "becameFollower" && leaders.has(member) && i >= from) stepDowns += 1;
    if (line.kind === "becameLeader") leaders.add(member);
    else if (electionLines.has(line.kind)) leaders.delete(member);
  }
  return {
    campaigns: count("becameCandidate"),
    preCampaigns: count("becamePreCandidate"),
    elections: count("becameLeader"),
    stepDowns,
    timeToStableMs: elected === undefined ? 0 : elected.atMs - ms,
  };
}

const pollIntervalMs = 10;

/**
 * Polls a condition until it is true.
 *
 * @throws DrillClusterError if a server exits or the wait times out.
 */
export async function waitForClusterCondition(
  cluster: DrillCluster,
  { electionMs }: EtcdServerSettings,
  description: string,
  condition: () => boolean,
): Promise<void> {
  const startMs = performance.now();
  while (!condition()) {
    const failure = cluster.failure();
    if (failure !== null)
      throw new DrillClusterError(`while the drill was waiting for ${description}, ${failure}`);
    const waitedMs = performance.now() - startMs;
    if (waitedMs > maxWaitTimeouts * electionMs) {
      throw new DrillClusterError(
        `timed out after ${Math.round(waitedMs / 1000)} s waiting for ${description}.`,
      );
    }
    await sleep(pollIntervalMs);
  }
}
