/**
 * Finds the mistakes in a response that the schema cannot express, because they involve several fields.
 *
 * Without these checks, we would blame the library for a mistake of its adapter. For example, a `first` that
 * is off by one makes a correct leader seem to commit an entry beyond the end of its log.
 */

import { uniqBy } from "es-toolkit";

import type { MemberReport, Hello } from "#checker/real-code/protocol/schema.ts";

export const membershipOps: readonly string[] = ["add", "addLearner", "demote", "remove"];

/** Describes what is wrong with a response that matches the schema, or returns null. */
export const findResponseError = (
  report: MemberReport,
  hello: Hello,
  isStalled: boolean,
): string | null =>
  findLogError(report) ??
  findJobError(report, isStalled) ??
  findMissingVoters(report, hello, isStalled);

function findLogError({ log, first, commit }: MemberReport): string | null {
  if (first && log && !Number.isSafeInteger(first + log.length))
    return `first: expected a log that ends before 2^53, got ${first}.`;
  // A log may begin at index 0, for example with a placeholder of term 0. If it has no such entry, every index
  // is one too low, which shows once the whole log is committed. An empty log has no index that could be wrong.
  if (log?.length && first === 0 && commit === log.length && log[0] !== 0)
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
  report: MemberReport,
  { ops }: Hello,
  isStalled: boolean,
): string | null {
  if (!report.leader || report.voters || isStalled) return null;
  const op = ops?.find((each) => membershipOps.includes(each));
  return op === undefined ? null : `missing the field "voters", which "${op}" needs.`;
}
