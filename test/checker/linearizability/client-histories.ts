/** Generates the history that clients of a correct register record. */

/** One line of a history in JSON. */
export interface HistoryEvent {
  readonly process: number;
  readonly type: string;
  readonly f: string;
  readonly value: unknown;
}

export interface HistoryShape {
  readonly operations: number;
  readonly clients: number;
  /** The number of distinct values that are written. */
  readonly values: number;
  /** One of this many operations times out. It may still take effect later. */
  readonly timeoutRatio: number;
}

/** @param random - Returns an integer from 0 to `bound - 1`. */
export function generateLinearizableHistory(
  { operations, clients, values, timeoutRatio }: HistoryShape,
  random: (bound: number) => number,
): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  const processes = Array.from({ length: clients }, (_, client) => client);
  /** The latest event of each client's operation. A completion has not been recorded yet. */
  const pending = new Map<number, HistoryEvent>();
  const delayed: HistoryEvent[] = [];
  let register: unknown = null;
  const execute = (event: HistoryEvent): HistoryEvent => {
    if (event.f === "read") return { ...event, type: "ok", value: register };
    const [expected, written] =
      event.f === "cas" ? (event.value as unknown[]) : [register, event.value];
    if (expected !== register) return { ...event, type: random(2) === 0 ? "fail" : "mismatch" };
    register = written;
    return { ...event, type: "ok" };
  };
  for (let remaining = operations; remaining > 0 || pending.size > 0;) {
    if (delayed.length > 0 && random(20) === 0) execute(delayed.shift()!);
    const client = random(clients);
    const event = pending.get(client);
    if (event === undefined) {
      if (remaining === 0) continue;
      remaining -= 1;
      const kind = random(3);
      const expected = random(2) === 0 ? register : random(values);
      const value = [null, random(values), [expected, random(values)]][kind];
      const f = ["read", "write", "cas"][kind]!;
      events.push({ process: processes[client]!, type: "invoke", f, value });
      pending.set(client, events.at(-1)!);
    } else if (event.type !== "invoke") {
      events.push(event);
      pending.delete(client);
    } else if (random(timeoutRatio) === 1) {
      if (random(2) === 0) delayed.push(event);
      pending.set(client, { ...event, type: "info" });
      processes[client]! += clients;
    } else pending.set(client, execute(event));
  }
  return events;
}
