/** Chooses the timer settings with which the search for a trace runs. */

import { estimateTimers } from "../../../traces/logs/history/timers.ts";
import type { LogHistory } from "../../../traces/logs/history/history.ts";
import { findLoggedTimerMs } from "../../../traces/logs/history/versions.ts";
import { inferElectionTick } from "../conformance/validate.ts";
import type { TimerSettings } from "./reproduce.ts";

/**
 * Determines the heartbeat interval and the election timeout. Each is taken from the first
 * available source: the options, the startup lines in the logs, an estimate from the logs, or
 * etcd's default.
 */
export function resolveTimers(
  history: LogHistory,
  options: { readonly heartbeatInterval?: number; readonly electionTick?: number },
): TimerSettings & { source: string } {
  const loggedMs = findLoggedTimerMs(history.members, "heartbeatMs");
  const electionMs = findLoggedTimerMs(history.members, "electionMs");
  const loggedTicks = loggedMs && electionMs && Math.floor(electionMs / loggedMs);
  const tickMs = options.heartbeatInterval ?? loggedMs;
  const ticks = options.electionTick ?? loggedTicks;
  if (tickMs !== undefined && ticks !== undefined) {
    const isLogged = tickMs === loggedMs && ticks === loggedTicks;
    return {
      tickMs,
      electionTick: Math.max(2, ticks),
      source: isLogged ? "from the logs" : "set or overridden by options",
    };
  }
  const estimated = estimateTimers(history);
  return {
    tickMs: tickMs ?? estimated?.heartbeatMs ?? 100,
    electionTick: ticks ?? estimated?.electionTick ?? inferElectionTick(history),
    source: estimated === null ? "assumed to be etcd's defaults" : "estimated from the logs",
  };
}
