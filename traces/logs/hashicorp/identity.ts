/** Resolves the ids, addresses and Serf names in log lines to servers. An address can change. */

import { groupToMap } from "../../util/group.ts";
import { parseServerList } from "./lines.ts";
import type { ConfiguredServer, HashicorpLine } from "./lines.ts";

/** The lines of one server in one file, in order. */
export type ServerLogLines = readonly HashicorpLine[];

export interface ServerIdentities {
  /** Returns the id of the server that wrote a log, or null if it is unknown. */
  readonly writerOf: (stream: ServerLogLines) => string | null;
  /** Returns the server that has a host name or file name as its ID or gossip name, or null. */
  readonly findByName: (name: string | null) => string | null;
  /** Returns the id for an id, address or name in the line `at` of a stream. */
  readonly idOf: (stream: ServerLogLines, at: number, text: string) => string;
  /** Display names by id: the Serf name, or the address of a peer known only by UUID. */
  readonly names: ReadonlyMap<string, string>;
}

/** From the line `at` on, a server has this address. */
interface Binding {
  readonly at: number;
  readonly address: string;
  readonly who: string;
}

export function resolveServerIdentities(streams: readonly ServerLogLines[]): ServerIdentities {
  const groups = createAliasSets();
  const bindings = new Map(streams.map((stream) => [stream, findBindings(stream)]));
  const names = new Set(streams.flatMap((stream) => [...findServerNames(stream)]));
  const writers = new Map(streams.map((stream) => [stream, findWriterAliases(stream)]));
  for (const own of writers.values()) groups.join(own);
  for (const [stream, own] of bindings) {
    for (const { id, address } of findCurrentServers(stream)) {
      const name = own.findLast((one) => one.address === address && names.has(one.who))?.who;
      if (name !== undefined) groups.join([id, name]);
    }
  }
  // Without the lines that list the servers, a gossip name is matched to a Raft address by its host.
  for (const stream of streams) {
    if (stream.some(({ kind }) => kind === "server")) continue;
    for (const {
      kind,
      values: { name, ip },
    } of stream) {
      if (kind !== "failed" || name === undefined) continue;
      const ids = new Set(
        [...bindings.values()]
          .flat()
          .filter(({ address }) => address.startsWith(`${ip}:`) && !isLoopback(address))
          .map(({ who }) => who),
      );
      if (ids.size !== 1 || groups.of([...ids][0]!).some((alias) => names.has(alias))) continue;
      names.add(name);
      groups.join([...ids, name]);
    }
  }
  /** Prefers a server's latest id, then its name, then its address. */
  const idFor = (who: string): string => {
    const all = groups.of(who);
    const id = all.find((one) => !names.has(one) && !isAddress(one));
    return id ?? all.find((one) => names.has(one)) ?? all[0] ?? who;
  };
  const everywhere = [...bindings.values()].flat();
  const writerOf = (stream: ServerLogLines): string | null => {
    const [own] = writers.get(stream) ?? [];
    if (own === undefined) return null;
    const who = idFor(own);
    // Another log may identify the owner of the address.
    return isAddress(who)
      ? idFor(everywhere.findLast(({ address }) => address === who)?.who ?? who)
      : who;
  };
  const bindingsByAddress = new Map(
    [...bindings].map(([stream, own]) => [stream, groupToMap(own, ({ address }) => address)]),
  );
  const written = new Set(streams.map(writerOf));
  const byAddress = everywhere
    .map(({ who, address }) => [idFor(who), address] as const)
    .filter(([id]) => isLongId(id) && !written.has(id));
  return {
    writerOf,
    findByName: (name) => {
      const known = [...names, ...everywhere.map(({ who }) => who)].find(
        (alias) => alias === name || alias.split(".")[0] === name,
      );
      return known === undefined || isAddress(known) ? null : idFor(known);
    },
    idOf: (stream, at, text) => {
      if (!isAddress(text)) return idFor(text);
      const isSame = ({ address }: Binding): boolean => address === text;
      const own = bindingsByAddress.get(stream)?.get(text) ?? [];
      const bound = own.findLast((one) => one.at <= at) ?? own[0] ?? everywhere.findLast(isSame);
      return idFor(bound?.who ?? text);
    },
    names: new Map([...byAddress, ...[...names].map((name) => [idFor(name), name] as const)]),
  };
}

/** Tests for a UUID, which is not useful as a display name. */
const isLongId = (id: string): boolean => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(id);

export const isAddress = (text: string): boolean => /:\d+$/.test(text);

/** Creates a disjoint-set structure for aliases. */
function createAliasSets() {
  const sets = new Map<string, string[]>();
  const of = (who: string): string[] => sets.get(who) ?? [who];
  return {
    of,
    join: (all: readonly string[]): void => {
      const whole = [...new Set(all.flatMap(of))];
      for (const one of whole) sets.set(one, whole);
    },
  };
}

/** Parses `server-1 (Addr: tcp/192.0.2.1:8300) (DC: dc1)`, or the equivalent two fields. */
export function parseServerNameAndAddress({
  values: { name = "", address },
}: HashicorpLine): Omit<ConfiguredServer, "isVoter"> | null {
  const [, first = name, within] = /^(\S+) \(Addr: (?:tcp\/)?([^)]+)\)/.exec(name) ?? [];
  const found = within ?? address;
  return first === "" || found === undefined ? null : { id: first, address: found };
}

function findBindings(stream: ServerLogLines): readonly Binding[] {
  const shown = stream.flatMap((line, at): readonly Binding[] => {
    const {
      kind,
      values: { servers = "", peer = "", leader, leaderId },
    } = line;
    const named = kind === "server" ? [parseServerNameAndAddress(line)] : [];
    const told =
      leader === undefined || leaderId === undefined ? [] : [{ address: leader, id: leaderId }];
    return [...parseServerList(servers), ...parseServerList(peer), ...told, ...named].flatMap(
      (one) =>
        one === null || one.address === "" ? [] : [{ at, address: one.address, who: one.id }],
    );
  });
  // Most lines repeat the one before them.
  const latest = new Map<string, string>();
  const stateDelta = shown.filter(({ address, who }) => {
    const before = latest.get(address);
    latest.set(address, who);
    return before !== who;
  });
  return stateDelta.length > 0 ? stateDelta : onlyMissed(stream);
}

/** If exactly one id and one address are unreachable, they belong to the same peer. */
function onlyMissed(stream: ServerLogLines): readonly Binding[] {
  const peersOf = (wanted: HashicorpLine["kind"]): readonly string[] => [
    ...new Set(stream.flatMap(({ kind, values }) => (kind === wanted ? (values.peer ?? []) : []))),
  ];
  const [[who, ...ids], [address, ...addresses]] = [peersOf("uncontacted"), peersOf("unreached")];
  if (who === undefined || address === undefined || ids.length + addresses.length > 0) return [];
  return isAddress(who) ? [] : [{ at: 0, address, who }];
}

/** Consul's leader announces itself as soon as it leads. */
const announcedName = (stream: ServerLogLines): string | undefined =>
  stream.find(({ kind }, at) => kind === "follows" && stream[at - 1]?.kind === "acquired")?.values
    .name;

/** Lists the names of servers, excluding client agents. */
function findServerNames(stream: ServerLogLines): ReadonlySet<string> {
  const named = stream.map((line) =>
    line.kind === "ownName"
      ? line.values.name
      : line.kind === "server"
        ? parseServerNameAndAddress(line)?.id
        : undefined,
  );
  return new Set([...named, announcedName(stream)].filter((name) => name !== undefined));
}

/**
 * Lists the servers at their current addresses. A configuration that lacks the writer's own address
 * is outdated, and is ignored.
 */
function findCurrentServers(stream: ServerLogLines): readonly Omit<ConfiguredServer, "isVoter">[] {
  const own = new Set(stream.flatMap(({ values }) => values.own ?? []));
  const isSettled = stream
    .filter(({ kind }) => kind === "configuration")
    .map(({ values }) => parseServerList(values.servers ?? ""))
    .every(
      (all) => all.length === 0 || all.some(({ id, address }) => own.has(address) || own.has(id)),
    );
  return stream.flatMap(({ kind, values: { servers = "", peer = "", leader, leaderId } }) => [
    ...(kind === "changed" || isSettled ? parseServerList(servers) : []),
    ...(kind === "replicates" || isSettled ? parseServerList(peer) : []),
    ...(leader === undefined || leaderId === undefined ? [] : [{ id: leaderId, address: leader }]),
  ]);
}

/** Lists the aliases of a log's writer, with its latest id first. */
function findWriterAliases(stream: ServerLogLines): readonly string[] {
  const own = new Set(stream.flatMap(({ values }) => values.own ?? []));
  const peers = findPeers(stream);
  const ids = stream.flatMap(({ kind, values: { id, peer, servers = "" } }, i) => [
    // A leader that removes itself says so right after the configuration change.
    ...(kind === "changed" &&
    peer !== undefined &&
    stream.slice(i + 1, i + 10).find((next) => next.kind === "changed" || next.kind === "leftRaft")
      ?.kind === "leftRaft"
      ? [peer]
      : []),
    ...((kind === "ownId" || kind === "timeouts" || kind === "votedForItself") && id !== undefined
      ? [id]
      : []),
    // The address may have belonged to another server earlier.
    ...parseServerList(servers).flatMap((one) =>
      (own.has(one.address) || own.has(one.id)) && !peers.has(one.id) ? [one.id] : [],
    ),
  ]);
  const known = ids.length > 0 ? ids : neverNamed(stream, peers);
  const name =
    stream.find(({ kind }) => kind === "ownName")?.values.name ??
    firstJoined(stream, own) ??
    announcedName(stream);
  return [...new Set([...known.toReversed(), ...(name === undefined ? [] : [name]), ...own])];
}

const findPeers = (stream: ServerLogLines): ReadonlySet<string> =>
  new Set(
    stream.flatMap(({ values: { peer = "" } }) => [
      peer,
      ...parseServerList(peer).map(({ id }) => id),
    ]),
  );

/** Identifies the writer as the configured server that it never contacts. */
function neverNamed(stream: ServerLogLines, peers: ReadonlySet<string>): readonly string[] {
  const lists = stream.flatMap(({ kind, values }) =>
    kind === "configuration" ? [parseServerList(values.servers ?? "")] : [],
  );
  const servers = lists.findLast((all) => all.length > 0) ?? [];
  const left = servers.filter(({ id }) => !peers.has(id));
  return left.length === 1 ? left.map(({ id }) => id) : [];
}

/** Returns the first member that Serf reports, which is the writer itself. */
function firstJoined(stream: ServerLogLines, own: ReadonlySet<string>): string | null {
  const named = stream.flatMap((line) =>
    line.kind === "server" ? (parseServerNameAndAddress(line) ?? []) : [],
  );
  const byAddress = named.findLast(({ address }) => own.has(address))?.id;
  const start = stream.findIndex(({ kind }) => kind === "configuration");
  // Consul joins its WAN pool first, under a name with the datacenter appended.
  const first = stream.find(
    ({ kind, values }, i) =>
      start !== -1 && i > start && kind === "joined" && named.some(({ id }) => id === values.name),
  )?.values.name;
  return own.size > 0 ? (byAddress ?? null) : (named.find(({ id }) => id === first)?.id ?? null);
}

export const isLoopback = (address: string): boolean =>
  /^(?:127\.|\[::1\]|localhost:)/.test(address);
