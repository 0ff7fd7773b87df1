/**
 * Resolves the names that a timeline uses for members and links. With the zones
 * `{ "a": ["a1", "a2"], "b": ["b1"] }`:
 *
 *     "a1"          one member                 "a--b"     the links between two zones
 *     "a"           a1 and a2                  "a->b"     the same links, in one direction
 *     "*"           all members                "a"        as links: those between a and all others
 *     "leader"      a role (see timeline.ts)   "*"        as links: all of them
 *
 * Each method throws a `UsageError` that begins with `where` if the text is invalid.
 */

import { splitAtArrow } from "#checker/model-check/options/member-references.ts";
import { asNodeId, type NodeId } from "#model/raft/ids.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { targetRoles, type FaultTarget, type LinkSelector } from "./timeline.ts";

export const wildcardTarget = "*";

/** Links as a file names them. "a->b" has the ends ["a", "b"], and "a" has the single end ["a"]. */
interface NamedLinks {
  readonly ends: readonly [from: string, to?: string];
  readonly oneWay: boolean;
}

export class Topology {
  readonly zones: ReadonlyMap<string, readonly NodeId[]>;
  /** The members that each name stands for, apart from the roles. */
  readonly #groups = new Map<string, readonly NodeId[]>();

  /** @param names - The names of the members, in the order of their numbers. */
  constructor(
    readonly names: readonly string[],
    zones: Readonly<Record<string, readonly string[]>>,
    where: string,
  ) {
    rejectInvalidZones(names, zones, where);
    const toId = (name: string): NodeId => asNodeId(names.indexOf(name) + 1);
    this.zones = new Map(Object.entries(zones).map(([zone, list]) => [zone, list.map(toId)]));

    for (const [zone, ids] of this.zones) this.#groups.set(zone, ids);
    for (const name of names) this.#groups.set(name, [toId(name)]);
    this.#groups.set(wildcardTarget, names.map(toId));
  }

  /** Resolves a member, a zone or "*". */
  parseGroup(name: string, where: string, hint = ""): readonly NodeId[] {
    const group = this.#groups.get(name);
    if (group !== undefined) return group;
    const known = [...this.#groups.keys()].join(", ");
    throw new UsageError(
      `${where}: unknown member or zone "${name}"; expected one of ${known}.${hint}`,
    );
  }

  /** Like {@link parseGroup}, but also accepts a role. */
  parseTarget(name: string, where: string): FaultTarget {
    if (name === "leader-zone" && this.zones.size === 0)
      throw new UsageError(`${where}: "leader-zone" requires the field "zones".`);
    const target = targetRoles.find((role) => role === name) ?? this.#groups.get(name);
    if (target !== undefined) return target;
    throw new UsageError(
      `${where}: unknown target "${name}"; expected one of ${this.#listTargets().join(", ")}.`,
    );
  }

  parseLinks(text: string, where: string): LinkSelector {
    const { ends, oneWay } = this.splitLinks(text);
    const from = this.parseTarget(ends[0], where);
    if (ends[1] === undefined) return { from, oneWay };

    const isSingleMember = ends[0] === "leader" || (typeof from !== "string" && from.length === 1);
    const to = this.parseTarget(ends[1], where);
    if (isSingleMember && String(from) === String(to))
      throw new UsageError(`${where}: "${text}" links a member to itself.`);
    return { from, to, oneWay };
  }

  splitLinks(text: string): NamedLinks {
    if (text === wildcardTarget) return { ends: [wildcardTarget, wildcardTarget], oneWay: false };
    const targets = this.#listTargets();
    const split = targets.includes(text) ? undefined : splitAtArrow(text, targets);
    if (split === undefined) return { ends: [text], oneWay: false };
    return { ends: [split.from, split.to], oneWay: split.arrow === "->" };
  }

  /** Returns a phrase such as "a1", "zone a" or "the leader's zone". */
  describeTarget(name: string): string {
    if (this.zones.has(name)) return `zone ${name}`;
    return phrasesByReservedName.get(name) ?? name;
  }

  #listTargets(): string[] {
    return [...this.#groups.keys(), ...targetRoles];
  }
}

const phrasesByReservedName = new Map([
  ["leader", "the leader"],
  ["leader-zone", "the leader's zone"],
  ["follower", "a follower"],
  [wildcardTarget, "all members"],
]);

/** Each member must be in exactly one zone, and no name may have two meanings. */
function rejectInvalidZones(
  names: readonly string[],
  zones: Readonly<Record<string, readonly string[]>>,
  where: string,
): void {
  const zoneNames = Object.keys(zones);
  const reserved = [...names, ...zoneNames].find((name) => phrasesByReservedName.has(name));
  if (reserved !== undefined)
    throw new UsageError(
      `${where}: the name "${reserved}" has a special meaning in a timeline. Choose another.`,
    );
  if (zoneNames.length === 0) return;

  const refuse = (problem: string) => new UsageError(`${where}: zones: ${problem}.`);
  const malformed = zoneNames.find((zone) => !/^[\p{L}\p{N}_.:/ -]{1,200}$/u.test(zone));
  if (malformed !== undefined)
    throw refuse(`expected a name such as "us-east-1a", got "${malformed}"`);
  const ambiguous = zoneNames.find((zone) => names.includes(zone));
  if (ambiguous !== undefined) throw refuse(`"${ambiguous}" names both a zone and a member`);

  const listed = Object.values(zones).flat();
  const unknown = listed.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw refuse(`unknown member "${unknown}"; expected one of ${names.join(", ")}`);
  const missing = names.find((name) => !listed.includes(name));
  if (missing !== undefined) throw refuse(`the member ${missing} is in no zone`);
}
