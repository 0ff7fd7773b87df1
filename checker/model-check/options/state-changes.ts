/**
 * Changes fields of the members in a scenario's initial state, as `--set mn-1.term=151` does.
 *
 * The scenario is written out as a scenario file, edited, and read again. So a change is validated as a
 * file is. And where a change makes another field stale, it is enough to delete that field: reading gives
 * it the default that fits the new state (see scenario-members.ts).
 */

import { difference, maxBy, sortBy } from "es-toolkit";
import { produce, type Draft } from "immer";

import { termInSpec, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ScenarioFileMember } from "#traces/format/input-files.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { lastGivenIndexOf, listContradictions } from "./contradictions.ts";
import { parseScenarioDocument } from "./scenario-files.ts";

type Member = Draft<ScenarioFileMember>;

/**
 * The fields that `--set` can change, in the order in which they are applied. Setting one may reset
 * later ones, so an explicit value for those must come afterward.
 */
export const stateFields = [
  "term",
  "index",
  "commit",
  "condition",
  "role",
  "vote",
  "lead",
] as const;

export interface StateChange {
  /** The member's number, counted from 1. */
  readonly member: number;
  readonly field: (typeof stateFields)[number];
  /** As the user wrote it. */
  readonly value: string;
}

/**
 * Returns the fields of a scenario that hold its initial state, after some changes.
 *
 * @throws UsageError, prefixed with `where`, if a value is invalid or Raft cannot reach the resulting state.
 */
export function changeInitialState(
  scenario: Scenario,
  changes: readonly StateChange[],
  where: string,
): Partial<Scenario> {
  const file = toScenarioFile(scenario);
  const ordered = sortBy(changes, [({ field }) => stateFields.indexOf(field)]);
  const edited = produce(file, ({ cluster = [] }) => {
    for (const change of ordered) applyChange(change, cluster, where);
  });

  const changed = parseScenarioDocument(edited, where);
  rejectNewContradiction(parseScenarioDocument(file, where), changed, where);
  return pickDefined(changed, ["cluster", "term", "voters", "learners"]);
}

/**
 * Lists each member's current term and last index in the syntax of `--set`, as examples for an
 * error message.
 */
export function listTermsAndIndexes(cluster: readonly ScenarioFileMember[]): string[] {
  return cluster.map(
    (each) => `  ${each.name}.term=${each.term} ${each.name}.index=${lastGivenIndexOf(each)}`,
  );
}

function applyChange(change: StateChange, cluster: readonly Member[], where: string): void {
  const { field, value } = change;
  const member = cluster[change.member - 1]!;
  const parseNumber = (): number => {
    if (/^\d+$/.test(value)) return Number(value);
    throw new UsageError(
      `${where}: expected a whole number for ${member.name}.${field}, as in`,
      ...listTermsAndIndexes(cluster),
    );
  };

  // The casts are checked when the edited file is read.
  switch (field) {
    case "term":
      return setTerm(member, parseNumber());
    case "index":
      return setLastIndex(member, parseNumber(), cluster);
    case "commit":
      return setCommit(member, parseNumber());
    case "condition":
      return setCondition(member, value as NonNullable<Member["condition"]>);
    case "role":
      return setRole(member, value as NonNullable<Member["role"]>);
    case "vote":
    case "lead":
      member[field] = value === "none" ? null : value;
  }
}

function setTerm(member: Member, term: number): void {
  if (member.term === term) return;
  member.term = term;
  // A vote for another member belongs to the old term. A vote for itself can stay, as if it had
  // campaigned again.
  if (member.vote !== member.name) delete member.vote;
  resetLeadership(member);
}

function setCondition(member: Member, condition: NonNullable<Member["condition"]>): void {
  if (member.condition === condition) return;
  member.condition = condition;
  // A role does not survive a restart.
  if (condition === "down" || condition === "restarted") member.role = "follower";
  resetLeadership(member);
}

function setRole(member: Member, role: NonNullable<Member["role"]>): void {
  if (member.role === role) return;
  member.role = role;
  // By default, a leader has voted for itself.
  if (role === "leader") delete member.vote;
  resetLeadership(member);
}

/**
 * Deletes the fields that depend on who leads, so that they get their defaults when the file is
 * read again.
 */
function resetLeadership(member: Member): void {
  delete member.lead;
  if (member.role !== "leader") delete member.progress;
}

/**
 * Truncates or extends a member's log to end at `index`. New entries are copied from the longest
 * log that agrees with it.
 */
function setLastIndex(member: Member, index: number, cluster: readonly Member[]): void {
  const end = lastGivenIndexOf(member);
  const extensions = cluster.filter((other) => termInSpec(other, end) === termInSpec(member, end));
  const longest = maxBy(extensions, lastGivenIndexOf) ?? member;
  // If no log reaches the index, continue with the term of the last entry.
  const term = termInSpec(longest, index) ?? longest.log.at(-1)?.term ?? member.term;

  member.log = longest.log.filter(({ last }) => last <= index);
  if (lastGivenIndexOf(member) < index) member.log.push({ term, last: index });
  setCommit(member, Math.min(member.commit ?? 0, index));
}

/** Only committed entries can have been applied or compacted. */
function setCommit(member: Member, commit: number): void {
  member.commit = commit;
  for (const field of ["applied", "compacted"] as const)
    if (member[field] !== undefined) member[field] = Math.min(member[field], commit);
}

/**
 * Rejects the contradictions that the changes have introduced. Those that the scenario already had
 * are intended, as after a lost disk.
 */
function rejectNewContradiction(before: Scenario, after: Scenario, where: string): void {
  const knownCommit = Math.max(...toCluster(before).members.map(({ commit }) => commit));
  const intended = listContradictions(toCluster(before), knownCommit);
  const [added] = difference(listContradictions(toCluster(after), knownCommit), intended);
  if (added === undefined) return;
  throw new UsageError(
    `${where}: Raft cannot reach this state, because ${added}. To check it anyway, describe it in a scenario file.`,
  );
}

function toCluster({ cluster: members = [], voters }: Scenario) {
  return { members, voters: voters?.map((id) => members[id - 1]!) ?? members };
}
