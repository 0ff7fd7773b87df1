/**
 * Partitions a member that has a lease, the *reader*, from the others, and gives them an election
 * timeout to replace it. If they succeed before the lease expires, the reader can serve a stale read.
 * This is the last step of lease-attack.ts. With reader a, it may go like this:
 *
 *     b and c take turns to tick   a ticks only when the bound on clock skew forces it to
 *     a's lease expires            a may renew it across the partition, with as few messages as possible
 *     c campaigns, and b votes     a hears of no later term, so it still believes that it leads
 *
 * The constructor chooses a random variation of this script.
 */

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import type { MessageFilter } from "#checker/model-check/methods/sampling/nemesis/network.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { releaseMessages, type LeaseReader } from "./lease-reader.ts";

/** Ends the script early, because longer executions are slow to shrink. */
const maxActions = 250;

/** A rough limit on how late the partition begins, in actions per member of the cluster. */
const maxHeadStartPerMember = 8;

export class Isolation {
  /** The members that take turns to tick. The reader is usually left out, so that its clock is the slowest. */
  readonly #tickOrder: readonly NodeId[];
  /** Whether messages arrive after each tick, or only once every member has had its turn. */
  readonly #deliversAfterEachTick: boolean;
  readonly #actionsBeforePartition: number;
  /** Tests that a message does not cross the partition. */
  readonly #staysOnSide: MessageFilter;
  readonly #maxTicks: number;

  /**
   * The probability, in percent, of letting the reader renew an expired lease. It drops to 0 after a
   * failed renewal.
   */
  #renewalPercent: number;
  #ticks = 0;

  constructor(
    private readonly nemesis: ModelNemesis,
    private readonly reader: LeaseReader,
  ) {
    const { random, rules, runner } = nemesis;
    const maxHeadStart = maxHeadStartPerMember * rules.members.length;
    this.#tickOrder = random.shuffle(
      random.chance(highChancePercent) ? reader.peers : rules.members,
    );
    this.#deliversAfterEachTick = random.chance(evenChancePercent);
    this.#actionsBeforePartition = random.chance(evenChancePercent)
      ? 0
      : random.drawInteger(maxHeadStart);
    this.#renewalPercent = random.pick([0, lowChancePercent, 100]);

    // If the read must be forwarded by a follower, that follower stays with the reader.
    const side = [reader.id, reader.findLease()?.contact];
    this.#staysOnSide = ({ from, to }) => side.includes(from) === side.includes(to);

    const skew = Number(runner.start.setup.searchConfig.network.skew);
    this.#maxTicks = (rules.electionTick + 2 * skew) * this.#tickOrder.length;
  }

  /**
   * Runs the script until an invariant is violated, the time is up, or the reader has lost both its
   * lease and its leadership.
   */
  run(): void {
    const { nemesis, reader } = this;
    releaseMessages(nemesis, this.#actionsBeforePartition > 0 ? () => true : this.#staysOnSide);

    for (let actions = 0; actions < maxActions && !nemesis.execution.violated; actions += 1) {
      const isPartitioned = actions >= this.#actionsBeforePartition;
      if (!reader.hasLease()) {
        if (nemesis.node(reader.id).role !== "leader") return;
        if (isPartitioned) this.#maybeRenew();
      }
      this.#blockCrossingMessages(isPartitioned);

      if (this.#isDeliveryDue()) nemesis.deliver(nemesis.network.takeRandom(nemesis.random));
      else if (this.#ticks < this.#maxTicks) this.#tickNextMember();
      else return;
    }
  }

  #maybeRenew(): void {
    const { nemesis, reader } = this;
    if (!nemesis.random.chance(this.#renewalPercent)) return;
    reader.renew();
    if (!reader.hasLease()) this.#renewalPercent = 0;
    // The renewal has delayed all messages that it did not need, including those of the election.
    releaseMessages(nemesis, this.#staysOnSide);
  }

  /**
   * Delays the messages that cross the partition. One of a later term would make the reader step down,
   * so it is delayed even before the partition begins.
   */
  #blockCrossingMessages(isPartitioned: boolean): void {
    this.nemesis.network.delayPending(
      (message) =>
        !this.#staysOnSide(message) && (isPartitioned || message.term > this.reader.term),
    );
  }

  #isDeliveryDue(): boolean {
    if (this.nemesis.network.pending.length === 0) return false;
    return this.#deliversAfterEachTick || this.#ticks % this.#tickOrder.length === 0;
  }

  #tickNextMember(): void {
    this.nemesis.act("tick", this.#tickOrder[this.#ticks % this.#tickOrder.length]!);
    this.#ticks += 1;
  }
}
