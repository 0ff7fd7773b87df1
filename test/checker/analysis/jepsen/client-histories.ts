/** Generates the history that clients of a correct server record. */

import type { DataTypeName } from "#checker/analysis/jepsen/schema.ts";

/** One line of a history in JSON. */
export interface HistoryEvent {
  readonly process: number;
  readonly type: string;
  readonly f: string;
  readonly value: unknown;
}

export interface HistoryShape {
  readonly dataType: DataTypeName;
  readonly operations: number;
  readonly clients: number;
  /** The number of distinct values that are written. */
  readonly values: number;
  /** One of this many operations times out. It may still take effect later. */
  readonly timeoutRatio: number;
}

/** @param random - Returns an integer from 0 to `bound - 1`. */
export function generateLinearizableHistory(
  { dataType, operations, clients, values, timeoutRatio }: HistoryShape,
  random: (bound: number) => number,
): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  const processes = Array.from({ length: clients }, (_, client) => client);
  /** The latest event of each client's operation. A completion has not been recorded yet. */
  const pending = new Map<number, HistoryEvent>();
  const delayed: HistoryEvent[] = [];
  let register: unknown = dataType === "kv" ? "" : null;
  let version = 0;
  const isVersioned = dataType === "versioned-register";
  const invoke = (): [f: string, value: unknown] => {
    const kind = random(3);
    if (dataType === "kv") {
      const update = random(4) === 0 ? "put" : "append";
      return kind === 0 ? ["get", null] : [update, `${random(values)},`];
    }
    const expected = random(2) === 0 ? register : random(values);
    const value = [null, random(values), [expected, random(values)]][kind];
    return [["read", "write", "cas"][kind]!, isVersioned ? [null, value] : value];
  };
  const execute = (event: HistoryEvent): HistoryEvent => {
    const { f } = event;
    const argument = isVersioned ? (event.value as unknown[])[1] : event.value;
    const succeed = (value: unknown) => ({
      ...event,
      type: "ok",
      value: isVersioned ? [version, value] : value,
    });
    if (f === "read" || f === "get") return succeed(register);
    const [expected, written] = f === "cas" ? (argument as unknown[]) : [register, argument];
    if (expected !== register) return { ...event, type: random(2) === 0 ? "fail" : "mismatch" };
    register = f === "append" ? `${register as string}${written as string}` : written;
    version += 1;
    return succeed(argument);
  };
  for (let remaining = operations; remaining > 0 || pending.size > 0;) {
    if (delayed.length > 0 && random(20) === 0) execute(delayed.shift()!);
    const client = random(clients);
    const event = pending.get(client);
    if (event === undefined) {
      if (remaining === 0) continue;
      remaining -= 1;
      const [f, value] = invoke();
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
