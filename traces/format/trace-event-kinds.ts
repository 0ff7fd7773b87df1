/** Lists the kinds of a trace's events. Every page needs them, and must not load the schemas to get them. */

/** An event that tells several of these has the first. traces/README.md describes them. */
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
