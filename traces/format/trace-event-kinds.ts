/**
 * Lists the kinds of a trace's events. This is a separate file so that an HTML report need not bundle
 * the schemas.
 */

/** An event that matches several kinds gets the earliest in this list. traces/README.md describes them. */
export const traceEventKinds = [
  "faultsStopped",
  "panicked",
  "stopped",
  "restarted",
  "disconnected",
  "reconnected",
  "paused",
  "resumed",
  "elected",
  "deposed",
  "resigned",
  "campaigned",
  "requestedPreVotes",
  "campaignEnded",
  "voteGranted",
  "voteRefused",
  "transferRequested",
  "transferAbandoned",
  "writeRequested",
  "changeRequested",
  "reconfigured",
  "committed",
  "logChanged",
  "messageLost",
  "received",
  "other",
] as const;
export type TraceEventKind = (typeof traceEventKinds)[number];
