/**
 * Gives each event of a trace a kind, a member and a term, so that a script need not read its sentence:
 *
 *     a campaigns, and is elected by b      { kind: "elected", member: "a", term: 2 }
 *
 * A sentence can describe several things. The kind is the first of `traceEventKinds` that is among them.
 */

import { minBy } from "es-toolkit";

import { traceEventKinds, type TraceEventKind } from "#traces/format/trace-event-kinds.ts";
import type { TimelineEvent, TimelineEventKind, TimelineStep } from "#traces/render/timeline.ts";

export interface EventSubject {
  readonly kind: TraceEventKind;
  readonly member: string;
  /** The member's term after its step. */
  readonly term: number;
}

/** @param steps - The steps that the event includes. */
export function classifyEvent(steps: readonly TimelineStep[]): EventSubject {
  const subjects = steps.flatMap(({ events, member, after }) =>
    ["other" as const, ...events.map(toKind)].map((kind) => ({
      kind,
      member,
      term: after.get(member)!.term!,
    })),
  );
  return minBy(subjects, ({ kind }) => traceEventKinds.indexOf(kind))!;
}

function toKind(event: TimelineEvent): TraceEventKind {
  // In a trace file, "deposed" means forced to step down by a higher term. Any other step-down is "resigned".
  if (event.kind === "deposed" && (event.by === null || event.successor !== undefined))
    return "resigned";
  return kinds[event.kind];
}

const kinds: Record<TimelineEventKind, TraceEventKind> = {
  stopFaults: "faultsStopped",
  panicked: "panicked",
  crash: "stopped",
  losePower: "stopped",
  shutDown: "stopped",
  restarted: "restarted",
  cut: "disconnected",
  heal: "reconnected",
  pause: "paused",
  resume: "resumed",

  elected: "elected",
  deposed: "deposed",
  lostQuorum: "resigned",
  campaign: "campaigned",
  preCampaign: "requestedPreVotes",
  abandonedCampaign: "campaignEnded",
  granted: "voteGranted",
  rejected: "voteRefused",
  ignored: "voteRefused",
  ignoredInLease: "voteRefused",
  ignoredLowerTerm: "voteRefused",
  transferRequested: "transferRequested",
  abandonedTransfer: "transferAbandoned",

  propose: "writeRequested",
  change: "changeRequested",
  reconfigured: "reconfigured",
  committed: "committed",
  appended: "logChanged",
  overwritten: "logChanged",
  discarded: "logChanged",
  rewritten: "logChanged",
  snapshot: "logChanged",
  compact: "logChanged",

  lose: "messageLost",
  routineLoss: "messageLost",
  received: "received",

  tick: "other",
  advance: "other",
  heartbeats: "other",
  missedTick: "other",
  peersConnect: "other",
  forwarded: "other",
  dropped: "other",
  pauseApply: "other",
  resumeApply: "other",
  answeredOldLeader: "other",
  ignoredOldLeader: "other",
  rejectedMessage: "other",
  duplicate: "other",
  late: "other",
  sentSnapshot: "other",
  reportSnapshot: "other",
  lowered: "other",
  forgotVote: "other",
  stallDisk: "other",
  awaitsDisk: "other",
  follows: "other",
  falseLead: "other",
  note: "other",
  violated: "other",
};
