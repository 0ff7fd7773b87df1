/**
 * Builds a scenario from a JSON file. A file extends a built-in scenario, its *base*, and states only what
 * differs. This one has the initial state of `partition`, but allows a second crash:
 *
 *     { "extends": "partition", "budgets": { "crashes": 2 } }
 *
 * The file's schema checks each field alone. This module checks that the fields fit each other and the base.
 */

import { basename } from "node:path";

import { isEqual, mapKeys, omit, uniqBy } from "es-toolkit";

import { findProperty, propertyGroups } from "#checker/core/properties/properties.ts";
import { listNestedObjectValues } from "#checker/core/properties/user-code/purity.ts";
import { initialStatesByScenario } from "#model/cluster/scenarios/built-in-states.ts";
import { builtInScenarios, findReservedScenario } from "#model/cluster/scenarios/catalog.ts";
import {
  hasOwnNames,
  listScenarioMembers,
  type InitialMemberSpec,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import { defaultMaxInflight } from "#model/cluster/setup.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { listSingleChanges } from "#model/raft/membership.ts";
import type { SingleChange } from "#model/raft/node.ts";
import { scenarioFileSchema, type ScenarioFile } from "#traces/format/input-files.ts";
import { parseDocument } from "#traces/format/read.ts";
import { timelineFieldSchemas } from "#traces/format/timeline-fields.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { toPlainData } from "#traces/util/plain-data.ts";
import { getByName } from "#traces/util/suggest.ts";
import { loadUserFile, UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { findMemberNumber, parseLinks } from "./member-references.ts";
import {
  listMemberNames,
  parseChange,
  parseInitialMembers,
  rejectDuplicate,
} from "./scenario-members.ts";
import { countPauseTicks } from "./timers.ts";
import { isJsonFile, readTextFile, rejectBuiltInName } from "#checker/core/user-files.ts";

/**
 * @param tickMs - The tick in which to count the file's durations, if an option replaces the file's own.
 * @throws UsageError if the file cannot be read, or is invalid.
 */
export const readScenarioFile = (path: string, tickMs?: number): Scenario =>
  loadUserFile("scenario", () => buildScenario(readTextFile(path), path, tickMs));

/** Validates a scenario object as if it were a file. An error begins with `where`. */
export const parseScenarioDocument = (
  file: ScenarioFile,
  where = "scenario",
  tickMs?: number,
): Scenario => buildScenario(toPlainData(file, where), where, tickMs);

/**
 * Reads the value of the option `scenario`, and checks it only against the schema. Returns null if the
 * option is absent, or names a built-in scenario.
 */
export function readScenarioDocument(
  given: string | ScenarioFile | undefined,
): Pick<ParsedFile, "file" | "where"> | null {
  if (typeof given === "object")
    return { file: validateFile(toPlainData(given, "scenario"), "scenario"), where: "scenario" };
  if (given === undefined || !isJsonFile(given)) return null;
  const file = loadUserFile("scenario", () => validateFile(readTextFile(given), given));
  return { file, where: given };
}

const validateFile = (source: string | object, where: string): ScenarioFile =>
  unwrapOrThrowUsageError(parseDocument(scenarioFileSchema, source), where);

/** A file that matches the schema, with the facts that every later step needs. */
interface ParsedFile {
  readonly file: ScenarioFile;
  /** The path of the file, or whatever else begins an error message. */
  readonly where: string;
  readonly base: Scenario;
  /** The names of the members, in the order of their member numbers. */
  readonly names: readonly string[];
  /** The initial members, or undefined if the file keeps those of its base. */
  readonly cluster: readonly InitialMemberSpec[] | undefined;
}

function buildScenario(source: string | object, where: string, tickMs?: number): Scenario {
  const file = validateFile(source, where);
  // A check removes these fields first (see timeline/read-timeline.ts). Other commands would ignore them.
  const simulated = Object.keys(timelineFieldSchemas).find((field) => field in file);
  if (simulated !== undefined)
    throw new UsageError(`${where}: only "quorate check" can simulate the field "${simulated}".`);

  const base = getByName(
    "scenario",
    file.extends ?? "rejoin",
    builtInScenarios,
    `${where}: extends: `,
  );
  const name = chooseName(file, where);
  const size = file.members ?? file.cluster?.length ?? base.members;
  const names = listMemberNames(file.cluster, size, where);
  const cluster = file.cluster && parseInitialMembers(file.cluster, names, where);
  const parsed = { file, where, base, names, cluster };

  rejectInconsistentFile(parsed);
  const scenario = omitDefaults(base, extendBase(parsed, name));
  if (file.pauseTicks === undefined) return scenario;
  const pauseTicks = countPauseTicks(
    file.pauseTicks,
    tickMs ?? scenario.tickMs,
    `${where}: pauseTicks`,
  );
  return { ...scenario, pauseTicks };
}

export const maxScenarioNameLength = 200;

/** Returns the scenario's name, which defaults to the name of its file. */
function chooseName(file: ScenarioFile, where: string): string {
  // Keep the extension, so that a file such as rejoin.json does not take the name of a built-in
  // scenario.
  const fileName = basename(where).replaceAll(/[^\w.-]/g, "_");
  const name = file.name ?? fileName.slice(0, maxScenarioNameLength);
  if (findReservedScenario(name) !== undefined) rejectBuiltInName(name, "scenario", where);
  return name;
}

// Validation

function rejectInconsistentFile(parsed: ParsedFile): void {
  const { file, where, base, names, cluster } = parsed;
  const problem =
    findInitialStateProblem(file, base, names.length) ??
    findMembershipProblem(file, base) ??
    findMissingVoters(parsed);
  if (problem !== null) throw new UsageError(`${where}: ${problem}.`);

  for (const field of ["voters", "learners", "targets", "broken", "flappingLinks"] as const)
    rejectDuplicate(file[field] ?? [], `${where}: ${field}:`);
  if (cluster !== undefined) {
    const ids = listScenarioMembers({ members: names.length, cluster }).map(({ id }) => id);
    rejectDuplicate(ids, `${where}: cluster: the ID`);
  }

  const unknown = file.properties?.find((name) => !propertyGroups.has(name) && !findProperty(name));
  if (unknown !== undefined)
    throw new UsageError(`${where}: properties: "${unknown}" is not a built-in property or group.`);
}

/** Leaves room below 2^53, where arithmetic on terms and indexes would stop being exact. */
const maxInitialNumber = 10 ** 15;

/** Describes a size or a term for which the file's initial state is not defined, if any. */
function findInitialStateProblem(
  { cluster, term }: ScenarioFile,
  base: Scenario,
  size: number,
): string | null {
  const { minMembers, minTerm } = initialStatesByScenario[base.start];
  if (cluster === undefined && size < minMembers)
    return `members: expected at least ${minMembers} for the initial state of ${base.name}. Describe a smaller cluster in "cluster"`;
  if (base.broken !== undefined && size < minMembers)
    return `cluster: expected at least ${minMembers} members, to which the broken links of ${base.name} refer`;
  const numbers = listNestedObjectValues([term, cluster]).filter((n) => typeof n === "number");
  if (numbers.some((n) => n > maxInitialNumber))
    return `${cluster ? "cluster" : "term"}: expected terms and indexes of at most ${maxInitialNumber}`;
  if (term === undefined) return null;
  if (cluster !== undefined)
    return 'remove the top-level "term" field, because each member in "cluster" has its own term';
  if (minTerm === null && term !== base.term)
    return `remove the "term" field, because the initial term of scenario ${base.name} cannot be changed`;
  return minTerm !== null && term < minTerm ? `term: expected at least ${minTerm}` : null;
}

/** Describes a conflict between the file's membership fields and its initial state, if any. */
function findMembershipProblem(
  { cluster, voters, learners, changes }: ScenarioFile,
  base: Scenario,
): string | null {
  if (cluster === undefined && voters !== undefined)
    return 'the "voters" field can only be used together with "cluster"';
  if (cluster === undefined && !base.steps && changes?.some((step) => typeof step === "string"))
    return `changes: ${base.name} replaces no member; expected changes with a "kind" and a "member"`;
  if (learners?.some((name) => voters?.includes(name) ?? true))
    return 'learners: expected only members that are not in "voters"';
  return null;
}

/** Without `voters`, every member is a voter from the start, so no log can be the first to add one. */
function findMissingVoters({ file, names, cluster = [] }: ParsedFile): string | null {
  const [added] = cluster.flatMap(listFirstAdditions);
  if (added === undefined || file.voters !== undefined) return null;
  return `a log adds "${names[added.member - 1]}", so expected "voters" with the members that were voters before the first entry`;
}

/** Lists the changes in a log that add a member which no earlier entry has named. */
function listFirstAdditions({ log }: InitialMemberSpec): SingleChange[] {
  const changes = log.flatMap(({ change }) =>
    change ? listSingleChanges<SingleChange>(change) : [],
  );
  return uniqBy(changes, ({ member }) => member).filter(({ kind }) => kind !== "remove");
}

// Construction

/** The fields that have the same form in a file as in a `Scenario`. */
const copiedFields = [
  "properties",
  "electionTick",
  "tickMs",
  "oneEntryPerAppend",
  "maxInflight",
  "appliesLate",
  "unlimitedFaults",
  "removedMembers",
] as const;

function extendBase(parsed: ParsedFile, name: string): Scenario {
  const { file, where, base, names, cluster } = parsed;
  const terms = cluster?.map(({ term }) => term) ?? [base.term];
  const targets = file.targets?.map((target, i) =>
    findMemberNumber(target, names, `${where}: targets[${i}]`),
  );
  return {
    // A file normally gets the default properties instead of its base's. But those would pass even
    // if a stall deposes the leader, so leader-stalls keeps its own.
    ...(base.start === "leader-stalls" ? base : omit(base, ["properties"])),
    ...pickDefined(file, copiedFields),
    name,
    description: file.description ?? `${base.name}, changed by ${basename(where)}.`,
    members: names.length,
    term: file.term ?? Math.max(...terms),
    budgets: { ...base.budgets, ...file.budgets },
    targets: targets ?? selectDefaultTargets(base, cluster),
    ...(cluster && { cluster }),
    ...parseFieldsWithMembers(parsed),
  };
}

/**
 * Returns the members that may fail if a file does not say. In leader-crash and leader-stalls, that is
 * the leader. In partition, it is mn-1, or any follower if the file has its own names.
 */
function selectDefaultTargets(
  { start, targets }: Scenario,
  cluster: readonly InitialMemberSpec[] | undefined,
): readonly number[] {
  if (cluster === undefined) return targets;
  const targetsLeader = start === "leader-crash" || start === "leader-stalls";
  if (!targetsLeader && !(start === "partition" && hasOwnNames(cluster))) return targets;
  const role = targetsLeader ? "leader" : "follower";
  const numbers = cluster.map((_, i) => i + 1);
  const selected = numbers.filter((number) => cluster[number - 1]!.role === role);
  return selected.length > 0 ? selected : numbers;
}

/** Converts the optional fields that refer to members by name. Those that the file omits stay absent. */
function parseFieldsWithMembers({ file, names, where }: ParsedFile): Partial<Scenario> {
  const { broken, flappingLinks, memberOverrides, voters, learners, changes } = file;
  const findId = (name: string, field: string) =>
    asNodeId(findMemberNumber(name, names, `${where}: ${field}`));

  const fields: { -readonly [Field in keyof Scenario]?: Scenario[Field] } = {};
  if (broken) fields.broken = parseLinks(broken, names, `${where}: broken`);
  if (flappingLinks)
    fields.flappingLinks = parseLinks(flappingLinks, names, `${where}: flappingLinks`);
  if (memberOverrides)
    fields.memberOverrides = mapKeys(memberOverrides, (_, name) => findId(name, "memberOverrides"));
  if (voters) fields.voters = voters.map((name) => findId(name, "voters"));
  if (learners) fields.learners = learners.map((name) => findId(name, "learners"));
  if (changes)
    fields.steps = changes.map((step) =>
      typeof step === "string" ? step : parseChange(step, names, `${where}: changes`),
    );
  return fields;
}

/** The values that mean the same as an absent field. */
const defaults: Partial<Scenario> = {
  broken: [],
  flappingLinks: [],
  memberOverrides: {},
  steps: [],
  maxInflight: defaultMaxInflight,
  removedMembers: "stop",
};

/**
 * Removes the fields that only spell out a default. Reductions and proofs decide whether they apply by
 * whether a field is present (see model/reductions/applicability.ts). So `"broken": []` would turn some
 * of them off, although no link is broken. A field of the base stays, since the file has changed it.
 */
function omitDefaults(base: Scenario, scenario: Scenario): Scenario {
  const fields = Object.keys(defaults) as (keyof Scenario)[];
  const omitted = fields.filter(
    (name) => !(name in base) && isEqual(scenario[name], defaults[name]),
  );
  const { members, voters } = scenario;
  if (voters === undefined || voters.length === members) omitted.push("voters", "learners");
  return omit(scenario, omitted) as Scenario;
}
