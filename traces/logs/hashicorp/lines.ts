/** Every line of hashicorp/raft and of Consul, Nomad and Vault that matters to elections, in all wordings. */

import { logFieldAsText } from "../record.ts";
import type { Product } from "../products.ts";

export interface HashicorpLine {
  readonly kind: HashicorpLineKind;
  readonly values: HashicorpLineFields;
  /** Whether the line comes from the library rather than the product. */
  readonly isOfRaft: boolean;
  /** Null if the line does not identify the product. */
  readonly product: Product | null;
}

/** The fields of a line, as strings. */
export type HashicorpLineFields = Readonly<Partial<Record<keyof typeof keysOf, string>>>;

/** The keys under which lines have each value, from 1.1.2 on. Older lines have it in their text. */
const keysOf = {
  leader: ["leader-address", "last-leader-addr", "last-leader", "leader"],
  leaderId: ["leader-id", "last-leader-id"],
  peer: ["peer", "target", "server-id"],
  address: ["server-addr", "addr", "address"],
  from: ["from", "candidate"],
  id: ["id"],
  name: ["payload", "name", "server"],
  term: ["term"],
  took: ["time"],
  error: ["error", "err"],
  index: ["index"],
  servers: ["servers"],
  command: ["command"],
  ours: ["last-term", "last-index"],
  theirs: ["last-candidate-term", "last-candidate-index"],
  /** The writer's own address, or in Vault its name. */
  own: [],
  peers: ["peers"],
  needed: ["votesNeeded", "needed"],
  /** The message with its error, without the module. */
  message: [],
  ip: [],
  version: [],
  lease: [],
  count: [],
} as const satisfies Readonly<Record<string, readonly string[]>>;

/**
 * A text is the message from 1.1.2 on, before its keys. A pattern is for an older wording, or for a line that
 * has no keys.
 */
const table = {
  /* Roles and elections. */
  configuration: [
    "initial configuration",
    /^Initial configuration \(index=(?<index>\d+)\): (?<servers>.*)/,
  ],
  follower: [
    "entering follower state",
    /^Node at .* entering Follower state(?: \(Leader: "(?<leader>[^"]*)"\))?/,
  ],
  timedOut: [
    "heartbeat timeout reached, starting election",
    /^Heartbeat timeout (?:from "(?<leader>[^"]*)" )?reached, starting election/,
  ],
  retried: ["Election timeout reached, restarting election"],
  candidate: [
    "entering candidate state",
    /^Node at .* entering Candidate state(?: in term (?<term>\d+))?/,
  ],
  preVoteWon: ["pre-vote successful, starting election"],
  preVoteLost: ["pre-vote campaign failed, waiting for election timeout"],
  votedForItself: ["voting for self", "pre-voting for self"],
  needed: ["calculated votes needed", "votes", /^Votes needed: (?<needed>\d+)/],
  asked: ["asking for vote", "asking for pre-vote"],
  granted: ["vote granted", /^Vote granted from (?<from>\S+?)(?: in term (?<term>\d+))?\. Tally/],
  won: ["election won", /^Election won\. Tally/],
  leader: ["entering leader state", /^Node at .* entering Leader state/],
  noPeers: ["no known peers, aborting election", /^EnableSingleNode disabled, and no known peers/],
  notVoter: [
    "not part of stable configuration, aborting election",
    /^heartbeat timeout reached, not part of (?:a )?stable configuration/,
  ],
  /* Why a vote was refused. */
  hasLeader: [
    "rejecting vote request since we have a leader",
    "rejecting pre-vote request since we have a leader",
    /^Rejecting vote (?:request )?from (?<from>\S+) since we have a leader: (?<leader>\S+)/,
  ],
  olderTerm: [
    "rejecting vote request since our last term is greater",
    "rejecting pre-vote request since our last term is greater",
    /^Rejecting vote (?:request )?from (?<from>\S+) since our last term is .*\((?<ours>\d+), (?<theirs>\d+)/,
  ],
  olderIndex: [
    "rejecting vote request since our last index is greater",
    "rejecting pre-vote request since our last index is greater",
    /^Rejecting vote (?:request )?from (?<from>\S+) since our last index is .*\((?<ours>\d+), (?<theirs>\d+)/,
  ],
  unknownPeer: [
    "rejecting vote request since node is not in configuration",
    "rejecting pre-vote request since node is not in configuration",
  ],
  hasVoted: [
    "duplicate requestVote for same term",
    /^Duplicate RequestVote for same term: (?<term>\d+)/,
  ],
  /* Why a leader stopped. */
  newerTerm: [
    "peer has newer term, stopping replication",
    /^peer (?<peer>\{[^}]*\}|\S+) has newer term, stopping replication/,
  ],
  lostQuorum: ["failed to contact quorum of nodes, stepping down"],
  uncontacted: ["failed to contact", /^Failed to contact (?<peer>\S+) in (?<took>\S+)/],
  leftRaft: ["removed ourself, transitioning to follower", "removed ourself, shutting down"],
  commitFailed: ["failed to commit logs", /^Failed to commit logs: (?<error>.*)/],
  transferring: ["starting leadership transfer"],
  /* Peers and connections. */
  changed: [
    "updating configuration",
    /^Updating configuration with (?<command>\w+) \((?<peer>[^,]*), (?<address>[^)]*)\) to (?<servers>.*)/,
  ],
  added: [
    "added peer, starting replication",
    /^Added peer (?<peer>\{[^}]*\}|[^\s,]+), starting replication/,
  ],
  replicates: ["pipelining replication", /^pipelining replication to peer (?<peer>\{[^}]*\}|\S+)/],
  unanswered: [
    "failed to make requestVote RPC",
    /^Failed to make RequestVote RPC to (?<peer>\{[^}]*\}|\S+): (?<error>.*)/,
  ],
  unreached: [
    "failed to heartbeat to",
    "failed to appendEntries to",
    "failed to pipeline appendEntries to",
    /^Failed to (?:heartbeat|(?:pipeline )?AppendEntries) to (?<peer>\{[^}]*\}|\S+): (?<error>.*)/,
  ],
  /** Only leaders write these. */
  replicating: [
    /^(?:[Ff]ailed to get log\b|appendEntries rejected|AppendEntries to .* rejected|installing snapshot on)/,
  ],
  leadersError: [
    /^failed to (?:(?:send|install) snapshot|reconcile|establish leadership)/i,
    /^installSnapshot .*rejected/i,
  ],
  /** Only followers write these, when a leader sends them something. */
  receiving: [
    /^(?:failed to get previous log|snapshot network transfer|copied .*local snapshot|Installed remote)/i,
  ],
  /* The products. */
  booted: [
    "Starting Nomad agent...",
    /^==> (?:Starting (?:Consul|Nomad) agent|(?:Vault|OpenBao) server configuration:)/,
  ],
  version: [/^\s*Version: '?(?:(?:Vault|OpenBao) )?v?(?<version>\d+\.\d+\.\d+[\w.+-]*)/],
  ownId: [/^\s*Node ID: '(?<id>[\w-]+)'/],
  ownName: [/^\s*Node name: '(?<name>[\w.-]+)'/],
  timeouts: [
    /^creating Raft: config="?&raft\.Config\{.*?LeaderLeaseTimeout:(?<lease>\d+)(?:, LocalID:\\?"(?<id>[^\\"]+))?/,
  ],
  bootstraps: [
    "found expected number of peers, attempting to bootstrap cluster...",
    "found expected number of peers, attempting bootstrap",
    /^Found expected number of peers \((?<peers>[^)]+)\), attempting/,
    /^Attempting bootstrap with nodes: \[(?<peers>[^\]]+)/,
  ],
  isNew: ["security barrier not initialized"],
  expects: [/^bootstrap_expect > 0: expecting (?<count>\d+) servers/],
  joined: [/^EventMemberJoin: (?<name>\S+) (?<ip>\S+)/],
  failed: [/^EventMemberFailed: (?<name>\S+)(?: (?<ip>\S+))?/],
  left: [/^EventMemberLeave: (?<name>\S+)/],
  server: [
    "adding server",
    "Adding LAN server",
    /^[Aa]dding (?:LAN )?server (?<name>\S+) \(Addr: (?:tcp\/)?(?<address>[^)]+)\)/,
  ],
  follows: ["New leader elected", /^New leader elected: (?<name>\S+)/],
  acquired: ["cluster leadership acquired"],
  lostLead: ["cluster leadership lost"],
  cleanedUp: [
    "Attempting removal of failed server node",
    /^Attempting removal of failed server(?: node)?:? "?(?<name>[\w.-]+)/,
  ],
  recovered: [/^found peers\.json file, recovering Raft configuration/],
  leaves: ["server starting leave"],
  stops: [
    "requesting shutdown",
    "Requesting shutdown",
    "shutting down server",
    /^Caught(?: signal)?$/,
    /^(?:==> )?Caught(?: signal)?: |^==> (?:Vault|OpenBao) shutdown triggered/,
  ],
  sealed: ["vault is sealed"],
  unsealed: ["vault is unsealed"],
  active: ["acquired lock, enabling active operation"],
  requestFailed: [/No cluster leader\b|\bactive cluster node not found/],
  /* Any other line of a server. */
  error: [
    /^(?:join attempt failed|a TLS certificate with a CommonName|[Uu]nable to get address for se)/,
    /failed to get conn: dial tcp /,
    /==> Error starting agent: /,
  ],
  other: [
    /\bgithub\.com\/hashicorp(?:-forge\/bbolt|\/(?:raft|nomad\/nomad|consul\/agent|vault))\b/,
  ],
} as const satisfies Readonly<Record<string, readonly (string | RegExp)[]>>;

export type HashicorpLineKind = keyof typeof table;

const repeated: ReadonlySet<HashicorpLineKind> = new Set([
  "uncontacted",
  "unreached",
  "unanswered",
  "requestFailed",
  "joined",
  "failed",
  "unknownPeer",
  "replicating",
  "leadersError",
  "receiving",
  "error",
  "other",
]);
/** Tests whether a line recurs for as long as a peer is unreachable. */
export const isRepetitiveLine = ({ kind }: HashicorpLine): boolean => repeated.has(kind);

const ofProducts = Object.keys(table).slice(Object.keys(table).indexOf("booted"));

const messages = new Map<string, HashicorpLineKind>();
const patterns: (readonly [RegExp, HashicorpLineKind])[] = [];
for (const [kind, all] of Object.entries(table) as [
  HashicorpLineKind,
  readonly (string | RegExp)[],
][]) {
  for (const words of all) {
    if (typeof words === "string") messages.set(words.toLowerCase(), kind);
    else patterns.push([words, kind]);
  }
}

export interface HashicorpLineMatch {
  /** Where the level, the module and the message begin. */
  readonly at: number;
  readonly text: string;
  readonly line: HashicorpLine;
}

/** A prefilter that rejects most lines of other programs. */
const prefilter = new RegExp(
  String.raw`\[(?:TRACE|DEBUG|INFO|WARN|ERR|ERROR) *\] |==> |: '?(?:Vault |OpenBao )?v?\d+\.|` +
    "github.com/hashicorp|failed to get conn|Node (?:ID|name)|bootstrap_expect|(?:raft|serf|consul|nomad|agent|core): ",
);
const level = /\[(?:TRACE|DEBUG|INFO|WARN|ERR|ERROR) *\] +/;
/** The syslog format has no level. */
const module =
  /(?:^|\s)(?===> Error starting agent: |(?:agent|nomad|storage|consul|core|raft|serf|worker)[\w.-]*: )/;
/** Some logs start with a source location. */
const modules = /^(?:[\w./-]+\.go:\d+: +)?((?:[a-z][\w.-]*: +){0,2})(.*)$/s;
const wordsMax = 8000;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Parses a message, or returns null if it is not recognized. `fields` is its JSON object, if any.
 */
export function parseHashicorpLine(text: string, fields: Fields | null): HashicorpLineMatch | null {
  const isObject = typeof fields?.["@module"] === "string";
  if (!isObject && (text.length > wordsMax || !prefilter.test(text))) return null;
  const begin = isObject ? null : (level.exec(text) ?? module.exec(text));
  const at = begin === null ? 0 : begin.index;
  const whole = text.slice(at + (begin?.[0].length ?? 0)).trimEnd();
  const [, named = "", words = ""] = modules.exec(whole) ?? [];
  const [from, rank] = isObject
    ? [`${logFieldAsText(fields, "@module")}: `, logFieldAsText(fields, "@level")]
    : [named, begin?.[0] ?? ""];
  const config = fields?.["config"];
  const found =
    kindOf(typeof config === "string" ? `${words}: config=${config}` : words) ??
    otherKind(from, rank);
  if (found === null) return null;
  // Any server may listen on all addresses of its host.
  const own = /\bNode at (?!\[::\]|0\.0\.0\.0)(\S+) \[/.exec(words)?.[1];
  const told = isObject
    ? extractValues((key) => asText(fields[key]))
    : extractValues(parsePairs(words));
  const message = isObject && told.error !== undefined ? `${words}: ${told.error}` : words;
  const values = { ...told, ...found.values, message, ...(own === undefined ? {} : { own }) };
  // A truncated list would look like a smaller cluster.
  if (/^\[(?!\]|.*\}\])/.test(values.servers ?? "")) delete values.servers;
  const product = productOf(`${asText(fields?.["@module"]) ?? ""}: ${named}${words.slice(0, 40)}`);
  const isOfRaft = !ofProducts.includes(found.kind);
  return { at, text: whole, line: { kind: found.kind, values, isOfRaft, product } };
}

function kindOf(words: string): Pick<HashicorpLine, "kind" | "values"> | null {
  const end = words.indexOf(": ");
  const known = messages.get(
    (end === -1 ? words.replace(/:$/, "") : words.slice(0, end)).toLowerCase(),
  );
  const hasKeys = end === -1 || /^[\w -]+=/.test(words.slice(end + 2));
  if (known !== undefined && hasKeys) return { kind: known, values: {} };
  for (const [pattern, kind] of patterns) {
    const found = pattern.exec(words);
    if (found !== null) return { kind, values: { ...found.groups } };
  }
  return null;
}

const ofServers =
  /^(?:agent\.server|nomad|consul|\w+\.raft|core|raft|raft-net|snapshot|autopilot|memberlist|serf)[.:]/;

function otherKind(from: string, rank: string): ReturnType<typeof kindOf> {
  if (rank.trim() === "" || !ofServers.test(from)) return null;
  if (/err/i.test(rank)) return { kind: "error", values: {} };
  return /raft|^(?:agent|nomad|consul)/.test(from) ? { kind: "other", values: {} } : null;
}

function productOf(words: string): Product | null {
  if (/\bnomad\b|Nomad agent/.test(words)) return "Nomad";
  if (/\bconsul\b|\bagent\.server\b|Consul (?:agent|server)/.test(words)) return "Consul";
  return /\b(?:storage|ha)\.raft\b|hashicorp(?:-forge|\/vault)|\bcore: |Vault|OpenBao/.test(words)
    ? "Vault"
    : null;
}

const pairs = /(?:^|[ :])([\w-]+)=(?:"((?:[^"\\]|\\.)*)"?|(\S*))/g;

function parsePairs(words: string): (key: string) => string | null {
  const found = new Map<string, string>();
  for (const [, key = "", quoted, bare = ""] of words.matchAll(pairs))
    found.set(key, quoted?.replaceAll(/\\(.)/g, "$1") ?? bare);
  return (key) => found.get(key) ?? null;
}

function extractValues(get: (key: string) => string | null): HashicorpLineFields {
  const values: Record<string, string> = {};
  for (const [name, keys] of keyEntries) {
    for (const key of keys) {
      const value = get(key);
      if (value !== null && value !== "") values[name] ??= value;
    }
  }
  return values;
}

const keyEntries = Object.entries(keysOf);

/** Converts a JSON field to the text that the plain format would have. */
function asText(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  if (Array.isArray(value)) return value.map(asText).join(" ");
  if (typeof value === "string") return value;
  if (typeof value !== "object") return JSON.stringify(value);
  const { Suffrage, ID, Address, IP, Port, Name, Addr } = value as Fields;
  if (typeof Name === "string" && Addr !== undefined) return `${Name} (Addr: ${asText(Addr)})`;
  if (typeof IP === "string") return `${IP.includes(":") ? `[${IP}]` : IP}:${asText(Port)}`;
  if (ID === undefined) return null;
  return `{Suffrage:${Suffrage === 0 ? "Voter" : "Nonvoter"} ID:${asText(ID)} Address:${asText(Address)}}`;
}

export interface ConfiguredServer {
  readonly id: string;
  readonly address: string;
  readonly isVoter: boolean;
}

/** Parses a list of `{Voter ID ADDRESS}` or `{Suffrage:Voter ID:ID Address:ADDRESS}`. */
export const parseServerList = (text: string): readonly ConfiguredServer[] =>
  [...text.matchAll(/\{(?:Suffrage:)?(\w+) (?:ID:)?(\S*) (?:Address:)?([^\s}]*)\}/g)].map(
    ([, suffrage = "", id = "", address = ""]) => ({ id, address, isVoter: suffrage === "Voter" }),
  );
