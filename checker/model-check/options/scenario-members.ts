/**
 * Parses the parts of a scenario file that describe members: its `cluster`, and membership changes. Names
 * become member numbers, and omitted fields get their defaults. For example, if "b" leads term 2, then
 *
 *     { "name": "a", "term": 2, "log": [] }
 *
 * becomes a running follower of member 2, which has committed nothing and voted for nobody.
 */

import {
  defaultMemberIdentities,
  type InitialMemberSpec,
} from "#model/cluster/scenarios/scenarios.ts";
import { asNodeId, noNode } from "#model/raft/ids.ts";
import type { ConfChange } from "#model/raft/node.ts";
import { findInitialClusterStateError } from "#traces/format/initial-cluster.ts";
import type {
  ScenarioFile,
  ScenarioFileChange,
  ScenarioFileMember,
} from "#traces/format/input-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { findMemberNumber } from "./member-references.ts";

/**
 * Returns the names in the order of the member numbers, which is the order of the file. If the file
 * uses exactly the default names, they keep their usual numbers.
 */
export function listMemberNames(
  cluster: ScenarioFile["cluster"],
  size: number,
  where: string,
): readonly string[] {
  const defaults = defaultMemberIdentities(size).map(({ name }) => name);
  const names = cluster?.map(({ name }) => name) ?? defaults;
  if (names.length !== size)
    throw new UsageError(
      `${where}: members: expected ${names.length} (the length of "cluster"), got ${size}.`,
    );
  rejectDuplicate(names, `${where}: cluster: the name`);
  // Traces use the names as keys of objects.
  const reserved = names.find((name) => name in Object.prototype);
  if (reserved !== undefined)
    throw new UsageError(`${where}: cluster: the name "${reserved}" is reserved. Choose another.`);
  return names.every((name) => defaults.includes(name)) ? defaults : names;
}

/** Returns the members in the order of `names`, which {@link listMemberNames} has returned for them. */
export function parseInitialMembers(
  given: readonly ScenarioFileMember[],
  names: readonly string[],
  where: string,
): readonly InitialMemberSpec[] {
  const cluster = given
    .toSorted((a, b) => names.indexOf(a.name) - names.indexOf(b.name))
    .map((member) => parseMember(member, given, names, `${where}: cluster (${member.name})`));
  const invalid = findInitialClusterStateError(cluster, names, "cluster");
  if (invalid !== null) throw new UsageError(`${where}: ${invalid}`);
  return cluster;
}

function parseMember(
  member: ScenarioFileMember,
  cluster: readonly ScenarioFileMember[],
  names: readonly string[],
  where: string,
): InitialMemberSpec {
  const {
    vote = member.role === "leader" ? member.name : null,
    lead = findDefaultLead(member, cluster),
    log,
    progress = {},
    ...plainFields
  } = member;
  const toNumber = (name: string | null, field: string): number =>
    name === null ? noNode : findMemberNumber(name, names, `${where}.${field}`);

  const runs = log.map(({ change, ...run }, i) => {
    if (change === undefined) return run;
    return { ...run, change: parseChange(change, names, `${where}.log[${i}].change.member`) };
  });
  const peers = Object.entries(progress).map(([peer, fields]) => {
    const { match, next = match + 1, state = "replicate", recentActive = true } = fields;
    return { member: toNumber(peer, "progress"), match, next, state, recentActive };
  });

  const parsed: InitialMemberSpec = {
    ...plainFields,
    condition: member.condition ?? "up",
    role: member.role ?? "follower",
    commit: member.commit ?? 0,
    log: runs,
    vote: toNumber(vote, "vote"),
    lead: toNumber(lead, "lead"),
  };
  return peers.length > 0 ? { ...parsed, progress: peers } : parsed;
}

/** A member follows the leader of its term, unless it has stopped: Raft does not persist who leads. */
function findDefaultLead(
  { name, role, term, condition = "up" }: ScenarioFileMember,
  cluster: readonly ScenarioFileMember[],
): string | null {
  if (role === "leader") return name;
  if (condition !== "up" && condition !== "isolated") return null;
  const [leader, secondLeader] = cluster.filter(
    (other) => other.role === "leader" && other.term === term,
  );
  return leader !== undefined && secondLeader === undefined ? leader.name : null;
}

/** Parses a membership change, whose members are given by name or by number. */
export function parseChange(
  change: ScenarioFileChange,
  names: readonly string[],
  where: string,
): ConfChange {
  const parseSingle = ({ kind, member }: Extract<ScenarioFileChange, { member: unknown }>) => ({
    kind,
    member: asNodeId(typeof member === "number" ? member : findMemberNumber(member, names, where)),
  });
  if (change.kind === "leaveJoint") return change;
  if (change.kind !== "enterJoint") return parseSingle(change);
  // Otherwise, two logs that list the members in different orders would have different entries.
  const changes = change.changes.map(parseSingle).sort((a, b) => a.member - b.member);
  rejectDuplicate(
    changes.map(({ member }) => names[member - 1] ?? String(member)),
    `${where}:`,
  );
  return { kind: change.kind, changes, autoLeave: change.autoLeave ?? true };
}

export function rejectDuplicate(values: readonly string[], prefix: string): void {
  const duplicate = values.find((value, i) => values.indexOf(value) !== i);
  if (duplicate !== undefined) throw new UsageError(`${prefix} "${duplicate}" is listed twice.`);
}
