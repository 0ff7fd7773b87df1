/**
 * Turns the `roundTrips` of a scenario file into a round-trip time for each pair of members.
 *
 *     { "c": "70ms", "a--b": "30ms", "a1--c1": "90ms" }
 *
 * Here zone c is 70 ms away from all other members, except from a1. If several entries cover a link,
 * the most specific one applies. Their order does not matter, because tools may sort the keys of a file.
 */

import { maxBy, range, sumBy } from "es-toolkit";

import { asNodeId, type NodeId } from "#model/raft/ids.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { parseRoundTripMs } from "./faults.ts";
import type { Timeline } from "./timeline.ts";
import { wildcardTarget, type Topology } from "./topology.ts";

/** The round-trip time within a zone, unless an entry gives another. */
const zoneRoundTripMs = 1;

type Zones = Timeline["zones"];

interface RoundTripEntry {
  readonly key: string;
  readonly roundTripMs: number;
  readonly specificity: number;
  readonly covers: (a: NodeId, b: NodeId) => boolean;
}

/**
 * Returns the matrix for `Timeline.roundTripsMs`.
 *
 * @throws UsageError if an entry is invalid or has no effect, or a link between zones has no entry.
 */
export function parseRoundTrips(
  roundTrips: Readonly<Record<string, string>>,
  topology: Topology,
  where: string,
): number[][] {
  const entries = Object.entries(roundTrips).map(([key, time]) =>
    parseEntry(key, time, topology, `${where}: "${key}"`),
  );

  const unused = new Set(entries);
  const matrix = mapLinks(topology.names.length, (a, b) => {
    const link = `${topology.names[a - 1]}--${topology.names[b - 1]}`;
    const covering = entries.filter(({ covers }) => covers(a, b) || covers(b, a));
    const best = maxBy(covering, ({ specificity }) => specificity);
    if (best === undefined) {
      if (shareZone([...topology.zones.values()], a, b)) return zoneRoundTripMs;
      throw new UsageError(`${where}: no entry covers the link ${link}.`);
    }

    for (const entry of covering.filter(({ specificity }) => specificity === best.specificity)) {
      if (entry.roundTripMs !== best.roundTripMs)
        throw new UsageError(
          `${where}: "${best.key}" and "${entry.key}" give different times for the link ${link}.`,
        );
      unused.delete(entry);
    }
    return best.roundTripMs;
  });

  const [ineffective] = unused;
  if (ineffective !== undefined)
    throw new UsageError(`${where}: "${ineffective.key}" has no effect: it applies to no link.`);
  return matrix;
}

/** Returns the matrix for a file without `roundTrips`, in which all links between zones are alike. */
export const createUniformRoundTrips = (size: number, zones: Zones, roundTripMs: number) =>
  mapLinks(size, (a, b) => (shareZone(zones, a, b) ? zoneRoundTripMs : roundTripMs));

function parseEntry(key: string, time: string, topology: Topology, where: string): RoundTripEntry {
  const { ends, oneWay } = topology.splitLinks(key);
  if (oneWay)
    throw new UsageError(`${where}: a round trip covers both directions; write "--" for "->".`);

  const hint = ends[1] === undefined ? ' Write a link with two hyphens, as in "a--b".' : "";
  const from = topology.parseGroup(ends[0], where, hint);
  const to = ends[1] === undefined ? undefined : topology.parseGroup(ends[1], where);
  return {
    key,
    roundTripMs: parseRoundTripMs(time, where),
    specificity: sumBy(ends, (name) => rankName(name, topology)),
    covers: (a, b) => from.includes(a) && (to === undefined ? !from.includes(b) : to.includes(b)),
  };
}

/** A member outranks two zones, so that "a1" takes precedence over "a--b". */
function rankName(name: string | undefined, topology: Topology): number {
  if (name === undefined || name === wildcardTarget) return 0;
  return topology.zones.has(name) ? 1 : 3;
}

const shareZone = (zones: Zones, a: NodeId, b: NodeId): boolean =>
  zones.some((zone) => zone.includes(a) && zone.includes(b));

function mapLinks(size: number, findMs: (a: NodeId, b: NodeId) => number): number[][] {
  const ids = range(1, size + 1).map(asNodeId);
  return ids.map((a) => ids.map((b) => (a === b ? 0 : findMs(a, b))));
}
