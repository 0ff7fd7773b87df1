/**
 * Parses the lines that an etcd server logs about its process, its peers, its disk and its
 * heartbeats.
 */

import { classifyFatalError } from "./fatal-errors.ts";
import type {
  FatalErrorKind,
  MemberAlias,
  ServerLogEvent,
  LoggedServerSettings,
} from "../history/history.ts";
import type { StructuredLogFields } from "../structured-fields.ts";
import { parseGoDurationMs } from "../../util/duration.ts";

/** Errors that clients receive while there is no responsive leader. */
const requestFailurePattern = new RegExp(
  "etcdserver: (?:request timed out|leader changed|no leader)|RAFT NO LEADER|" +
    "read index response|ReadIndex response took too long",
);

/**
 * Tests for a port conflict. Such an error does not prove that the member is down: the port may be
 * held by an instance of etcd that is still running.
 */
const isPortTaken = (text: string): boolean => text.includes("bind: address already in use");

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
    "remote-peer-id-from",
    "removed-remote-peer-id",
    "added-peer-id",
    "recovered-remote-peer-id",
    "remote-peer-server-name",
    "from",
  ],
  error: ["error"],
  took: ["took", "exceeded-duration", "time spent"],
  theirs: ["remote-peer-cluster-id"],
  ours: ["local-member-cluster-id"],
  from: ["current-leader-member-id", "local-member-id"],
  to: ["to", "transferee-member-id", "new-leader-member-id"],
  urls: ["added-peer-peer-urls", "remote-peer-urls", "recovered-remote-peer-urls"],
  alarm: ["alarm"],
  ticks: ["forward-ticks"],
  host: ["host", "remote-addr", "address"],
  version: ["local-server-version"],
  name: [],
  list: [],
  why: [],
  prefix: ["prefix"],
} as const satisfies Readonly<Record<string, readonly string[]>>;

/** Placeholder reasons for exits that systemd reports without details. */
export const systemdUnitFailedReasonText = "the unit failed";
export const systemdExecFailedReasonText = "systemd cannot run the program";

/** The placeholder reason for a crash loop that kubelet reports. */
export const kubeletCrashLoopReasonText = "the container is in a crash loop";

/** The placeholder reason for a start timeout. etcd signals readiness only once it has a leader. */
export const systemdStartTimeoutReasonText = "not ready in time";

type EventFactory = (values: LineValues) => ServerLogEvent;

const parseTookMs = ({ took = "" }: LineValues): number | null => parseGoDurationMs(took);
const peerEvent =
  (
    kind: "peerActive" | "streamUp" | "clockDrift" | "messageDropped" | "peerRemoved",
  ): EventFactory =>
  ({ peer = unknownPeer }) => ({ kind, peer });
const peerFailureEvent =
  (kind: "peerInactive" | "streamLost" | "peerUnhealthy"): EventFactory =>
  ({ peer, error = null }) => {
    // The following two errors are responses from the peer, so do not report the peer as
    // unreachable.
    if (error?.includes("permanently removed")) return failureEvent("removed")({ why: error });
    if (error?.includes("cluster ID mismatch"))
      return clusterIdMismatchEvent(peer === undefined ? {} : { peer });
    return {
      kind,
      peer: peer ?? parseDialedHost(error ?? ""),
      error: error === "<nil>" ? null : error,
    };
  };

/** The placeholder for a peer whose ID is missing from the line. */
const unknownPeer = "a peer";
const parseDialedHost = (error: string): string =>
  (/ lookup (\S+) on /.exec(error) ?? /dial tcp (\d[\d.]+):\d+: /.exec(error))?.[1] ?? unknownPeer;
const clusterIdMismatchEvent: EventFactory = ({ peer = null, theirs = null, ours = null }) => ({
  kind: "clusterIdMismatch",
  peer,
  theirs,
  ours,
});
const transferEvent =
  (kind: "transferStarted" | "transferFinished"): EventFactory =>
  ({ from = "", to = null }) => ({ kind, from, to });
const startEvent =
  (mode: "new" | "restart" | "forced" | "began"): EventFactory =>
  () => ({ kind: "started", mode });
const tickAdvanceEvent =
  (skipped: boolean): EventFactory =>
  ({ ticks }) => ({
    kind: "tickAdvance",
    ticks: ticks === undefined ? null : Number(ticks),
    skipped,
  });
const memberUrlsEvent: EventFactory = ({ peer, urls = "" }) => ({
  kind: "memberMap",
  names:
    peer === undefined
      ? []
      : urls
          .replace(/^\[|\]$/g, "")
          .split(" ")
          .map((name) => ({ id: peer, name })),
});
const failureEvent =
  (errorKind: FatalErrorKind): EventFactory =>
  ({ why = "", peer: member = null }) => ({ kind: "failure", errorKind, message: why, member });
const alarmEvent: EventFactory = (values) =>
  failureEvent(values.alarm === "CORRUPT" ? "corrupt" : "noSpace")(values);
const slowApplyEvent: EventFactory = (values) => {
  const { error = "" } = values;
  const ms = parseTookMs(values);
  if (classifyFatalError(error) === "noSpace")
    return failureEvent("noSpace")({ why: values.why ?? "" });
  const isTimedOut =
    /^context (?:canceled|deadline exceeded)/.test(error) && (ms ?? 0) >= minClientTimeoutMs;
  if (isTimedOut || requestFailurePattern.test(error)) return { kind: "requestFailed" };
  return {
    kind: "applySlow",
    durationMs: ms,
    isOwn: !(values.prefix ?? "").startsWith("read-only"),
  };
};

/** A request that is canceled after at least this long is assumed to have timed out. */
const minClientTimeoutMs = 2000;

/** Returns a URL without its scheme, port and path. */
const hostOf = (url = ""): string => url.replace(/^https?:\/\/|(?::\d+)?(?:\/.*)?$/g, "");

const peerIdGroup = "(?<peer>[0-9a-f]{1,16})";

/**
 * Each row has an event factory and the lines that it applies to. A string is the exact message of
 * a zap line (3.4 with --logger=zap, 3.5 and 3.6). A regular expression matches a text line (3.0 to
 * 3.4). Regular expressions are tried in table order.
 */
const eventTable: readonly (readonly [EventFactory, ...(readonly (string | RegExp)[])])[] = [
  [
    peerEvent("peerActive"),
    "peer became active",
    pattern`^(?:peer|the connection with) ${peerIdGroup} became active`,
  ],
  [
    peerFailureEvent("peerInactive"),
    "peer became inactive (message send to peer failed)",
    "peer became inactive",
    "failed to send database snapshot",
    pattern`^(?:peer|the connection with) ${peerIdGroup} became inactive`,
    pattern`^failed to (?:dial|read|write|send|find) ${peerIdGroup} on .*? \((?<error>.*)\)$`,
    pattern`^database snapshot \[index: \d+, to: ${peerIdGroup}\] failed to be sent out \((?<error>.*)\)`,
    pattern`^error posting to ${peerIdGroup}: (?<error>.*)`,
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
    // Logged by etcdctl.
    /^client: etcd cluster is unavailable or misconfigured; error #0: (?<error>.*)/,
    pattern`^failed to check the health of member ${peerIdGroup} on \S+: (?<error>.*)`,
    pattern`^member ${peerIdGroup} is un(?:healthy|reachable)\b`,
  ],
  [
    ({ host, error = null }) => ({ kind: "peerUnhealthy", peer: hostOf(host), error }),
    "failed to resolve URL Host",
    "failed to get cluster response",
    /^could not get cluster response from (?<host>\S+): (?<error>.*)/,
    /^roundtripping error: error roundtripping to (?<host>\S+): (?<error>.*)/,
    // Logged by a proxy.
    /^failed to direct request to (?<host>\S+): (?<error>.*)/,
    /^failed resolving host (?<host>\S+) \((?<error>.*)\)/,
    // Logged by kube-apiserver.
    /grpc: addrConn\.\w+ failed [^{]*\{(?:Addr: ")?(?!0\.0\.0\.0)(?<host>[^\s",]+).*Err ?: ?(?<error>.*)(?<!canceled")$/,
  ],
  [
    ({ host }) => ({
      kind: "peerUnhealthy",
      peer: hostOf(host),
      error: `lookup ${hostOf(host)}: no such host`,
    }),
    /^could not resolve host (?<host>\S+)/,
  ],
  [
    ({ host }) => ({ kind: "peerActive", peer: hostOf(host) }),
    "resolved URL Host",
    /^resolving (?<host>\S+) to /,
  ],
  [
    peerEvent("peerRemoved"),
    "removed remote peer",
    "stopped remote peer",
    pattern`^(?:removed|stopped) peer ${peerIdGroup}`,
  ],
  [failureEvent("removed"), "removed member", pattern`^removed member ${peerIdGroup} from cluster`],
  [
    peerEvent("messageDropped"),
    "dropped internal Raft message since sending buffer is full (overloaded network)",
    "dropped Raft message since sending buffer is full (overloaded network)",
    "dropped internal Raft message since sending buffer is full",
    pattern`^dropped (?:Msg\w+|internal raft message) to ${peerIdGroup} since`,
  ],
  [
    peerEvent("clockDrift"),
    "prober found high clock drift",
    pattern`^the clock difference against peer ${peerIdGroup} is too high`,
  ],
  [
    ({ host, error = "" }) => ({
      kind: "connectionRejected",
      from: hostOf(host),
      error: error.replaceAll(`\\"`, `"`),
    }),
    "rejected connection",
    "rejected connection on peer endpoint",
    /^rejected connection from "(?<host>[^"]*)" \((?:error ")?(?<error>.*?)(?:", ServerName .*|\))?$/,
  ],
  [
    clusterIdMismatchEvent,
    "request sent was ignored by remote peer due to cluster ID mismatch",
    "request sent was ignored due to cluster ID mismatch",
    "cluster ID mismatch",
    "request cluster ID mismatch",
    "ignored streaming request due to cluster ID mismatch",
    pattern`^request (?:sent )?was ignored \(cluster ID mismatch(?:: (?:peer|remote)\[${peerIdGroup}\]=(?<theirs>\w+), local=(?<ours>\w+))?`,
    /cluster ID mismatch \(?got (?<theirs>\w+),? want (?<ours>\w+)/,
  ],
  [
    (values) => ({ kind: "heartbeatLate", lateMs: parseTookMs(values), to: values.to ?? null }),
    "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
    /^failed to send out heartbeat on time .*for (?<took>[\d.a-zµμ]+?)(?:, to (?<to>[0-9a-f]+))?\)/,
  ],
  [() => ({ kind: "overloaded" }), /^server is likely overloaded/],
  [
    (values) => ({ kind: "diskSlow", durationMs: parseTookMs(values) }),
    "slow fdatasync",
    /^sync duration of (?<took>\S+), expected less than/,
  ],
  [
    alarmEvent,
    "alarm raised",
    pattern`^(?<why>alarm (?<alarm>NOSPACE|CORRUPT) raised by peer ${peerIdGroup})`,
  ],
  [
    (values) => failureEvent("removed")({ peer: unknownPeer, ...values }),
    "rejected stream from remote peer because it was removed",
    "rejected Raft message from removed member",
    pattern`^(?<why>rejected the stream from peer ${peerIdGroup} since it was removed)`,
    pattern`^(?<why>reject message from removed member ${peerIdGroup})`,
  ],
  [
    ({ peer, why = "" }) => failureEvent("unknownPeer")({ peer: peer ?? "", why }),
    "failed to find remote peer in cluster",
    pattern`^(?<why>failed to find member ${peerIdGroup} in cluster)`,
  ],
  [
    ({ why = "" }) => failureEvent("replaced")({ why }),
    "ignored streaming request; ID mismatch",
    "rejected Raft message to mismatch member",
    /^(?<why>(?:streaming request ignored \(ID mismatch |rejected message to mismatch member ).*)/,
  ],
  // Do not attribute this error to the peer, because the line does not show which of the two hashes
  // is correct.
  [
    ({ why = "" }) => failureEvent("hashMismatch")({ why }),
    "found different hash values from remote peer",
  ],
  [failureEvent("noSpace"), /result "error:(?<why>[^"]*database space exceeded)/],
  [
    () => ({ kind: "requestFailed" }),
    requestFailurePattern,
    "serving /health false; no leader",
    "serving /health false; QGET fails",
    "serving /health false; Range fails",
    "timed out sending read state",
    "failed to get read index from Raft",
    /^\/health error; (?:no leader|QGET)|^serving \/health false; Range|^timed out sending read state/,
  ],
  [
    (values) => ({ kind: "applySlow", durationMs: parseTookMs(values), isOwn: false }),
    "request stats",
  ],
  [
    slowApplyEvent,
    "apply request took too long",
    /^(?:etcdserver: )?(?<prefix>read-only )?.*"error:(?<error>[^"]*)" took too long \((?<took>[^()]+)\)/,
    /^(?:etcdserver: )?(?<prefix>read-only )?.*took too long \((?<took>[^()]{1,40})\) to execute/,
    /^apply entries took too long \[(?<took>\S+) for /,
  ],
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
    ({ list = "" }) => ({ kind: "memberMap", names: parseInitialCluster(list) }),
    /^initial cluster = (?<list>.*)/,
  ],
  [
    (values) => ({ kind: "setting", settings: { heartbeatMs: parseTookMs(values) } }),
    /^heartbeat = (?<took>\S+)/,
  ],
  [
    (values) => ({ kind: "setting", settings: { electionMs: parseTookMs(values) } }),
    /^election = (?<took>\S+)/,
  ],
  [startEvent("new"), "starting local member", /^starting member /],
  [startEvent("restart"), "restarting local member", /^restarting member /],
  [startEvent("forced"), "forcing restart member", /^forcing restart of member /],
  [
    tickAdvanceEvent(false),
    "initialized peer connections; fast-forwarding election ticks",
    "started as single-node; fast-forwarding election ticks",
    /(?:as single-node|initiali?z?ed peer connection); fast-forwarding (?<ticks>\d+) ticks/,
  ],
  [tickAdvanceEvent(true), "skipping initial election tick advance"],
  [
    transferEvent("transferStarted"),
    "leadership transfer starting",
    /^(?<from>\w+) starts leadership transfer from \w+ to (?<to>\w+)/,
  ],
  [
    transferEvent("transferFinished"),
    "leadership transfer finished",
    /^(?<from>\w+) finished leadership transfer from \w+ to (?<to>\w+)/,
  ],
  // These lines imply a leader: a member serves clients only after its first proposal has been
  // committed.
  [
    () => ({ kind: "healthy" }),
    "ready to serve client requests",
    /^cluster is (?:healthy|degraded)$/,
    /^\/health OK|^serving (?:insecure )?client requests on |^serving client traffic /,
  ],
  [
    startEvent("began"),
    "configuring peer listeners",
    /^recognized (?:and used )?environment variable ETCD_NAME|^Starting (?:k3s|rke2) v\d/,
  ],
  [
    () => ({ kind: "transferFailed" }),
    "leadership transfer failed",
    /failed to transfer leadership/,
  ],
  [() => ({ kind: "rebooted" }), /^-- (?:Reboot|Boot [0-9a-f]{32}) --$/],
  [
    () => ({ kind: "outOfMemory" }),
    /^(?:Out of memory: |Memory cgroup out of memory: )?Killed process \d+ \((?:etcd|k3s)/,
  ],
  [
    ({ why = "" }) => ({ kind: "panic", errorKind: "exited", message: why }),
    /^\S*(?:etcd|k3s|rke2)\S*\.service: [Mm]ain process exited, (?<why>code=\w+, status=(?!0|15\b)\S+)/,
    /^Process: \d+ ExecStart=\S*(?:etcd|k3s|rke2).* \((?<why>code=\w+, status=(?!0|15\b)[^\s)]+)/,
  ],
  [
    () => ({ kind: "panic", errorKind: "stopped", message: systemdExecFailedReasonText }),
    /^\S*(?:etcd|k3s|rke2)\S*\.service: Failed at step EXEC/,
  ],
  [
    () => ({ kind: "panic", errorKind: "exited", message: systemdUnitFailedReasonText }),
    /^Unit \S*(?:etcd|k3s|rke2)\S*\.service entered failed state|^\S*(?:etcd|k3s|rke2)\S*\.service failed\.$/,
    /^\S*(?:etcd|k3s|rke2)\S*\.service: Failed with result/,
    /^Job for \S*etcd\S*\.service failed because the control/,
  ],
  [
    () => ({ kind: "panic", errorKind: "stopped", message: kubeletCrashLoopReasonText }),
    /"StartContainer\\*" for \\*"etcd\\*" with CrashLoopBackOff/,
  ],
  [
    () => ({ kind: "panic", errorKind: "stopped", message: systemdStartTimeoutReasonText }),
    /^\S*(?:etcd|k3s|rke2)\S*\.service:? [Ss]tart operation timed out/,
    /^Job for \S*(?:etcd|k3s|rke2)\S*\.service failed because a timeout/,
  ],
  [
    () => ({ kind: "stopping" }),
    "received signal; shutting down",
    "Got signal to exit",
    /^received \w+ signal, shutting down|^aborting publish because server is stopped/,
  ],
  [
    ({ why = "" }) => ({
      kind: "panic",
      errorKind: classifyFatalError(why) ?? "crash",
      message: why,
    }),
    /^(?:panic|fatal error): (?<why>.*)/,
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
  "became|is unavailable|addrConn|CrashLoop|read index|removed member|^Starting |added member|initial cluster|TCP streaming|health check|clock difference|ignored|heartbeat|overloaded|sync duration|is unhealthy|Killed process|process exited|ExecStart=|roundtripping|operation timed out|failed because|\\.service (?:entered )?failed|\\.service: Failed|is un(?:healthy|reachable)|cluster is |database snapshot|^-- (?:Re)?[Bb]oot|error posting|could not (?:get|resolve) |removed peer|stopped peer|is stopped|" +
    "took too long|etcdserver: |RAFT NO|[vV]ersion|starting |forcing restart|name = |published|election|fast-forwarding|" +
    "leadership|/health |read state|client (?:requests|traffic)|environment variable ETCD_NAME|signal|panic|fatal|^alarm |^failed to |resolving |dropped|rejected (?:connection|the stream)|mismatch|" +
    String.raw`^[A-Za-z][\w.-]*: [0-9a-f]{12,16}$`,
);

/** Tests cheaply whether a line may contain a server event. False positives are possible. */
export const mayContainEtcdServerEvent = (line: string): boolean =>
  serverLinePrefilter.test(line) ||
  line.includes("failed to ") ||
  classifyFatalError(line) !== null;

/**
 * Parses the events in a message. A startup message can contain several events.
 *
 * @param fields - The structured fields of a zap line, or null.
 * @param isFatal - Whether the line was logged at a level that terminates the process.
 */
export function parseEtcdServerEvents(
  text: string,
  fields: StructuredLogFields | null,
  isFatal = false,
): readonly ServerLogEvent[] {
  if (isFatal && !isPortTaken(text))
    return [{ kind: "panic", errorKind: classifyFatalError(text) ?? "stopped", message: text }];
  const structuredEvent = fields === null ? null : parseStructuredEvent(text, fields);
  const event = structuredEvent ?? (mayContainEtcdServerEvent(text) ? parseTextEvent(text) : null);
  const isLeading =
    leaderOnlyPattern.test(text) ||
    /^Msg(?:App|Heartbeat)$/.test(stringOrNull(fields?.["message-type"]) ?? "");
  return [
    ...(event === null ? [] : [event]),
    ...(isLeading ? [{ kind: "leading" } as const] : []),
    ...(fields === null ? [] : parseStartupEvents(text, fields)),
  ];
}

/** Matches lines that only a leader logs. */
const leaderOnlyPattern =
  /^(?:dropped Msg(?:App|Heartbeat) to |(?:start to send|sending|sent) (?:database|merged) snapshot)/;

function parseTextEvent(text: string): ServerLogEvent | null {
  if (serverLinePrefilter.test(text)) {
    // Some logs contain only the message of each zap line, without its structured fields.
    const factory = factoriesByMessage.get(text);
    if (factory !== undefined && factory !== alarmEvent) return factory({});
    for (const [matcher, event] of factoriesByPattern) {
      const match = matcher.exec(text);
      if (match !== null) return event(match.groups ?? {});
    }
    // Users who paste logs often list each member's name and ID above them, in lines such as `mn-0:
    // 4bc7141c11bf71da`.
    const [, name, hex] = /^([A-Za-z][\w.-]*): ([0-9a-f]{12,16})$/.exec(text.trim()) ?? [];
    if (name !== undefined && hex !== undefined)
      return { kind: "memberMap", names: [{ name, id: hex }] };
  }
  const errorKind = classifyFatalError(text);
  return errorKind === null ? null : { kind: "failure", errorKind, message: text, member: null };
}

function parseStructuredEvent(message: string, fields: StructuredLogFields): ServerLogEvent | null {
  const error = stringOrNull(fields["error"]);
  const why = error === null || message.includes(error) ? message : `${message}: ${error}`;
  const event = factoriesByMessage.get(message);
  if (event !== undefined) return event(extractValues(fields, why));
  const { level } = fields;
  if (isPortTaken(why))
    return { kind: "failure", errorKind: "stopped", message: why, member: null };
  const isCrash = level === "panic" || message.startsWith("panic: ");
  if (isCrash || level === "fatal") {
    return {
      kind: "panic",
      errorKind: classifyFatalError(why) ?? (isCrash ? "crash" : "stopped"),
      message: why,
    };
  }
  const errorKind = level === "warn" || level === "error" ? classifyFatalError(why) : null;
  if (errorKind !== null) return { kind: "failure", errorKind, message: why, member: null };
  // Logged by the etcd client in k3s or etcdctl.
  if (message === "retrying of unary invoker failed" && /dial tcp \d/.test(why))
    return { kind: "peerUnhealthy", peer: parseDialedHost(why), error };
  const hasFailed = requestFailurePattern.test(`${why} ${stringOrNull(fields["output"]) ?? ""}`);
  return hasFailed ? { kind: "requestFailed" } : null;
}

const stringOrNull = (value: unknown): string | null => (typeof value === "string" ? value : null);

/** Tests whether text is a member ID in Raft's hexadecimal format. */
export const isHexMemberId = (text: string): boolean => /^[0-9a-f]{1,16}$/.test(text);

/**
 * Maps each zap field to the value that it provides. If several fields provide the same value, the
 * one with the lowest rank wins.
 */
const valueByField = new Map<string, { value: ValueName; rank: number }>(
  Object.entries(zapFieldsByValue).flatMap(([value, names]) =>
    names.map((name, rank) => [name, { value: value as ValueName, rank }] as const),
  ),
);

function extractValues(fields: StructuredLogFields, why: string): LineValues {
  const values: Partial<Record<ValueName, string>> = { why };
  const ranks: Partial<Record<ValueName, number>> = {};
  for (const name in fields) {
    const target = valueByField.get(name);
    if (target === undefined || target.rank > (ranks[target.value] ?? Infinity)) continue;
    const field = fields[name];
    const content = Array.isArray(field) ? field.join(" ") : field;
    if (typeof content !== "string" && typeof content !== "number") continue;
    if (target.value === "peer" && !isHexMemberId(String(content))) continue;
    values[target.value] = String(content);
    ranks[target.value] = target.rank;
  }
  return values;
}

/** Parses the names and peer URLs of `--initial-cluster`. */
const parseInitialCluster = (list: string): readonly MemberAlias[] =>
  list.split(",").flatMap((entry) => {
    const [, name, url] = /^([^=\s]+)=(https?:.+)$/.exec(entry.trim()) ?? [];
    return name === undefined || url === undefined ? [] : [{ id: url, name }];
  });

/** Parses the events of a startup line. */
function parseStartupEvents(
  message: string,
  fields: StructuredLogFields,
): readonly ServerLogEvent[] {
  const publishedName = /\{Name:([^\s{]+) /.exec(
    stringOrNull(fields["local-member-attributes"]) ?? "",
  )?.[1];
  if (publishedName !== undefined) return [{ kind: "name", name: publishedName }];
  const isRunning = message === "Running:" && Array.isArray(fields["args"]);
  if (!isRunning && message !== "starting an etcd server") return [];
  const getOption = isRunning
    ? createArgumentLookup((fields["args"] as readonly unknown[]).map(formatField))
    : (option: string): string | null =>
        fields[option] === undefined ? null : formatField(fields[option]);
  const version = getOption("etcd-version");
  const name = getOption("name");
  const names = parseInitialCluster(getOption("initial-cluster") ?? "");
  return [
    ...(version === null ? [] : [{ kind: "version", version } as const]),
    ...(name === null ? [] : [{ kind: "name", name } as const]),
    ...(names.length === 0 ? [] : [{ kind: "memberMap", names } as const]),
    { kind: "setting", settings: parseSettings(getOption) },
  ];
}

function parseSettings(getOption: (option: string) => string | null): LoggedServerSettings {
  const flag = (option: string): boolean | null => {
    const value = getOption(option);
    return value === null ? null : value !== "false";
  };
  // A command-line argument is a number of milliseconds, and a zap field is a Go duration.
  const ms = (option: string): number | null => {
    const value = getOption(option) ?? "";
    return /^\d{1,15}$/.test(value) ? Number(value) : parseGoDurationMs(value);
  };
  return {
    heartbeatMs: ms("heartbeat-interval"),
    electionMs: ms("election-timeout"),
    preVote: flag("pre-vote"),
    tickAdvance: flag("initial-election-tick-advance"),
  };
}

/** Creates a lookup for `--name=value` and `--name value`. A bare flag has the value "". */
const createArgumentLookup =
  (args: readonly string[]) =>
  (option: string): string | null => {
    const index = args.findIndex((arg) => arg.replace(/^--?/, "").split("=")[0] === option);
    const [, value] = /=(.*)$/s.exec(args[index] ?? "") ?? [];
    const next = args[index + 1] ?? "-";
    return index === -1 ? null : (value ?? (next.startsWith("-") ? "" : next));
  };

/** Returns the ID of the member that logged a server line, or null if the line omits it. */
export function parseLocalMemberId(
  text: string,
  fields: StructuredLogFields | null,
): string | null {
  const local = fields?.["local-member-id"];
  if (typeof local === "string" && isHexMemberId(local)) return local;
  const matches = localMemberIdPatterns.map((regex) => regex.exec(text));
  return matches.find((match) => match !== null)?.groups?.["local"] ?? null;
}

const localMemberIdPatterns: readonly RegExp[] = [
  /^streaming request ignored \(ID mismatch got [0-9a-f]+ want (?<local>[0-9a-f]{1,16})\)/,
  /^(?:re)?starting member (?<local>[0-9a-f]{1,16}) in cluster/,
  /^(?<local>[0-9a-f]{1,16}) (?:as single-node|initial\w+ peer connection)/,
  /^(?<local>[0-9a-f]{1,16}) starts leadership transfer/,
  /failed to find local node (?<local>[0-9a-f]{1,16})/,
];

/** Converts a JSON field to text. `String` would throw on an object with a "toString" key. */
function formatField(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
