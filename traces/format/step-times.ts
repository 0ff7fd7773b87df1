/**
 * Computes the time of each step of an execution.
 *
 * A state of the model holds only how far each clock is ahead of the slowest one, or else no state
 * would ever repeat. A trace should say "at 1.5 s", so we count each member's ticks along the path.
 */

import type { SearchConfig } from "#model/cluster/config.ts";
import { untilResumed, type Member } from "#model/cluster/member.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";

/** Whether ticks measure a time that all members share. Message delay makes no difference. */
export const hasCommonTime = ({ skew, timers }: SearchConfig["network"]): boolean =>
  skew !== "async" && timers !== "free";

/**
 * Returns a function that must be called once for each step, in order, with the members after the
 * step. It returns the highest reading of any member's clock.
 *
 * A clock counts its member's ticks, including those that it misses during a pause. A restarted
 * member's clock resumes at the reading of the slowest running member, as in environment.ts.
 */
export function createTickCounter(): (action: ClusterAction, after: readonly Member[]) => number {
  const clocks: number[] = [];
  let latest = 0;
  return ({ kind, member }, after) => {
    const readClock = ({ node }: Member): number => clocks[node.id] ?? 0;
    const self = after[member - 1]!;
    if (kind === "restart") {
      const running = after.filter((other) => other.up && other !== self);
      clocks[member] = Math.min(latest, ...running.map(readClock));
    } else if (
      kind === "tick" ||
      kind === "missedTick" ||
      (kind === "pause" && self.paused !== untilResumed)
    ) {
      clocks[member] = readClock(self) + 1;
    }
    latest = Math.max(latest, readClock(self));
    return latest;
  };
}
