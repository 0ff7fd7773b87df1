/** Converts an election timeout that is given as a time into ticks. */

import type { Scenario } from "#model/cluster/scenarios.ts";
import type { ModelOptions } from "./schema.ts";

/** etcd's server does not start with a shorter election timeout. */
const minServerElectionTick = 5;

/** Returns the length of a tick. The scenario's is shortened if etcd would refuse it with the given timeout. */
export function resolveTickMs(options: ModelOptions, { tickMs }: Scenario): number {
  const { heartbeatInterval, electionTimeout, electionTick } = options;
  if (heartbeatInterval !== undefined) return heartbeatInterval;
  if (electionTimeout === undefined || electionTick !== undefined) return tickMs;
  const longestMs = Math.floor(electionTimeout / minServerElectionTick);
  return longestMs < 1 ? tickMs : Math.min(tickMs, longestMs);
}
