/**
 * Injects the faults of a timeline into a simulated run.
 *
 * A fault may name a role, as in `{ "crash": "leader", "for": "2s" }`. We look the role up when the fault
 * begins. So the member that restarts 2 s later is the one that crashed, although another leads by then.
 */

import { maxBy } from "es-toolkit";

import { areLinked } from "#checker/core/properties/leaders.ts";
import type { Simulator } from "#checker/model-check/methods/simulation/simulator.ts";
import type {
  FaultTarget,
  LinkSelector,
  TimedFault,
  Timeline,
} from "#checker/model-check/options/timeline/timeline.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import { isRunning } from "./availability.ts";
import type { FaultyRun } from "./faulty-run.ts";
import { readTimeoutMs, type Link } from "./network.ts";

/** Calls `action` after a number of milliseconds of simulated time. */
type Scheduler = (delayMs: number, action: () => void) => void;

/** While a peer is unreachable, etcd sends it a connection request about once per second. */
const redialIntervalMs = 1000;

export class TimelineInjector {
  /** The leader with the highest term. While there is none, it is the member that led last. */
  #leader: NodeId;

  constructor(
    private readonly run: FaultyRun,
    private readonly simulator: Simulator,
    private readonly zones: Timeline["zones"],
    private readonly schedule: Scheduler,
  ) {
    this.#leader = maxBy(run.members, ({ node }) => node.lead)!.node.lead;
    this.trackLeader();
  }

  /** Must be called whenever a member changes its role. */
  trackLeader(): void {
    const leaders = this.run.members.filter(({ up, node }) => up && node.role === "leader");
    this.#leader = maxBy(leaders, ({ node }) => node.term)?.node.id ?? this.#leader;
  }

  /** Submits a client's write to the leader. */
  write(): void {
    if (this.#leader !== noNode) this.run.take({ kind: "propose", member: this.#leader });
  }

  /** Begins a fault, and schedules its end. Returns false if it has nothing to act on. */
  inject(fault: TimedFault): boolean {
    if ("links" in fault) {
      const links = this.#selectLinks(fault.links);
      for (const link of links) {
        if (fault.kind === "slow") this.#slowDown(link, fault.roundTripMs, fault.forMs);
        else this.#partition(link, fault.forMs);
      }
      return links.length > 0;
    }

    const members = this.#selectMembers(fault.target);
    if (fault.kind === "transfer") return this.#transfer(members);
    // A stalled disk blocks a member at its next write. A leader has by then sent the entry to its followers.
    if (fault.kind === "stallDisk" && members.includes(this.#leader)) this.write();
    for (const member of members) {
      const end = fault.kind === "crash" ? this.run.crash(member) : this.run.pause(member);
      if (fault.forMs !== undefined) this.schedule(fault.forMs, end);
    }
    return members.length > 0;
  }

  #transfer(candidates: readonly NodeId[]): boolean {
    const to = this.#pick(candidates.filter((id) => id !== this.#leader));
    if (to === undefined || this.#leader === noNode) return false;
    return this.run.take({ kind: "transfer", member: this.#leader, to }) !== null;
  }

  #slowDown({ slowRoundTripsMs }: Link, roundTripMs: number, forMs: number | undefined): void {
    slowRoundTripsMs.push(roundTripMs);
    if (forMs !== undefined)
      this.schedule(forMs, () => slowRoundTripsMs.splice(slowRoundTripsMs.indexOf(roundTripMs), 1));
  }

  /** network.ts explains why short and long partitions differ. */
  #partition(link: Link, forMs: number | undefined): void {
    const { run, simulator } = this;
    if (forMs !== undefined && forMs < readTimeoutMs) {
      link.silence(run.now + forMs / simulator.tickMs);
      return;
    }
    const heal = run.cut(link);
    if (forMs !== undefined)
      this.schedule(forMs + simulator.drawFraction() * redialIntervalMs, heal);
  }

  /** @param excluded - The members that "follower" must not choose. */
  #selectMembers(target: FaultTarget, excluded: readonly NodeId[] = []): readonly NodeId[] {
    if (typeof target !== "string") return target;
    if (this.#leader === noNode) return [];
    switch (target) {
      case "leader":
        return [this.#leader];
      case "leader-zone":
        return this.zones.find((zone) => zone.includes(this.#leader))!;
      case "follower": {
        const follower = this.#pick(this.#listFollowers().filter((id) => !excluded.includes(id)));
        return follower === undefined ? [] : [follower];
      }
    }
  }

  /** Lists the followers that no fault affects, so that two faults of "follower" hit different members. */
  #listFollowers(): NodeId[] {
    const { members, network, now } = this.run;
    const leader = members[this.#leader - 1]!;
    return members
      .filter((member) => member !== leader && isRunning(member))
      .filter((member) => areLinked({ ...leader, up: true }, member))
      .map(({ node }) => node.id)
      .filter((id) => now >= network.getLink(this.#leader, id).silentUntil);
  }

  #selectLinks(selector: LinkSelector): Link[] {
    const senders = this.#selectMembers(selector.from);
    const receivers =
      selector.to === undefined
        ? this.run.rules.members.filter((id) => !senders.includes(id))
        : this.#selectMembers(selector.to, senders);
    const connects = (from: NodeId, to: NodeId) => senders.includes(from) && receivers.includes(to);
    return this.run.network.links.filter(
      ({ from, to }) => connects(from, to) || (!selector.oneWay && connects(to, from)),
    );
  }

  #pick(members: readonly NodeId[]): NodeId | undefined {
    return members[Math.floor(this.simulator.drawFraction() * members.length)];
  }
}
