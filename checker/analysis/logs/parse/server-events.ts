/**
 * Lists the lines that an etcd server logs about its process, its settings and its peers, each with the
 * event that it reports. Most events have two wordings:
 *
 *     I | rafthttp: peer 9c64fba479c5e94 became active                     capnslog, up to 3.4
 *     {"msg":"peer became active","peer-id":"9c64fba479c5e94"}             zap, since 3.4
 *
 * To recognize a further line, add it to {@link serverEventRules}.
 */

import type { ServerLogEvent } from "#checker/analysis/logs/history/history.ts";
import { parseGoDurationMs } from "#traces/util/duration.ts";
import { parseInitialCluster } from "./startup-lines.ts";

/**
 * The name of a value that a log line can contain. etcd's older logger (capnslog) embeds values in
 * the message text, and zap logs them as fields.
 */
export type ValueName = keyof typeof zapFieldsByValue;
export type LineValues = Readonly<Partial<Record<ValueName, string>>>;

/** The field names that zap's lines use for each value. The first that a line has counts. */
export const zapFieldsByValue = {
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
    return { kind, peer, isClosedByPeer, error: readErrorCause(error) };
  };

/** Matches what Go puts before a cause, as in `Get https://…: dial tcp 10.0.0.2:2380: connect: no route to host`. */
const errorContext =
  /^.*\b(?:Get|Post|(?:dial|read|write) tcp) \S+: (?:(?:getsockopt|connect|read|write): )?/;

/** The prober prints `<nil>` before its first result, and a member cancels its own streams when it closes them. */
function readErrorCause(error: string): string | undefined {
  const inner = /^failed to \w+ \w+ on .*? \((.*)\)$/.exec(error)?.[1] ?? error;
  const cause = inner.replace(errorContext, "");
  return ["", "<nil>", "context canceled", "net/http: request canceled"].includes(cause)
    ? undefined
    : cause;
}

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

/** A late heartbeat is reported with the time by which it exceeded two intervals. */
const stallEvent =
  ({ isDisk }: { readonly isDisk: boolean }): EventFactory =>
  ({ duration = "", interval = "" }) => {
    const durationMs = (parseGoDurationMs(duration) ?? 0) + (parseGoDurationMs(interval) ?? 0);
    return { kind: "stalled", durationMs, isDisk };
  };

/** The first line of a shutdown if etcd is embedded in a program, which handles the signals. */
export const closingMessage = "closing etcd server";

export interface ServerEventRule {
  readonly create: EventFactory;
  /** The exact messages of zap. */
  readonly messages?: readonly string[];
  /** Patterns for lines of text, whose groups are named after the values. They are tried in order. */
  readonly patterns: readonly RegExp[];
  /** Cheaply finds a part of every line that `patterns` match. Other lines are not tried at all. */
  readonly marker: RegExp;
}

/** Like a regular expression literal, but with substitutions. */
function pattern(parts: TemplateStringsArray, ...values: readonly string[]): RegExp {
  return new RegExp(String.raw(parts, ...values));
}

const peerId = "(?<peer>[0-9a-f]{1,16})";
const inCluster = "(?:[0-9a-f]+ in cluster (?<cluster>[0-9a-f]+))?";

const connectionRules: readonly ServerEventRule[] = [
  {
    create: peerEvent("peerActive"),
    messages: ["peer became active"],
    patterns: [pattern`^(?:peer|the connection with) ${peerId} became active`],
    marker: /became/,
  },
  {
    create: peerFailureEvent("peerInactive"),
    messages: ["peer became inactive (message send to peer failed)", "peer became inactive"],
    patterns: [
      pattern`^(?:peer|the connection with) ${peerId} became inactive`,
      pattern`^failed to (?:dial|read|write|send|find) ${peerId} on .*? \((?<error>.*)\)$`,
    ],
    marker: /became|failed to /,
  },
  {
    create: peerFailureEvent("streamLost"),
    messages: ["lost TCP streaming connection with remote peer"],
    patterns: [pattern`^lost the TCP streaming connection with peer ${peerId} `],
    marker: /TCP streaming/,
  },
  {
    create: peerEvent("streamUp"),
    messages: ["established TCP streaming connection with remote peer"],
    patterns: [pattern`^established a TCP streaming connection with peer ${peerId} `],
    marker: /TCP streaming/,
  },
  {
    create: peerFailureEvent("peerUnhealthy"),
    messages: [
      "prober detected unhealthy status",
      "failed to reach the peer URL",
      "failed to get version",
    ],
    patterns: [
      pattern`^the connection to peer ${peerId} is unhealthy`,
      pattern`^health check for peer ${peerId} (?:could not connect|failed)(?:: (?<error>.*?)(?: \(prober .*)?$)?`,
      pattern`^failed to reach the peerURL\(.*?\) of member ${peerId} \((?<error>.*)\)$`,
      pattern`^cannot get the version of member ${peerId} \((?<error>.*)\)$`,
    ],
    marker: /is unhealthy|health check|failed to |[vV]ersion/,
  },
];

const stallRules: readonly ServerEventRule[] = [
  {
    create: stallEvent({ isDisk: true }),
    messages: ["slow fdatasync"],
    patterns: [/^sync duration of (?<duration>[^\s,)]+)/],
    marker: /sync duration/,
  },
  {
    create: stallEvent({ isDisk: false }),
    messages: [
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
    ],
    patterns: [
      /^failed to send out heartbeat on time \(exceeded the (?<interval>\S+) timeout for (?<duration>[^\s,)]+)/,
    ],
    marker: /failed to /,
  },
];

const membershipRules: readonly ServerEventRule[] = [
  {
    create: ({ peer }) => (peer === undefined ? null : { kind: "removed", member: peer }),
    messages: ["removed member", "skipped removing already removed member"],
    patterns: [pattern`^removed member ${peerId} from cluster`],
    marker: /removed/,
  },
  {
    create: () => ({ kind: "removed", member: null }),
    patterns: [/^the member has been permanently removed/],
    marker: /removed/,
  },
  {
    create: memberUrlsEvent,
    messages: ["added member", "added remote peer", "recovered/added member from store"],
    patterns: [pattern`^added member ${peerId} \[(?<urls>[^\]]*)\] to cluster`],
    marker: /added member/,
  },
  {
    create: ({ list = "" }) => ({ kind: "memberMap", entries: parseInitialCluster(list) }),
    patterns: [/^initial cluster = (?<list>.*)/],
    marker: /initial cluster/,
  },
];

const startRules: readonly ServerEventRule[] = [
  {
    create: ({ version = "" }) => ({ kind: "version", version }),
    messages: ["starting etcd server"],
    patterns: [/^(?:etcd Version: |starting server\.\.\. \[version: )(?<version>[^\s,\]]+)/],
    marker: /[vV]ersion/,
  },
  {
    create: ({ name = "" }) => ({ kind: "name", name }),
    patterns: [/^(?:name = |published \{Name:)(?<name>\S+)/],
    marker: /name = |published/,
  },
  {
    create: timerEvent("heartbeatMs"),
    patterns: [/^heartbeat = (?<duration>\S+)/],
    marker: /heartbeat = /,
  },
  {
    create: timerEvent("electionMs"),
    patterns: [/^election = (?<duration>\S+)/],
    marker: /election/,
  },
  {
    create: startEvent("began"),
    messages: ["configuring peer listeners"],
    patterns: [/^recognized (?:and used )?environment variable ETCD_NAME/],
    marker: /ETCD_NAME/,
  },
  {
    create: startEvent("new"),
    messages: ["starting local member"],
    patterns: [pattern`^starting member ${inCluster}`],
    marker: /starting /,
  },
  {
    create: startEvent("restart"),
    messages: ["restarting local member"],
    patterns: [pattern`^restarting member ${inCluster}`],
    marker: /starting /,
  },
  {
    create: startEvent("forced"),
    messages: ["forcing restart member"],
    patterns: [pattern`^forcing restart of member ${inCluster}`],
    marker: /forcing restart/,
  },
  {
    create: () => ({ kind: "tickAdvance", skipped: false }),
    messages: [
      "initialized peer connections; fast-forwarding election ticks",
      "started as single-node; fast-forwarding election ticks",
    ],
    // Most releases misspell it as "initialzed".
    patterns: [/(?:as single-node|initiali?z?ed peer connection); fast-forwarding \d+ ticks/],
    marker: /fast-forwarding/,
  },
  {
    create: () => ({ kind: "tickAdvance", skipped: true }),
    patterns: [/^skipping initial election tick advance/],
    marker: /election/,
  },
];

const exitRules: readonly ServerEventRule[] = [
  {
    create: () => ({ kind: "rebooted" }),
    patterns: [/^-- (?:Reboot|Boot [0-9a-f]{32}) --$/],
    marker: /^-- (?:Re)?[Bb]oot/,
  },
  {
    create: () => ({ kind: "exitReport" }),
    patterns: [
      // From systemd.
      /^etcd(?:\d|-member|@\S+)?\.service: (?:[Mm]ain process exited(?!.*status=0\/)|Failed with result 'oom-kill'|A process of this unit has been killed by the OOM killer)/,
      // From the kernel.
      /^(?:\[ *\d+\.\d+\] )?(?:(?:Memory cgroup o|O)ut of memory[^:]{0,40}: )?Kill(?:ed)? process \d+ \(etcd\)/,
    ],
    marker: /process exited|oom-kill|OOM killer|Kill/,
  },
  {
    create: () => ({ kind: "stopping" }),
    messages: ["received signal; shutting down", "Got signal to exit", closingMessage],
    patterns: [/^received \w+ signal, shutting down|^aborting publish because server is stopped/],
    marker: /signal|is stopped/,
  },
  {
    create: ({ why = "" }) => ({ kind: "panic", message: why }),
    patterns: [/^(?:panic|fatal error): (?<why>.*)/],
    marker: /panic|fatal/,
  },
];

/** Users who paste logs often list the members above them, in lines such as `mn-0: 4bc7141c11bf71da`. */
const pastedMemberRule: ServerEventRule = {
  create: ({ name = "", peer: id = "" }) => ({
    kind: "memberMap",
    entries: [{ kind: "idAndName", id, name }],
  }),
  patterns: [/^(?<name>[A-Za-z][\w.-]*): (?<peer>[0-9a-f]{12,16})$/],
  marker: /^[A-Za-z][\w.-]*: [0-9a-f]{12,16}$/,
};

export const serverEventRules: readonly ServerEventRule[] = [
  ...connectionRules,
  ...stallRules,
  ...membershipRules,
  ...startRules,
  ...exitRules,
  pastedMemberRule,
];
