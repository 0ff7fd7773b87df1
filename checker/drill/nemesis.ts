/** Makes the fault of a drill happen to real servers, and observes them. */

import { setTimeout as sleep } from "node:timers/promises";

import { monitorEventLoopDelay } from "node:perf_hooks";

import type { DrillRun } from "../../traces/schema/drill.ts";
import type { DrillFault } from "./faults.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";
import type { DrillCluster, ObservedRaftLine, ServerSettings } from "./servers.ts";
import { electionTickOf } from "./servers.ts";

const nsPerMs = 1e6;

/** The drill cannot go on, as the servers do what no etcd should. */
export class DrillFailure extends Error {}

/** No random timeout is longer: whoever still waits for a leader campaigns within this time. */
const quietTimeouts = 2;
/** Nothing that takes longer will happen. */
const patienceTimeouts = 100;
/** Shorter than an election timeout, so that the member does not campaign again. */
const heartbeatsUntilStored = 2;
/** Long enough for messages that the member sent before it was killed. */
const absentTimeouts = 1;
/** If the drill itself had to wait for so long, the servers probably had to wait, too. */
const heartbeatsLate = 2;

/** What happens, and to whom. */
interface Scene {
  readonly fault: DrillFault;
  readonly cluster: DrillCluster;
  readonly setting: ServerSettings;
  readonly leader: DrillMemberName;
  readonly follower: DrillMemberName;
}

/** May be called again with the same cluster: each time it waits for a stable leader first. */
export async function runFault(
  fault: DrillFault,
  cluster: DrillCluster,
  setting: ServerSettings,
): Promise<DrillRun> {
  const { heard, told, network } = cluster;
  await network.heal();
  const leader = await waitForStableLeader(cluster, setting);
  const followers = drillMemberNames.filter((name) => name !== leader);
  const follower = followers[Math.floor(Math.random() * followers.length)] ?? "mn-1";
  const scene = { fault, cluster, setting, leader, follower };
  const toldBefore = told.length;
  const delay = monitorEventLoopDelay();
  delay.enable();
  const broken: Since = { at: heard.length, ms: Date.now() };
  const meanwhile = await injectFault(scene, broken);
  const back = fault.ends === "never" ? broken : await healFault(scene);
  delay.disable();
  // A leader that was paused says that it was late, too.
  const wasLate =
    fault.breaks !== "leader" &&
    told.slice(toldBefore).some(({ kind }) => kind === "heartbeatLate");
  const wasBusy = wasLate || delay.max / nsPerMs > heartbeatsLate * setting.heartbeatMs;
  return {
    ...measuredFrom(heard, fault.lasts === "untilCampaign" ? back : broken),
    ...meanwhile,
    wasBusy,
  };
}

/** Breaks what the fault breaks, and waits for as long as it lasts. */
async function injectFault(
  { fault, cluster, setting, leader, follower }: Scene,
  since: Since,
): Promise<Pick<DrillRun, "soloCampaigns" | "wroteMeanwhile">> {
  const { breaks, lasts } = fault;
  const { heartbeatMs, preVote } = setting;
  const count = (kind: string): number =>
    saidBy(follower, kind, cluster.heard.slice(since.at)).length;
  if (breaks === "leader") cluster.setPaused(leader, true);
  else await cluster.network.breakLinks(follower, breaks === "link" ? leader : null);
  const wroteMeanwhile = breaks !== "leader" && (await cluster.put(leader));
  if (lasts === "untilCampaign") {
    const awaited = preVote ? "becamePreCandidate" : "becameCandidate";
    await waitUntil(cluster, setting, `${follower} to campaign alone`, () => count(awaited) > 0);
    // A line is printed before its term is on disk, so the disk gets some time.
    await sleep(heartbeatsUntilStored * heartbeatMs);
  } else await sleep(lasts(electionTickOf(setting)) * heartbeatMs);
  return { wroteMeanwhile, soloCampaigns: breaks === "leader" ? 0 : count("becameCandidate") };
}

/** Ends the fault, and waits for a stable leader. Returns when the member that was away was back. */
async function healFault({ fault, cluster, setting, leader, follower }: Scene): Promise<Since> {
  const { heard, told, network } = cluster;
  const { heartbeatMs, electionMs } = setting;
  if (fault.ends === "restarts") {
    await cluster.kill(follower);
    await network.reboot(follower);
    // It may come back at any moment between two ticks of the others.
    await sleep(absentTimeouts * electionMs + Math.random() * heartbeatMs);
  }
  const healed: Since = { at: heard.length, ms: Date.now() };
  const begun = (): ObservedRaftLine | undefined =>
    saidBy(follower, "newRaft", heard.slice(healed.at))[0];
  if (fault.breaks === "leader") cluster.setPaused(leader, false);
  else await network.heal();
  if (fault.ends === "restarts") {
    cluster.start(follower);
    await waitUntil(cluster, setting, `${follower} to start again`, () => begun() !== undefined);
  }
  await waitForStableLeader(cluster, setting);
  const first = begun();
  if (first === undefined) return healed;
  // In the model, peers connect at once. Only then does a server from 3.1.13 on advance its timer.
  const ready = told.findLast(({ kind, member }) => kind === "tickAdvance" && member === follower);
  return { at: heard.indexOf(first), ms: Math.max(first.atMs, ready?.atMs ?? 0) };
}

const saidBy = (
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
    () => leaderIn(cluster.heard, quietMs) !== null,
  );
  return leaderIn(cluster.heard, 0) ?? "mn-0";
}

/** The last leader, if it has logged no other role and no election was logged for so long. */
function leaderIn(heard: readonly ObservedRaftLine[], quietMs: number): DrillMemberName | null {
  const isElection = ({ line }: ObservedRaftLine): boolean => electionLines.has(line.kind);
  if (Date.now() - (heard.findLast(isElection)?.atMs ?? Infinity) <= quietMs) return null;
  const isLeader = (name: DrillMemberName): boolean =>
    heard.findLast((said) => said.member === name && isElection(said))?.line.kind ===
    "becameLeader";
  return drillMemberNames.find(isLeader) ?? null;
}

/** A moment, and how many lines had arrived by then. */
interface Since {
  readonly at: number;
  readonly ms: number;
}

function measuredFrom(
  heard: readonly ObservedRaftLine[],
  { at: from, ms }: Since,
): Omit<DrillRun, "soloCampaigns" | "wroteMeanwhile" | "wasBusy"> {
  const since = heard.slice(from);
  const count = (kind: string): number => since.filter(({ line }) => line.kind === kind).length;
  const elected = since.findLast(({ line }) => line.kind === "becameLeader");
  const leads = new Set<string>();
  let depositions = 0;
  for (const [at, { member, line }] of heard.entries()) {
    if (line.kind === "becameFollower" && leads.has(member) && at >= from) depositions += 1;
    if (line.kind === "becameLeader") leads.add(member);
    else if (electionLines.has(line.kind)) leads.delete(member);
  }
  return {
    campaigns: count("becameCandidate"),
    preCampaigns: count("becamePreCandidate"),
    elections: count("becameLeader"),
    stepDowns: depositions,
    timeToStableMs: elected === undefined ? 0 : elected.atMs - ms,
  };
}

const lookEveryMs = 10;

export async function waitUntil(
  cluster: DrillCluster,
  { electionMs }: ServerSettings,
  what: string,
  isSo: () => boolean,
): Promise<void> {
  const beganMs = performance.now();
  while (!isSo()) {
    const failure = cluster.failure();
    if (failure !== null) throw new DrillFailure(`while the drill waited for ${what}, ${failure}`);
    const waitedMs = performance.now() - beganMs;
    if (waitedMs > patienceTimeouts * electionMs) {
      throw new DrillFailure(`waited ${Math.round(waitedMs / 1000)} s in vain for ${what}.`);
    }
    await sleep(lookEveryMs);
  }
}
