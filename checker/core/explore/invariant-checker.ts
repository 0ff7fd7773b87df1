/**
 * Evaluates invariants during a search, as seldom as possible.
 *
 * An invariant reads only an _observation_ of each member, such as its term, role and log. Most states
 * differ only in timers and messages, and so have the same observations. We call the invariants once
 * for each distinct combination, and cache the result as a bit set of the violated ones.
 */

import { PairCache, ProjectionCache } from "./caches.ts";
import type { ComponentTable } from "./components.ts";
import { Interner } from "./interner.ts";
import type { InvariantProperty, StateObserver } from "#model/system/transition-system.ts";

/** The maximum number of properties. A set of properties is a bit set in one small integer. */
const maxProperties = 30;

/** Checks invariants on interned states and steps, and evaluates them once per observation. */
export class InvariantChecker<LocalState, Shared, Observation, SharedObservation> {
  /** For each property, the number of distinct observations that exercised it. */
  readonly relevant: number[];
  /** The number of states on which the properties have been evaluated. */
  misses = 0;
  readonly #observations = new Interner<Observation>(JSON.stringify);
  readonly #sharedObservations = new Interner<SharedObservation>(JSON.stringify);
  readonly #states: ProjectionCache;
  readonly #checksSteps: boolean;
  readonly #steps = new PairCache((before, after) => this.#evaluateStep(before, after));

  constructor(
    private readonly properties: readonly InvariantProperty<Observation, SharedObservation>[],
    { observe, observeShared }: StateObserver<LocalState, Shared, Observation, SharedObservation>,
    components: ComponentTable<LocalState, Shared>,
  ) {
    if (properties.length > maxProperties)
      throw new Error(`a search supports at most ${maxProperties} properties`);
    this.relevant = properties.map(() => 0);
    this.#checksSteps = properties.some(({ checkTransition }) => checkTransition !== null);
    const internObservation = (id: number): number =>
      components.isShared(id)
        ? this.#sharedObservations.idOf(observeShared(components.sharedOf(id)))
        : this.#observations.idOf(observe(components.positionOf(id), components.localStateOf(id)));
    this.#states = new ProjectionCache(components.width, internObservation, (observations) =>
      this.#evaluateState(observations),
    );
  }

  get bytes(): number {
    return this.#states.bytes + this.#steps.bytes;
  }

  /** Returns the bit set of properties that the state at `states[start]` violates. */
  checkState(states: Int32Array, start: number): number {
    return this.properties.length === 0 ? 0 : this.#states.get(states, start);
  }

  /** Returns the bit set of properties that a change of one local state violates. */
  checkStep(before: number, after: number): number {
    if (!this.#checksSteps) return 0;
    const [from, to] = [this.#states.projectionOf(before), this.#states.projectionOf(after)];
    return from === to ? 0 : this.#steps.get(from, to);
  }

  #evaluateState(observations: readonly number[]): number {
    this.misses += 1;
    const state = {
      localStates: observations.slice(0, -1).map((id) => this.#observations.valueOf(id)),
      shared: this.#sharedObservations.valueOf(observations.at(-1)!),
    };
    let violated = 0;
    this.properties.forEach(({ relevant, checkState }, property) => {
      if (relevant(state)) this.relevant[property]! += 1;
      if (checkState !== null && checkState(state) !== null) violated |= 1 << property;
    });
    return violated;
  }

  #evaluateStep(from: number, to: number): number {
    const [before, after] = [this.#observations.valueOf(from), this.#observations.valueOf(to)];
    let violated = 0;
    this.properties.forEach(({ checkTransition }, property) => {
      if (checkTransition !== null && checkTransition(before, after) !== null)
        violated |= 1 << property;
    });
    return violated;
  }
}
