/**
 * Generates random executions, in the style of Jepsen: a nemesis restarts members, partitions the
 * network, and loses, duplicates and reorders messages.
 *
 * An execution is a sequence of rounds. A round starts with a timeout, and ends when its messages
 * have been delivered or lost. Faults last for whole rounds, because the bugs of Raft need several
 * elections that each get only so far, and independent faults rarely line up in that way. Every
 * execution has its own fault rates (swarm testing, Groce et al., 2012), because one fault often
 * masks another: with frequent restarts, for example, no delayed message survives.
 *
 * Which actions are enabled depends on the state, so fast-check generates the rates and a list of
 * choices, and the choices select actions once the state is known.
 */

import { uniqBy } from "es-toolkit";
import type * as FastCheck from "fast-check";

import type { ModelSetup } from "../../model/cluster/setup.ts";
import { noNode } from "../../model/raft/ids.ts";
import type { NodeId } from "../../model/raft/ids.ts";
import type { Message, MessageType } from "../../model/raft/message.ts";
import { listTermConstants } from "../variants/load.ts";
import type { Execution, ScheduleAction, ScheduleRunner, ScheduleStart } from "./runner.ts";

/** The executions to sample, and the seed that selects the sample. */
export interface SamplingOptions {
  /** The bootstrap scenario on an asynchronous network that reorders messages. */
  readonly setup: ModelSetup;
  /** The election timeouts to try, in ticks. */
  readonly electionTicks: readonly number[];
  readonly seed: number;
  /** The size of each sample, as a fraction of its usual size. */
  readonly effort: number;
}

/** The probability of each event, in percent. The first five are decided once per round. */
interface FaultRates {
  readonly partition: number;
  /** The loss of all messages of one type. */
  readonly blockType: number;
  /** The expiry of every lease, without which few campaigns succeed. */
  readonly expireLeases: number;
  /** The timeout of a second member. */
  readonly collision: number;
  readonly restart: number;
  /** The loss of one message, unless it is redelivered. */
  readonly loss: number;
  /** A further chance of losing a MsgApp, which makes logs diverge. */
  readonly appendLoss: number;
  /** The loss of all remaining messages of a round. */
  readonly outage: number;
  readonly reorder: number;
  /** A second delivery of a message, right after the first. */
  readonly duplicate: number;
  /** A tick of the receiver before a delivery. */
  readonly delay: number;
  /** A proposal, restart, timeout or a few ticks between two deliveries. */
  readonly interruption: number;
  /** The delivery of earlier messages to a member that has just changed its role. */
  readonly redeliver: number;
}

/** The random values that determine one execution. */
export interface RandomPlan {
  readonly start: ScheduleStart;
  readonly rates: FaultRates;
  /** Non-negative integers. The execution ends when it has used all of them. */
  readonly choices: readonly number[];
}

/** Returns an integer from 0 to `count - 1`. */
export type Chooser = (count: number) => number;

const roundTerms = [10, 100, 1000, 2 ** 7, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32];

/**
 * Lists the terms at which a step function is most likely to change its behavior: round numbers,
 * and the constants in a module's source.
 */
export const listNotableTerms = ({ variant }: ModelSetup): number[] => [
  ...roundTerms,
  ...listTermConstants(variant).filter((term) => term >= roundTerms[0]!),
];

const batchSize = 20;

/** Yields an endless sequence of values, which depends only on the seed. */
function* generateValues<Value>(
  fc: typeof FastCheck,
  arbitrary: FastCheck.Arbitrary<Value>,
  seed: number,
): Generator<Value, never> {
  const batches = fc.tuple(
    fc.nat(),
    fc.tuple(...Array.from({ length: batchSize }, () => arbitrary)),
  );
  for (let batchSeed = seed; ;) {
    const [next, values] = fc.sample(batches, { numRuns: 1, unbiased: true, seed: batchSeed })[0]!;
    batchSeed = next;
    yield* values;
  }
}

/** Returns a chooser whose results are random, and depend only on the seed. */
export async function createRandomChooser(seed: number): Promise<Chooser> {
  const fc = await import("fast-check");
  const batches = generateValues(fc, fc.array(fc.nat(), { minLength: 100, maxLength: 100 }), seed);
  let choices: number[] = [];
  return (count) => {
    if (choices.length === 0) choices = batches.next().value;
    return choices.pop()! % count;
  };
}

/** Returns an endless sequence of plans. The same options always give the same sequence. */
export async function generatePlans({
  setup,
  electionTicks,
  seed,
}: SamplingOptions): Promise<Generator<RandomPlan, never>> {
  const fc = await import("fast-check");
  // Start just below notable terms too, so that the execution crosses them.
  const notableTerm = fc
    .tuple(fc.constantFrom(...listNotableTerms(setup)), fc.nat(4))
    .map(([term, distance]) => term - distance);
  const settings = fc.record({
    term: fc.oneof(fc.constant(0), fc.nat(200), notableTerm),
    electionTick: fc.constantFrom(...electionTicks),
    oneEntryPerAppend: fc.boolean(),
  });
  const length = 200 * setup.scenario.members;
  const plans = fc.record({
    start: fc.record({
      setup: settings.map((fields) => ({ ...setup, scenario: { ...setup.scenario, ...fields } })),
      draw: fc.nat(),
    }),
    rates: fc.record({
      partition: fc.constantFrom(10, 40, 80),
      blockType: fc.constantFrom(20, 50, 80),
      expireLeases: fc.constantFrom(30, 90, 90),
      collision: fc.constantFrom(0, 30, 80),
      restart: fc.constantFrom(0, 0, 10, 40),
      loss: fc.constantFrom(0, 0, 10, 25),
      appendLoss: fc.constantFrom(0, 0, 50),
      outage: fc.constantFrom(0, 0, 4, 10),
      reorder: fc.constantFrom(0, 20, 100),
      duplicate: fc.constantFrom(0, 0, 0, 50),
      delay: fc.constantFrom(0, 0, 0, 25),
      interruption: fc.constantFrom(0, 3, 15),
      redeliver: fc.constantFrom(0, 10, 50),
    }),
    choices: fc.array(fc.nat(), { minLength: length, maxLength: length }),
  });
  return generateValues(fc, plans, seed);
}

/** The types whose loss ends an election or its replication halfway, repeated to weight them. */
const blockableTypes: readonly MessageType[] = [
  "MsgVote",
  "MsgVoteResp",
  "MsgApp",
  "MsgApp",
  "MsgAppResp",
];

/** The number of latest messages to a member from which a duplicate is chosen. */
const recentMessages = 8;

/** Runs a plan to its end, or to the first violation. */
export const runPlan = (runner: ScheduleRunner, plan: RandomPlan): Execution =>
  new Nemesis(runner, plan).run();

class Nemesis {
  #execution: Execution;
  #usedChoices = 0;
  /** The messages of this round that have been neither delivered nor lost, oldest first. */
  readonly #pending: Message[] = [];
  /** The members that are cut off from the others. */
  #isolated: readonly NodeId[] = [];
  #blockedType: MessageType | null = null;

  constructor(
    readonly runner: ScheduleRunner,
    readonly plan: RandomPlan,
  ) {
    this.#execution = runner.initial;
  }

  run(): Execution {
    const { rates, choices } = this.plan;
    while (this.#usedChoices < choices.length && this.#execution.violated === null) {
      const before = this.#execution.nodes;
      if (this.#pending.length === 0) this.#startRound();
      else if (this.#happens(rates.interruption)) this.#interrupt();
      else this.#deliverNext();
      const changed = this.#execution.nodes.find(({ role }, i) => role !== before[i]!.role);
      if (changed !== undefined && this.#happens(rates.redeliver)) this.#redeliver(changed.id);
    }
    return this.#execution;
  }

  #startRound(): void {
    const { rates } = this.plan;
    const { members, electionTick } = this.runner.rules;
    if (this.#happens(rates.partition)) {
      const size = this.#choose(4) === 0 ? 0 : members.length >> 1;
      this.#isolated = Array.from({ length: size }, () => this.#pick(members));
    }
    this.#blockedType = this.#happens(rates.blockType) ? this.#pick(blockableTypes) : null;
    if (this.#happens(rates.restart)) this.#act("restart", this.#pick(members));

    const { id: member, role } = this.#pick(this.#execution.nodes);
    if (role === "leader") return this.#act(this.#choose(2) === 0 ? "propose" : "timeout", member);
    if (this.#happens(rates.expireLeases)) {
      for (const { id, lead } of this.#execution.nodes) {
        if (id !== member && lead !== noNode) this.#act("tick", id, electionTick);
      }
      this.#pending.length = 0;
    }
    this.#act("timeout", member);
    if (this.#happens(rates.collision))
      this.#act("timeout", this.#pick(members.filter((id) => id !== member)));
  }

  #interrupt(): void {
    const { members, electionTick } = this.runner.rules;
    const kind = this.#pick(["propose", "restart", "timeout", "tick", "redeliver"] as const);
    const member = this.#pick(members);
    if (kind === "redeliver") this.#redeliver(member);
    else this.#act(kind, member, kind === "tick" ? 1 + this.#choose(electionTick) : 1);
  }

  #deliverNext(): void {
    const { reorder, duplicate, delay, loss, appendLoss, outage } = this.plan.rates;
    const position = this.#happens(reorder) ? this.#choose(this.#pending.length) : 0;
    const [message] = this.#pending.splice(position, 1);
    const isLost = this.#happens(loss) || (message!.type === "MsgApp" && this.#happens(appendLoss));
    if (this.#happens(delay)) this.#act("tick", message!.to);
    if (!isLost) this.#deliver(message!);
    if (!isLost && this.#happens(duplicate)) this.#deliver(message!);
    if (this.#happens(outage)) this.#pending.length = 0;
  }

  /**
   * Delivers earlier messages, which were delayed or are duplicates: either a recent one, or one of
   * each kind from earlier terms. Those should have no effect, so they do not mask each other.
   */
  #redeliver(member: NodeId): void {
    const { inFlight, nodes } = this.#execution;
    const received = inFlight.filter(({ to }) => to === member).reverse();
    if (received.length === 0) return;
    if (this.#choose(2) === 0) return this.#deliver(this.#pick(received.slice(0, recentMessages)));
    const stale = received.filter(({ term }) => term < nodes[member - 1]!.term);
    for (const message of uniqBy(stale, ({ type, reject }) => `${type} ${reject}`))
      this.#deliver(message);
  }

  #deliver(message: Message): void {
    this.#apply({ kind: "deliver", member: message.to, message, draw: this.#chooseDraw() });
  }

  #act(kind: Exclude<ScheduleAction["kind"], "deliver">, member: NodeId, times = 1): void {
    const action = { kind, member, draw: this.#chooseDraw() };
    for (let i = 0; i < times; i += 1) this.#apply(action);
  }

  #apply(action: ScheduleAction): void {
    if (this.#execution.violated !== null) return;
    const next = this.runner.apply(this.#execution, action);
    if (next === null) return;
    this.#execution = next;
    for (const message of next.lastSent) {
      const isCut = this.#isolated.includes(message.from) !== this.#isolated.includes(message.to);
      if (!isCut && message.type !== this.#blockedType) this.#pending.push(message);
    }
  }

  #choose(count: number): number {
    const { choices } = this.plan;
    return choices[this.#usedChoices++ % choices.length]! % count;
  }

  #chooseDraw(): number {
    return this.#choose(this.runner.rules.electionTick ** 4);
  }

  #happens(percent: number): boolean {
    return percent > 0 && this.#choose(100) < percent;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#choose(items.length)]!;
  }
}
