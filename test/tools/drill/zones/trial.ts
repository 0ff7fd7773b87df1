/**
 * Injects one fault into real servers, and measures what the simulation of a timeline predicts: whether
 * the leader changes, and for how long no write can commit.
 *
 * The outage begins with the fault, and ends when a client's write is acknowledged again. Even a healthy
 * cluster needs a round trip for that, so we subtract the time that a second write takes right afterwards.
 */

import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";

import type { TimedFault, Timeline } from "#checker/model-check/options/timeline/timeline.ts";
import type { ZoneCluster } from "./zone-cluster.ts";

export interface TrialResult {
  readonly hasElection: boolean;
  readonly outageMs: number;
  /** The longest time for which this process did not get to run during the outage. */
  readonly schedulingDelayMs: number;
}

const writeTimeoutMs = 30_000;

/** The timeline must have a single fault with an end, whose target is the leader or its zone. */
export async function runTrial(cluster: ZoneCluster, timeline: Timeline): Promise<TrialResult> {
  const { servers } = cluster;
  const { electionMs } = servers.settings;
  const fault = timeline.faults[0]!;
  const leader = await servers.waitForStableLeader();
  const firstLine = servers.lines.length;
  const listWinners = () =>
    servers.lines
      .slice(firstLine)
      .flatMap(({ raft, member }) => (raft?.kind === "becameLeader" ? member : []));

  const client = new Client(cluster, () => [leader, ...listWinners()]);
  const writing = client.writeUntilRecovery(timeline.writesPerSecond);
  // The fault must not be in step with the heartbeats, or with the leader's quorum checks.
  await sleep((0.3 + Math.random()) * electionMs);

  const delays = monitorEventLoopDelay();
  delays.enable();
  const endFault = await beginFault(cluster, fault, leader, timeline);
  const ending = sleep(fault.forMs).then(endFault);
  const outageMs = await client.measureOutage(fault);
  delays.disable();
  await Promise.all([writing, ending]);

  // A fault can still cause an election just after it has ended.
  await sleep(1.5 * electionMs);
  await servers.waitForStableLeader();
  return { hasElection: listWinners().length > 0, outageMs, schedulingDelayMs: delays.max / 1e6 };
}

/** Returns the function that ends the fault. */
async function beginFault(
  cluster: ZoneCluster,
  { kind }: TimedFault,
  leader: string,
  { zones }: Timeline,
): Promise<() => void> {
  const { servers } = cluster;
  switch (kind) {
    case "pause":
      servers.setPaused(leader, true);
      return () => servers.setPaused(leader, false);
    case "stallDisk":
      return await cluster.stallDisk(leader);
    case "crash":
      void servers.kill(leader);
      return () => servers.start(leader);
    case "partition": {
      const zonesByName = zones.map((zone) => zone.map((id) => servers.members[id - 1]!));
      cluster.setPartitioned(zonesByName.find((zone) => zone.includes(leader))!);
      return () => cluster.setPartitioned([]);
    }
    case "slow":
    case "transfer":
      throw new Error(`the drill cannot inject "${kind}"`);
  }
}

/** Sends writes to the member that the logs last showed as the leader. */
class Client {
  #measurement: Measurement = {};
  #hasRecovered = false;

  constructor(
    private readonly cluster: ZoneCluster,
    /** Lists the leader of each term since the trial began. The same member may win again. */
    private readonly listLeaders: () => readonly string[],
  ) {}

  /** Writes at random times, without waiting for the responses. */
  async writeUntilRecovery(writesPerSecond: number): Promise<void> {
    while (writesPerSecond > 0 && !this.#hasRecovered) {
      void this.#write(this.listLeaders().at(-1)!);
      await sleep((-1000 * Math.log(1 - Math.random())) / writesPerSecond);
    }
  }

  /** Must be called as the fault begins. */
  async measureOutage({ kind }: TimedFault): Promise<number> {
    const firstMs = await this.#measureWrite();
    this.#hasRecovered = true;
    // A leader that resumes may commit one write, and then lose an election that has already begun.
    const secondMs = await this.#measureWrite();
    const commitMs = Math.min(secondMs, maxCommitMs);
    // The write that meets a stalled disk makes its round trip during the stall.
    return firstMs - (kind === "stallDisk" ? 0 : commitMs) + (secondMs - commitMs);
  }

  /** Sends one write to the leader, and one to each new leader. Returns the time until one is acknowledged. */
  async #measureWrite(): Promise<number> {
    const startMs = performance.now();
    const measurement: Measurement = (this.#measurement = {});
    let probedTerms = 0;
    const endMs = await this.cluster.servers.waitFor("an acknowledged write", () => {
      if (measurement.endMs !== undefined) return measurement.endMs;
      const leaders = this.listLeaders();
      if (leaders.length > probedTerms) void this.#write(leaders.at(-1)!);
      probedTerms = leaders.length;
      return undefined;
    });
    return endMs - startMs;
  }

  async #write(member: string): Promise<void> {
    // A write that was sent before a measurement began must not end it.
    const measurement = this.#measurement;
    if (await this.cluster.servers.write(member, "probe", writeTimeoutMs))
      measurement.endMs ??= performance.now();
  }
}

interface Measurement {
  /** When the first write was acknowledged. */
  endMs?: number;
}

/** A healthy cluster of the drill commits within this time. A slower second write has met another outage. */
const maxCommitMs = 80;
