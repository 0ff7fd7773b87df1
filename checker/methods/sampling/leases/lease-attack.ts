/**
 * Tries to replace a leader while one member, the *reader*, still has a lease (see lease-probe.ts).
 *
 * A typical lease is safe because the followers promise not to vote while it lasts. It fails if one of them
 * forgets that promise in a restart, and then helps to elect another leader in time. Random faults take so long
 * that the lease expires first. So this attack steers the network by the probe. It has two parts:
 *
 * 1. `disturb` gets the reader a lease, and then brings restarts and requests that may break a promise.
 * 2. `isolate` lets an election timeout pass. The reader gets only the messages that keep its lease alive,
 *    while the others are free to replace it.
 *
 * The attack never reads. lease-search.ts does that as soon as the answer would be stale.
 */

import { rarely, sometimes, usually } from "#checker/methods/dice.ts";
import type { Nemesis } from "#checker/methods/sampling/nemesis/nemesis.ts";
import { isWithin, type MessageFilter } from "#checker/methods/sampling/nemesis/network.ts";
import { request } from "#checker/methods/sampling/nemesis/requests.ts";
import { getMaxMessageDelayTicks } from "#model/cluster/config.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { LeaseProbe } from "./lease-probe.ts";

/** The most actions of an isolation. Longer executions are slow to shrink. */
const maxIsolationActions = 250;

/** These two are rough sizes, per member of the cluster. */
const maxActionsBeforeCutPerMember = 8;
const maxReleasedMessagesPerMember = 4;

const disturbances = ["restart", "input", "propose", "read", "transfer", "change"] as const;

/** The random choices of one isolation. */
interface Isolation {
  /** The members that tick, in order. A reader that is left out ticks only when it must, and so is slowest. */
  readonly ticking: readonly NodeId[];
  /** Whether messages also arrive between the ticks of one round, or only after the round. */
  readonly deliversMidRound: boolean;
  /** Until then, only the messages of a later term are kept from crossing the cut. */
  readonly actionsBeforeCut: number;
  /** How often the reader may renew a lease that has expired, in percent. */
  readonly renewalPercent: number;
}

export class LeaseAttack {
  /** The other members, in the order in which the reader is connected to them. */
  readonly #peers: readonly NodeId[];

  /** @param reader - Its state when the attack begins. */
  constructor(
    readonly nemesis: Nemesis,
    readonly probe: LeaseProbe,
    readonly reader: NodeState,
  ) {
    this.#peers = nemesis.dice.shuffle(nemesis.rules.members.filter((id) => id !== reader.id));
  }

  run(): void {
    this.#disturb();
    this.#isolate(this.#drawIsolation());
  }

  #hasLease(): boolean {
    return this.probe.findLease(this.nemesis, this.reader.id) !== null;
  }

  // The first part

  #disturb(): void {
    const { dice, rules } = this.nemesis;
    this.#usuallyRenew();
    this.#holdLeaseFor(dice.pick([0, dice.roll(rules.electionTick)]));
    while (dice.happens(sometimes)) {
      this.#sendRequests();
      this.#usuallyRenew();
    }
  }

  /** Lets time pass for the reader's own timers, and for the peers that its lease does not need. */
  #holdLeaseFor(ticks: number): void {
    for (let left = ticks; left > 0 && this.#hasLease(); left -= 1) {
      this.nemesis.act("tick", this.reader.id);
      if (!this.#hasLease()) this.#deliverRenewals();
    }
  }

  /** Repeats one kind of request up to three times. A second one may take back the first, or overtake it. */
  #sendRequests(): void {
    const { nemesis } = this;
    const { dice } = nemesis;
    const kind = dice.pick(disturbances);
    let receivers: readonly NodeId[] = [dice.pick(nemesis.rules.members)];
    // A restart or a module's own input may end the peers' promises. The other requests are for a leader.
    if (kind === "restart" || kind === "input") {
      if (dice.happens(sometimes)) receivers = this.#peers;
    } else if (dice.happens(usually)) {
      receivers = [this.reader.id];
    }

    for (let left = 1 + dice.roll(3); left > 0; left -= 1)
      for (const receiver of receivers) request(nemesis, kind, receiver);
  }

  // The second part

  #drawIsolation(): Isolation {
    const { dice } = this.nemesis;
    const { members } = this.nemesis.rules;
    const maxActionsBeforeCut = maxActionsBeforeCutPerMember * members.length;
    return {
      ticking: dice.shuffle(dice.happens(usually) ? this.#peers : members),
      deliversMidRound: dice.happens(sometimes),
      actionsBeforeCut: dice.happens(sometimes) ? 0 : dice.roll(maxActionsBeforeCut),
      renewalPercent: dice.pick([0, rarely, 100]),
    };
  }

  /** Cuts the reader off but for its renewals, and lets an election timeout pass. It hears of no later term. */
  #isolate({ ticking, deliversMidRound, actionsBeforeCut, renewalPercent }: Isolation): void {
    const { nemesis, reader } = this;
    const { dice, network, rules, runner } = nemesis;
    const skew = Number(runner.start.setup.searchConfig.network.skew);
    const maxTicks = (rules.electionTick + 2 * skew) * ticking.length;

    // The follower that is to forward the read must stay on the reader's side.
    const side = [reader.id, this.probe.findLease(nemesis, reader.id)?.entry];
    const staysOnSide: MessageFilter = ({ from, to }) => side.includes(from) === side.includes(to);
    this.#release(actionsBeforeCut > 0 ? () => true : staysOnSide);

    let ticks = 0;
    let canRenew = true;
    for (let taken = 0; taken < maxIsolationActions && !nemesis.execution.violated; taken += 1) {
      const isCut = taken >= actionsBeforeCut;
      if (!this.#hasLease()) {
        if (nemesis.node(reader.id).role !== "leader") return;
        if (isCut && canRenew && dice.happens(renewalPercent)) {
          this.#renew();
          canRenew = this.#hasLease();
          this.#release(staysOnSide);
        }
      }
      network.delayPending((sent) => !staysOnSide(sent) && (isCut || sent.term > reader.term));

      const turn = ticks % ticking.length;
      if (network.pending.length > 0 && (deliversMidRound || turn === 0)) {
        nemesis.deliver(network.takeRandom(dice));
      } else {
        if (ticks >= maxTicks) return;
        nemesis.act("tick", ticking[turn]!);
        ticks += 1;
      }
    }
  }

  // Renewals

  #usuallyRenew(): void {
    if (!this.#hasLease() && this.nemesis.dice.happens(usually)) this.#renew();
  }

  /** Lets the reader ask for a lease. Some designs do that with each heartbeat, and others on a read. */
  #renew(): void {
    const { nemesis } = this;
    const { dice } = nemesis;
    if (dice.happens(usually)) nemesis.act(dice.happens(usually) ? "tick" : "read", this.reader.id);
    if (dice.happens(rarely)) this.#renewAsLateAsPossible();
    this.#deliverRenewals();
  }

  /** A lease that counts from the arrival of the answers then outlasts the promises in them. */
  #renewAsLateAsPossible(): void {
    const { nemesis } = this;
    const { dice, rules, runner } = nemesis;
    const { id } = this.reader;
    nemesis.flush(({ from }) => from === id);
    const maxDelay = getMaxMessageDelayTicks(runner.start.setup.searchConfig.network);
    for (let left = maxDelay ?? dice.roll(rules.electionTick); left > 0; left -= 1)
      nemesis.act("tick", id);
    this.#deliverUntilLease(({ to }) => to === id);
  }

  /** Connects the reader to one peer after another, only until it has a lease. */
  #deliverRenewals(): void {
    for (const peer of this.#peers) {
      const link = [this.reader.id, peer];
      this.#deliverUntilLease((message) => isWithin(link, message));
    }
  }

  #deliverUntilLease(passes: MessageFilter): void {
    const helps: MessageFilter = (message) =>
      passes(message) && message.term <= this.reader.term && !this.#hasLease();
    this.#release(helps);
    this.nemesis.flush(helps);
  }

  /** Makes the latest messages pending that pass a test and can still arrive. The older ones are lost. */
  #release(passes: MessageFilter): void {
    const { network, execution } = this.nemesis;
    const clocks = execution.lastTaken!.clocks!;
    network.delayPending();
    network.takeDelayed((message) => clocks.isOverdue(message));
    const maxReleased = maxReleasedMessagesPerMember * execution.nodes.length;
    network.send(network.takeDelayed(passes).slice(-maxReleased));
  }
}
