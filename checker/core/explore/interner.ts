/** Assigns consecutive integer IDs to values, in order of first appearance. */
export class Interner<Value> {
  readonly #ids = new Map<string, number>();

  /**
   * @param keyOf - Must return the same key for two values if and only if they are equal.
   * @param onNew - Called after a value has been added.
   * @param values - The values by ID. Interners that share this array assign distinct IDs.
   */
  constructor(
    private readonly keyOf: (value: Value) => string,
    private readonly onNew?: (id: number, value: Value) => void,
    readonly values: Value[] = [],
  ) {}

  /** Returns the ID of a value, and assigns the next free ID if the value is new. */
  idOf(value: Value): number {
    const key = this.keyOf(value);
    const existingId = this.#ids.get(key);
    if (existingId !== undefined) return existingId;
    const id = this.values.length;
    this.#ids.set(key, id);
    this.values.push(value);
    this.onNew?.(id, value);
    return id;
  }

  /** Returns the value with the given ID. Throws if there is none. */
  valueOf(id: number): Value {
    const value = this.values[id];
    if (value === undefined) throw new Error(`no value has id ${id}`);
    return value;
  }
}
