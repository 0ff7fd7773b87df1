/** Injects a fault into real servers, heals it, and measures the recovery. */

import { setTimeout as sleep } from "node:timers/promises";

import { monitorEventLoopDelay } from "node:perf_hooks";

import type { DrillRunMeasurements } from "../../traces/schema/drill.ts";
import type { DrillFault } from "./faults.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";
import type { DrillCluster, ObservedRaftLine, ServerSettings } from "./servers.ts";
import { electionTickOf } from "./servers.ts";

const nsPerMs = 1e6;

/** Thrown when a server exits unexpectedly or the cluster stops making progress. */
export class DrillFailure extends Error {}

/** A member without a leader campaigns within this many election timeouts. */
const quietTimeouts = 2;
/** The drill gives up waiting after this many election timeouts. */
const maxWaitTimeouts = 100;
/** Time for a new term to reach the disk. It is too short for a second campaign. */
const heartbeatsUntilStored = 2;
/** Time, in election timeouts, for the messages of a killed member to drain. */
const absentTimeouts = 1;
/** An event loop delay of this many heartbeats indicates that the machine is overloaded. */
const heartbeatsLate = 2;

/** A fault and the members that it affects. */
interface FaultContext {
  readonly fault: DrillFault;
  readonly cluster: DrillCluster;
  readonly setting: ServerSettings;
  readonly leader: DrillMemberName;
  readonly follower: DrillMemberName;
}

/**
 * Waits for a stable leader, injects the fault and measures the result. A cluster can be reused.
 *
 * @throws DrillFailure if the cluster does not recover.
 */
export async function runFault(
  fault: DrillFault,
  cluster: DrillCluster,
  setting: ServerSettings,
): Promise<DrillRunMeasurements> {
  const { raftLines, serverEvents, network } = cluster;
  await network.heal();
  const leader = await waitForStableLeader(cluster, setting);
  const followers = drillMemberNames.filter((name) => name !== leader);
  const follower = followers[Math.floor(Math.random() * followers.length)] ?? "mn-1";
  const context = { fault, cluster, setting, leader, follower };
  const eventsBefore = serverEvents.length;
  const delay = monitorEventLoopDelay();
  delay.enable();
  const broken: LogCursor = { at: raftLines.length, ms: Date.now() };
  const meanwhile = await injectFault(context, broken);
  const back = fault.ends === "never" ? broken : await healFault(context);
  delay.disable();
  // A paused leader logs late heartbeats even on an idle machine.
  const wasLate =
    fault.breaks !== "leader" &&
    serverEvents.slice(eventsBefore).some(({ kind }) => kind === "heartbeatLate");
  const hostOverloaded = wasLate || delay.max / nsPerMs > heartbeatsLate * setting.heartbeatMs;
  return {
    ...measureRecovery(raftLines, fault.lasts === "untilCampaign" ? back : broken),
    ...meanwhile,
    hostOverloaded,
  };
}

/** Injects the fault and waits for its duration. */
async function injectFault(
  { fault, cluster, setting, leader, follower }: FaultContext,
  since: LogCursor,
): Promise<Pick<DrillRunMeasurements, "soloCampaigns" | "wroteDuringPartition">> {
  const { breaks, lasts } = fault;
  const { heartbeatMs, preVote } = setting;
  const count = (kind: string): number =>
    filterLines(follower, kind, cluster.raftLines.slice(since.at)).length;
  if (breaks === "leader") cluster.setPaused(leader, true);
  else await cluster.network.breakLinks(follower, breaks === "link" ? leader : null);
  const wroteDuringPartition = breaks !== "leader" && (await cluster.put(leader));
  if (lasts === "untilCampaign") {
    const awaited = preVote ? "becamePreCandidate" : "becameCandidate";
    await waitUntil(cluster, setting, `${follower} to campaign alone`, () => count(awaited) > 0);
    // etcd logs a new term before it persists it.
    await sleep(heartbeatsUntilStored * heartbeatMs);
  } else await sleep(lasts(electionTickOf(setting)) * heartbeatMs);
  return {
    wroteDuringPartition,
    soloCampaigns: breaks === "leader" ? 0 : count("becameCandidate"),
  };
}

/** Heals the fault and waits for a stable leader. Returns the time at which the member rejoined. */
async function healFault({
  fault,
  cluster,
  setting,
  leader,
  follower,
}: FaultContext): Promise<LogCursor> {
  const { raftLines, serverEvents, network } = cluster;
  const { heartbeatMs, electionMs } = setting;
  if (fault.ends === "restarts") {
    await cluster.kill(follower);
    await network.reboot(follower);
    // Randomize the phase of its clock relative to the other members.
    await sleep(absentTimeouts * electionMs + Math.random() * heartbeatMs);
  }
  const healed: LogCursor = { at: raftLines.length, ms: Date.now() };
  const begun = (): ObservedRaftLine | undefined =>
    filterLines(follower, "newRaft", raftLines.slice(healed.at))[0];
  if (fault.breaks === "leader") cluster.setPaused(leader, false);
  else await network.heal();
  if (fault.ends === "restarts") {
    cluster.start(follower);
    await waitUntil(cluster, setting, `${follower} to start again`, () => begun() !== undefined);
  }
  await waitForStableLeader(cluster, setting);
  const first = begun();
  if (first === undefined) return healed;
  // In the model, peers connect immediately. From 3.1.13 on, a server advances its timer only after
  // they connect, so the measurement starts there.
  const ready = serverEvents.findLast(
    ({ kind, member }) => kind === "tickAdvance" && member === follower,
  );
  return { at: raftLines.indexOf(first), ms: Math.max(first.atMs, ready?.atMs ?? 0) };
}

const filterLines = (
  name: DrillMemberName,
  kind: string,
  among: readonly ObservedRaftLine[],
): readonly ObservedRaftLine[] =>
  among.filter(({ member, line }) => member === name && line.kind === kind);

const electionLines: ReadonlySet<string> = new Set([
  "startingElection",
  "becameCandidate",
  "becamePreCandidate",
  "becameLeader",
  "becameFollower",
  "newRaft",
]);

export async function waitForStableLeader(
  cluster: DrillCluster,
  setting: ServerSettings,
): Promise<DrillMemberName> {
  const quietMs = quietTimeouts * setting.electionMs;
  await waitUntil(
    cluster,
    setting,
    "a stable leader",
    () => findLeader(cluster.raftLines, quietMs) !== null,
  );
  return findLeader(cluster.raftLines, 0) ?? "mn-0";
}

/** Returns the current leader, or null if there is none or an election was logged in `quietMs`. */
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
  readonly at: number;
  readonly ms: number;
}

function measureRecovery(
  raftLines: readonly ObservedRaftLine[],
  { at: from, ms }: LogCursor,
): Omit<DrillRunMeasurements, "soloCampaigns" | "wroteDuringPartition" | "hostOverloaded"> {
  const since = raftLines.slice(from);
  const count = (kind: string): number => since.filter(({ line }) => line.kind === kind).length;
  const elected = since.findLast(({ line }) => line.kind === "becameLeader");
  const leads = new Set<string>();
  let stepDowns = 0;
  for (const [i, { member, line }] of raftLines.entries()) {
    if (line.kind === "becameFollower" && leads.has(member) && i >= from) stepDowns += 1;
    if (line.kind === "becameLeader") leads.add(member);
    else if (electionLines.has(line.kind)) leads.delete(member);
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
 * @throws DrillFailure if a server exits or the wait times out.
 */
export async function waitUntil(
  cluster: DrillCluster,
  { electionMs }: ServerSettings,
  what: string,
  condition: () => boolean,
): Promise<void> {
  const beganMs = performance.now();
  while (!condition()) {
    const failure = cluster.failure();
    if (failure !== null) throw new DrillFailure(`while the drill waited for ${what}, ${failure}`);
    const waitedMs = performance.now() - beganMs;
    if (waitedMs > maxWaitTimeouts * electionMs) {
      throw new DrillFailure(
        `timed out after ${Math.round(waitedMs / 1000)} s waiting for ${what}.`,
      );
    }
    await sleep(pollIntervalMs);
  }
}
