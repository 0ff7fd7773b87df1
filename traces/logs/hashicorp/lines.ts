/**
 * Parses the log lines of hashicorp/raft, Consul, Nomad and Vault that are relevant to elections.
 */

import { logFieldAsText } from "../structured-fields.ts";
import type { ServerProduct } from "../products.ts";

/** A recognized log line and the values extracted from it. */
export interface HashicorpLine {
  readonly kind: HashicorpLineKind;
  readonly values: HashicorpLineFields;
  /** Whether the line comes from hashicorp/raft rather than from Consul, Nomad or Vault. */
  readonly isFromLibrary: boolean;
  /** The product that logged the line, or null if the line does not identify it. */
  readonly product: ServerProduct | null;
}

/** The fields of a line, as strings. */
export type HashicorpLineFields = Readonly<Partial<Record<keyof typeof logKeysByField, string>>>;

/**
 * The keys under which each field appears in structured log lines (hashicorp/raft 1.1.2 and later).
 * Older versions embed the values in the message.
 */
const logKeysByField = {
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
  /**
   * The last term or index in the Raft log of the voter (`ours`) and of the candidate (`theirs`).
   */
  ours: ["last-term", "last-index"],
  theirs: ["last-candidate-term", "last-candidate-index"],
  /** The address of the server that logged the line. Vault logs the server's name instead. */
  own: [],
  peers: ["peers"],
  needed: ["votesNeeded", "needed"],
  /**
   * The message text, including any error but excluding the hclog module prefix, such as "raft: ".
   */
  message: [],
  ip: [],
  version: [],
  lease: [],
  count: [],
} as const satisfies Readonly<Record<string, readonly string[]>>;

/**
 * The wordings of each kind of line. A string is the fixed message of a structured line (since
 * hashicorp/raft 1.1.2). A pattern matches an older wording or an unstructured line.
 */
const wordingsByKind = {
  /* Roles and elections. */
  configuration: [
    "initial configuration",
    /^Initial configuration \(index=(?<index>\d+)\): (?<servers>.*)/,
  ],
  follower: [
    "entering follower state",
    /^Node at .* entering Follower state(?: \(Leader: "(?<leader>[^"]*)"\))?/,
  ],
  heartbeatTimeout: [
    "heartbeat timeout reached, starting election",
    /^Heartbeat timeout (?:from "(?<leader>[^"]*)" )?reached, starting election/,
  ],
  electionTimeout: ["Election timeout reached, restarting election"],
  candidate: [
    "entering candidate state",
    /^Node at .* entering Candidate state(?: in term (?<term>\d+))?/,
  ],
  preVoteWon: ["pre-vote successful, starting election"],
  preVoteLost: ["pre-vote campaign failed, waiting for election timeout"],
  votedForSelf: ["voting for self", "pre-voting for self"],
  votesNeeded: ["calculated votes needed", "votes", /^Votes needed: (?<needed>\d+)/],
  voteRequested: ["asking for vote", "asking for pre-vote"],
  voteGranted: [
    "vote granted",
    /^Vote granted from (?<from>\S+?)(?: in term (?<term>\d+))?\. Tally/,
  ],
  electionWon: ["election won", /^Election won\. Tally/],
  leader: ["entering leader state", /^Node at .* entering Leader state/],
  noPeers: ["no known peers, aborting election", /^EnableSingleNode disabled, and no known peers/],
  notVoter: [
    "not part of stable configuration, aborting election",
    /^heartbeat timeout reached, not part of (?:a )?stable configuration/,
  ],
  /* Rejected vote requests. */
  rejectedHasLeader: [
    "rejecting vote request since we have a leader",
    "rejecting pre-vote request since we have a leader",
    /^Rejecting vote (?:request )?from (?<from>\S+) since we have a leader: (?<leader>\S+)/,
  ],
  rejectedStaleTerm: [
    "rejecting vote request since our last term is greater",
    "rejecting pre-vote request since our last term is greater",
    /^Rejecting vote (?:request )?from (?<from>\S+) since our last term is .*\((?<ours>\d+), (?<theirs>\d+)/,
  ],
  rejectedStaleIndex: [
    "rejecting vote request since our last index is greater",
    "rejecting pre-vote request since our last index is greater",
    /^Rejecting vote (?:request )?from (?<from>\S+) since our last index is .*\((?<ours>\d+), (?<theirs>\d+)/,
  ],
  unknownPeer: [
    "rejecting vote request since node is not in configuration",
    "rejecting pre-vote request since node is not in configuration",
  ],
  duplicateVoteRequest: [
    "duplicate requestVote for same term",
    /^Duplicate RequestVote for same term: (?<term>\d+)/,
  ],
  /* Step-downs. */
  newerTerm: [
    "peer has newer term, stopping replication",
    /^peer (?<peer>\{[^}]*\}|\S+) has newer term, stopping replication/,
  ],
  lostQuorum: ["failed to contact quorum of nodes, stepping down"],
  contactFailed: ["failed to contact", /^Failed to contact (?<peer>\S+) in (?<took>\S+)/],
  removedSelf: ["removed ourself, transitioning to follower", "removed ourself, shutting down"],
  commitFailed: ["failed to commit logs", /^Failed to commit logs: (?<error>.*)/],
  transferring: ["starting leadership transfer"],
  /* Peers and connections. */
  configurationChanged: [
    "updating configuration",
    /^Updating configuration with (?<command>\w+) \((?<peer>[^,]*), (?<address>[^)]*)\) to (?<servers>.*)/,
  ],
  peerAdded: [
    "added peer, starting replication",
    /^Added peer (?<peer>\{[^}]*\}|[^\s,]+), starting replication/,
  ],
  pipelining: ["pipelining replication", /^pipelining replication to peer (?<peer>\{[^}]*\}|\S+)/],
  voteRequestFailed: [
    "failed to make requestVote RPC",
    /^Failed to make RequestVote RPC to (?<peer>\{[^}]*\}|\S+): (?<error>.*)/,
  ],
  replicationFailed: [
    "failed to heartbeat to",
    "failed to appendEntries to",
    "failed to pipeline appendEntries to",
    /^Failed to (?:heartbeat|(?:pipeline )?AppendEntries) to (?<peer>\{[^}]*\}|\S+): (?<error>.*)/,
  ],
  /** Lines that only a leader logs. */
  replicating: [
    /^(?:[Ff]ailed to get log\b|appendEntries rejected|AppendEntries to .* rejected|installing snapshot on)/,
  ],
  leaderError: [
    /^failed to (?:(?:send|install) snapshot|reconcile|establish leadership)/i,
    /^installSnapshot .*rejected/i,
  ],
  /** Lines that only a follower logs, when it receives entries or a snapshot. */
  receiving: [
    /^(?:failed to get previous log|snapshot network transfer|copied .*local snapshot|Installed remote)/i,
  ],
  /* Lines of Consul, Nomad and Vault rather than of the library. */
  processStarted: [
    "Starting Nomad agent...",
    /^==> (?:Starting (?:Consul|Nomad) agent|(?:Vault|OpenBao) server configuration:)/,
  ],
  version: [/^\s*Version: '?(?:(?:Vault|OpenBao) )?v?(?<version>\d+\.\d+\.\d+[\w.+-]*)/],
  nodeId: [/^\s*Node ID: '(?<id>[\w-]+)'/],
  advertisedAddress: [/^\s*Advertise Addrs: .*\bRPC: (?<own>\S+?:\d+);/],
  nodeName: [/^\s*Node name: '(?<name>[\w.-]+)'/],
  raftConfig: [
    /^creating Raft: config="?&raft\.Config\{.*?LeaderLeaseTimeout:(?<lease>\d+)(?:, LocalID:\\?"(?<id>[^\\"]+))?/,
  ],
  bootstrapping: [
    "found expected number of peers, attempting to bootstrap cluster...",
    "found expected number of peers, attempting bootstrap",
    /^Found expected number of peers \((?<peers>[^)]+)\), attempting/,
    /^Attempting bootstrap with nodes: \[(?<peers>[^\]]+)/,
  ],
  uninitialized: ["security barrier not initialized"],
  bootstrapExpect: [/^bootstrap_expect > 0: expecting (?<count>\d+) servers/],
  memberJoined: [/^EventMemberJoin: (?<name>\S+) (?<ip>\S+)/],
  memberFailed: [/^EventMemberFailed: (?<name>\S+)(?: (?<ip>\S+))?/],
  memberLeft: [/^EventMemberLeave: (?<name>\S+)/],
  serverAdded: [
    "adding server",
    "Adding LAN server",
    /^[Aa]dding (?:LAN )?server (?<name>\S+) \(Addr: (?:tcp\/)?(?<address>[^)]+)\)/,
  ],
  leaderAnnounced: ["New leader elected", /^New leader elected: (?<name>\S+)/],
  leadershipAcquired: ["cluster leadership acquired"],
  leadershipLost: ["cluster leadership lost"],
  failedServerRemoved: [
    "Attempting removal of failed server node",
    /^Attempting removal of failed server(?: node)?:? "?(?<name>[\w.-]+)/,
  ],
  recovered: [/^found peers\.json file, recovering Raft configuration/],
  steppingDown: ["stepping down from active operation to standby"],
  leaving: ["server starting leave"],
  stopping: [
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
  /* All other server lines. */
  error: [
    /^(?:join attempt failed|a TLS certificate with a CommonName|[Uu]nable to get address for se)/,
    /failed to get conn: dial tcp /,
    /==> Error starting agent: /,
  ],
  other: [
    // A sealed Vault server logs little else, so this line is kept to provide a timestamp for the
    // startup banner.
    "Initializing version history cache for core",
    /\bgithub\.com\/hashicorp(?:-forge\/bbolt|\/(?:raft|nomad\/nomad|consul\/agent|vault))\b/,
  ],
} as const satisfies Readonly<Record<string, readonly (string | RegExp)[]>>;

export type HashicorpLineKind = keyof typeof wordingsByKind;

const repetitiveKinds: ReadonlySet<HashicorpLineKind> = new Set([
  "contactFailed",
  "replicationFailed",
  "voteRequestFailed",
  "requestFailed",
  "memberJoined",
  "memberFailed",
  "unknownPeer",
  "replicating",
  "leaderError",
  "receiving",
  "error",
  "other",
]);
/**
 * Tests whether a line is of a kind that can repeat indefinitely, such as a failure to reach a
 * peer.
 */
export const isRepetitiveHashicorpLine = ({ kind }: HashicorpLine): boolean =>
  repetitiveKinds.has(kind);

const productLineKinds = Object.keys(wordingsByKind).slice(
  Object.keys(wordingsByKind).indexOf("processStarted"),
);

const messages = new Map<string, HashicorpLineKind>();
const patterns: (readonly [RegExp, HashicorpLineKind])[] = [];
for (const [kind, wordings] of Object.entries(wordingsByKind) as [
  HashicorpLineKind,
  readonly (string | RegExp)[],
][]) {
  for (const wording of wordings) {
    if (typeof wording === "string") messages.set(wording.toLowerCase(), kind);
    else patterns.push([wording, kind]);
  }
}

export interface HashicorpLineMatch {
  /** The offset in the input of the log level, or of the module name if there is no level. */
  readonly offset: number;
  readonly text: string;
  readonly line: HashicorpLine;
}

/** A prefilter that rejects most lines of other programs. */
const prefilter = new RegExp(
  String.raw`\[(?:TRACE|DEBUG|INFO|WARN|ERR|ERROR) *\] |==> |: '?(?:Vault |OpenBao )?v?\d+\.|` +
    "github.com/hashicorp|failed to get conn|Node (?:ID|name)|Advertise Addrs|bootstrap_expect|(?:raft|serf|consul|nomad|agent|core): ",
);
const levelPattern = /\[(?:TRACE|DEBUG|INFO|WARN|ERR|ERROR) *\] +/;
/** Finds the start of a line in syslog format, which has no level. */
const modulePattern =
  /(?:^|\s)(?===> [A-Z]|(?:agent|nomad|storage|consul|core|raft|serf|worker)[\w.-]*: )/;
/** Separates the module names from the message, and skips a leading source location. */
const bodyPattern = /^(?:[\w./-]+\.go:\d+: +)?((?:[a-z][\w.-]*: +){0,2})(.*)$/s;
const maxLineLength = 8000;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Parses a message, or returns null if it is not recognized. `fields` holds the structured fields
 * of a JSON line, or null for a text line.
 */
export function parseHashicorpLine(text: string, fields: Fields | null): HashicorpLineMatch | null {
  const isJson = typeof fields?.["@module"] === "string";
  if (!isJson && (text.length > maxLineLength || !prefilter.test(text))) return null;
  const begin = isJson ? null : (levelPattern.exec(text) ?? modulePattern.exec(text));
  const offset = begin === null ? 0 : begin.index;
  const body = text.slice(offset + (begin?.[0].length ?? 0)).trimEnd();
  const [, modulePrefix = "", messageText = ""] = bodyPattern.exec(body) ?? [];
  const [moduleName, levelText] = isJson
    ? [`${logFieldAsText(fields, "@module")}: `, logFieldAsText(fields, "@level")]
    : [modulePrefix, begin?.[0] ?? ""];
  const config = fields?.["config"];
  const found =
    classifyMessage(
      typeof config === "string" ? `${messageText}: config=${config}` : messageText,
    ) ?? classifyOtherLine(moduleName, levelText);
  if (found === null) return null;
  // SIGHUP only reloads the configuration, and SIGPIPE is ignored.
  const signal = isJson ? `${messageText} ${formatJsonField(fields["signal"])}` : messageText;
  if (found.kind === "stopping" && /hangup|broken pipe|user defined|urgent/.test(signal))
    return null;
  // A wildcard address does not identify a server.
  const own = /\bNode at (?!\[::\]|0\.0\.0\.0)(\S+) \[/.exec(messageText)?.[1];
  const keyed = isJson
    ? extractValues((key) => formatJsonField(fields[key]))
    : extractValues(parsePairs(messageText));
  const message =
    isJson && keyed.error !== undefined ? `${messageText}: ${keyed.error}` : messageText;
  const values = { ...keyed, ...found.values, message, ...(own === undefined ? {} : { own }) };
  // Discard a truncated server list, which would look like a smaller cluster.
  if (/^\[(?!\]|.*\}\])/.test(values.servers ?? "")) delete values.servers;
  const product = identifyProduct(
    `${formatJsonField(fields?.["@module"]) ?? ""}: ${modulePrefix}${messageText.slice(0, 40)}`,
  );
  const isFromLibrary = !productLineKinds.includes(found.kind);
  return { offset, text: body, line: { kind: found.kind, values, isFromLibrary, product } };
}

function classifyMessage(messageText: string): Pick<HashicorpLine, "kind" | "values"> | null {
  const end = messageText.indexOf(": ");
  const known = messages.get(
    (end === -1 ? messageText.replace(/:$/, "") : messageText.slice(0, end)).toLowerCase(),
  );
  const hasKeys = end === -1 || /^[\w -]+=/.test(messageText.slice(end + 2));
  if (known !== undefined && hasKeys) return { kind: known, values: {} };
  for (const [pattern, kind] of patterns) {
    const found = pattern.exec(messageText);
    if (found !== null) return { kind, values: { ...found.groups } };
  }
  return null;
}

const serverModulePattern =
  /^(?:agent\.server|nomad|consul|\w+\.raft|core|raft|raft-net|snapshot|autopilot|memberlist|serf)[.:]/;

function classifyOtherLine(
  moduleName: string,
  levelText: string,
): ReturnType<typeof classifyMessage> {
  if (levelText.trim() === "" || !serverModulePattern.test(moduleName)) return null;
  if (/err/i.test(levelText)) return { kind: "error", values: {} };
  return /raft|^(?:agent|nomad|consul)/.test(moduleName) ? { kind: "other", values: {} } : null;
}

function identifyProduct(messageText: string): ServerProduct | null {
  if (/\bnomad\b|Nomad agent/.test(messageText)) return "Nomad";
  if (/\bconsul\b|\bagent\.server\b|Consul (?:agent|server)/.test(messageText)) return "Consul";
  return /\b(?:storage|ha)\.raft\b|hashicorp(?:-forge|\/vault)|\bcore: |Vault|OpenBao/.test(
    messageText,
  )
    ? "Vault"
    : null;
}

const pairs = /(?:^|[ :])([\w-]+)=(?:"((?:[^"\\]|\\.)*)"?|(\S*))/g;

function parsePairs(messageText: string): (key: string) => string | null {
  const found = new Map<string, string>();
  for (const [, key = "", quoted, bare = ""] of messageText.matchAll(pairs))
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

const keyEntries = Object.entries(logKeysByField);

/** Formats the value of a JSON field as it would appear in a plain-text log line. */
function formatJsonField(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  if (Array.isArray(value)) return value.map(formatJsonField).join(" ");
  if (typeof value === "string") return value;
  if (typeof value !== "object") return JSON.stringify(value);
  const { Suffrage, ID, Address, IP, Port, Name, Addr } = value as Fields;
  if (typeof Name === "string" && Addr !== undefined)
    return `${Name} (Addr: ${formatJsonField(Addr)})`;
  if (typeof IP === "string")
    return `${IP.includes(":") ? `[${IP}]` : IP}:${formatJsonField(Port)}`;
  if (ID === undefined) return null;
  return `{Suffrage:${Suffrage === 0 ? "Voter" : "Nonvoter"} ID:${formatJsonField(ID)} Address:${formatJsonField(Address)}}`;
}

export interface RaftConfigurationServer {
  readonly id: string;
  readonly address: string;
  readonly isVoter: boolean;
}

/** Parses a list of `{Voter ID ADDRESS}` or `{Suffrage:Voter ID:ID Address:ADDRESS}`. */
export const parseRaftServerList = (text: string): readonly RaftConfigurationServer[] =>
  [...text.matchAll(/\{(?:Suffrage:)?(\w+) (?:ID:)?(\S*) (?:Address:)?([^\s}]*)\}/g)].map(
    ([, suffrage = "", id = "", address = ""]) => ({ id, address, isVoter: suffrage === "Voter" }),
  );
