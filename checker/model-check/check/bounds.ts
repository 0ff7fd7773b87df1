/**
 * Defines the _bounds_ of a result: the limits within which it is valid. "Holds" for three members
 * and zero delay says nothing about five, so every result is printed with its bounds.
 *
 * Bounds are stored as data, and the table `phrases` turns them into words:
 *
 *     { members: [3], delay: "sync" }     3 members; zero message delay
 */

import { compact, uniq } from "es-toolkit";

import type { NetworkModel } from "#model/cluster/config.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";

/** The phrase for each kind of bound, in the order in which they are printed. */
const phrases = {
  scenario: (description: string) => description.replace(/\.$/, "").replace(/^A(?= |s )/, "a"),
  members: (sizes: readonly number[]) =>
    sizes.every((size) => size === 1) ? "1 member" : `${formatSizes(sizes)} members`,
  overrides: (settings: readonly string[]) => formatList(settings),
  timeout: ({ electionTick, tickMs }: Pick<Scenario, "electionTick" | "tickMs">) =>
    `an election timeout of ${(electionTick * tickMs) / 1000} s (${electionTick} ticks)`,
  timeouts: (ticks: readonly number[]) =>
    `timeouts of ${formatList(ticks.map(String), "or")} ticks`,
  delay(delay: NetworkModel["delay"], tickMs?: number) {
    if (delay === "sync") return "zero message delay";
    if (delay === 0) return "messages that arrive before their receiver's next tick";
    return delay === "async" ? "any delay" : `a delay of up to ${formatTicks(delay, tickMs)}`;
  },
  latencyMs: (meanMs: number) => `a latency of ${meanMs} ms`,
  order: (order: NetworkModel["order"]) =>
    order === "fifo" ? "links that keep messages in order" : "links that reorder messages",
  skew: (skew: NetworkModel["skew"]) =>
    skew === "async"
      ? "any clock skew"
      : `clocks within ${formatCountWithNoun(skew, "tick")} of each other`,
  /** The faults and requests that may occur. No other can. */
  events: (
    counts: readonly { name: string; count: number; nouns: readonly [string, string] }[],
  ) => {
    const items = counts.map(
      ({ count, nouns: [one, many] }) => `${count} ${count === 1 ? one : many}`,
    );
    return items.length === 0 ? "no new faults or requests" : `at most ${items.join(", ")}`;
  },
  /**
   * Set only for a variant that can lose writes, whose PASS would otherwise seem to cover power
   * losses.
   */
  keepsPower: (_: true) => "no power losses",
  /** The faults that may occur any number of times, such as "partitions". */
  recurring: (faults: string) => `any number of ${faults}`,
  pauseTicks: (ticks: number, tickMs?: number) => `a stall lasts ${formatTicks(ticks, tickMs)}`,
  targets: (names: readonly string[]) => `only ${formatList(names)} may fail`,
  broken: (links: readonly string[]) => `the broken links ${formatList(links)}`,
  flapping: (links: readonly string[]) => `the flapping links ${formatList(links)}`,
  changes: (steps: readonly string[]) => `the membership changes ${formatList(steps)}`,
  maxCampaigns: formatMaxCampaigns,
  /** The number of campaigns at which a search gave up. `maxCampaigns`, in contrast, is a setting. */
  searchedCampaigns: formatMaxCampaigns,
  maxInflight: (count: number) => `at most ${formatCountWithNoun(count, "append")} in flight`,
  maxEntries: (count: number) => `logs of up to ${count} ${count === 1 ? "entry" : "entries"}`,
  maxNewEntries: (count: number) =>
    `logs that grow at most ${count} ${count === 1 ? "entry" : "entries"} beyond the longest initial one`,
  release: (patch: string) => `the rules of etcd ${patch} or later`,
  /** Further assumptions that have no number, already in words. */
  conditions: (conditions: readonly string[]) => conditions.join("; "),
};

export type Bounds = {
  readonly [Kind in keyof typeof phrases]?: Parameters<(typeof phrases)[Kind]>[0] | undefined;
};

function formatMaxCampaigns(count: number): string {
  return `at most ${formatCountWithNoun(count, "election round")}`;
}

/** Returns "12 ticks (3.6 s)". A random search or a proof may have no length of a tick. */
export function formatTicks(ticks: number, tickMs: number | undefined): string {
  const count = formatCountWithNoun(ticks, "tick");
  return tickMs === undefined || ticks === 0 ? count : `${count} (${(ticks * tickMs) / 1000} s)`;
}

export const formatBounds = (bounds: Bounds, separator = "; ", tickMs?: number): string =>
  listPhrases(bounds, tickMs).join(separator);

export function listPhrases(bounds: Bounds, tickMs = bounds.timeout?.tickMs): string[] {
  const texts = Object.entries(phrases).map(([kind, phrase]) => {
    const value = bounds[kind as keyof Bounds];
    return value === undefined ? "" : phrase(value as never, tickMs);
  });
  return compact(texts);
}

/** Returns "3", "3 or 5" or "3 to 5". */
function formatSizes(sizes: readonly number[]): string {
  const sorted = sortSizes(sizes);
  const isRange = sorted.length > 2 && sorted.at(-1)! - sorted[0]! === sorted.length - 1;
  return isRange ? `${sorted[0]} to ${sorted.at(-1)}` : formatList(sorted.map(String), "or");
}

const sortSizes = (sizes: readonly number[]): number[] => uniq(sizes).sort((a, b) => a - b);

/**
 * Replaces the planned cluster sizes by those that a random search has really run, if it has run
 * any.
 */
export const withSizes = (bounds: Bounds, sampled: readonly number[]): Bounds =>
  sampled.length === 0 ? bounds : { ...bounds, members: sortSizes(sampled) };
