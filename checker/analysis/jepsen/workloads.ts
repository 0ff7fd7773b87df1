/**
 * Refuses the histories of workloads that are no register. Jepsen's bank, for example, also has a `read`:
 *
 *     {:process 0 :type :ok :f :read :value {0 60, 1 40}}
 *
 * Nobody wrote that value, so as a register the history would be "not linearizable", whatever the system did.
 */

import type { ClientOperation } from "./schema.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { ClientHistoryError } from "./edn.ts";
import { functionsByDataType, isRead } from "./layout.ts";
import type { ClientEvent } from "./validate-event.ts";

/** The functions of the common workloads of Jepsen and Maelstrom. */
const workloadsByFunction = new Map([
  ["transfer", "the bank workload"],
  ["add", "a set or counter workload"],
  ["txn", "a transactional workload"],
  ["enqueue", "a queue workload"],
  ["dequeue", "a queue workload"],
  ["acquire", "a lock workload"],
  ["broadcast", "the broadcast workload"],
  ["echo", "the echo workload"],
  ["generate", "the unique-ids workload"],
  ["send", "the kafka workload"],
  ["poll", "the kafka workload"],
]);

const supported = "quorate checks only registers (read, write, cas) and strings (get, put, append)";

/** @throws ClientHistoryError at the first function that belongs to another workload. */
export function rejectOtherFunctions(events: readonly ClientEvent[]): void {
  const other = events.find((event) => workloadsByFunction.has(event.f) && event.isClient);
  if (other === undefined) return;
  throw new ClientHistoryError(
    other.line,
    `unsupported operation ${formatValueForError(other.f)}, which belongs to ${workloadsByFunction.get(other.f)}; ${supported}`,
  );
}

const isCollection = (value: string | null): boolean =>
  value !== null && /^(?:[[{]|#\{)/.test(value);

/**
 * Recognizes another workload by its reads alone: all return collections, and nothing stores one. A
 * register that returns such a value only now and then is broken, and is checked.
 *
 * @throws ClientHistoryError at the first such read.
 */
export function rejectOtherReads(
  operations: readonly ClientOperation[],
  initialValue: string,
): void {
  const reads = operations.filter(
    ({ f, outcome, expected }) => isRead(f) && outcome === "ok" && expected !== "nil",
  );
  const [first] = reads;
  if (first === undefined || !reads.every(({ expected }) => isCollection(expected))) return;
  if (isCollection(initialValue) || operations.some(({ written }) => isCollection(written))) return;
  throw new ClientHistoryError(
    first.completionLine!,
    `every read returns a collection that nothing wrote, as in a bank or set workload; ${supported}. If this is a register, give --data-type register`,
  );
}

const dataFunctions = new Set<string>(Object.values(functionsByDataType).flat());

/**
 * Says so if a process acts like a client, but has no number and is therefore not checked.
 *
 * @throws ClientHistoryError if that leaves no client.
 */
export function noteUnnumberedClients(events: readonly ClientEvent[], notes: Set<string>): void {
  const unnumbered = events.find(
    (event) => event.type === "invoke" && dataFunctions.has(event.f) && !event.isClient,
  );
  if (unnumbered === undefined) return;
  const process = formatValueForError(unnumbered.process);
  if (!events.some(({ isClient }) => isClient))
    throw new ClientHistoryError(
      unnumbered.line,
      `process: expected a number, as Jepsen gives each client, got ${process}`,
    );
  notes.add(
    `process ${process} has no number, so it is no client, and its operations were not checked`,
  );
}
