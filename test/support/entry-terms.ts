import { asLogIndex, noTerm, type LogIndex, type Term } from "#model/raft/ids.ts";
import { lastIndexOfEntries } from "#model/raft/log.ts";
import type { LogEntryRun } from "#model/raft/node.ts";

/** Returns the term of each of `entries`, which begin after index `after`. */
export function expandEntryTerms(
  entries: readonly LogEntryRun[],
  after: LogIndex,
): readonly Term[] {
  const count = lastIndexOfEntries(entries, after) - after;
  return Array.from({ length: count }, (_, offset) => {
    const index = asLogIndex(after + offset + 1);
    return entries.find(({ last }) => index <= last)?.term ?? noTerm;
  });
}
