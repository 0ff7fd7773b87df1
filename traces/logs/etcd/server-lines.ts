/** Parses etcd server lines about the process, its peers, its disk and its heartbeats. */

import { classifyFatalError } from "./fatal-errors.ts";
import type {
  FatalErrorKind,
  MemberAlias,
  ServerEvent,
  LoggedSettings,
} from "../history/history.ts";
import { parseGoDurationMs } from "../../util/duration.ts";

/** Errors that clients receive while there is no responsive leader. */
const requestFailures = new RegExp(
  "etcdserver: (?:request timed out|leader changed|no leader)|RAFT NO LEADER|" +
    "read index response|ReadIndex response took too long",
);

/** Only the second process exits with this error. The one that holds the port keeps running. */
const isPortTaken = (text: string): boolean => text.includes("bind: address already in use");

type Fields = Readonly<Record<string, unknown>>;

/** The values in a line: part of the text with capnslog, fields with zap. */
type Value = keyof typeof fieldsOf;
type Values = Readonly<Partial<Record<Value, string>>>;

/** The field names that zap's lines use for each value. */
const fieldsOf = {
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
export const unitFailedMessage = "the unit failed";
export const execFailedMessage = "systemd cannot run the program";

/** The placeholder reason for a crash loop that kubelet reports. */
export const crashLoopMessage = "the container ends again and again";

/** etcd tells systemd that it is ready once there is a leader. */
export const startTimeoutMessage = "not ready in time";

type EventOf = (values: Values) => ServerEvent;

const tookMs = ({ took = "" }: Values): number | null => parseGoDurationMs(took);
const ofPeer =
  (kind: "peerActive" | "streamUp" | "clockDrift" | "messageDropped" | "peerRemoved"): EventOf =>
  ({ peer = unnamed }) => ({ kind, peer });
const lostPeer =
  (kind: "peerInactive" | "streamLost" | "peerUnhealthy"): EventOf =>
  ({ peer, error = null }) => {
    // These errors are responses, so the peer is reachable.
    if (error?.includes("permanently removed")) return failure("removed")({ why: error });
    if (error?.includes("cluster ID mismatch"))
      return otherCluster(peer === undefined ? {} : { peer });
    return { kind, peer: peer ?? dialled(error ?? ""), error: error === "<nil>" ? null : error };
  };

/** The placeholder for a peer whose id is cut off. */
const unnamed = "a peer";
const dialled = (error: string): string =>
  (/ lookup (\S+) on /.exec(error) ?? /dial tcp (\d[\d.]+):\d+: /.exec(error))?.[1] ?? unnamed;
const otherCluster: EventOf = ({ peer = null, theirs = null, ours = null }) => ({
  kind: "clusterIdMismatch",
  peer,
  theirs,
  ours,
});
const transfer =
  (kind: "transferStarted" | "transferFinished"): EventOf =>
  ({ from = "", to = null }) => ({ kind, from, to });
const started =
  (how: "new" | "restart" | "forced" | "began"): EventOf =>
  () => ({ kind: "started", how });
const advance =
  (skipped: boolean): EventOf =>
  ({ ticks }) => ({
    kind: "tickAdvance",
    ticks: ticks === undefined ? null : Number(ticks),
    skipped,
  });
const memberUrls: EventOf = ({ peer, urls = "" }) => ({
  kind: "memberMap",
  names:
    peer === undefined
      ? []
      : urls
          .replace(/^\[|\]$/g, "")
          .split(" ")
          .map((name) => ({ id: peer, name })),
});
const failure =
  (of: FatalErrorKind): EventOf =>
  ({ why = "", peer: member = null }) => ({ kind: "failure", of, why, member });
const alarm: EventOf = (values) =>
  failure(values.alarm === "CORRUPT" ? "corrupt" : "noSpace")(values);
const applied: EventOf = (values) => {
  const { error = "" } = values;
  const ms = tookMs(values);
  if (classifyFatalError(error) === "noSpace") return failure("noSpace")({ why: values.why ?? "" });
  // Only a cancellation after a long wait indicates a timeout.
  const isGivenUp =
    /^context (?:canceled|deadline exceeded)/.test(error) && (ms ?? 0) >= patienceMs;
  if (isGivenUp || requestFailures.test(error)) return { kind: "requestFailed" };
  return { kind: "applySlow", tookMs: ms, isOwn: !(values.prefix ?? "").startsWith("read-only") };
};

const patienceMs = 2000;

/** Returns a URL without its scheme, port and path. */
const hostOf = (url = ""): string => url.replace(/^https?:\/\/|(?::\d+)?(?:\/.*)?$/g, "");

const id = "(?<peer>[0-9a-f]{1,16})";

/**
 * The events of each line, tried in this order. A text is zap's whole message (3.4 with --logger=zap, 3.5,
 * 3.6); a pattern is for capnslog's (3.0 to 3.4).
 */
const table: readonly (readonly [EventOf, ...(readonly (string | RegExp)[])])[] = [
  [
    ofPeer("peerActive"),
    "peer became active",
    pattern`^(?:peer|the connection with) ${id} became active`,
  ],
  [
    lostPeer("peerInactive"),
    "peer became inactive (message send to peer failed)",
    "peer became inactive",
    "failed to send database snapshot",
    pattern`^(?:peer|the connection with) ${id} became inactive`,
    pattern`^failed to (?:dial|read|write|send|find) ${id} on .*? \((?<error>.*)\)$`,
    pattern`^database snapshot \[index: \d+, to: ${id}\] failed to be sent out \((?<error>.*)\)`,
    pattern`^error posting to ${id}: (?<error>.*)`,
  ],
  [
    lostPeer("streamLost"),
    "lost TCP streaming connection with remote peer",
    pattern`^lost the TCP streaming connection with peer ${id} `,
  ],
  [
    ofPeer("streamUp"),
    "established TCP streaming connection with remote peer",
    pattern`^established a TCP streaming connection with peer ${id} `,
  ],
  [
    lostPeer("peerUnhealthy"),
    "prober detected unhealthy status",
    "failed to reach the peer URL",
    "failed to get version",
    pattern`^the connection to peer ${id} is unhealthy`,
    pattern`^health check for peer ${id} (?:could not connect|failed)(?:: (?<error>.*?)(?: \(prober .*)?$)?`,
    pattern`^failed to reach the peerURL\(.*?\) of member ${id} \((?<error>.*)\)$`,
    pattern`^cannot get the version of member ${id} \((?<error>.*)\)$`,
    // Logged by etcdctl.
    /^client: etcd cluster is unavailable or misconfigured; error #0: (?<error>.*)/,
    pattern`^failed to check the health of member ${id} on \S+: (?<error>.*)`,
    pattern`^member ${id} is un(?:healthy|reachable)\b`,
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
    ofPeer("peerRemoved"),
    "removed remote peer",
    "stopped remote peer",
    pattern`^(?:removed|stopped) peer ${id}`,
  ],
  [failure("removed"), "removed member", pattern`^removed member ${id} from cluster`],
  [
    ofPeer("messageDropped"),
    "dropped internal Raft message since sending buffer is full (overloaded network)",
    "dropped Raft message since sending buffer is full (overloaded network)",
    "dropped internal Raft message since sending buffer is full",
    pattern`^dropped (?:Msg\w+|internal raft message) to ${id} since`,
  ],
  [
    ofPeer("clockDrift"),
    "prober found high clock drift",
    pattern`^the clock difference against peer ${id} is too high`,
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
    otherCluster,
    "request sent was ignored by remote peer due to cluster ID mismatch",
    "request sent was ignored due to cluster ID mismatch",
    "cluster ID mismatch",
    "request cluster ID mismatch",
    "ignored streaming request due to cluster ID mismatch",
    pattern`^request (?:sent )?was ignored \(cluster ID mismatch(?:: (?:peer|remote)\[${id}\]=(?<theirs>\w+), local=(?<ours>\w+))?`,
    /cluster ID mismatch \(?got (?<theirs>\w+),? want (?<ours>\w+)/,
  ],
  [
    (values) => ({ kind: "heartbeatLate", byMs: tookMs(values), to: values.to ?? null }),
    "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
    /^failed to send out heartbeat on time .*for (?<took>[\d.a-zµμ]+?)(?:, to (?<to>[0-9a-f]+))?\)/,
  ],
  [() => ({ kind: "overloaded" }), /^server is likely overloaded/],
  [
    (values) => ({ kind: "diskSlow", tookMs: tookMs(values) }),
    "slow fdatasync",
    /^sync duration of (?<took>\S+), expected less than/,
  ],
  [alarm, "alarm raised", pattern`^(?<why>alarm (?<alarm>NOSPACE|CORRUPT) raised by peer ${id})`],
  [
    (values) => failure("removed")({ peer: unnamed, ...values }),
    "rejected stream from remote peer because it was removed",
    "rejected Raft message from removed member",
    pattern`^(?<why>rejected the stream from peer ${id} since it was removed)`,
    pattern`^(?<why>reject message from removed member ${id})`,
  ],
  [
    ({ peer, why = "" }) => failure("unknownPeer")({ peer: peer ?? "", why }),
    "failed to find remote peer in cluster",
    pattern`^(?<why>failed to find member ${id} in cluster)`,
  ],
  [
    ({ why = "" }) => failure("replaced")({ why }),
    "ignored streaming request; ID mismatch",
    "rejected Raft message to mismatch member",
    /^(?<why>(?:streaming request ignored \(ID mismatch |rejected message to mismatch member ).*)/,
  ],
  // The line does not show which of the two hashes is correct.
  [
    ({ why = "" }) => failure("hashMismatch")({ why }),
    "found different hash values from remote peer",
  ],
  [failure("noSpace"), /result "error:(?<why>[^"]*database space exceeded)/],
  [
    () => ({ kind: "requestFailed" }),
    requestFailures,
    "serving /health false; no leader",
    "serving /health false; QGET fails",
    "serving /health false; Range fails",
    "timed out sending read state",
    "failed to get read index from Raft",
    /^\/health error; (?:no leader|QGET)|^serving \/health false; Range|^timed out sending read state/,
  ],
  [(values) => ({ kind: "applySlow", tookMs: tookMs(values), isOwn: false }), "request stats"],
  [
    applied,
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
    memberUrls,
    "added member",
    "added remote peer",
    "recovered/added member from store",
    pattern`^added member ${id} \[(?<urls>[^\]]*)\] to cluster`,
  ],
  [
    ({ list = "" }) => ({ kind: "memberMap", names: listedMembers(list) }),
    /^initial cluster = (?<list>.*)/,
  ],
  [
    (values) => ({ kind: "setting", settings: { heartbeatMs: tookMs(values) } }),
    /^heartbeat = (?<took>\S+)/,
  ],
  [
    (values) => ({ kind: "setting", settings: { electionMs: tookMs(values) } }),
    /^election = (?<took>\S+)/,
  ],
  [started("new"), "starting local member", /^starting member /],
  [started("restart"), "restarting local member", /^restarting member /],
  [started("forced"), "forcing restart member"],
  [
    advance(false),
    "initialized peer connections; fast-forwarding election ticks",
    "started as single-node; fast-forwarding election ticks",
    /(?:as single-node|initiali?z?ed peer connection); fast-forwarding (?<ticks>\d+) ticks/,
  ],
  [advance(true), "skipping initial election tick advance"],
  [
    transfer("transferStarted"),
    "leadership transfer starting",
    /^(?<from>\w+) starts leadership transfer from \w+ to (?<to>\w+)/,
  ],
  [
    transfer("transferFinished"),
    "leadership transfer finished",
    /^(?<from>\w+) finished leadership transfer from \w+ to (?<to>\w+)/,
  ],
  // A member starts serving clients once a leader has accepted its first request.
  [
    () => ({ kind: "healthy" }),
    "ready to serve client requests",
    /^cluster is (?:healthy|degraded)$/,
    /^\/health OK|^serving (?:insecure )?client requests on |^serving client traffic /,
  ],
  [
    started("began"),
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
    ({ why = "" }) => ({ kind: "panic", of: "exited", why }),
    /^\S*(?:etcd|k3s|rke2)\S*\.service: [Mm]ain process exited, (?<why>code=\w+, status=(?!0|15\b)\S+)/,
    /^Process: \d+ ExecStart=\S*(?:etcd|k3s|rke2).* \((?<why>code=\w+, status=(?!0|15\b)[^\s)]+)/,
  ],
  [
    () => ({ kind: "panic", of: "stopped", why: execFailedMessage }),
    /^\S*(?:etcd|k3s|rke2)\S*\.service: Failed at step EXEC/,
  ],
  [
    () => ({ kind: "panic", of: "exited", why: unitFailedMessage }),
    /^Unit \S*(?:etcd|k3s|rke2)\S*\.service entered failed state|^\S*(?:etcd|k3s|rke2)\S*\.service failed\.$/,
    /^\S*(?:etcd|k3s|rke2)\S*\.service: Failed with result/,
    /^Job for \S*etcd\S*\.service failed because the control/,
  ],
  [
    () => ({ kind: "panic", of: "stopped", why: crashLoopMessage }),
    /"StartContainer\\*" for \\*"etcd\\*" with CrashLoopBackOff/,
  ],
  [
    () => ({ kind: "panic", of: "stopped", why: startTimeoutMessage }),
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
    ({ why = "" }) => ({ kind: "panic", of: classifyFatalError(why) ?? "crash", why }),
    /^(?:panic|fatal error): (?<why>.*)/,
  ],
];

function pattern(parts: TemplateStringsArray, ...values: readonly string[]): RegExp {
  return new RegExp(String.raw(parts, ...values));
}

const messages = new Map<string, EventOf>();
const patterns: (readonly [RegExp, EventOf])[] = [];
for (const [event, ...all] of table) {
  for (const words of all) {
    if (typeof words === "string") messages.set(words, event);
    else patterns.push([words, event]);
  }
}

/** Every line that a pattern matches has one of these words; most lines have none. */
const mayMatter = new RegExp(
  "became|is unavailable|addrConn|CrashLoop|read index|removed member|^Starting |added member|initial cluster|TCP streaming|health check|clock difference|ignored|heartbeat|overloaded|sync duration|is unhealthy|Killed process|process exited|ExecStart=|roundtripping|operation timed out|failed because|\\.service (?:entered )?failed|\\.service: Failed|is un(?:healthy|reachable)|cluster is |database snapshot|^-- (?:Re)?[Bb]oot|error posting|could not (?:get|resolve) |removed peer|stopped peer|is stopped|" +
    "took too long|etcdserver: |RAFT NO|[vV]ersion|starting |name = |published|election|fast-forwarding|" +
    "leadership|/health OK|client (?:requests|traffic)|environment variable ETCD_NAME|signal|panic|fatal|^alarm |^failed to |resolving |dropped|rejected (?:connection|the stream)|mismatch|" +
    String.raw`^[A-Za-z][\w.-]*: [0-9a-f]{12,16}$`,
);

/** A cheap test whether any part of a line may be an event. */
export const mayContainServerEvent = (line: string): boolean =>
  mayMatter.test(line) || line.includes("failed to ") || classifyFatalError(line) !== null;

/**
 * Parses the events in a message. A start-up message can have several.
 *
 * @param fields - The structured fields of a zap line, or null.
 * @param isFatal - Whether the line's level makes the process exit.
 */
export function parseServerEvents(
  text: string,
  fields: Fields | null,
  isFatal = false,
): readonly ServerEvent[] {
  if (isFatal && !isPortTaken(text))
    return [{ kind: "panic", of: classifyFatalError(text) ?? "stopped", why: text }];
  const own = fields === null ? null : eventOfFields(text, fields);
  const event = own ?? (mayContainServerEvent(text) ? eventOfText(text) : null);
  const isLeading =
    ofLeaders.test(text) || /^Msg(?:App|Heartbeat)$/.test(textOf(fields?.["message-type"]) ?? "");
  return [
    ...(event === null ? [] : [event]),
    ...(isLeading ? [{ kind: "leading" } as const] : []),
    ...(fields === null ? [] : startEvents(text, fields)),
  ];
}

const ofLeaders =
  /^(?:dropped Msg(?:App|Heartbeat) to |(?:start to send|sending|sent) (?:database|merged) snapshot)/;

function eventOfText(text: string): ServerEvent | null {
  if (mayMatter.test(text)) {
    // Some logs keep zap's messages without their fields.
    const whole = messages.get(text);
    if (whole !== undefined && whole !== alarm) return whole({});
    for (const [words, event] of patterns) {
      const found = words.exec(text);
      if (found !== null) return event(found.groups ?? {});
    }
    // Users often put a legend above pasted logs, such as `mn-0: 4bc7141c11bf71da`.
    const [, name, hex] = /^([A-Za-z][\w.-]*): ([0-9a-f]{12,16})$/.exec(text.trim()) ?? [];
    if (name !== undefined && hex !== undefined)
      return { kind: "memberMap", names: [{ name, id: hex }] };
  }
  const of = classifyFatalError(text);
  return of === null ? null : { kind: "failure", of, why: text, member: null };
}

function eventOfFields(message: string, fields: Fields): ServerEvent | null {
  const error = textOf(fields["error"]);
  const why = error === null || message.includes(error) ? message : `${message}: ${error}`;
  const event = messages.get(message);
  if (event !== undefined) return event(extractValues(fields, why));
  const { level } = fields;
  if (isPortTaken(why)) return { kind: "failure", of: "stopped", why, member: null };
  const isCrash = level === "panic" || message.startsWith("panic: ");
  if (isCrash || level === "fatal") {
    return { kind: "panic", of: classifyFatalError(why) ?? (isCrash ? "crash" : "stopped"), why };
  }
  const of = level === "warn" || level === "error" ? classifyFatalError(why) : null;
  if (of !== null) return { kind: "failure", of, why, member: null };
  // A client inside k3s, or etcdctl.
  if (message === "retrying of unary invoker failed" && /dial tcp \d/.test(why))
    return { kind: "peerUnhealthy", peer: dialled(why), error };
  const hasFailed = requestFailures.test(`${why} ${textOf(fields["output"]) ?? ""}`);
  return hasFailed ? { kind: "requestFailed" } : null;
}

const textOf = (value: unknown): string | null => (typeof value === "string" ? value : null);

/** Tests whether text is a member id in Raft's hexadecimal format. */
export const isMemberId = (text: string): boolean => /^[0-9a-f]{1,16}$/.test(text);

/** For each zap field, the value that it provides. Of several fields, the one with the lowest rank wins. */
const valueByField = new Map<string, { value: Value; rank: number }>(
  Object.entries(fieldsOf).flatMap(([value, names]) =>
    names.map((name, rank) => [name, { value: value as Value, rank }] as const),
  ),
);

function extractValues(fields: Fields, why: string): Values {
  const values: Partial<Record<Value, string>> = { why };
  const ranks: Partial<Record<Value, number>> = {};
  for (const name in fields) {
    const target = valueByField.get(name);
    if (target === undefined || target.rank > (ranks[target.value] ?? Infinity)) continue;
    const field = fields[name];
    const content = Array.isArray(field) ? field.join(" ") : field;
    if (typeof content !== "string" && typeof content !== "number") continue;
    if (target.value === "peer" && !isMemberId(String(content))) continue;
    values[target.value] = String(content);
    ranks[target.value] = target.rank;
  }
  return values;
}

/** Parses the names and peer URLs of `--initial-cluster`. */
const listedMembers = (list: string): readonly MemberAlias[] =>
  list.split(",").flatMap((one) => {
    const [, name, url] = /^([^=\s]+)=(https?:.+)$/.exec(one.trim()) ?? [];
    return name === undefined || url === undefined ? [] : [{ id: url, name }];
  });

/** Parses the events of a start-up line. */
function startEvents(message: string, fields: Fields): readonly ServerEvent[] {
  const own = /\{Name:([^\s{]+) /.exec(textOf(fields["local-member-attributes"]) ?? "")?.[1];
  if (own !== undefined) return [{ kind: "name", name: own }];
  const isRunning = message === "Running:" && Array.isArray(fields["args"]);
  if (!isRunning && message !== "starting an etcd server") return [];
  const get = isRunning
    ? createArgumentLookup((fields["args"] as readonly unknown[]).map(formatField))
    : (option: string): string | null =>
        fields[option] === undefined ? null : formatField(fields[option]);
  const version = get("etcd-version");
  const name = get("name");
  const names = listedMembers(get("initial-cluster") ?? "");
  return [
    ...(version === null ? [] : [{ kind: "version", version } as const]),
    ...(name === null ? [] : [{ kind: "name", name } as const]),
    ...(names.length === 0 ? [] : [{ kind: "memberMap", names } as const]),
    { kind: "setting", settings: parseSettings(get) },
  ];
}

function parseSettings(get: (option: string) => string | null): LoggedSettings {
  const flag = (option: string): boolean | null => {
    const given = get(option);
    return given === null ? null : given !== "false";
  };
  // Arguments are a number of milliseconds, fields a duration.
  const ms = (option: string): number | null => {
    const given = get(option) ?? "";
    return /^\d{1,15}$/.test(given) ? Number(given) : parseGoDurationMs(given);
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
  (words: readonly string[]) =>
  (option: string): string | null => {
    const at = words.findIndex((word) => word.replace(/^--?/, "").split("=")[0] === option);
    const [, given] = /=(.*)$/s.exec(words[at] ?? "") ?? [];
    const next = words[at + 1] ?? "-";
    return at === -1 ? null : (given ?? (next.startsWith("-") ? "" : next));
  };

/** Returns the member that the line names as its writer, if any. */
export function parseLocalMemberId(text: string, fields: Fields | null): string | null {
  const local = fields?.["local-member-id"];
  if (typeof local === "string" && isMemberId(local)) return local;
  const found = owners.map((words) => words.exec(text)).find((one) => one !== null);
  return found?.groups?.["own"] ?? null;
}

const owners: readonly RegExp[] = [
  /^streaming request ignored \(ID mismatch got [0-9a-f]+ want (?<own>[0-9a-f]{1,16})\)/,
  /^(?:re)?starting member (?<own>[0-9a-f]{1,16}) in cluster/,
  /^(?<own>[0-9a-f]{1,16}) (?:as single-node|initial\w+ peer connection)/,
  /^(?<own>[0-9a-f]{1,16}) starts leadership transfer/,
  /failed to find local node (?<own>[0-9a-f]{1,16})/,
];

/** Converts a JSON field to text. `String` would throw on an object with a "toString" key. */
function formatField(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
