/**
 * Pairs the events of a Jepsen history into operations. A process has at most one operation pending, so a
 * completion belongs to the last invocation by the same process:
 *
 *     0 :invoke :write 1  ─┐
 *     1 :invoke :write 2   │  never completes, so its outcome is "info": it may or may not take effect
 *     0 :ok     :write 1  ─┘
 */

import type { ClientOperation } from "./schema.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { readArguments } from "./arguments.ts";
import { ClientHistoryError, formatEdnValue } from "./edn.ts";
import { isRead, type Layout } from "./layout.ts";
import type { MemoryGuard } from "./memory-guard.ts";
import { unquote, type ClientEvent } from "./validate-event.ts";

export interface NemesisEvent {
  /** The position among all events, as in `ClientOperation.invokedAt`. */
  readonly at: number;
  readonly line: number;
  readonly text: string;
}

/**
 * Returns the operations in the order of their invocations, and the events of the nemesis. Adds to `notes`
 * wherever it has to interpret a result.
 *
 * @throws ClientHistoryError if the events do not pair up.
 */
export function pairEvents(
  events: readonly ClientEvent[],
  layout: Layout,
  notes: Set<string>,
  memory: MemoryGuard,
): { operations: ClientOperation[]; nemesis: NemesisEvent[] } {
  const list = new OperationList(layout, notes);
  const nemesis: NemesisEvent[] = [];
  events.forEach((event, at) => {
    memory.reserve(bytesPerEvent);
    if (!event.isClient) nemesis.push(toNemesisEvent(event, at));
    else if (event.type === "invoke") list.invoke(event, at);
    else list.complete(event, at);
  });
  return { operations: list.operations, nemesis };
}

/** About what an event adds in memory: half of an operation, and its arguments. */
const bytesPerEvent = 150;

function toNemesisEvent({ line, f, value }: ClientEvent, at: number): NemesisEvent {
  const detail = unquote(formatEdnValue(value ?? "nil"));
  return { at, line, text: detail === "nil" ? f : `${f} ${detail}` };
}

const updateFunctions = ["write", "cas", "put", "append"];

/** An operation that its completion will update. */
type OpenOperation = { -readonly [Field in keyof ClientOperation]: ClientOperation[Field] };

class OperationList {
  readonly operations: ClientOperation[] = [];
  /** The pending operation of each process, or null if it has completed its last. */
  readonly #pending = new Map<string, OpenOperation | null>();

  constructor(
    private readonly layout: Layout,
    private readonly notes: Set<string>,
  ) {}

  invoke(event: ClientEvent, invokedAt: number): void {
    const { line, process } = event;
    const earlier = this.#pending.get(process);
    if (earlier) {
      throw createProcessError(
        event,
        `invokes an operation before it completes that of line ${earlier.line}`,
      );
    }

    const request = readArguments(event, this.layout);
    const first = this.operations[0];
    if (first !== undefined && (first.key === null) !== (request.key === null))
      throw new ClientHistoryError(line, "expected a key in every operation or in none");

    const operation: OpenOperation = {
      process,
      f: request.f,
      key: request.key,
      expected: request.expected,
      written: request.written,
      version: request.version,
      outcome: "info",
      invokedAt,
      completedAt: null,
      line,
      completionLine: null,
    };
    this.#pending.set(process, operation);
    this.operations.push(operation);
  }

  complete(event: ClientEvent, completedAt: number): void {
    const { process, type, f } = event;
    const operation = this.#pending.get(process);
    if (!operation) {
      // An :info without an invocation is only a marker, which Knossos also accepts. But if it names an
      // update, the invocation has been lost, and a correct read of that update would seem wrong.
      if (type === "info" && !updateFunctions.includes(f)) return;
      throw createProcessError(event, "completes an operation that it has not invoked");
    }
    this.#pending.set(process, null);

    completeOperation(operation, event, completedAt, this.layout);
    if (f === "get" && type === "ok" && operation.expected === "nil") {
      operation.expected = '""';
      this.notes.add('a get of nil was read as a get of ""');
    }
    if (
      this.layout.dataType === "versioned-register" &&
      type === "ok" &&
      operation.version === null
    )
      this.notes.add("an operation that reports no version is accepted at any version");
  }
}

const createProcessError = ({ line, process }: ClientEvent, problem: string): ClientHistoryError =>
  new ClientHistoryError(line, `process ${formatValueForError(process)} ${problem}`);

function completeOperation(
  invoked: OpenOperation,
  event: ClientEvent,
  completedAt: number,
  layout: Layout,
): void {
  const { type, f, line } = event;
  // The completion of an update may omit the arguments.
  const hasArguments = type === "ok" && (isRead(f) || (event.value ?? "nil") !== "nil");
  const { key, expected, written, version } = hasArguments ? readArguments(event, layout) : invoked;
  const isSameOperation =
    f === invoked.f &&
    (key === null || key === invoked.key) &&
    (event.key === undefined || formatEdnValue(event.key) === invoked.key) &&
    (isRead(f) || (expected === invoked.expected && written === invoked.written));
  if (!isSameOperation) {
    const problem = `expected the same function, key and arguments as the invocation on line ${invoked.line}`;
    throw new ClientHistoryError(line, problem);
  }
  invoked.expected = expected;
  invoked.version = version;
  invoked.outcome = type as ClientOperation["outcome"];
  invoked.completedAt = completedAt;
  invoked.completionLine = line;
}
