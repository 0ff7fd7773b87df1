/**
 * Runs a timeline once, and adds up the time during which no leader can commit. For example:
 *
 *     0.00 s   a1 leads, and the cluster warms up
 *     0.64 s   the timeline begins, and a1 crashes          the outage begins
 *     1.81 s   b2 times out
 *     1.88 s   b2 is elected
 *     1.91 s   b2 commits its first entry                   the outage ends after 1.27 s
 *     2.00 s   all running members follow b2                the run ends
 *
 * The warm-up has a random length, because the effect of a fault depends on how recent the last heartbeat
 * was, and on when the leader next checks its quorum. Times are in ticks, unless a name ends in "Ms".
 */

import { noop } from "es-toolkit";

import { areLinked, followsLeader } from "#checker/core/properties/leaders.ts";
import {
  stableTimeouts,
  type Simulator,
} from "#checker/model-check/methods/simulation/simulator.ts";
import type { LinkedState, SimulatedStep } from "#checker/model-check/methods/simulation/steps.ts";
import type { TimedFault, Timeline } from "#checker/model-check/options/timeline/timeline.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import type { Member } from "#model/cluster/member.ts";
import { findCommittingLeader, isLeaderSecure, measureCommitLatencyMs } from "./availability.ts";
import { TimelineInjector } from "./fault-injection.ts";
import { FaultyRun } from "./faulty-run.ts";
import { TimelineNetwork } from "./network.ts";

/** A run is given up if its leader is not stable this many election timeouts after the last event. */
export const timelineHorizonTimeouts = 50;

/** A partitioned member starts an election within two timeouts, which must happen before we skip ahead. */
const timeoutsBeforeSkip = 2;

/** The beginning or the end of a fault, or a client's write. */
interface TimelineEvent {
  at: number;
  readonly action: () => void;
}

export class TimelineRun {
  readonly cluster: FaultyRun;
  /** The time without commits so far. It is Infinity once the run has been given up. */
  outageMs = 0;
  /** The time at which the warm-up ends. */
  readonly startMs: number;
  /** The faults that had nothing to act on, such as a transfer to the member that already leads. */
  readonly ineffectiveFaults: TimedFault[] = [];
  /** Is called after each step of a member. */
  onStep: (action: MemberAction, step: SimulatedStep) => void = noop;

  readonly #injector: TimelineInjector;
  /** The pending events, in order of time. */
  readonly #events: TimelineEvent[] = [];
  #lastEventAt = 0;
  /** The leader that can commit, or undefined during an outage. */
  #leader: Member | undefined;
  /** When the last outage began or ended. */
  #changedAt = 0;
  #skippedTicks = 0;
  /** The wait for the first commit after a link between the leader and its quorum has become slow. */
  #slowCommit = { since: 0, until: 0 };

  constructor(
    private readonly simulator: Simulator,
    states: readonly LinkedState[],
    timeline: Timeline,
  ) {
    const network = new TimelineNetwork(
      timeline.roundTripsMs,
      simulator.tickMs,
      simulator.drawFraction,
    );
    this.cluster = new FaultyRun(simulator, states, network, (action, before, step) => {
      this.onStep(action, step);
      if (mayChangeAvailability(action, before, step.member)) this.#updateAvailability();
    });
    this.#injector = new TimelineInjector(this.cluster, simulator, timeline.zones, (ms, action) =>
      this.#schedule(ms, action),
    );
    this.#updateAvailability();

    this.startMs = this.#drawWarmUpMs();
    for (const fault of timeline.faults) {
      this.#schedule(this.startMs + fault.atMs, () => {
        if (fault.kind === "slow") this.#injectSlowLink(fault);
        else this.#inject(fault);
      });
      this.#scheduleWrites(fault, timeline.writesPerSecond);
    }
  }

  /** The time since the start of the run, including the quiet periods that were skipped. */
  get nowMs(): number {
    return (this.cluster.now + this.#skippedTicks) * this.simulator.tickMs;
  }

  /** The time of the last event, or of the last beginning or end of an outage. */
  get lastChangeMs(): number {
    const lastChange = Math.max(this.#lastEventAt, this.#changedAt);
    return this.nowMs - (this.cluster.now - lastChange) * this.simulator.tickMs;
  }

  /** @throws ProofFailure if the members exchange messages forever, or elect too many leaders. */
  run(): void {
    const { cluster, simulator } = this;
    const horizon = (timelineHorizonTimeouts * simulator.timeoutMs) / simulator.tickMs;
    cluster.start(simulator.graph.drawOrder);

    while (this.#events.length > 0 || !this.#isLeaderStable()) {
      if (this.#events.length === 0 && cluster.now - this.#lastEventAt >= horizon) {
        this.outageMs = Infinity;
        return;
      }
      this.#skipQuietPeriod();
      this.#advance();
    }
  }

  /** Lets one tick pass, or less if an event is due or a silent link comes back sooner. */
  #advance(): void {
    const { cluster } = this;
    const event = this.#events[0];
    let until = Math.min(cluster.now + 1, event?.at ?? Infinity);
    let endsSilence = false;
    for (const { silentUntil } of cluster.network.links) {
      if (silentUntil <= cluster.now || silentUntil > until) continue;
      until = silentUntil;
      endsSilence = true;
    }

    cluster.waitUntil(until);
    if (event?.at === until) this.#events.shift()!.action();
    else if (!endsSilence) return;
    this.#lastEventAt = until;
    this.#updateAvailability();
  }

  #schedule(delayMs: number, action: () => void): void {
    const at = this.cluster.now + delayMs / this.simulator.tickMs;
    const position = this.#events.findLastIndex((event) => event.at <= at) + 1;
    this.#events.splice(position, 0, { at, action });
  }

  #inject(fault: TimedFault): void {
    if (!this.#injector.inject(fault)) this.ineffectiveFaults.push(fault);
  }

  /**
   * A slow commit is no outage, but one that never comes is. Suppose that the round trip to the quorum rises
   * to 5 s, and the followers elect another leader after 1.2 s. The old leader has then committed nothing
   * since the link became slow, so the outage began at that moment.
   */
  #injectSlowLink(fault: TimedFault): void {
    const { cluster, simulator } = this;
    const beforeMs = measureCommitLatencyMs(cluster, simulator);
    this.#inject(fault);
    const afterMs = measureCommitLatencyMs(cluster, simulator);
    if (afterMs <= beforeMs) return;
    this.#slowCommit = {
      since: this.#findLastCommitTime(),
      until: cluster.now + afterMs / simulator.tickMs,
    };
  }

  #findLastCommitTime(): number {
    const { since, until } = this.#slowCommit;
    return this.cluster.now < until ? since : this.cluster.now;
  }

  /**
   * Returns a random length for the warm-up. It is 0 if the scenario begins in the middle of a failure,
   * such as leader-down, because the cluster would otherwise recover before we measure.
   */
  #drawWarmUpMs(): number {
    const { tickMs, timeoutMs, drawFraction } = this.simulator;
    const { members, network } = this.cluster;
    const leader = this.#leader;
    const isHealthy =
      leader !== undefined &&
      members.every((member) => areLinked(leader, member) && followsLeader(member, leader));
    if (!isHealthy) return 0;
    return 2 * tickMs + network.findLongestRoundTripMs() + drawFraction() * timeoutMs;
  }

  /**
   * Schedules the three writes that matter for a fault. The last one before it resets the followers' timers.
   * The first one during it starts TCP's retransmissions. The last one before its end leaves a member that
   * was away with a stale log. Further writes would add little, but each new log index multiplies the
   * states that the simulator has to compute.
   */
  #scheduleWrites({ atMs, forMs }: TimedFault, writesPerSecond: number): void {
    if (writesPerSecond === 0) return;
    // The gaps between independent writes have an exponential distribution.
    const drawGapMs = () => (-1000 * Math.log(1 - this.simulator.drawFraction())) / writesPerSecond;
    const beginMs = this.startMs + atMs;
    const offsetsMs = [-drawGapMs()];
    if (forMs !== undefined)
      offsetsMs.push(...[drawGapMs(), forMs - drawGapMs()].filter((ms) => ms > 0 && ms < forMs));

    for (const offsetMs of offsetsMs)
      if (beginMs + offsetMs >= 0) this.#schedule(beginMs + offsetMs, () => this.#injector.write());
  }

  #updateAvailability(): void {
    const { cluster, simulator } = this;
    this.#injector.trackLeader();
    const wasAvailable = this.#leader !== undefined;
    this.#leader = findCommittingLeader(cluster, simulator);
    if (wasAvailable === (this.#leader !== undefined)) return;

    if (!wasAvailable) this.outageMs += (cluster.now - this.#changedAt) * simulator.tickMs;
    this.#changedAt = this.#findLastCommitTime();
    this.#slowCommit = { since: 0, until: 0 };
  }

  #isLeaderStable(): boolean {
    if (this.#leader === undefined) return false;
    const quietMs = this.nowMs - this.lastChangeMs;
    return quietMs >= stableTimeouts * this.simulator.timeoutMs || this.#isLeaderSecure();
  }

  #isLeaderSecure(): boolean {
    const { cluster, simulator } = this;
    if (this.#leader === undefined) return false;
    return isLeaderSecure(cluster.members[this.#leader.node.id - 1]!, cluster, simulator);
  }

  /**
   * Moves the pending events closer if nothing but heartbeats would happen until then, as between the steps
   * of a rolling restart. It skips whole periods of the leader's quorum check, which keeps all phases.
   */
  #skipQuietPeriod(): void {
    const { cluster, simulator } = this;
    const [nextEvent] = this.#events;
    if (nextEvent === undefined || this.#leader === undefined) return;
    if (this.nowMs - this.lastChangeMs < timeoutsBeforeSkip * simulator.timeoutMs) return;

    const period = simulator.cluster.memberRules[this.#leader.node.id - 1]!.electionTick;
    const ticks = period * Math.floor((nextEvent.at - cluster.now) / period);
    if (ticks === 0 || !this.#isLeaderSecure()) return;
    for (const event of this.#events) event.at -= ticks;
    this.#skippedTicks += ticks;
  }
}

/** Most steps are ticks and heartbeats that change nothing but timers, and need no new test. */
function mayChangeAvailability({ kind }: MemberAction, before: Member, after: Member): boolean {
  if (kind !== "tick" && kind !== "deliver") return true;
  const [old, node] = [before.node, after.node];
  return (
    before.up !== after.up ||
    old.term !== node.term ||
    old.role !== node.role ||
    old.leadTransferee !== node.leadTransferee ||
    (node.role === "leader" && old.commit !== node.commit)
  );
}
