/**
 * Injects the faults of a schedule into real servers. It records the servers' logs and the ground
 * truth, which describes what happened and is measured independently of the logs.
 */

import { setTimeout as sleep } from "node:timers/promises";

import { startWriteAvailabilityProbe, type WriteAvailabilityProbe } from "./client.ts";
import {
  UnreliableRecordingError,
  createRealServerCluster,
  pollUntilReady,
  type RealServerCluster,
} from "./cluster.ts";
import { createEtcdDriver, type RealServerOperations } from "./operations.ts";
import type { InjectedFault, IncidentRecording } from "./recording.ts";
import {
  createSeededPicker,
  type ScheduledFault,
  type FaultInjectionSchedule,
} from "./schedule.ts";

/** A cluster has settled when one leader has served for this many election timeouts. */
const stableTimeouts = 6;

/** The time between two writes of the load that accompanies slow disks. */
const loadIntervalMs = 40;

/**
 * Runs a schedule on a new cluster and returns the recording.
 *
 * @throws UnreliableRecordingError if the run must be discarded, for example because the machine
 *   stalled. The contents of the logs never affect this decision.
 */
export async function recordIncident(schedule: FaultInjectionSchedule): Promise<IncidentRecording> {
  const cluster = await createRealServerCluster(schedule);
  const driver = createEtcdDriver(cluster);
  const client = startWriteAvailabilityProbe(cluster, driver);
  try {
    return await new IncidentRun(cluster, driver, client).record();
  } catch (error) {
    // If a server crashed, report the crash instead, because the crash probably caused this error.
    cluster.assertNoCrash();
    throw error;
  } finally {
    client.stop();
    cluster.close();
  }
}

class IncidentRun {
  private readonly partitioned = new Set<string>();
  private readonly ids = new Map<string, string>();
  private voterCount = 0;
  private readonly pick;

  constructor(
    private readonly cluster: RealServerCluster,
    private readonly driver: RealServerOperations,
    private readonly client: WriteAvailabilityProbe,
  ) {
    this.pick = createSeededPicker(~cluster.schedule.seed);
  }

  async record(): Promise<IncidentRecording> {
    const { cluster, client } = this;
    const { schedule } = cluster;
    this.start(cluster.founders);
    let leader = await this.settle();
    if (client.service.length > 1)
      throw new UnreliableRecordingError("the service was interrupted before the first fault");
    // Ignore stalls during the bootstrap, because they do not affect any measurement.
    client.takeMaxStallMs();
    const startMs = Date.now();
    const faults: InjectedFault[] = [];
    for (const fault of schedule.faults) {
      if (leader === null || this.listConnected().length < 2) break;
      // Operators do not reconfigure a degraded cluster, and etcd rejects such changes.
      const isMemberChange = fault.kind === "addMember" || fault.kind === "removeMember";
      if (isMemberChange && this.listConnected().length < this.voterCount) continue;
      const members = this.resolveTarget(fault, leader);
      const injected = { fault, members, leaderBefore: leader, startMs: Date.now() };
      cluster.note(`fault: ${fault.kind} ${members.join(" ")}`);
      await this.inject(fault, members, leader);
      const gapMs = fault === schedule.faults.at(-1) ? undefined : schedule.faultGapMs;
      leader = await (gapMs === undefined
        ? this.settle()
        : this.waitForNewLeader(injected.startMs, gapMs));
      faults.push({ ...injected, endMs: Date.now() });
    }
    const stallMs = client.takeMaxStallMs();
    if (stallMs > schedule.electionMs / 2)
      throw new UnreliableRecordingError(`the machine stalled for ${stallMs} ms`);
    cluster.assertNoCrash();
    cluster.note(`end: ${leader ?? "nobody"} leads`);
    const aliases = Object.fromEntries(
      [...this.ids].map(([name, id]) => [name, [cluster.network.addressOf(name), id]]),
    );
    const truth = {
      schedule,
      startMs,
      endMs: Date.now(),
      aliases,
      faults,
      leader,
      service: client.service,
      journal: cluster.journal,
    };
    return { truth: structuredClone(truth), logs: cluster.collectLogs() };
  }

  private listConnected(): string[] {
    return this.cluster.listRunning().filter((member) => !this.partitioned.has(member));
  }

  private resolveTarget(fault: ScheduledFault, leader: string): string[] {
    if (fault.kind === "addMember") return this.cluster.spares.splice(0, 1);
    const members = this.listConnected();
    if (fault.kind === "slowDisks")
      return [leader, ...members.filter((member) => member !== leader)].slice(
        0,
        fault.syncMs.length,
      );
    const pickExcept = (...taken: string[]) =>
      this.pick(members.filter((member) => !taken.includes(member)));
    switch (fault.target) {
      case "leader":
        return [leader];
      case "follower":
        return [pickExcept(leader)];
      case "leaderAndFollower":
        return [leader, pickExcept(leader)];
      case "twoFollowers": {
        const first = pickExcept(leader);
        return [first, pickExcept(leader, first)];
      }
      case "all":
        return members;
      case "majority": {
        const survivors = Math.max(1, Math.floor((this.voterCount - 1) / 2));
        for (let i = 0; i < survivors; i++) members.splice(members.indexOf(this.pick(members)), 1);
        return members;
      }
    }
  }

  private start(members: readonly string[]): void {
    for (const member of members) this.driver.start(member);
  }

  private async terminate(members: readonly string[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(members.map((member) => this.cluster.terminate(member, signal)));
  }

  private async setPartitioned(
    members: readonly string[],
    mode: "drop" | "interfaceDown" | "split",
    isPartitioned: boolean,
  ): Promise<void> {
    const { setAttached, setInterfaceUp, setSplit } = this.cluster.network;
    if (mode === "split") await setSplit(members, isPartitioned);
    else await (mode === "drop" ? setAttached : setInterfaceUp)(members[0]!, !isPartitioned);
    this.cluster.note(`${isPartitioned ? "isolate" : "heal"} ${members.join(" ")} (${mode})`);
    for (const member of members) this.partitioned[isPartitioned ? "add" : "delete"](member);
  }

  /** Injects a fault and, unless it is permanent, heals it. */
  private async inject(
    fault: ScheduledFault,
    members: readonly string[],
    leader: string,
  ): Promise<void> {
    const { cluster, driver } = this;
    const member = members[0]!;
    const toVoter = (name: string) => ({ name, id: this.ids.get(name)! });
    switch (fault.kind) {
      case "kill":
        return this.terminate(members, "SIGKILL");
      case "stop":
        return this.terminate(members, "SIGTERM");
      case "restart":
        await this.terminate(members, fault.signal);
        await sleep(fault.holdMs);
        return this.start(members);
      case "rollingRestart":
        for (const next of members) {
          await cluster.terminate(next, "SIGTERM");
          await sleep(fault.holdMs);
          driver.start(next);
          await this.waitUntilHealthy();
          await sleep(3000);
        }
        return;
      case "pause":
        cluster.signal(member, "SIGSTOP");
        await sleep(fault.holdMs);
        return cluster.signal(member, "SIGCONT");
      case "slowDisks":
        return this.slowDownDisks(members, fault.syncMs, fault.holdMs);
      case "partition":
        await this.setPartitioned(members, fault.mode, true);
        await sleep(fault.holdMs ?? 10_000);
        if (fault.holdMs !== null) await this.setPartitioned(members, fault.mode, false);
        return;
      case "transfer":
        await driver.transfer(
          leader,
          toVoter(this.pick(this.listConnected().filter((name) => name !== leader))),
        );
        await pollUntilReady(
          "the leader changes",
          () => this.client.service.at(-1)?.member !== leader,
          30_000,
        );
        return;
      case "addMember":
        await driver.announce(leader, member);
        return driver.start(member);
      case "removeMember":
        this.voterCount--;
        return driver.remove(leader, toVoter(member));
    }
  }

  /** Slows down the followers and then the leader, while clients write to all members. */
  private async slowDownDisks(
    members: readonly string[],
    syncMs: readonly number[],
    holdMs: number,
  ): Promise<void> {
    const load = setInterval(() => {
      this.driver.write(this.pick(this.listConnected())).catch(() => undefined);
    }, loadIntervalMs);
    const slowDown = (i: number) => this.cluster.slowDownDisk(members[i]!, syncMs[i]!);
    const restorers = [...members.keys()].slice(1).map(slowDown);
    await sleep(this.cluster.schedule.electionMs);
    restorers.push(slowDown(0));
    await sleep(holdMs);
    clearInterval(load);
    for (const restore of restorers) restore();
  }

  /** Waits until every connected member is a voter and can write. */
  private async waitUntilHealthy(): Promise<void> {
    await pollUntilReady("every connected member is a voter and can write", async () => {
      const period = this.client.getCurrentPeriod();
      if (period === null) return false;
      const voters = await this.driver.listVoters(period.member);
      this.voterCount = voters.length;
      for (const member of this.listConnected()) {
        const voter = voters.find(({ name }) => name === member);
        if (voter === undefined) throw new Error(`${member} is not a voter`);
        this.ids.set(member, voter.id);
      }
      return await Promise.all(this.listConnected().map(this.driver.write));
    });
  }

  /** Waits until a leader whose service began after `sinceMs` has served for `servedMs`. */
  private waitForNewLeader(sinceMs: number, servedMs: number): Promise<string> {
    const findLeader = () => {
      const period = this.client.getCurrentPeriod();
      if (period === null || period.startMs < sinceMs) return null;
      return period.endMs - period.startMs >= servedMs && period.member;
    };
    return pollUntilReady("a new leader serves", findLeader, 25_000);
  }

  /** Waits for a stable leader and returns its name, or null if the quorum is lost. */
  private async settle(): Promise<string | null> {
    const stableMs = stableTimeouts * this.cluster.schedule.electionMs;
    if (this.listConnected().length <= this.voterCount / 2) {
      await sleep(stableMs + this.pick([4000, 10_000, 25_000]));
      return null;
    }
    await this.waitUntilHealthy();
    await sleep(stableMs + this.pick([0, 2000, 5000]));
    return await pollUntilReady("the leader is stable", () => {
      const period = this.client.getCurrentPeriod();
      return period !== null && period.endMs - period.startMs >= stableMs && period.member;
    });
  }
}
