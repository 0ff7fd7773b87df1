/**
 * Detects an export from a log store that lacks pages. An API response says so in the fields around its
 * entries:
 *
 *     {"events": […], "nextToken": "Bxkq"}                        CloudWatch
 *     {"hits": {"total": {"value": 900}, "hits": […]}}            Elasticsearch
 *
 * If we took the first page for the whole log, an outage would seem to last "until the logs end".
 */

import get from "es-toolkit/compat/get";

/** The fields that lead to the next page: of CloudWatch and its CLI, Google Cloud, Datadog and Elasticsearch's SQL. */
const nextPageFields = ["nextToken", "NextToken", "nextPageToken", "meta.page.after", "cursor"];

/** The fields that count all matching entries: of Elasticsearch since and before 7, and of Logs Insights. */
const totalFields = ["hits.total.value", "hits.total", "statistics.recordsMatched"];

/** The values by which a store admits that it has not searched everything. */
const unfinishedSearch: Readonly<Record<string, (value: unknown) => boolean>> = {
  timed_out: (value) => value === true,
  is_partial: (value) => value === true,
  "_shards.failed": (value) => Number(value) > 0,
  "meta.status": (value) => value === "timeout",
  status: (value) => value === "Running" || value === "Timeout" || value === "Cancelled",
};

/** Follows the pages of one file, in their order. */
export class Pages {
  #entries = 0;
  #total = 0;
  #nextPageField: string | undefined;
  #unfinishedField: string | undefined;

  /** @param envelope - What is left of a response without its entries. */
  add(envelope: unknown, entries: number): void {
    this.#entries += entries;
    // Without any list of entries, this is itself an entry, whose fields may mean anything.
    if (this.#entries === 0) return;

    const read = (field: string): unknown => get(envelope, field);
    // Elasticsearch stops counting at 10,000, and "gte" says that there are more.
    const uncounted = read("hits.total.relation") === "gte" ? 1 : 0;
    const total = totalFields.map(read).find((value) => typeof value === "number") ?? 0;
    this.#total = Math.max(this.#total, total + uncounted);
    this.#nextPageField = nextPageFields.find((field) => Boolean(read(field)));
    this.#unfinishedField ??= Object.keys(unfinishedSearch).find((field) =>
      unfinishedSearch[field]!(read(field)),
    );
  }

  /** Says what is missing and how to get it, or returns null if nothing is. */
  describeMissingEntries(): string | null {
    const advice = "Fetch every page, and put them all into one file, in their order";
    if (this.#nextPageField !== undefined)
      return `this is one page of a longer response, as its "${this.#nextPageField}" shows. ${advice}`;
    if (this.#entries < this.#total)
      return `this is one page of a longer response, which counts more entries than the ${this.#entries} here. ${advice}`;
    if (this.#unfinishedField !== undefined)
      return `the log store has not finished its search, as "${this.#unfinishedField}" shows. Repeat the query for a shorter period`;
    return null;
  }
}
