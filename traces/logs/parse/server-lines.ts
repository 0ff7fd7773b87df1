/** Parses the lines that an etcd server logs about its process, its settings and its peers. */

import { escapeRegExp, isPrimitive, isString, mapValues, pickBy } from "es-toolkit";

import type {
  MemberListEntry,
  ServerLogEvent,
  LoggedServerSettings,
} from "#traces/logs/history/history.ts";
import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";
import { parseGoDurationMs } from "#traces/util/duration.ts";

/**
 * The name of a value that a log line can contain. etcd's older logger (capnslog) embeds values in
 * the message text, and zap logs them as fields.
 */
type ValueName = keyof typeof zapFieldsByValue;
type LineValues = Readonly<Partial<Record<ValueName, string>>>;

/** The field names that zap's lines use for each value. */
const zapFieldsByValue = {
  peer: [
    "remote-peer-id",
    "peer-id",
    "remote-member-id",
    "remote-peer",
    "removed-remote-peer-id",
    "added-peer-id",
    "recovered-remote-peer-id",
  ],
  error: ["error"],
  urls: ["added-peer-peer-urls", "remote-peer-urls", "recovered-remote-peer-urls"],
  version: ["local-server-version"],
  duration: ["took", "exceeded-duration"],
  interval: ["heartbeat-interval"],
  cluster: ["cluster-id"],
  alarm: ["alarm"],
  name: [],
  list: [],
  why: [],
} as const satisfies Readonly<Record<string, readonly string[]>>;

/** Creates the event of a line, or returns null if the line lacks a required value. */
type EventFactory = (values: LineValues) => ServerLogEvent | null;

const peerEvent =
  (kind: "peerActive" | "streamUp"): EventFactory =>
  ({ peer }) =>
    peer === undefined ? null : { kind, peer };
const peerFailureEvent =
  (kind: "peerInactive" | "streamLost" | "peerUnhealthy"): EventFactory =>
  ({ peer, error = "" }) => {
    if (error.includes("permanently removed")) return { kind: "removed", member: null };
    if (peer === undefined) return null;
    const isClosedByPeer = /EOF|connection refused|actively refused/.test(error);
    const isAttempt = kind === "peerUnhealthy" || !error.includes("EOF");
    return { kind, peer, isClosedByPeer, isAttempt };
  };
const startEvent =
  (mode: "new" | "restart" | "forced" | "began"): EventFactory =>
  ({ cluster }) => ({ kind: "started", mode, clusterId: cluster });
const timerEvent =
  (name: "heartbeatMs" | "electionMs"): EventFactory =>
  ({ duration = "" }) => ({ kind: "setting", settings: { [name]: parseGoDurationMs(duration) } });
const memberUrlsEvent: EventFactory = ({ peer: id, urls = "" }) => {
  const list = urls.replace(/^\[|\]$/g, "").split(" ");
  if (id === undefined) return { kind: "memberMap", entries: [] };
  return { kind: "memberMap", entries: list.map((url) => ({ kind: "idAndUrl", id, url })) };
};

const snapshotEvent =
  (isSent: boolean): EventFactory =>
  ({ peer }) =>
    peer === undefined ? null : { kind: "snapshot", peer, isSent };

/** A late heartbeat is reported with the time by which it exceeded two intervals. */
const stallEvent =
  (isDisk: boolean): EventFactory =>
  ({ duration = "", interval = "" }) => {
    const durationMs = (parseGoDurationMs(duration) ?? 0) + (parseGoDurationMs(interval) ?? 0);
    return { kind: "stalled", durationMs, isDisk };
  };

/** The first line of a shutdown if etcd is embedded in a program, which handles the signals. */
export const closingMessage = "closing etcd server";

/** Matches the lines with which a server refuses its options and exits. None is logged as fatal. */
export const rejectedOptions =
  /^(?:flag provided but not defined|invalid .{1,200} for (?:flag )?-\w|error verifying flags|failed to verify flags)/;

const peerIdGroup = "(?<peer>[0-9a-f]{1,16})";
const inCluster = "(?:[0-9a-f]+ in cluster (?<cluster>[0-9a-f]+))?";

/**
 * Each row has an event factory and the lines that it applies to. A string is the exact message of
 * a zap line (3.4 with --logger=zap, 3.5 and later). A regular expression matches a text line (3.0 to
 * 3.4). Regular expressions are tried in table order.
 */
const eventTable: readonly (readonly [EventFactory, ...(readonly (string | RegExp)[])])[] = [
  [
    peerEvent("peerActive"),
    "peer became active",
    pattern`^(?:peer|the connection with) ${peerIdGroup} became active`,
  ],
  [stallEvent(true), "slow fdatasync", /^sync duration of (?<duration>[^\s,)]+)/],
  [
    stallEvent(false),
    "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
    /^failed to send out heartbeat on time \(exceeded the (?<interval>\S+) timeout for (?<duration>[^\s,)]+)/,
  ],
  [
    peerFailureEvent("peerInactive"),
    "peer became inactive (message send to peer failed)",
    "peer became inactive",
    pattern`^(?:peer|the connection with) ${peerIdGroup} became inactive`,
    pattern`^failed to (?:dial|read|write|send|find) ${peerIdGroup} on .*? \((?<error>.*)\)$`,
  ],
  [
    peerFailureEvent("streamLost"),
    "lost TCP streaming connection with remote peer",
    pattern`^lost the TCP streaming connection with peer ${peerIdGroup} `,
  ],
  [
    peerEvent("streamUp"),
    "established TCP streaming connection with remote peer",
    pattern`^established a TCP streaming connection with peer ${peerIdGroup} `,
  ],
  [
    peerFailureEvent("peerUnhealthy"),
    "prober detected unhealthy status",
    "failed to reach the peer URL",
    "failed to get version",
    pattern`^the connection to peer ${peerIdGroup} is unhealthy`,
    pattern`^health check for peer ${peerIdGroup} (?:could not connect|failed)(?:: (?<error>.*?)(?: \(prober .*)?$)?`,
    pattern`^failed to reach the peerURL\(.*?\) of member ${peerIdGroup} \((?<error>.*)\)$`,
    pattern`^cannot get the version of member ${peerIdGroup} \((?<error>.*)\)$`,
  ],
  [
    ({ peer }) => (peer === undefined ? null : { kind: "removed", member: peer }),
    "removed member",
    "skipped removing already removed member",
    pattern`^removed member ${peerIdGroup} from cluster`,
  ],
  [
    snapshotEvent(false),
    "sending database snapshot",
    "failed to send database snapshot",
    pattern`^start to send database snapshot \[index: \d+, to ${peerIdGroup}`,
  ],
  [
    snapshotEvent(true),
    "sent database snapshot",
    pattern`^database snapshot \[index: \d+, to: ${peerIdGroup}\] sent out`,
  ],
  [() => ({ kind: "removed", member: null }), /^the member has been permanently removed/],
  [
    ({ version = "" }) => ({ kind: "version", version }),
    "starting etcd server",
    /^(?:etcd Version: |starting server\.\.\. \[version: )(?<version>[^\s,\]]+)/,
  ],
  [({ name = "" }) => ({ kind: "name", name }), /^(?:name = |published \{Name:)(?<name>\S+)/],
  [
    memberUrlsEvent,
    "added member",
    "added remote peer",
    "recovered/added member from store",
    pattern`^added member ${peerIdGroup} \[(?<urls>[^\]]*)\] to cluster`,
  ],
  [
    ({ list = "" }) => ({ kind: "memberMap", entries: parseInitialCluster(list) }),
    /^initial cluster = (?<list>.*)/,
  ],
  [timerEvent("heartbeatMs"), /^heartbeat = (?<duration>\S+)/],
  [timerEvent("electionMs"), /^election = (?<duration>\S+)/],
  [startEvent("new"), "starting local member", pattern`^starting member ${inCluster}`],
  [startEvent("restart"), "restarting local member", pattern`^restarting member ${inCluster}`],
  [
    startEvent("forced"),
    "forcing restart member",
    pattern`^forcing restart of member ${inCluster}`,
  ],
  [
    ({ alarm = "" }) => ({ kind: "alarmDisarmed", alarm }),
    "alarm disarmed",
    /^alarm disarmed .*?(?<alarm>NOSPACE|CORRUPT)/,
    /^(?<alarm>NOSPACE) disarmed successfully/,
  ],
  [
    () => ({ kind: "tickAdvance", skipped: false }),
    "initialized peer connections; fast-forwarding election ticks",
    "started as single-node; fast-forwarding election ticks",
    /(?:as single-node|initiali?z?ed peer connection); fast-forwarding \d+ ticks/,
  ],
  [() => ({ kind: "tickAdvance", skipped: true }), /^skipping initial election tick advance/],
  [
    startEvent("began"),
    "configuring peer listeners",
    /^recognized (?:and used )?environment variable ETCD_NAME/,
  ],
  [() => ({ kind: "rebooted" }), /^-- (?:Reboot|Boot [0-9a-f]{32}) --$/],
  [
    () => ({ kind: "exitReport" }),
    /^etcd(?:\d|-member|@\S+)?\.service: (?:[Mm]ain process exited|Failed with result 'oom-kill'|A process of this unit has been killed by the OOM killer)/,
    /^(?:\[ *\d+\.\d+\] )?(?:(?:Memory cgroup o|O)ut of memory[^:]{0,40}: )?Kill(?:ed)? process \d+ \(etcd\)/,
  ],
  [
    () => ({ kind: "stopping" }),
    "received signal; shutting down",
    "Got signal to exit",
    closingMessage,
    /^received \w+ signal, shutting down|^aborting publish because server is stopped/,
  ],
  [({ why = "" }) => ({ kind: "panic", message: why }), /^(?:panic|fatal error): (?<why>.*)/],
  // Users who paste logs often list each member's name and ID above them, in lines such as `mn-0:
  // 4bc7141c11bf71da`.
  [
    ({ name = "", peer: id = "" }) => ({
      kind: "memberMap",
      entries: [{ kind: "idAndName", id, name }],
    }),
    /^(?<name>[A-Za-z][\w.-]*): (?<peer>[0-9a-f]{12,16})$/,
  ],
];

function pattern(parts: TemplateStringsArray, ...values: readonly string[]): RegExp {
  return new RegExp(String.raw(parts, ...values));
}

const factoriesByMessage = new Map<string, EventFactory>();
const factoriesByPattern: (readonly [RegExp, EventFactory])[] = [];
for (const [event, ...matchers] of eventTable) {
  for (const matcher of matchers) {
    if (typeof matcher === "string") factoriesByMessage.set(matcher, event);
    else factoriesByPattern.push([matcher, event]);
  }
}

/**
 * A prefilter that rejects most lines quickly. It must accept every line that a regular expression
 * in `eventTable` matches.
 */
const serverLinePrefilter = new RegExp(
  "became|TCP streaming|health check|is unhealthy|failed to |[vV]ersion|removed|added member|initial cluster|" +
    "heartbeat = |election|name = |published|starting |forcing restart|ETCD_NAME|fast-forwarding|database snapshot|" +
    "^-- (?:Re)?[Bb]oot|signal|is stopped|sync duration|panic|fatal|process exited|oom-kill|OOM killer|Kill|disarmed|" +
    "flag provided|for flag -|verifying flags|" +
    String.raw`^[A-Za-z][\w.-]*: [0-9a-f]{12,16}$`,
);

/** The source of a regular expression that finds part of every server line, whether text or JSON. */
export const serverLineMarkers = [
  serverLinePrefilter.source,
  ...[...factoriesByMessage.keys()]
    .filter((text) => !serverLinePrefilter.test(text))
    .map(escapeRegExp),
  "Running:|local-member-attributes",
].join("|");

/** Tests cheaply whether a line may contain a server event. False positives are possible. */
export const mayContainEtcdServerEvent = (line: string): boolean => serverLinePrefilter.test(line);

/**
 * Parses the events in a message. A startup message can contain several events.
 *
 * @param fields - The structured fields of a zap line, or null.
 * @param isFatal - Whether the line was logged at a level that terminates the process.
 */
export function parseEtcdServerEvents(
  text: string,
  fields: StructuredLogFields | null,
  isFatal: boolean,
): readonly ServerLogEvent[] {
  if (isFatal || rejectedOptions.test(text))
    return [{ kind: "panic", message: appendError(text, fields) }];
  const structuredEvent = fields === null ? null : parseStructuredEvent(text, fields);
  const event = structuredEvent ?? parseTextEvent(text);
  const startup = fields === null ? [] : parseStartupEvents(text, fields);
  return event === null ? startup : [event, ...startup];
}

function parseTextEvent(text: string): ServerLogEvent | null {
  if (!mayContainEtcdServerEvent(text)) return null;
  // Some logs contain only the message of each zap line, without its structured fields.
  const factory = factoriesByMessage.get(text);
  if (factory !== undefined) return factory({});
  for (const [matcher, event] of factoriesByPattern) {
    const match = matcher.exec(text);
    if (match !== null) return event(match.groups ?? {});
  }
  return null;
}

function parseStructuredEvent(message: string, fields: StructuredLogFields): ServerLogEvent | null {
  const event = factoriesByMessage.get(message);
  if (event !== undefined) return event(extractValues(fields));
  const why = appendError(message, fields);
  if (why.includes("member has been permanently removed")) return { kind: "removed", member: null };
  const isFatal = fields["level"] === "panic" || fields["level"] === "fatal";
  return isFatal ? { kind: "panic", message: why } : null;
}

/** Appends the `error` field of a structured line to its message. */
export function appendError(message: string, fields: StructuredLogFields | null): string {
  const error = logFieldAsText(fields, "error");
  return message.includes(error) ? message : `${message}: ${error}`;
}

/** Tests whether text is a member ID in Raft's hexadecimal format. */
const isHexMemberId = (text: string): boolean => /^[0-9a-f]{1,16}$/.test(text);

const valueNames = Object.keys(zapFieldsByValue) as ValueName[];

/** If several fields provide the same value, the first one in `zapFieldsByValue` wins. */
function extractValues(fields: StructuredLogFields): LineValues {
  const values: Partial<Record<ValueName, string>> = {};
  for (const value of valueNames) {
    for (const name of zapFieldsByValue[value]) {
      const field = fields[name];
      const content = Array.isArray(field) ? field.join(" ") : field;
      if (typeof content !== "string" && typeof content !== "number") continue;
      if (value !== "peer" || isHexMemberId(String(content))) values[value] ??= String(content);
    }
  }
  return values;
}

/** Parses the names and peer URLs of `--initial-cluster`. */
const parseInitialCluster = (list: string): readonly MemberListEntry[] =>
  list.split(",").flatMap((entry) => {
    const [, name, url] = /^([^=\s]+)=(https?:.+)$/.exec(entry.trim()) ?? [];
    return name === undefined || url === undefined ? [] : [{ kind: "nameAndUrl", name, url }];
  });

/** Parses the events of a startup line. */
function parseStartupEvents(message: string, fields: StructuredLogFields): ServerLogEvent[] {
  const attributes = logFieldAsText(fields, "local-member-attributes");
  const publishedName = /\{Name:([^\s{]+) /.exec(attributes)?.[1];
  if (publishedName !== undefined) return [{ kind: "name", name: publishedName }];
  const { args } = fields;
  const isRunning = message === "Running:" && Array.isArray(args);
  if (!isRunning && message !== "starting an etcd server") return [];
  const options = isRunning
    ? parseArguments(args.filter(isString))
    : mapValues(pickBy(fields, isPrimitive), String);
  const { name, "etcd-version": version, "initial-cluster": cluster = "" } = options;
  const entries = parseInitialCluster(cluster);
  const events: ServerLogEvent[] = [];
  if (version !== undefined) events.push({ kind: "version", version });
  if (name !== undefined) events.push({ kind: "name", name });
  if (entries.length > 0) events.push({ kind: "memberMap", entries });
  return [...events, { kind: "setting", settings: parseSettings(options) }];
}

function parseSettings(options: Readonly<Record<string, string>>): LoggedServerSettings {
  const parseFlag = (value?: string) =>
    value === undefined ? null : !/^(?:0|f|false)$/i.test(value);
  // A command-line argument is a number of milliseconds, and a zap field is a Go duration.
  const parseMs = (value = "") =>
    /^\d{1,15}$/.test(value) ? Number(value) : parseGoDurationMs(value);
  return {
    heartbeatMs: parseMs(options["heartbeat-interval"]),
    electionMs: parseMs(options["election-timeout"]),
    preVote: parseFlag(options["pre-vote"]),
    tickAdvance: parseFlag(options["initial-election-tick-advance"]),
  };
}

/** Parses `--name=value` and `--name value`. A bare flag has the value "", and the last use counts. */
function parseArguments(args: readonly string[]): Record<string, string> {
  const options: Record<string, string> = {};
  for (const [i, arg] of args.entries()) {
    const [, name, value] = /^-{0,2}([^=]*)(?:=(.*))?/s.exec(arg)!;
    const next = args[i + 1] ?? "-";
    options[name!] = value ?? (next.startsWith("-") ? "" : next);
  }
  return options;
}

/** Returns the ID of the member that logged a server line, or null if the line omits it. */
export function parseLocalMemberId(
  text: string,
  fields: StructuredLogFields | null,
): string | null {
  const local = fields?.["local-member-id"];
  if (typeof local === "string" && isHexMemberId(local)) return local;
  return localMemberIdPatterns.flatMap((regex) => regex.exec(text)?.[1] ?? [])[0] ?? null;
}

const localMemberIdPatterns: readonly RegExp[] = [
  /^(?:(?:re)?starting|forcing restart of) member ([0-9a-f]{1,16}) in cluster/,
  /^([0-9a-f]{1,16}) (?:as single-node|initial\w+ peer connection)/,
];
