/**
 * Splits a scenario file that has zones, round trips or a timeline into two parts: an ordinary scenario
 * with the initial cluster, and the {@link Timeline} that a simulation applies to it. For example,
 *
 *     { "zones": { "a": ["a1", "a2"], "b": ["b1"] }, "timeline": [{ "crash": "leader" }] }
 *
 * becomes a healthy cluster of a1, a2 and b1, and a timeline with one fault. The model and its traces
 * therefore need to know nothing about zones or real time.
 */

import { omit } from "es-toolkit";

import {
  parseScenarioDocument,
  readScenarioDocument,
} from "#checker/model-check/options/scenario-files.ts";
import { rejectDuplicate } from "#checker/model-check/options/scenario-members.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import {
  defaultMemberIdentities,
  listScenarioMembers,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { maxClusterSize } from "#traces/format/model-schema.ts";
import { timelineFieldSchemas } from "#traces/format/timeline-fields.ts";
import { loadUserFile, UsageError } from "#traces/util/usage-error.ts";
import { parseFault } from "./faults.ts";
import { createUniformRoundTrips, parseRoundTrips } from "./round-trips.ts";
import type { Timeline } from "./timeline.ts";
import { wildcardTarget, Topology } from "./topology.ts";
import { expandValueLists, type ValueCombination } from "./value-lists.ts";

/** One combination of the values in a file's lists. */
export interface TimelineCase {
  readonly scenario: ScenarioFile;
  readonly timeline: Timeline;
  readonly choices: ValueCombination["choices"];
}

interface TimelineOptions extends Pick<ModelOptions, "scenario" | "members"> {
  /** The value of `--latency`, in milliseconds. */
  readonly latency?: number;
}

/** The mean one-way latency of a simulation, as between the data centers of one region. */
export const defaultLatencyMs = 10;

const timelineFields = Object.keys(timelineFieldSchemas) as (keyof typeof timelineFieldSchemas)[];

/**
 * Returns a case for each combination of values. The list is empty if the scenario has none of the
 * fields of a timeline.
 *
 * @throws UsageError if the file is invalid, or a field has no effect.
 */
export function readTimelineCases(options: TimelineOptions): TimelineCase[] {
  const document = readScenarioDocument(options.scenario);
  if (document === null || !timelineFields.some((field) => field in document.file)) return [];
  const parse = () => parseCases(document.file, document.where, options);
  return typeof options.scenario === "string" ? loadUserFile("scenario", parse) : parse();
}

function parseCases(file: ScenarioFile, where: string, options: TimelineOptions): TimelineCase[] {
  rejectIneffectiveFields(file, where, options);

  const unnamed = hasInitialState(file)
    ? omit(file, timelineFields)
    : withHealthyCluster(file, where, options.members);
  const parsed = parseScenarioDocument(unnamed, where);
  // Later steps get the scenario as an object, which has no path from which to derive these two fields.
  const description = file.description ?? "A simulated timeline of faults.";
  const scenario = { ...unnamed, name: parsed.name, description };

  const members = parsed.cluster?.length ?? options.members ?? parsed.members;
  const names = listScenarioMembers({ ...parsed, members }).map(({ name }) => name);
  const topology = new Topology(names, file.zones ?? {}, where);
  const zones = [...topology.zones.values()];

  return expandValueLists(file, where).map((values) => {
    const { leader = wildcardTarget, roundTrips, faults, writesPerSecond = 0, choices } = values;
    const timeline: Timeline = {
      zones,
      roundTripsMs: roundTrips
        ? parseRoundTrips(roundTrips, topology, `${where}: roundTrips`)
        : createUniformRoundTrips(members, zones, 2 * (options.latency ?? defaultLatencyMs)),
      faults: faults.map((fault, i) => parseFault(fault, topology, `${where}: timeline[${i}]`)),
      writesPerSecond,
      ...(!hasInitialState(file) && {
        firstLeaders: topology.parseGroup(leader, `${where}: leader`),
      }),
    };
    return { scenario, timeline, choices };
  });
}

const hasInitialState = (file: ScenarioFile): boolean => "extends" in file || "cluster" in file;

/** These fields allow faults or requests at any moment, which only an exhaustive search can try. */
const searchOnlyFields = [
  "budgets",
  "targets",
  "pauseTicks",
  "flappingLinks",
  "unlimitedFaults",
  "appliesLate",
  "changes",
] as const;

function rejectIneffectiveFields(file: ScenarioFile, where: string, options: TimelineOptions) {
  const refuse = (problem: string) => new UsageError(`${where}: ${problem}.`);
  const simulatedField = timelineFields.findLast((field) => field in file)!;
  const searchField = searchOnlyFields.find((field) => field in file);
  if (searchField !== undefined)
    throw refuse(
      `"${searchField}" is for an exhaustive search, and "${simulatedField}" is for a simulation. Use a separate file for each`,
    );

  if (file.leader !== undefined && hasInitialState(file))
    throw refuse('"leader" cannot be combined with "extends" or "cluster", which say who leads');
  if (file.writesPerSecond !== undefined && !file.timeline?.length)
    throw refuse('"writesPerSecond" has no effect without a fault in "timeline"');

  const zones = file.zones && Object.values(file.zones);
  if (zones?.length === 0) throw refuse("zones: expected at least one zone");
  rejectDuplicate(zones?.flat() ?? [], `${where}: zones: the member`);
  if (options.latency !== undefined && (file.roundTrips !== undefined || zones?.length === 1))
    throw new UsageError(`--latency has no effect: ${where} gives the round trip of every link.`);
}

/** Adds members that agree on a leader and a log. Each run replaces that leader by one of `firstLeaders`. */
function withHealthyCluster(file: ScenarioFile, where: string, size?: number): ScenarioFile {
  const names = file.zones
    ? Object.values(file.zones).flat()
    : defaultMemberIdentities(size ?? file.members ?? 3).map(({ name }) => name);
  if (names.length < 2 || names.length > maxClusterSize)
    throw new UsageError(
      `${where}: zones: expected 2 to ${maxClusterSize} members, got ${names.length}.`,
    );
  const givenSize = size ?? file.members ?? names.length;
  if (givenSize !== names.length)
    throw new UsageError(
      `${where}: zones: expected ${givenSize} members, as "members" says, got ${names.length}.`,
    );

  const { term = 2 } = file;
  const leader = names[0]!;
  const cluster = names.map((name) => ({
    name,
    role: name === leader ? ("leader" as const) : ("follower" as const),
    term,
    vote: leader,
    commit: 1,
    log: [{ term, last: 1 }],
  }));
  // This base has etcd's default timers, and allows no faults.
  return { ...omit(file, [...timelineFields, "members", "term"]), extends: "leader-down", cluster };
}
