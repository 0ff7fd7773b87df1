/**
 * Looks for stale reads in a design that relies on clocks, and assumes nothing about how its lease works.
 *
 * A stale read needs a member that still answers from its lease after the others have elected a leader and
 * committed an entry. That member is the *reader*. After every action, the search asks what it would answer
 * (lease-detector.ts), and gives it a real read if that misses a commit.
 *
 * One attack (lease-attack.ts) seldom gets that far. So the search saves a state whenever its *situation*
 * changes, as from "the reader has a lease" to "it has a lease, and a rival is in a later term". Most
 * executions resume such a state, and each situation gets about the same number of actions.
 */

import { minBy } from "es-toolkit";

import { lowChancePercent } from "#checker/core/random.ts";
import type { ExecutionSource } from "#checker/model-check/methods/sampling/execution-source.ts";
import { listSupporters } from "#checker/model-check/methods/sampling/nemesis/groups.ts";
import { takeMove, takeModelMoves } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import {
  ModelNemesis,
  type Observer,
} from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { membershipOf } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { attackLease } from "./lease-attack.ts";
import { LeaseDetector, type Lease } from "./lease-detector.ts";
import { LeaseReader } from "./lease-reader.ts";

/** The most actions before a saved state. Longer executions are slow to shrink. */
const maxActions = 250;
const statesPerSituation = 8;
/** A new state replaces a saved one unless it takes this many more actions to reach. */
const maxExtraActions = 20;
/** The saved states soon descend from a few initial ones, so the search begins afresh this often. */
const executionsPerRound = 500;
/** A situation in which nobody has a lease gets this many times fewer actions. */
const weightWithoutLease = 4;

/** Some states of one situation. Each of them has a reader. */
interface SavedSituation {
  readonly name: string;
  readonly states: ModelNemesis[];
  /** The weighted number of actions that were taken from them. */
  cost: number;
}

export class LeaseSearch {
  readonly #detector: LeaseDetector;
  readonly #saved = new Map<string, SavedSituation>();
  /** The situation after the previous action, or null if that state was not worth saving. */
  #lastSituation: string | null = null;
  #executions = 0;

  constructor(private readonly source: ExecutionSource) {
    // The steps of the trial reads do not count as part of the search.
    this.#detector = new LeaseDetector(source.request.steps.unchecked);
  }

  runExecution(): ModelNemesis {
    this.#executions += 1;
    if (this.#executions % executionsPerRound === 0) this.#saved.clear();
    const beginsAnew = this.#saved.size === 0 || this.source.random.chance(lowChancePercent);
    return beginsAnew ? this.#beginAnew() : this.#resume();
  }

  /** A few of the usual moves supply the elections and memberships from which attacks begin. */
  #beginAnew(): ModelNemesis {
    const nemesis = new ModelNemesis(
      this.source.runners.pick(),
      this.source.random,
      this.#readOrSave,
    );
    nemesis.upgradeSome();
    takeModelMoves(nemesis, 1 + this.source.random.drawInteger(4));
    return nemesis;
  }

  /** Continues a state of the less explored of two situations, usually with an attack. */
  #resume(): ModelNemesis {
    const { random } = this.source;
    const all = [...this.#saved.values()];
    const situation = minBy([random.pick(all), random.pick(all)], ({ cost }) => cost);
    const start = random.pick(situation.states);
    const nemesis = start.fork(this.#readOrSave);
    const reader = this.#detector.findReader(nemesis)!;
    const weight = this.#detector.findLease(nemesis, reader.id) === null ? weightWithoutLease : 1;

    this.#lastSituation = situation.name;
    if (random.chance(lowChancePercent)) takeMove(nemesis);
    else attackLease(nemesis, new LeaseReader(nemesis, this.#detector, reader));

    situation.cost += weight * (1 + nemesis.execution.length - start.execution.length);
    return nemesis;
  }

  /** After an action, reads if the answer would be stale, and otherwise saves a state that is new. */
  readonly #readOrSave: Observer = (nemesis) => {
    this.source.observe(nemesis);
    const { clients, violated } = nemesis.execution;
    const reader = this.#detector.findReader(nemesis);
    const previous = this.#lastSituation;
    this.#lastSituation = null;
    if (violated !== null || reader === undefined) return;

    const lease = this.#detector.findLease(nemesis, reader.id);
    if (lease !== null && clients !== undefined && lease.index < clients.committed) {
      // The actions of this read must not start another one.
      nemesis.withObserver(this.source.observe, () => read(nemesis, lease.contact, reader.id));
      return;
    }

    const situation = describeSituation(nemesis, reader, lease);
    this.#lastSituation = situation;
    if (situation !== previous) this.#save(nemesis, situation);
  };

  #save(nemesis: ModelNemesis, name: string): void {
    const { length } = nemesis.execution;
    if (length > maxActions) return;
    const situation = this.#saved.get(name) ?? { name, states: [], cost: 0 };
    this.#saved.set(name, situation);

    const { states } = situation;
    const slot = Math.min(states.length, this.source.random.drawInteger(statesPerSituation));
    const replaced = states[slot];
    if (replaced === undefined || length < replaced.execution.length + maxExtraActions)
      states[slot] = nemesis.fork();
  }
}

/** Reads twice. A read that is pending may have begun before the commit, so it has to end first. */
function read(nemesis: ModelNemesis, contact: NodeId, reader: NodeId): void {
  nemesis.network.delayPending();
  for (let left = 2; left > 0 && !nemesis.execution.violated; left -= 1) {
    nemesis.act("read", contact);
    nemesis.flush(({ to }) => to === contact || to === reader);
  }
}

/** Says how close the others are to replacing the reader. With more situations, each gets too few tries. */
function describeSituation(nemesis: ModelNemesis, reader: NodeState, lease: Lease | null): string {
  const { rules, execution } = nemesis;
  const hasLease = lease !== null;
  const others = execution.nodes.filter(({ id }) => id !== reader.id && id !== lease?.contact);
  const rivals = others.filter((node) => listSupporters(nemesis, node, others));
  if (rivals.length === 0) return `${hasLease}, no rival`;

  const ahead = others.filter(({ term }) => term > reader.term);
  const isReplaced = ahead.some(({ role }) => role === "leader");
  const progress = isReplaced ? "replaced" : `${Math.min(2, ahead.length)} ahead`;
  const isLargeCluster = others.length > 2;
  const hasDefector = rivals.some(({ lead }) => lead !== reader.lead);
  const membership = membershipOf(reader, rules);
  const disagreesOnVoters = rivals.some(
    (node) => !isJsonEqual(membershipOf(node, rules), membership),
  );
  return [hasLease, progress, isLargeCluster, hasDefector, disagreesOnVoters].join();
}
