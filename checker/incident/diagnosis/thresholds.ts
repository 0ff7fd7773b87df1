/** Names the durations by which logs are interpreted. Each follows from the election timeout. */

import type { LogObservations } from "#traces/logs/history/observations.ts";

export const deriveThresholds = (electionMs: number) => ({
  /** Lines this close belong to one exchange: etcd advises a timeout of ten round trips. */
  roundTripMs: electionMs / 10,
  /** A member may be silent for this long without a fault, since heartbeats come at intervals. */
  normalPauseMs: electionMs / 4,
  /** A guess at how long a reachable peer may take to log a message, with load and clock error. */
  reactionMs: electionMs / 2,
  /** A leader that has lost its quorum steps down after one to two timeouts (CheckQuorum). */
  meanStepDownMs: 1.5 * electionMs,
  /** Every randomized timeout has expired by then, so a leader that lasts this long is stable. */
  maxTimeoutMs: 2 * electionMs,
  /** Members notice a failure, and finish their first election, within this time. */
  failoverMs: 3 * electionMs,
  /** A cause precedes its outage, but a slow operation is reported only once it has ended. */
  warningMarginMs: 5 * electionMs,
  /** A member without a leader campaigns often in this time. If no line shows it, its log is cut. */
  staleLogMs: 10 * electionMs,
});

export type TimedObservations = LogObservations & ReturnType<typeof deriveThresholds>;
