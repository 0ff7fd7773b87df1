/**
 * Determines which server each log line refers to. A line may identify a server by Raft ID, by
 * address or by Serf name, and the address can change over time. This file calls any of these
 * identifiers an "alias", and calls the server that produced a log its "writer".
 */

import { groupToMap } from "../../util/group.ts";
import { parseRaftServerList } from "./lines.ts";
import type { RaftConfigurationServer, HashicorpLine } from "./lines.ts";

/** The lines of one server in one file, in order. */
type ServerLogLines = readonly HashicorpLine[];

interface ServerIdentities {
  /** Returns the ID of the server that wrote a log, or null if it is unknown. */
  readonly findWriter: (stream: ServerLogLines) => string | null;
  /** Returns the server whose ID or Serf name matches a host name or file name, or null. */
  readonly findByName: (name: string | null) => string | null;
  /** Resolves an ID, address or name in the given line of a log to the server's canonical ID. */
  readonly resolveId: (stream: ServerLogLines, lineIndex: number, text: string) => string;
  /**
   * The display name for each ID. This is the Serf name, or the address if a peer is known only by
   * UUID.
   */
  readonly names: ReadonlyMap<string, string>;
}

/**
 * Records that `address` belongs to the server identified by `alias`, starting at line `lineIndex`.
 */
interface AddressBinding {
  readonly lineIndex: number;
  readonly address: string;
  readonly alias: string;
}

/**
 * Uses the logs of all servers to determine which IDs, names and addresses belong to the same
 * server.
 */
export function resolveServerIdentities(streams: readonly ServerLogLines[]): ServerIdentities {
  const aliasSets = createAliasSets();
  const bindings = new Map(streams.map((stream) => [stream, findBindings(stream)]));
  const names = new Set(streams.flatMap((stream) => [...findServerNames(stream)]));
  const writers = new Map(streams.map((stream) => [stream, findWriterAliases(stream)]));
  for (const aliases of writers.values()) aliasSets.join(aliases);
  for (const [stream, streamBindings] of bindings) {
    for (const { id, address } of findCurrentServers(stream)) {
      const name = streamBindings.findLast(
        (binding) => binding.address === address && names.has(binding.alias),
      )?.alias;
      if (name !== undefined) aliasSets.join([id, name]);
    }
  }
  // If a log has no "adding server" lines, match the Serf name of each failed member to the Raft
  // address that has the same host.
  for (const stream of streams) {
    if (stream.some(({ kind }) => kind === "serverAdded")) continue;
    for (const {
      kind,
      values: { name, ip },
    } of stream) {
      if (kind !== "memberFailed" || name === undefined) continue;
      const ids = new Set(
        [...bindings.values()]
          .flat()
          .filter(({ address }) => address.startsWith(`${ip}:`) && !isLoopbackAddress(address))
          .map(({ alias }) => alias),
      );
      if (ids.size !== 1 || aliasSets.get([...ids][0]!).some((alias) => names.has(alias))) continue;
      names.add(name);
      aliasSets.join([...ids, name]);
    }
  }
  /**
   * Returns the canonical alias of a server. In order of preference, this is its latest ID, its
   * name or its address.
   */
  const canonicalize = (alias: string): string => {
    const all = aliasSets.get(alias);
    const id = all.find((other) => !names.has(other) && !isHostAndPort(other));
    return id ?? all.find((other) => names.has(other)) ?? all[0] ?? alias;
  };
  const allBindings = [...bindings.values()].flat();
  const findWriter = (stream: ServerLogLines): string | null => {
    const [own] = writers.get(stream) ?? [];
    if (own === undefined) return null;
    const alias = canonicalize(own);
    // If only the writer's address is known, another log may show which server has that address.
    return isHostAndPort(alias)
      ? canonicalize(allBindings.findLast(({ address }) => address === alias)?.alias ?? alias)
      : alias;
  };
  const bindingsByAddress = new Map(
    [...bindings].map(([stream, own]) => [stream, groupToMap(own, ({ address }) => address)]),
  );
  const writerIds = new Set(streams.map(findWriter));
  const byAddress = allBindings
    .map(({ alias, address }) => [canonicalize(alias), address] as const)
    .filter(([id]) => isUuid(id) && !writerIds.has(id));
  return {
    findWriter,
    findByName: (name) => {
      const known = [...names, ...allBindings.map(({ alias }) => alias)].find(
        (alias) => alias === name || alias.split(".")[0] === name,
      );
      return known === undefined || isHostAndPort(known) ? null : canonicalize(known);
    },
    resolveId: (stream, lineIndex, text) => {
      if (!isHostAndPort(text)) return canonicalize(text);
      const isSame = ({ address }: AddressBinding): boolean => address === text;
      const own = bindingsByAddress.get(stream)?.get(text) ?? [];
      const bound =
        own.findLast((binding) => binding.lineIndex <= lineIndex) ??
        own[0] ??
        allBindings.findLast(isSame);
      return canonicalize(bound?.alias ?? text);
    },
    names: new Map([
      ...byAddress,
      ...[...names].map((name) => [canonicalize(name), name] as const),
    ]),
  };
}

/**
 * Tests whether two logs are certainly from different servers: both logs give their writer's name,
 * and the writers have no ID, name or address in common.
 */
export function areDifferentServers(a: ServerLogLines, b: ServerLogLines): boolean {
  const [first, second] = [findWriterAliases(a), findWriterAliases(b)];
  // Require a name on both sides: addresses can change, and a name cannot be compared with an ID.
  const hasName = (aliases: readonly string[]): boolean =>
    aliases.some((alias) => !isHostAndPort(alias) && !isUuid(alias));
  return hasName(first) && hasName(second) && !first.some((alias) => second.includes(alias));
}

/** Tests whether an ID is a UUID, and therefore not useful as a display name. */
const isUuid = (id: string): boolean => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(id);

export const isHostAndPort = (text: string): boolean => /:\d+$/.test(text);

/** Creates a disjoint-set structure for aliases. */
function createAliasSets() {
  const sets = new Map<string, string[]>();
  const get = (alias: string): string[] => sets.get(alias) ?? [alias];
  return {
    get,
    join: (all: readonly string[]): void => {
      const union = [...new Set(all.flatMap(get))];
      for (const alias of union) sets.set(alias, union);
    },
  };
}

/**
 * Parses a server's name and address from text such as `server-1 (Addr: tcp/192.0.2.1:8300) (DC:
 * dc1)`, or from separate `name` and `address` fields. Returns null if either is missing.
 */
export function parseServerNameAndAddress({
  values: { name = "", address },
}: HashicorpLine): Omit<RaftConfigurationServer, "isVoter"> | null {
  const [, first = name, within] = /^(\S+) \(Addr: (?:tcp\/)?([^)]+)\)/.exec(name) ?? [];
  const found = within ?? address;
  return first === "" || found === undefined ? null : { id: first, address: found };
}

function findBindings(stream: ServerLogLines): readonly AddressBinding[] {
  const all = stream.flatMap((line, lineIndex): readonly AddressBinding[] => {
    const {
      kind,
      values: { servers = "", peer = "", leader, leaderId },
    } = line;
    const named = kind === "serverAdded" ? [parseServerNameAndAddress(line)] : [];
    const leaders =
      leader === undefined || leaderId === undefined ? [] : [{ address: leader, id: leaderId }];
    return [
      ...parseRaftServerList(servers),
      ...parseRaftServerList(peer),
      ...leaders,
      ...named,
    ].flatMap((server) =>
      server === null || server.address === ""
        ? []
        : [{ lineIndex, address: server.address, alias: server.id }],
    );
  });
  // Keep a binding only if it differs from the previous binding of its address. Most lines repeat
  // the previous one.
  const latest = new Map<string, string>();
  const changes = all.filter(({ address, alias }) => {
    const before = latest.get(address);
    latest.set(address, alias);
    return before !== alias;
  });
  return changes.length > 0 ? changes : bindOnlyUnreachablePeer(stream);
}

/**
 * Returns a binding if the log reports exactly one unreachable ID and one unreachable address,
 * which must then belong to the same peer.
 */
function bindOnlyUnreachablePeer(stream: ServerLogLines): readonly AddressBinding[] {
  const peersOf = (wanted: HashicorpLine["kind"]): readonly string[] => [
    ...new Set(stream.flatMap(({ kind, values }) => (kind === wanted ? (values.peer ?? []) : []))),
  ];
  const [[alias, ...ids], [address, ...addresses]] = [
    peersOf("contactFailed"),
    peersOf("replicationFailed"),
  ];
  if (alias === undefined || address === undefined || ids.length + addresses.length > 0) return [];
  return isHostAndPort(alias) ? [] : [{ lineIndex: 0, address, alias }];
}

/**
 * Returns the writer's name if it became Consul's leader. A new leader logs its name on the line
 * after "cluster leadership acquired".
 */
const findAnnouncedName = (stream: ServerLogLines): string | undefined =>
  stream.find(
    ({ kind }, at) => kind === "leaderAnnounced" && stream[at - 1]?.kind === "leadershipAcquired",
  )?.values.name;

/** Lists the names of servers, excluding client agents. */
function findServerNames(stream: ServerLogLines): ReadonlySet<string> {
  const named = stream.map((line) =>
    line.kind === "nodeName"
      ? line.values.name
      : line.kind === "serverAdded"
        ? parseServerNameAndAddress(line)?.id
        : undefined,
  );
  return new Set([...named, findAnnouncedName(stream)].filter((name) => name !== undefined));
}

/**
 * Lists the servers at their current addresses. If any logged configuration lacks the writer's own
 * address, the logged addresses may be outdated. In that case, only the lines about configuration
 * changes, pipelining and the current leader are used.
 */
function findCurrentServers(
  stream: ServerLogLines,
): readonly Omit<RaftConfigurationServer, "isVoter">[] {
  const own = new Set(stream.flatMap(({ values }) => values.own ?? []));
  const isUpToDate = stream
    .filter(({ kind }) => kind === "configuration")
    .map(({ values }) => parseRaftServerList(values.servers ?? ""))
    .every(
      (all) => all.length === 0 || all.some(({ id, address }) => own.has(address) || own.has(id)),
    );
  return stream.flatMap(({ kind, values: { servers = "", peer = "", leader, leaderId } }) => [
    ...(kind === "configurationChanged" || isUpToDate ? parseRaftServerList(servers) : []),
    ...(kind === "pipelining" || isUpToDate ? parseRaftServerList(peer) : []),
    ...(leader === undefined || leaderId === undefined ? [] : [{ id: leaderId, address: leader }]),
  ]);
}

/** Lists the aliases of a log's writer, with its latest ID first. */
function findWriterAliases(stream: ServerLogLines): readonly string[] {
  const own = new Set(stream.flatMap(({ values }) => values.own ?? []));
  const peers = findPeers(stream);
  const ids = stream.flatMap(({ kind, values: { id, peer, servers = "" } }, i) => [
    // If "removed ourself" is logged shortly after a configuration change and before the next one,
    // the peer that the change removed is the writer.
    ...(kind === "configurationChanged" &&
    peer !== undefined &&
    stream
      .slice(i + 1, i + 10)
      .find((next) => next.kind === "configurationChanged" || next.kind === "removedSelf")?.kind ===
      "removedSelf"
      ? [peer]
      : []),
    ...((kind === "nodeId" || kind === "raftConfig" || kind === "votedForSelf") && id !== undefined
      ? [id]
      : []),
    // Skip IDs that the writer contacts as peers, because the writer's address may previously have
    // belonged to another server.
    ...parseRaftServerList(servers).flatMap((server) =>
      (own.has(server.address) || own.has(server.id)) && !peers.has(server.id) ? [server.id] : [],
    ),
  ]);
  const known = ids.length > 0 ? ids : findUncontactedServer(stream, peers);
  const name =
    stream.find(({ kind }) => kind === "nodeName")?.values.name ??
    findOwnSerfName(stream, own) ??
    findAnnouncedName(stream);
  return [...new Set([...known.toReversed(), ...(name === undefined ? [] : [name]), ...own])];
}

const findPeers = (stream: ServerLogLines): ReadonlySet<string> =>
  new Set(
    stream.flatMap(({ values: { peer = "" } }) => [
      peer,
      ...parseRaftServerList(peer).map(({ id }) => id),
    ]),
  );

/**
 * Returns the only configured server that the writer never contacts, which must be the writer
 * itself. The list is empty unless there is exactly one such server.
 */
function findUncontactedServer(
  stream: ServerLogLines,
  peers: ReadonlySet<string>,
): readonly string[] {
  const lists = stream.flatMap(({ kind, values }) =>
    kind === "configuration" ? [parseRaftServerList(values.servers ?? "")] : [],
  );
  const servers = lists.findLast((all) => all.length > 0) ?? [];
  const uncontacted = servers.filter(({ id }) => !peers.has(id));
  return uncontacted.length === 1 ? uncontacted.map(({ id }) => id) : [];
}

/**
 * Returns the writer's Serf name. If the writer's address is unknown, the first server that joins
 * Serf after startup is assumed to be the writer. The result is null if the next line reports
 * another server's join, because either server could be the writer.
 */
function findOwnSerfName(stream: ServerLogLines, own: ReadonlySet<string>): string | null {
  const servers = stream.flatMap((line) =>
    line.kind === "serverAdded" ? (parseServerNameAndAddress(line) ?? []) : [],
  );
  if (own.size > 0) return servers.findLast(({ address }) => own.has(address))?.id ?? null;
  const start = stream.findIndex(({ kind }) => kind === "configuration");
  if (start === -1) return null;
  // Match only known server names, to skip Consul's earlier join of the WAN pool, which uses a name
  // with the datacenter appended.
  const isJoin = ({ kind, values }: HashicorpLine): boolean =>
    kind === "memberJoined" && servers.some(({ id }) => id === values.name);
  const first = stream.findIndex((line, i) => i > start && isJoin(line));
  const next = stream[first + 1];
  return next !== undefined && isJoin(next) ? null : (stream[first]?.values.name ?? null);
}

export const isLoopbackAddress = (address: string): boolean =>
  /^(?:127\.|\[::1\]|localhost:)/.test(address);
