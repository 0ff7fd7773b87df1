/**
 * Keeps renewing the lease of the *reader*: the member that lease-attack.ts wants to serve a stale
 * read.
 *
 * An ordinary round of heartbeats would also reset every follower's election timer, so nobody could
 * replace the reader. A renewal therefore delivers as few messages as it can. Suppose that leader a
 * needs the reply of one follower. It then exchanges heartbeats with b only, so c hears nothing, and is
 * free to campaign.
 */

import { lowChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import {
  isWithin,
  type MessageFilter,
} from "#checker/model-check/methods/sampling/nemesis/network.ts";
import { getMaxMessageDelayTicks } from "#model/cluster/config.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { Lease, LeaseDetector } from "./lease-detector.ts";

/** A rough limit on the old messages that are released at once, per member of the cluster. */
const maxReleasedPerMember = 4;

export class LeaseReader {
  readonly id: NodeId;
  /** The reader's term when the attack began. A message of a later term would make it step down. */
  readonly term: NodeState["term"];
  /** The other members, in the order in which each renewal contacts them. */
  readonly peers: readonly NodeId[];

  constructor(
    private readonly nemesis: ModelNemesis,
    private readonly detector: LeaseDetector,
    { id, term }: NodeState,
  ) {
    this.id = id;
    this.term = term;
    this.peers = nemesis.random.shuffle(nemesis.rules.members.filter((member) => member !== id));
  }

  findLease(): Lease | null {
    return this.detector.findLease(this.nemesis, this.id);
  }

  hasLease(): boolean {
    return this.findLease() !== null;
  }

  /** Tries to get the reader a lease, which may fail. */
  renew(): void {
    const { random } = this.nemesis;
    if (random.chance(highChancePercent)) {
      // Some designs ask for a lease with each heartbeat, and others only when a client reads.
      this.nemesis.act(random.chance(highChancePercent) ? "tick" : "read", this.id);
    }
    if (random.chance(lowChancePercent)) this.#deliverRepliesLate();
    this.deliverRenewals();
  }

  /** Connects the reader to one peer after another, and stops as soon as it has a lease. */
  deliverRenewals(): void {
    for (const peer of this.peers) {
      const link = [this.id, peer];
      this.#deliverUntilLease((message) => isWithin(link, message));
    }
  }

  /**
   * Delivers the reader's requests at once, and the replies as late as the network allows. If a variant
   * counts its lease from the arrival of the replies, the lease then lasts longer than the peers'
   * promises.
   */
  #deliverRepliesLate(): void {
    const { nemesis, id } = this;
    nemesis.flush(({ from }) => from === id);

    const maxDelay = getMaxMessageDelayTicks(nemesis.runner.start.setup.searchConfig.network);
    const delay = maxDelay ?? nemesis.random.drawInteger(nemesis.rules.electionTick);
    for (let i = 0; i < delay; i += 1) nemesis.act("tick", id);

    this.#deliverUntilLease(({ to }) => to === id);
  }

  #deliverUntilLease(passes: MessageFilter): void {
    const isNeeded: MessageFilter = (message) =>
      passes(message) && message.term <= this.term && !this.hasLease();
    releaseMessages(this.nemesis, isNeeded);
    this.nemesis.flush(isNeeded);
  }
}

/**
 * Chooses which undelivered messages may arrive next: the latest ones for which `passes` is true. Older
 * ones that pass are dropped, as are those that have exceeded the maximum delay. All others stay
 * delayed.
 *
 * The execution must have clocks (`isTimed`).
 */
export function releaseMessages({ network, execution }: ModelNemesis, passes: MessageFilter): void {
  const clocks = execution.clocks!;
  network.delayPending();
  network.takeDelayed((message) => clocks.isOverdue(message));

  const maxReleased = maxReleasedPerMember * execution.nodes.length;
  network.send(network.takeDelayed(passes).slice(-maxReleased));
}
