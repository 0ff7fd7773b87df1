/** Measures how far the clocks of a counterexample drift apart. */

import { sortBy } from "es-toolkit";

import type { Trace } from "../../../traces/format/documents.ts";

/** Over the steps with the indexes `first` to `last`, `slow` runs, but ticks less often than `fast`. */
export interface ClockLag {
  readonly slow: string;
  readonly fast: string;
  readonly ticks: number;
  readonly first: number;
  readonly last: number;
  /** Whether `slow` leads at the end of those steps. */
  readonly isLeader: boolean;
}

/**
 * Returns the largest lag of at least half an election timeout, preferably a leader's, since a lease
 * expires by that clock. There is none if the model keeps the clocks together, or counts no ticks.
 */
export function findClockLag({
  network,
  members,
  steps,
  scenarioSettings,
}: Trace): ClockLag | undefined {
  if (network.timers === "free" || (network.skew !== "async" && network.skew <= 1))
    return undefined;
  const lags: ClockLag[] = [];
  for (const { name: slow } of members) {
    for (const { name: fast } of members) {
      let [ticks, first] = [0, 0];
      for (const [last, step] of steps.entries()) {
        const { up, role } = step.members[slow]!;
        if (!up) ticks = 0;
        if (!up || step.action.kind !== "tick") continue;
        if (step.member === slow) ticks = Math.max(0, ticks - 1);
        else if (step.member === fast) {
          if (ticks === 0) first = last;
          ticks += 1;
          lags.push({ slow, fast, ticks, first, last, isLeader: role === "leader" });
        }
      }
    }
  }
  const far = lags.filter(({ ticks }) => ticks >= Math.max(2, scenarioSettings.electionTick / 2));
  return sortBy(far, ["isLeader", "ticks", "last"]).at(-1);
}
