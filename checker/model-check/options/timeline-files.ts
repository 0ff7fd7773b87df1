/**
 * Reads the zones and the timeline of a scenario file:
 *
 *     { "zones": { "a": ["a1", "a2"], "b": ["b1"] }, "roundTrips": { "a--b": "30ms" },
 *       "timeline": [{ "stall": "leader", "for": ["800ms", "2s"] }] }
 */

import { cartesianProduct, omit } from "es-toolkit";

import type {
  Fault,
  Links,
  Target,
  Timeline,
} from "#checker/model-check/methods/simulation/timeline.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { scenarioFileSchema, type ScenarioFile } from "#traces/format/input-files.ts";
import { parseDocument } from "#traces/format/read.ts";
import { parseDurationMs } from "#traces/util/duration.ts";
import { loadUserFile, UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { splitAtArrow } from "./member-references.ts";
import { readTextFile } from "#checker/core/user-files.ts";

export interface TimelineCase {
  /** The values that this case has of each list in the file. */
  readonly choices: Readonly<Record<string, string>>;
  readonly timeline: Timeline;
  /** A healthy cluster for each member that may lead at first. */
  readonly starts: readonly ScenarioFile[];
}

type Fields = Readonly<Record<string, string>>;
const kinds = ["stall", "stallDisk", "stop", "moveLeader", "cut", "slow"] as const;
const roles = ["leader", "leader-zone", "follower"] as const;

export function readTimelineFile(path: string): TimelineCase[] {
  const text = loadUserFile("scenario", () => readTextFile(path));
  const file = unwrapOrThrowUsageError(parseDocument(scenarioFileSchema, text), path);
  const {
    zones = {},
    roundTrips = {},
    leader = "*",
    timeline = [],
    duration,
    writesPerSecond = 0,
    ...rest
  } = file;
  const names = Object.values(zones).flat();
  const refuse = (problem: string): never => {
    throw new UsageError(`${path}: ${problem}.`);
  };
  if (names.length === 0) refuse('expected "zones", such as {"a": ["a1", "a2"], "b": ["b1"]}');
  const unusable = Object.keys(
    omit(rest, ["$schema", "format", "version", "name", "description", "memberOverrides"]),
  )[0];
  if (unusable !== undefined) refuse(`"${unusable}" cannot be used with "zones"`);

  const toIds = (members: readonly string[]) => members.map((m) => asNodeId(names.indexOf(m) + 1));
  const groups = new Map([["*", names], ...Object.entries(zones)]);
  for (const name of names) groups.set(name, [name]);
  const known = [...roles, ...groups.keys()];
  const parseGroup = (name: string) =>
    groups.get(name) ?? refuse(`"${name}" is unknown; expected one of ${known.join(", ")}`);
  const parseTarget = (name: string): Target =>
    roles.find((role) => role === name) ?? toIds(parseGroup(name));
  const parseLinks = (links: string): Links => {
    const {
      from = links,
      arrow,
      to,
    } = known.includes(links) ? {} : (splitAtArrow(links, known) ?? {});
    return {
      from: parseTarget(from),
      to: to ? parseTarget(to) : undefined,
      oneWay: arrow === "->",
    };
  };
  const parseTime = (time?: string) =>
    time === undefined
      ? undefined
      : /^0m?s$/.test(time)
        ? 0
        : (parseDurationMs(time, "ms") ?? refuse(`"${time}" is no time, such as 800ms`));
  const parseLoss = (loss?: string) => {
    if (loss === undefined) return undefined;
    return /^\d\d?(\.\d+)?%$/.test(loss)
      ? parseFloat(loss) / 100
      : refuse(`"${loss}" is no loss, such as 10%`);
  };

  const parseFault = (fields: Fields): Fault => {
    const [kind, second] = kinds.filter((each) => each in fields);
    if (kind === undefined || second !== undefined)
      return refuse(`expected one of ${kinds.join(", ")} in each fault`);
    if ((kind === "slow") !== ("roundTrip" in fields || "loss" in fields))
      refuse('"slow" needs "roundTrip" or "loss", which no other fault has');
    const times = {
      atMs: parseTime(fields["at"]) ?? 0,
      forMs: parseTime(fields["for"]) ?? Infinity,
    };
    if (kind !== "cut" && kind !== "slow")
      return { ...times, kind, target: parseTarget(fields[kind]!) };
    const links = parseLinks(fields[kind]!);
    return {
      ...times,
      kind,
      links,
      roundTripMs: parseTime(fields["roundTrip"]),
      loss: parseLoss(fields["loss"]),
    };
  };
  const network = Object.entries(roundTrips).map(([links, time]) => ({
    links: parseLinks(links),
    roundTripMs: parseTime(time),
    loss: undefined,
  }));
  const createStart = (first: string): ScenarioFile => ({
    ...rest,
    extends: "leader-down",
    cluster: names.map((name) => ({
      name,
      role: name === first ? "leader" : "follower",
      term: 2,
      vote: first,
      commit: 1,
      log: [{ term: 2, last: 1 }],
    })),
  });

  const parts = [{ leader }, ...timeline];
  return cartesianProduct(...parts.map(expandLists)).map((chosen) => ({
    choices: Object.fromEntries(
      parts.flatMap((part, i) =>
        Object.entries(part).flatMap(([field, value]) =>
          Array.isArray(value) ? [[i > 1 ? `${field} (${i})` : field, chosen[i]![field]!]] : [],
        ),
      ),
    ),
    timeline: {
      zones: Object.values(zones).map(toIds),
      network,
      faults: chosen.slice(1).map(parseFault),
      writesPerSecond,
      durationMs: parseTime(duration),
    },
    starts: parseGroup(chosen[0]!["leader"]!).map(createStart),
  }));
}

/** Turns { a: ["x", "y"], b: "z" } into { a: "x", b: "z" } and { a: "y", b: "z" }. */
const expandLists = (part: Readonly<Record<string, string | readonly string[]>>): Fields[] =>
  cartesianProduct(
    ...Object.entries(part).map(([field, value]) =>
      [value].flat().map((each) => [field, each] as const),
    ),
  ).map((entries) => Object.fromEntries(entries));
