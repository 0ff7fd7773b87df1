/** Reads a member's election timer and lease from its state in a timeline. */

import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import { hasLease } from "#model/raft/rules.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";
import { mayCampaign } from "./member-state.ts";
import { getStatesAfter, type ExecutionTimeline } from "./timeline.ts";

/** The timers of a running member that does not lead. All values are ticks. */
export interface MemberTimers {
  readonly elapsed: number;
  /**
   * The values that the random timeout can still have. The model draws it only when a tick depends
   * on it. Null for a member that cannot campaign, such as a learner.
   */
  readonly timeout: { readonly min: number; readonly max: number } | null;
  /** For how long it still ignores vote requests, or null without a lease or a known leader. */
  readonly lease: number | null;
  /** The longest timeout that the member can draw. */
  readonly longest: number;
}

/**
 * Returns a member's timers after step `index`, where -1 is the initial state. Returns null if the
 * member leads or is down, or if the timeline does not know its timers.
 */
export function readTimers(
  timeline: ExecutionTimeline,
  index: number,
  name: string,
): MemberTimers | null {
  const stage = timeline.timerRules.findLast(({ from }) => from <= Math.max(0, index));
  const state = getStatesAfter(timeline, index).get(name) as TraceMemberState;
  if (stage === undefined || !state.up || state.role === "leader") return null;
  const rules = stage.members[timeline.members.findIndex((member) => member.name === name)]!;
  const { electionElapsed: elapsed, timeout: min, timeoutOpen, lead } = state;
  const longest = Math.max(min, state.maxTimeout ?? computeMaxElectionTimeout(rules));
  return {
    elapsed,
    timeout: mayCampaign(name, state) ? { min, max: timeoutOpen ? longest : min } : null,
    lease: hasLease(rules) && lead !== null ? Math.max(0, rules.electionTick - elapsed) : null,
    longest,
  };
}

/** Formats a timeout as "7", or as "5–9" if it has not been drawn yet. */
export const formatTimeout = ({ min, max }: NonNullable<MemberTimers["timeout"]>): string =>
  min === max ? `${min}` : `${min}–${max}`;
