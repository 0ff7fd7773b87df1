/**
 * Checks the initial cluster of a scenario file or a trace for states that no Raft member can be in.
 * These rules relate several fields, which JSON Schema cannot express. For example:
 *
 *     cluster[1] (b).commit: expected at most 3 (the last log index), got 5.
 *
 * Each check of a single member returns the part of that message from the dot on, or null.
 */

import { initialStatesByScenario } from "#model/cluster/scenarios/built-in-states.ts";
import type { InitialMemberSpec, Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { noNode } from "#model/raft/ids.ts";
import { listSingleChanges } from "#model/raft/membership.ts";
import type { SingleChange } from "#model/raft/node.ts";
import { formatJsonPathSegment } from "#traces/util/json-diff.ts";
import type { Trace } from "./documents.ts";
import { numberMembers } from "./member-names.ts";
import { formatAlternatives } from "./schema-errors.ts";
import { formatValueForError } from "#traces/util/format-value.ts";

/**
 * Returns an error message if a trace's initial cluster is inconsistent, or null otherwise. The
 * steps are checked later, during replay.
 */
export function findTraceClusterError({ scenarioSettings, members }: Trace): string | null {
  const { members: size, start } = scenarioSettings;
  if (size !== members.length)
    return `scenarioSettings.members: expected ${members.length} (the length of "members"), got ${size}.`;
  const { minMembers } = initialStatesByScenario[start];
  if (scenarioSettings.cluster === undefined && size < minMembers)
    return `scenarioSettings.members: expected at least ${minMembers} for the initial state of ${start}, got ${size}.`;

  const unknown: string[] = [];
  const { cluster } = numberMembers<Scenario>(scenarioSettings, members, (name) =>
    unknown.push(name),
  );
  const names = members.map(({ name }) => name);
  if (unknown.length > 0)
    return `scenarioSettings: unknown member ${formatValueForError(String(unknown[0]))}; expected ${formatAlternatives(names)}.`;
  return cluster === undefined
    ? null
    : findInitialClusterStateError(cluster, names, "scenarioSettings.cluster");
}

/**
 * Checks that the logs, votes and roles of an initial cluster are consistent.
 *
 * @param location - The prefix of the error message.
 * @returns The first error, or null if there is none.
 */
export function findInitialClusterStateError(
  cluster: readonly InitialMemberSpec[],
  names: readonly string[],
  location: string,
): string | null {
  if (cluster.length !== names.length || cluster.some(({ name }, i) => name !== names[i])) {
    return `${location}: expected each of ${names.join(", ")} once, in this order.`;
  }
  for (const [i, member] of cluster.entries()) {
    const problem =
      findAppliedError(member) ??
      findLogError(member, cluster.length) ??
      findRoleError(member, i + 1) ??
      findProgressError(member, names);
    if (problem !== null) return `${location}[${i}] (${member.name})${problem}`;
  }
  return null;
}

/** The indexes must be in the order `compacted <= applied <= commit`. */
function findAppliedError(member: InitialMemberSpec): string | null {
  const { commit, applied = commit, compacted = 0, condition } = member;
  if (compacted > commit)
    return `.compacted: expected at most ${commit} (the commit index), got ${compacted}.`;
  if (applied < compacted || applied > commit)
    return `.applied: expected ${compacted} to ${commit} (from the snapshot to the commit index), got ${applied}.`;
  if (applied < commit && (condition === "down" || condition === "restarted"))
    return `.applied: expected ${commit}, because a member applies its committed entries when it starts.`;
  return null;
}

/** A log is a list of runs of entries, each with its term and its last index. */
function findLogError({ log, term, commit }: InitialMemberSpec, members: number): string | null {
  for (const [i, run] of log.entries()) {
    const previous = log[i - 1] ?? { term: 1, last: 0 };
    if (run.last <= previous.last)
      return `.log[${i}].last: expected more than ${previous.last}, got ${run.last}.`;
    if (run.term < previous.term)
      return `.log[${i}].term: expected at least ${previous.term}, got ${run.term}.`;

    const changes = run.change === undefined ? [] : listSingleChanges<SingleChange>(run.change);
    const changed = changes.find(({ member }) => member < 1 || member > members)?.member;
    if (changed !== undefined)
      return `.log[${i}].change.member: expected a name or a number from 1 to ${members}, got ${changed}.`;
  }

  const [lastTerm, lastIndex] = [log.at(-1)?.term ?? 0, log.at(-1)?.last ?? 0];
  if (lastTerm > term) {
    return `.term: expected at least ${lastTerm} (the term of the last log entry), got ${term}.`;
  }
  return commit > lastIndex
    ? `.commit: expected at most ${lastIndex} (the last log index), got ${commit}.`
    : null;
}

function findProgressError(leader: InitialMemberSpec, names: readonly string[]): string | null {
  if (leader.progress === undefined) return null;
  if (leader.role !== "leader") return '.progress: expected only with "role": "leader".';

  const last = leader.log.at(-1)?.last ?? 0;
  for (const { member, match, next } of leader.progress) {
    const name = names[member - 1];
    if (name === undefined || name === leader.name)
      return ".progress: expected other members only.";
    const field = `.progress${formatJsonPathSegment(name)}`;
    if (match > last)
      return `${field}.match: expected at most ${last} (the last log index), got ${match}.`;
    if (next <= match || next > last + 1)
      return `${field}.next: expected ${match + 1} to ${last + 1}, got ${next}.`;
  }
  return null;
}

function findRoleError(member: InitialMemberSpec, self: number): string | null {
  const { role, condition, term, vote, lead } = member;
  if (term === 0 && vote !== noNode) return ".vote: expected no vote in term 0.";

  const hasLostVolatileState = condition === "down" || condition === "restarted";
  if (role === "follower") {
    if (lead === self)
      return ".lead: a follower cannot be its own leader; expected another member or none.";
    return hasLostVolatileState && lead !== noNode
      ? `.lead: expected no leader for a member that is ${condition}.`
      : null;
  }

  if (hasLostVolatileState) return `.role: expected "follower" for a member that is ${condition}.`;
  if (term === 0) return ".term: expected at least 1 for a leader, got 0.";
  return vote === self && lead === self
    ? null
    : '.vote: expected "vote" and "lead" of a leader to be omitted or to name the leader itself.';
}
