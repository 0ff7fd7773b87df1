/**
 * Describes the difference between a member's memory and its stalled disk.
 *
 * For example, a member that votes while its disk is stalled has "term 3 and a vote for b" only in memory.
 * A power loss takes exactly that away, which is usually the key to the counterexample.
 */

import { compact, isEqual } from "es-toolkit";

import type { StalledDisk, StoredState } from "#model/raft/node.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { Named } from "#traces/format/member-names.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";
import { formatList } from "#traces/util/format.ts";
import { formatValue } from "./values.ts";

type Stored = Named<StoredState>;

/**
 * Returns the state that a member has after a power loss. The model keeps its memory until the restart.
 *
 * @param writes - How many writes of a torn step are on disk.
 */
export function readDisk(state: TraceMemberState, writes = 0): TraceMemberState {
  if (state.up || !state.disk) return state;
  const stored = [state.disk.synced, ...state.disk.torn][writes]!;
  const { term: logTerm, last: index } = stored.log.runs.at(-1) ?? stored.log.base;
  return { ...state, ...stored, logTerm, index };
}

/** Names what a member has in memory and not on disk, as in "term 3 and entry 2", or returns null. */
export const describeUnsynced = (state: PartialMemberState): string | null =>
  state.disk ? describeNewValues(state.disk.synced, state as TraceMemberState) : null;

/** Names the first `count` writes of a torn step, as in "term 3, then a vote for mn-1". */
export function describeWrites({ synced, torn }: Named<StalledDisk>, count = torn.length): string {
  const writes = torn
    .slice(0, count)
    .map((state, i) => describeNewValues(torn[i - 1] ?? synced, state));
  return compact(writes).join(", then ") || "none";
}

function describeNewValues(
  old: Stored,
  { term, vote, log, commit, applied, own }: Stored,
): string | null {
  const durable = Object.entries(old.own ?? {}).filter(
    ([name, value]) => own && !isEqual(own[name], value),
  );
  const parts = compact([
    term !== old.term && `term ${term}`,
    vote !== old.vote && (vote === null ? "a cleared vote" : `a vote for ${vote}`),
    log.base.last !== old.log.base.last && `a snapshot at index ${log.base.last}`,
    describeNewEntries(old.log, log),
    commit !== old.commit && `commit index ${commit}`,
    applied !== old.applied &&
      (commit === old.commit || applied !== commit) &&
      `applied index ${applied}`,
    ...durable.map(([name]) => `${name} = ${formatValue(own![name])}`),
  ]);
  return parts.length === 0 ? null : formatList(parts);
}

function describeNewEntries(old: Stored["log"], log: Stored["log"]): string | null {
  const findTerm = ({ runs }: Stored["log"], index: number) =>
    runs.find(({ last }) => index <= last)?.term;
  // A range in which two logs differ begins and ends at the edge of a run.
  const differing = [old.base, ...old.runs, log.base, ...log.runs]
    .flatMap(({ last }) => [last, last + 1])
    .filter((index) => index > log.base.last && findTerm(old, index) !== findTerm(log, index));
  if (differing.length === 0) return null;
  const written = differing.filter((index) => findTerm(log, index) !== undefined);
  const [first, last] = [Math.min(...differing), Math.max(...written)];
  if (written.length === 0) return `the deletion of entries from ${first} on`;
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}
