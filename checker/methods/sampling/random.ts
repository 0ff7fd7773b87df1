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
 * A wide execution also has its own cluster (see wide.ts) and its own kinds of request.
 *
 * Which actions are enabled depends on the state, so fast-check generates the rates and a list of
 * choices, and the choices select actions once the state is known.
 */

import { uniqBy } from "es-toolkit";
import type * as FastCheck from "fast-check";

import { listArbitraryChanges } from "../../../model/cluster/membership-changes.ts";
import type { Scenario } from "../../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import { noNode } from "../../../model/raft/ids.ts";
import type { NodeId } from "../../../model/raft/ids.ts";
import { membershipOf } from "../../../model/raft/membership.ts";
import type { Message, MessageType } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { listTermConstants } from "../../variants/load.ts";
import type { Execution, ScheduleAction, ScheduleRunner, ScheduleStart } from "./runner.ts";
import type { Sampling } from "../method.ts";
import { createClusterArbitrary } from "./wide.ts";

/** The executions to sample, and the seed that selects the sample. */
export interface SamplingOptions extends Sampling {
  /** The bootstrap scenario on an asynchronous network that reorders messages. */
  readonly setup: ModelSetup;
  /** The cluster sizes of wide executions. If it is absent, executions start as `setup` does. */
  readonly sizes?: readonly number[];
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
  /** A round that starts at a leader rather than at any member. */
  readonly atLeader: number;
  /** A request instead of a timeout at a member that knows a leader. */
  readonly atFollower: number;
  /** A leader that keeps its lease on the other side of a partition. */
  readonly staleLeader: number;
  /** The late arrival of the messages that a partition has stopped, when the partition changes. */
  readonly release: number;
  /** The isolation of a member just before it would receive one of the `rareTypes`. */
  readonly ambush: number;
  /** A round that replaces the only leader, without its knowledge. */
  readonly failover: number;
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

/**
 * The rates that a wide execution may have instead of its own. Snapshots, transfers and reads need a
 * leader that lasts, and the bugs of larger clusters need elections with several candidates.
 */
const fewFaults = { restart: 0, loss: 0, appendLoss: 0, outage: 0, expireLeases: 90 };
const calmRates = { ...fewFaults, atLeader: 90, partition: 25, blockType: 10, collision: 0 };
const contestedRates = { ...fewFaults, atLeader: 0, collision: 100, reorder: 100, duplicate: 80 };

/** The number of choices in a wide execution, which makes it about 400 steps long. */
const wideChoices = 1500;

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
  sizes,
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
  const length = sizes === undefined ? 200 * setup.scenario.members : wideChoices;
  const onlyIfWide = (...rates: number[]) => (sizes ? fc.constantFrom(...rates) : fc.constant(0));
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
      atLeader: onlyIfWide(0, 50, 80),
      atFollower: onlyIfWide(30),
      staleLeader: onlyIfWide(50, 100),
      ambush: onlyIfWide(0, 40, 40),
      failover: onlyIfWide(0, 0, 25),
      release: onlyIfWide(0, 50, 100, 100),
    }),
    choices: fc.array(fc.nat(), { minLength: length, maxLength: length }),
  });
  if (sizes === undefined) return generateValues(fc, plans, seed);
  const clusters = createClusterArbitrary(fc, setup.variant.rules, sizes, notableTerm);
  const profiles = fc.constantFrom<Partial<FaultRates>>(
    {},
    {},
    calmRates,
    calmRates,
    calmRates,
    contestedRates,
  );
  const widePlans = fc.tuple(plans, clusters, profiles).map(([plan, widen, profile]) => {
    const scenario = widen(plan.start.setup.scenario);
    const start = { ...plan.start, setup: { ...plan.start.setup, scenario } };
    const rates = listRequests(scenario).length > 0 ? profile : contestedRates;
    return { ...plan, start, rates: { ...plan.rates, ...rates } };
  });
  return generateValues(fc, widePlans, seed);
}

/** The types whose loss ends an election or its replication halfway, repeated to weight them. */
const blockableTypes: readonly MessageType[] = [
  "MsgVote",
  "MsgVoteResp",
  "MsgApp",
  "MsgApp",
  "MsgAppResp",
];

/** The types that are too rare to meet a partition by chance. */
const rareTypes: readonly MessageType[] = ["MsgTimeoutNow", "MsgSnap", "MsgReadIndexResp"];

/** The number of latest messages to a member from which a duplicate is chosen. */
const recentMessages = 8;

const optionalRequests = [
  ["transfer", "transfers"],
  ["read", "reads"],
  ["compact", "compactions"],
  ["change", "reconfigurations"],
] as const;

/** Lists the kinds of request, apart from writes, for which a scenario has a budget. */
const listRequests = ({ budgets }: Scenario) =>
  optionalRequests.flatMap(([kind, budget]) => (budgets[budget] ? [kind] : []));

/** The number of latest messages that can outlast a partition. */
const maxHeldMessages = 30;

/** Runs a plan to its end, or to the first violation. */
export const runPlan = (runner: ScheduleRunner, plan: RandomPlan): Execution =>
  new Nemesis(runner, plan).run();

class Nemesis {
  #execution: Execution;
  #usedChoices = 0;
  /** The messages of this round that have been neither delivered nor lost, oldest first. */
  readonly #pending: Message[] = [];
  /** The messages that a partition or a blocked type has stopped. They arrive late or never. */
  readonly #held: Message[] = [];
  readonly #requests: ReturnType<typeof listRequests>;
  /** The members that are cut off from the others. */
  #isolated: readonly NodeId[] = [];
  #blockedType: MessageType | null = null;

  constructor(
    readonly runner: ScheduleRunner,
    readonly plan: RandomPlan,
  ) {
    this.#execution = runner.initial;
    this.#requests = listRequests(plan.start.setup.scenario);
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
    const leaders = this.#execution.nodes.filter(({ role }) => role === "leader");
    if (leaders.length === 1 && this.#happens(rates.failover)) return this.#failOver(leaders[0]!);
    if (this.#happens(rates.partition)) {
      const size = this.#choose(4) === 0 ? 0 : members.length >> 1;
      this.#isolated = Array.from({ length: size }, () => this.#pick(members));
      const late = this.#held.splice(0).slice(-maxHeldMessages);
      if (this.#happens(rates.release)) this.#pending.push(...late);
      if (this.#pending.length > 0) return;
    }
    this.#blockedType = this.#happens(rates.blockType) ? this.#pick(blockableTypes) : null;
    if (this.#happens(rates.restart)) this.#act("restart", this.#pick(members));

    const { nodes } = this.#execution;
    const isAtLeader = leaders.length > 0 && this.#happens(rates.atLeader);
    const {
      id: member,
      role,
      lead,
      leadTransferee,
      progress,
    } = nodes[this.#pick(isAtLeader ? leaders : nodes).id - 1]!;
    for (const { id: to, state } of progress) {
      if (state === "snapshot" && this.#happens(50))
        this.#apply({ kind: "reportSnapshot", member, to, hasFailed: this.#happens(50), draw: 0 });
    }
    if (role === "leader" || (lead !== noNode && this.#happens(rates.atFollower))) {
      // A pending transfer blocks all other requests until it times out.
      if (leadTransferee !== noNode && this.#happens(50)) this.#act("tick", member, electionTick);
      return this.#act(this.#pick(["propose", "timeout", ...this.#requests] as const), member);
    }
    if (this.#happens(rates.expireLeases)) {
      const keepsLeader = this.#happens(rates.staleLeader);
      for (const { id, lead } of nodes) {
        if (id !== member && lead !== noNode && !(keepsLeader && this.#isCut(id, member)))
          this.#act("tick", id, electionTick);
      }
      this.#pending.length = 0;
    }
    this.#act("timeout", member);
    if (this.#happens(rates.collision))
      this.#act("timeout", this.#pick(members.filter((id) => id !== member)));
  }

  /** Cuts a leader and all non-voters off. It gets a write while the others start an election. */
  #failOver(leader: NodeState): void {
    const { rules } = this.runner;
    const others = membershipOf(leader, rules).voters.filter((id) => id !== leader.id);
    this.#isolated = rules.members.filter((id) => !others.includes(id));
    this.#blockedType = null;
    this.#act("propose", leader.id);
    for (const id of others) this.#act("tick", id, rules.electionTick);
    if (others.length > 0) this.#act("timeout", this.#pick(others));
  }

  #interrupt(): void {
    const { members, electionTick } = this.runner.rules;
    const kinds = ["propose", "restart", "timeout", "tick", "redeliver"] as const;
    const kind = this.#pick([...kinds, ...this.#requests]);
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

  #act(
    kind: Exclude<ScheduleAction["kind"], "deliver" | "reportSnapshot">,
    member: NodeId,
    times = 1,
  ): void {
    const { rules } = this.runner;
    const draw = this.#chooseDraw();
    if (kind === "transfer")
      return this.#apply({ kind, member, draw, to: this.#pick(rules.members) });
    if (kind === "change") {
      const changes = listArbitraryChanges(this.#execution.nodes[member - 1]!, rules);
      if (changes.length > 0) this.#apply({ kind, member, draw, change: this.#pick(changes) });
      return;
    }
    for (let i = 0; i < times; i += 1) this.#apply({ kind, member, draw });
  }

  #apply(action: ScheduleAction): void {
    if (this.#execution.violated !== null) return;
    const next = this.runner.apply(this.#execution, action);
    if (next === null) return;
    this.#execution = next;
    for (const message of next.lastSent) {
      if (rareTypes.includes(message.type) && this.#happens(this.plan.rates.ambush))
        this.#isolated = [message.to];
      const isStopped = this.#isCut(message.from, message.to) || message.type === this.#blockedType;
      (isStopped ? this.#held : this.#pending).push(message);
    }
  }

  #isCut(a: NodeId, b: NodeId): boolean {
    return this.#isolated.includes(a) !== this.#isolated.includes(b);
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
