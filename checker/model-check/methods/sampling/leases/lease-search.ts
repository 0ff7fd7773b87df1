/**
 * Looks for stale reads in a variant that relies on clocks, without assuming how its lease works.
 *
 * A stale read needs a member that still serves reads from its lease after the others have elected a
 * leader and committed an entry. We call that member the *reader*. After every action, the search asks
 * what it would return (lease-detector.ts), and gives it a real read if the result misses a commit.
 *
 * One attack (lease-attack.ts) seldom gets that far, so the search builds on partial progress. It
 * classifies each state by a coverage key, such as "the reader has a lease" or "it has a lease, and a
 * competing candidate is in a later term". Whenever the key changes, the state is saved. Most
 * executions resume a saved state, and each key gets about the same number of actions.
 */

import { minBy } from "es-toolkit";

import { lowChancePercent } from "#checker/core/random.ts";
import type { ExecutionSource } from "#checker/model-check/methods/sampling/execution-source.ts";
import { listSupporters } from "#checker/model-check/methods/sampling/nemesis/groups.ts";
import {
  runRandomOperation,
  runRandomOperations,
} from "#checker/model-check/methods/sampling/nemesis/moves.ts";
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

/**
 * We save no state that takes more actions than this to reach, because long executions are slow to
 * shrink.
 */
const maxActions = 250;
const statesPerKey = 8;
/** A new state replaces a saved one unless it takes this many more actions to reach. */
const maxExtraActions = 20;
/**
 * After a while, all saved states descend from a few initial ones. So we discard them after this many
 * executions.
 */
const executionsPerRound = 500;
/** A coverage key in which nobody has a lease gets this many times fewer actions. */
const weightWithoutLease = 4;

/** The saved states of one coverage key, `name`. Each of them has a reader. */
interface StateGroup {
  readonly name: string;
  readonly states: ModelNemesis[];
  /** The weighted number of actions that were taken from them. */
  cost: number;
}

export class LeaseSearch {
  readonly #detector: LeaseDetector;
  readonly #saved = new Map<string, StateGroup>();
  /** The coverage key after the previous action, or null if that state was not worth saving. */
  #lastKey: string | null = null;
  #executions = 0;

  constructor(private readonly source: ExecutionSource) {
    // The steps of the trial reads do not count as part of the search.
    this.#detector = new LeaseDetector(source.request.steps.unchecked);
  }

  runExecution(): ModelNemesis {
    this.#executions += 1;
    if (this.#executions % executionsPerRound === 0) this.#saved.clear();
    const startsAfresh = this.#saved.size === 0 || this.source.random.chance(lowChancePercent);
    return startsAfresh ? this.#beginExecution() : this.#resume();
  }

  /**
   * Starts a new execution with a few random operations, to produce leaders and memberships that
   * attacks can begin from.
   */
  #beginExecution(): ModelNemesis {
    const nemesis = new ModelNemesis(
      this.source.runners.pick(),
      this.source.random,
      this.#readOrSave,
    );
    nemesis.upgradeSome();
    runRandomOperations(nemesis, 1 + this.source.random.drawInteger(4));
    return nemesis;
  }

  /** Picks two coverage keys, and resumes a state of the less explored one, usually with an attack. */
  #resume(): ModelNemesis {
    const { random } = this.source;
    const all = [...this.#saved.values()];
    const situation = minBy([random.pick(all), random.pick(all)], ({ cost }) => cost);
    const start = random.pick(situation.states);
    const nemesis = start.fork(this.#readOrSave);
    const reader = this.#detector.findReader(nemesis)!;
    const weight = this.#detector.findLease(nemesis, reader.id) === null ? weightWithoutLease : 1;

    this.#lastKey = situation.name;
    if (random.chance(lowChancePercent)) runRandomOperation(nemesis);
    else attackLease(nemesis, new LeaseReader(nemesis, this.#detector, reader));

    situation.cost += weight * (1 + nemesis.execution.length - start.execution.length);
    return nemesis;
  }

  /**
   * Runs after each action. It reads if the result would be stale, and otherwise saves the state if its
   * key has changed.
   */
  readonly #readOrSave: Observer = (nemesis) => {
    this.source.observe(nemesis);
    const { clients, violated } = nemesis.execution;
    const reader = this.#detector.findReader(nemesis);
    const previous = this.#lastKey;
    this.#lastKey = null;
    if (violated !== null || reader === undefined) return;

    const lease = this.#detector.findLease(nemesis, reader.id);
    if (lease !== null && clients !== undefined && lease.index < clients.committed) {
      // Use the plain observer, or each action of this read would trigger another read.
      nemesis.withObserver(this.source.observe, () => read(nemesis, lease.contact, reader.id));
      return;
    }

    const situation = computeCoverageKey(nemesis, reader, lease);
    this.#lastKey = situation;
    if (situation !== previous) this.#save(nemesis, situation);
  };

  #save(nemesis: ModelNemesis, name: string): void {
    const { length } = nemesis.execution;
    if (length > maxActions) return;
    const situation = this.#saved.get(name) ?? { name, states: [], cost: 0 };
    this.#saved.set(name, situation);

    const { states } = situation;
    // Never skip a slot, so that the array has no holes.
    const slot = Math.min(states.length, this.source.random.drawInteger(statesPerKey));
    const replaced = states[slot];
    if (replaced === undefined || length < replaced.execution.length + maxExtraActions)
      states[slot] = nemesis.fork();
  }
}

/**
 * Reads twice. An earlier read may still be pending, and need not see the commit. Only the next read is
 * then stale.
 */
function read(nemesis: ModelNemesis, contact: NodeId, reader: NodeId): void {
  nemesis.network.delayPending();
  for (let left = 2; left > 0 && !nemesis.execution.violated; left -= 1) {
    nemesis.act("read", contact);
    nemesis.flush(({ to }) => to === contact || to === reader);
  }
}

/**
 * Summarizes how close the others are to replacing the reader. The key is coarse on purpose: with more
 * keys, each would get too few attempts.
 */
function computeCoverageKey(nemesis: ModelNemesis, reader: NodeState, lease: Lease | null): string {
  const { rules, execution } = nemesis;
  const hasLease = lease !== null;
  const others = execution.nodes.filter(({ id }) => id !== reader.id && id !== lease?.contact);
  const candidates = others.filter((node) => listSupporters(nemesis, node, others));
  if (candidates.length === 0) return `${hasLease}, no rival`;

  const ahead = others.filter(({ term }) => term > reader.term);
  const isReplaced = ahead.some(({ role }) => role === "leader");
  const progress = isReplaced ? "replaced" : `${Math.min(2, ahead.length)} ahead`;
  const isLargeCluster = others.length > 2;
  const hasCandidateWithOtherLeader = candidates.some(({ lead }) => lead !== reader.lead);
  const membership = membershipOf(reader, rules);
  const disagreesOnVoters = candidates.some(
    (node) => !isJsonEqual(membershipOf(node, rules), membership),
  );
  return [
    hasLease,
    progress,
    isLargeCluster,
    hasCandidateWithOtherLeader,
    disagreesOnVoters,
  ].join();
}
