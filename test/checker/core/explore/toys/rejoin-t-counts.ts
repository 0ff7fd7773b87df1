/**
 * The state space sizes of the REJOIN-T election benchmark (see rejoin-t.ts). The model checkers
 * TLC, Rumur and Spin all report these sizes.
 */

import type { StateSpaceSize } from "#test/checker/core/explore/search-helpers.ts";
import type { ElectionBenchmarkBounds } from "./rejoin-t.ts";

/**
 * The reference counts of each instance. A key has the form "electionTick maxTerm capacity
 * maxInFlight".
 */
export const electionBenchmarkReferenceCounts = {
  "2 3 1 1": { states: 15_616, transitions: 40_219, depth: 24 },
  "2 4 1 1": { states: 246_245, transitions: 764_596, depth: 55 },
  "2 3 1 3": { states: 3_175_958, transitions: 17_749_610, depth: 63 },
  "2 3 1 6": { states: 7_723_323, transitions: 57_014_950, depth: 60 },
  "2 4 1 3": { states: 103_906_515, transitions: 658_815_170, depth: 83 },
} as const satisfies Readonly<Record<string, StateSpaceSize>>;

export type ElectionBenchmarkName = keyof typeof electionBenchmarkReferenceCounts;

export const electionBenchmarkNames = Object.keys(
  electionBenchmarkReferenceCounts,
) as readonly ElectionBenchmarkName[];

export function parseElectionBenchmarkBounds(name: ElectionBenchmarkName): ElectionBenchmarkBounds {
  const [electionTick, maxTerm, capacity, maxInFlight] = name.split(" ").map(Number) as [
    number,
    number,
    number,
    number,
  ];
  return { electionTick, maxTerm, capacity, maxInFlight };
}
