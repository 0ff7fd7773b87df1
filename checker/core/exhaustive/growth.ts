/**
 * Finds what kept growing in a search that did not end. Suppose that a module counts its heartbeats in
 * `own.beats`. No state then ever repeats, and we should tell the user that, instead of advising a
 * longer search.
 *
 * States are numbered in the order of their discovery, so we compare the newest states at several
 * points of the search. That cannot prove that the growth is unbounded, so it only explains an
 * UNKNOWN, and never changes a verdict.
 */

import { range } from "es-toolkit";

import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { splitIntoGaps } from "#model/reductions/gaps.ts";
import type { ClusterSearchResult } from "./incompleteness.ts";

/** The points at which we sample the newest states, as fractions of the final number of states. */
const samplePoints = [0, 1 / 8, 1 / 4, 1 / 2, 1];
const statesPerSample = 200;

/** Returns "own.beats", "the terms" or "the logs", or undefined if nothing has grown throughout. */
export function findGrowth(
  { states, stateAt }: Pick<ClusterSearchResult, "states" | "stateAt">,
  { electionTick }: Scenario,
): string | undefined {
  const peaks = samplePoints.map((share) => {
    const end = Math.max(1, Math.floor(share * states));
    const recent = range(Math.max(0, end - statesPerSample), end);
    return findPeaks(recent.flatMap((i) => stateAt(i).localStates.map(({ node }) => node)));
  });

  return [...peaks.at(-1)!.keys()].find((name) => {
    const values = peaks.map((each) => each.get(name) ?? 0);
    // A timer also grows for a while, up to the longest timeout.
    const outgrowsTimers = values.at(-1)! - values[0]! > 2 * electionTick;
    return outgrowsTimers && values.slice(1).every((value, i) => value > values[i]!);
  });
}

/** Returns the largest value of each quantity of `listSizes` among these nodes. */
function findPeaks(nodes: readonly NodeState[]): Map<string, number> {
  const peaks = new Map<string, number>();
  for (const [name, size] of nodes.flatMap(listSizes))
    peaks.set(name, Math.max(size, peaks.get(name) ?? 0));
  return peaks;
}

/**
 * Lists the quantities that may grow, the likeliest cause first. The terms come before the logs,
 * because each new leader appends an entry, so growing terms also make the logs grow.
 */
function listSizes({ term, log, own = {} }: NodeState): [name: string, size: number][] {
  const fields = Object.entries(own).filter(([name]) => classifyOwnField(name) === null);
  return [
    ...fields.map(([name, value]): [string, number] => [
      `own.${name}`,
      typeof value === "number" ? Math.abs(value) : (JSON.stringify(value)?.length ?? 0),
    ]),
    ["the terms", splitIntoGaps(term).small],
    ["the logs", splitIntoGaps(lastIndex(log)).small],
  ];
}
