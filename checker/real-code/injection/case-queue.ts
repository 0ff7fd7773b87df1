/**
 * Remembers the cases of one scenario instance, and decides which to try next.
 *
 * A *pass* tries every known case once. A search usually ends long before it has finished the first,
 * so the order matters. A scenario may have 60 restarts and only two failed jobs, and 30 other
 * scenarios also contain a follower that appends an entry. So we pick the kind of fault first, and
 * then prefer a step of a kind at which that fault has seldom been tried in any scenario.
 */

import { minBy } from "es-toolkit";

import { evenChancePercent, type Random } from "#checker/core/random.ts";
import type { InjectionCase } from "./fault-injector.ts";
import { faultDefinitions } from "./faults.ts";
import { probes } from "./probes.ts";

export interface QueuedCase {
  /** Runs with different options may see different effects at one point. We keep the rarest. */
  injectionCase: InjectionCase;
  /** The seed of the run that saw it. With another seed, a run may not get to the point at all. */
  seed: number;
  /** Each further attempt uses the next probe, starting from this one. */
  readonly firstProbe: number;
  attempts: number;
}

/** Each choice takes the rarest of this many random cases. */
const candidatesPerChoice = 8;

export class CaseQueue {
  /** All known cases, by a key that identifies them across runs. */
  readonly cases = new Map<string, QueuedCase>();
  /** The number of passes that have been completed. */
  passes = 0;
  /** The cases that the current pass has yet to try, by their kind of fault. */
  readonly #untried = new Map<string, QueuedCase[]>();

  /** @param timesChosen - How often each fault has been chosen at each coverage key. All queues share it. */
  constructor(private readonly timesChosen: Map<string, number>) {}

  add(injectionCase: InjectionCase, seed: number, random: Random): void {
    const { point, target, releaseAfter, coverageKey } = injectionCase;
    const key = `${point} ${nameFaultKind(injectionCase)} ${target} ${releaseAfter}`;
    const known = this.cases.get(key);
    if (known === undefined) {
      const firstProbe = random.drawInteger(probes.length);
      const queued = { injectionCase, seed, firstProbe, attempts: 0 };
      this.cases.set(key, queued);
      this.#enqueue(queued);
    } else if (coverageKey === known.injectionCase.coverageKey) {
      known.seed = seed;
    } else if (this.#countChoices(injectionCase) <= this.#countChoices(known.injectionCase)) {
      Object.assign(known, { injectionCase, seed });
    }
  }

  /** Removes the next case from the current pass. Returns undefined if no case is known yet. */
  take(random: Random): QueuedCase | undefined {
    if (this.cases.size === 0) return undefined;
    if (this.#untried.size === 0) {
      this.passes += 1;
      for (const queued of this.cases.values()) this.#enqueue(queued);
    }

    const all = [...this.#untried.values()];
    const prioritized = all.filter(
      ([first]) => faultDefinitions[first!.injectionCase.fault].isPrioritized,
    );
    const queues = prioritized.length > 0 && random.chance(evenChancePercent) ? prioritized : all;
    const candidates = Array.from({ length: candidatesPerChoice }, () =>
      random.pick(random.pick(queues)),
    );
    const chosen = minBy(candidates, ({ injectionCase }) => this.#countChoices(injectionCase))!;

    const { injectionCase } = chosen;
    this.timesChosen.set(nameChoice(injectionCase), this.#countChoices(injectionCase) + 1);
    const kind = nameFaultKind(injectionCase);
    const queue = this.#untried.get(kind)!;
    queue.splice(queue.indexOf(chosen), 1);
    if (queue.length === 0) this.#untried.delete(kind);
    return chosen;
  }

  #enqueue(queued: QueuedCase): void {
    this.#untried.getOrInsert(nameFaultKind(queued.injectionCase), []).push(queued);
  }

  #countChoices(injectionCase: InjectionCase): number {
    return this.timesChosen.get(nameChoice(injectionCase)) ?? 0;
  }
}

/** A delay that ends within the scenario counts as a kind of its own, because it has so many cases. */
const nameFaultKind = ({ fault, releaseAfter }: InjectionCase): string =>
  `${fault} ${releaseAfter !== undefined}`;

const nameChoice = (injectionCase: InjectionCase): string =>
  `${nameFaultKind(injectionCase)} ${injectionCase.coverageKey}`;
