/**
 * Counts the warnings of a file. A server under load logs the same warning hundreds of times a
 * second, so those with one message, writer and second share an entry.
 */

import { difference, uniqBy } from "es-toolkit";

import { maxJournalDelayMs } from "./line-order.ts";
import type { UnattributedWarning } from "./record.ts";

type SingleWarning = Omit<UnattributedWarning, "count">;

/** The maximum number of entries that are kept of one file. */
const maxEntries = 20_000;

export class ServerWarningCounter {
  /** The number of lines that were dropped to bound memory use. */
  droppedLines = 0;

  readonly #entries = new Map<string, { readonly first: SingleWarning; count: number }>();
  /**
   * Counts how often the time of unmarked lines has gone back, as it does between the concatenated logs
   * of two members. Their warnings must not share an entry.
   */
  #section = 0;
  #lastMs: number | null = null;

  add(warning: SingleWarning): void {
    this.#trackSection(warning);

    const key = `${this.#section} ${toRepetitionKey(warning)}`;
    const entry = this.#entries.get(key);
    if (entry === undefined) this.#entries.set(key, { first: warning, count: 1 });
    else entry.count += 1;

    if (this.#entries.size > maxEntries) this.#dropMiddle();
  }

  /** Lists the entries in the order of their first lines. */
  list(): UnattributedWarning[] {
    return [...this.#entries.values()].map(({ first, count }) => ({ count, ...first }));
  }

  #trackSection({ origin, timestamp }: SingleWarning): void {
    if (origin !== null || timestamp === null) return;
    if (this.#lastMs !== null && timestamp.ms < this.#lastMs - maxJournalDelayMs)
      this.#section += 1;
    this.#lastMs = timestamp.ms;
  }

  /** Keeps the first and last quarter of the entries. Between them, it keeps each error once. */
  #dropMiddle(): void {
    const quarter = maxEntries / 4;
    const middle = [...this.#entries].slice(quarter, -quarter);
    const errors = middle.filter(([, { first }]) => first.severity !== "warning");
    const spared = uniqBy(errors, ([, { first }]) => first.message).slice(0, quarter);

    for (const [key, { count }] of difference(middle, spared)) {
      this.#entries.delete(key);
      this.droppedLines += count;
    }
  }
}

function toRepetitionKey(warning: SingleWarning): string {
  const { message, origin, memberId, timestamp, location, severity, failure } = warning;
  // Without a timestamp, each line gets an entry of its own.
  const time = timestamp === null ? `line ${location.line}` : Math.floor(timestamp.ms / 1000);
  const connection = failure && `${failure.peer ?? failure.host} ${failure.error.reason}`;
  return `${time} ${origin} ${memberId} ${severity} ${message} ${connection}`;
}
