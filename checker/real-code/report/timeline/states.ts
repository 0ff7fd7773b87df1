/**
 * Converts the member states that an adapter reports into those of the viewer, which follow the model.
 *
 * For example, an adapter reports a log as the term of each entry, [1, 1, 2]. The viewer expects runs of
 * entries with the same term: term 1 up to index 2, and term 2 up to index 3.
 */

import { memoizeByObject } from "#model/memoize.ts";
import type { SavedState } from "#checker/real-code/failures/saved-run.ts";
import { labelMember } from "#checker/real-code/run/labels.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import { unknownTerm, type MemberLog, type MemberStatesByName } from "#traces/render/timeline.ts";
import type { ReportedStates } from "./steps.ts";

/** @param down - The members that stay down. */
export const toTimelineStates = (
  states: ReportedStates,
  down: readonly number[] = [],
): MemberStatesByName =>
  new Map(
    [...states].map(([id, saved]) => {
      const state = convertState(saved);
      return [labelMember(id), down.includes(id) ? { ...state, up: false } : state];
    }),
  );

/** Memoized, because the viewer detects an unchanged state by its identity. */
const convertState = memoizeByObject((state: SavedState): PartialMemberState => {
  const { term, commit, vote, log, first = 1, applied, note, jobs = [] } = state;
  return {
    up: !state.stopped,
    role: findRole(state),
    ...(term !== undefined && { term }),
    ...(vote !== undefined && { vote: vote === 0 ? null : labelMember(vote) }),
    ...(log !== undefined && { log: convertLog(first, log) }),
    ...(commit !== undefined && { commit }),
    reported: {
      writes: applied,
      membership: convertMembership(state),
      jobs: jobs.map((job) => (job.note ? `${job.kind} (${job.note})` : job.kind)),
      note,
    },
  };
});

function findRole({ leader, candidate }: SavedState) {
  if (leader) return "leader";
  return candidate ? "candidate" : "follower";
}

function convertLog(first: number, terms: readonly number[]): MemberLog {
  const entries = terms.map((term, i) => ({ term, last: first + i }));
  const runs = entries.filter(({ term }, i) => term !== terms[i + 1]);
  return { base: { term: unknownTerm, last: first - 1 }, runs };
}

function convertMembership({ voters, learners = [], outgoing = [] }: SavedState) {
  if (voters === undefined) return undefined;
  const name = (ids: readonly number[]): string[] => ids.map(labelMember).sort();
  const joint = { voters: name(outgoing), learners: [], autoLeave: false };
  return {
    voters: name(voters),
    learners: name(learners),
    ...(outgoing.length > 0 && { outgoing: joint }),
  };
}
