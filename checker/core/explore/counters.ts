export interface Counter {
  count: number;
}

/** Counters by name. The search caches each `Counter`, so that counting needs no lookup. */
export class NamedCounters {
  readonly #counters = new Map<string, Counter>();

  counterOf(name: string): Counter {
    let counter = this.#counters.get(name);
    if (counter === undefined) {
      counter = { count: 0 };
      this.#counters.set(name, counter);
    }
    return counter;
  }

  /** Returns the counts that are not zero. */
  read(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const [name, { count }] of this.#counters) if (count > 0) counts[name] = count;
    return counts;
  }
}
