/**
 * Finds the mistakes of an adapter that the schema cannot see, because they involve several fields. Each would
 * otherwise be blamed on the library.
 */

import { uniqBy } from "es-toolkit";

import type { MemberReport, Hello } from "#checker/real-code/protocol/schema.ts";

export const membershipOps: readonly string[] = ["add", "addLearner", "demote", "remove"];

/** Says what is wrong with an answer that matches the schema, or returns null. */
export const findResponseError = (
  answer: MemberReport,
  hello: Hello,
  isStalled: boolean,
): string | null =>
  findLogError(answer) ??
  findJobError(answer, isStalled) ??
  findMissingVoters(answer, hello, isStalled);

function findLogError({ log, first, commit }: MemberReport): string | null {
  if (first && log && !Number.isSafeInteger(first + log.length))
    return `first: expected a log that ends before 2^53, got ${first}.`;
  // Some libraries have a placeholder of term 0 at index 0. Without one, every index would be one too low.
  if (log && first === 0 && commit === log.length && log[0] !== 0)
    return `"first" is 0 and "commit" is ${commit}, but "log" lacks an entry. "first" is the index of its first one, so begin with the entry at index 0, or let "first" be 1.`;
  return null;
}

function findJobError({ jobs }: MemberReport, isStalled: boolean): string | null {
  if (!jobs?.length) return null;
  if (!isStalled) return "jobs: expected none, since the member is not stalled.";
  const areDistinct = uniqBy(jobs, ({ id }) => id).length === jobs.length;
  return areDistinct ? null : 'jobs: expected a different "id" for each.';
}

function findMissingVoters(
  answer: MemberReport,
  { ops }: Hello,
  isStalled: boolean,
): string | null {
  if (!answer.leader || answer.voters || isStalled) return null;
  const op = ops?.find((each) => membershipOps.includes(each));
  return op === undefined ? null : `missing the field "voters", which "${op}" needs.`;
}
