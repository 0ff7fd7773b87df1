/**
 * Determines where and when a line was logged, from its prefix, its enclosing JSON objects and its
 * file path.
 */

import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";
import type { LogTimestamp } from "#traces/logs/history/history.ts";
import type { LogMessageWrappers } from "./extract-message.ts";
import { parseTimestampField, extractTimestamps } from "#traces/logs/history/timestamps.ts";

export interface LogLineOrigin {
  /** The innermost timestamp, which is closest to the time at which the line was logged. */
  readonly timestamp: LogTimestamp | null;
  /**
   * The timestamp added by the journal or a log shipper, or null if the line has no second
   * timestamp.
   */
  readonly outer: LogTimestamp | null;
  /** The PID of etcd itself, not of a container runtime. */
  readonly pid: number | null;
  /** The name of the pod, container or host, or null if the line has none. */
  readonly origin: string | null;
  /** The etcd release that the caller field implies, such as "3.5", or null. */
  readonly family: string | null;
}

const timestampKeyPattern = /^@?(?:ts|time|timestamp|date|datetime|__REALTIME_TIMESTAMP)$/i;

/**
 * Extracts the timestamps, process ID and host name of a log line from the prefixes and JSON
 * objects that wrap its message.
 */
export function parseLogLineMetadata(wrappers: LogMessageWrappers): LogLineOrigin {
  const timestamps: LogTimestamp[] = [];
  const names: (string | null)[] = [];
  let pid: number | null = null;
  let family: string | null = null;
  for (const wrapper of wrappers) {
    if (wrapper === "") continue;
    if (typeof wrapper === "string") {
      const prefix = extractTimestamps(wrapper);
      timestamps.push(...prefix.timestamps);
      names.push(inferNameFromPrefix(prefix.rest));
      pid = parsePidFromPrefix(wrapper) ?? pid;
      family = inferReleaseFromCaller(wrapper) ?? family;
    } else {
      const key = Object.keys(wrapper).find((name) => timestampKeyPattern.test(name));
      const timestamp = key === undefined ? null : parseTimestampField(wrapper[key]);
      if (timestamp !== null) timestamps.push(timestamp);
      names.push(inferNameFromFields(wrapper));
      pid = parsePidFromFields(wrapper) ?? pid;
      family = inferReleaseFromCaller(logFieldAsText(wrapper, "caller")) ?? family;
    }
  }
  const [timestamp = null, outer = null] = timestamps.toReversed();
  return { timestamp, outer, pid, origin: names.find((name) => name !== null) ?? null, family };
}

/** Matches container runtimes and shells. journald reports their PID instead of etcd's. */
const launcherPattern =
  /^(?:podman|docker|dockerd|conmon|containerd|crio|cri-o|kubelet|systemd|rkt|sh|bash)$/;

function parsePidFromPrefix(text: string): number | null {
  // Use the match nearest to the message, because copying and pasting sometimes joins several lines
  // into one.
  const match = [...text.matchAll(/(?:^|\s)([\w.@/-]+)\[(\d{1,9})\]: |\((\d{1,9})\): /g)].at(-1);
  const digits = match?.[2] ?? match?.[3];
  return digits === undefined || launcherPattern.test(match?.[1] ?? "") ? null : Number(digits);
}

function parsePidFromFields(fields: StructuredLogFields): number | null {
  const pid = logFieldAsText(fields, "_PID");
  const program = logFieldAsText(fields, "SYSLOG_IDENTIFIER");
  return /^\d{1,9}$/.test(pid) && !launcherPattern.test(program) ? Number(pid) : null;
}

/** Infers the etcd release, such as "3.5", from a line's caller field, or returns null. */
function inferReleaseFromCaller(text: string): string | null {
  const caller = /(?:^|")(raft|etcdserver|v3@v(3\.[67])[.\d]*)\/([a-z_]+)\.go:/.exec(text);
  if (caller === null) return null;
  if (caller[1] === "raft") return "3.4";
  if (caller[1] === "etcdserver") return caller[3] === "zap_raft" ? "3.5" : null;
  return caller[2]!;
}

/** The keys under which log shippers record the pod, container or host, most specific first. */
const nameKeys: readonly RegExp[] = [
  /\bpod(?:[._-]?name)?$/i,
  /\bcontainer(?:[._-]?name)?$/i,
  /(?:\b|_)(?:host|node)(?:[._-]?name)?$/i,
];

function inferNameFromFields(fields: StructuredLogFields): string | null {
  const names = new Map<number, string>();
  const search = (value: StructuredLogFields, path: string, depth: number): void => {
    for (const [key, child] of Object.entries(value)) {
      const childPath = `${path}.${key}`;
      if (typeof child === "object" && child !== null && depth < 3) {
        search(child as StructuredLogFields, childPath, depth + 1);
      } else if (typeof child === "string") {
        const rank = nameKeys.findIndex((pattern) => pattern.test(childPath));
        // Skip a value with a port: it is the address of a peer, not the name of the member that
        // logged the line.
        const name = rank === -1 || /:\d+$/.test(child) ? null : inferMemberNameFromPath(child);
        if (name !== null && !names.has(rank)) names.set(rank, name);
      }
    }
  };
  search(fields, "", 0);
  return names.get(0) ?? names.get(1) ?? names.get(2) ?? null;
}

/**
 * Matches a logger's level and package prefix, which does not identify the member that logged the
 * line.
 */
const loggerPrefix = /[CEWNIDT] \\?\| (?:[\w./-]+: )?$|\[\S+\] \w+ -> \w+ \w+ $/;

/**
 * Matches the program in a journal's prefix, unless its name can tell members apart, as "etcd-2"
 * can. On CoreOS, the program is "etcd2" on every host.
 */
const otherUnit = /\s(?:etcd2|(?!\S*etcd)[\w.@-]*[a-z])\[\d+\]: /;

function inferNameFromPrefix(text: string): string | null {
  if (!/[a-z\d]/i.test(text) || text.length > maxPrefixLength || isSentence(text)) return null;
  const words = text
    .replace(loggerPrefix, "")
    .replace(otherUnit, " ")
    .replace(/\b[AP]M(?=\w)/g, " ")
    .split(/[\s|<>"'`()[\]{},;=\\]+|:(?=\D|$|\d+:)/);
  const names = words.map(inferMemberNameFromPath).filter((name) => name !== null);
  const etcdNames = names.filter((name) => name.includes("etcd"));
  // Prefer a name with a digit. Members and hosts are usually numbered, and services are not.
  const numbered = [...etcdNames, ...names].find((name) => /\d/.test(name));
  return numbered ?? etcdNames[0] ?? names[0] ?? null;
}

/**
 * Tests whether text is prose that a user added, as opposed to a log prefix. Four lowercase words
 * in a row count as prose.
 */
const isSentence = (text: string): boolean => /(?:(?<![\w.:/-])[a-z]+ ){4}/.test(text);

const maxPrefixLength = 1000;

/** Matches words that are not member names, such as levels, packages and common file names. */
const genericWordPattern = new RegExp(
  "^(?:\\^c|\\d+(?:st|nd|rd|th)|january|february|march|april|june|july|august|september|october|november|december|\\d+:\\d+|[\\d:.+-]*[:+-]|\\d*z?|[a-z]|\\W+|info|warn(?:ing)?|error|err|debug|debu|notice|fatal|panic|" +
    "stdout|stderr|std|raft(?:\\d*|log)|sender|etcd(?:server|main)?|server|rafthttp|wal|embed|line|am|pm|utc|mon|tue|wed|" +
    "thu|fri|sat|sun|localhost|k3s|rke2|k8s|pods?|containers?|namespace|kube-system|var|data|tmp|" +
    "logs?|text|txt|messages|syslog|journal|journalctl|output|out|stdin|current|previous|" +
    "previous\\.insecure|podlogs|kernel|systemd|podman|dockerd?|conmon|containerd|msg|message|level|ts|" +
    "time|logger|caller|[\\w.-]+@v\\d\\S*|bash|sh|\\S+\\.(?:go|rs):?\\d*|zap_raft)$",
  "i",
);

/**
 * Returns the last component of a pod name, host or path that is not a generic word such as "logs",
 * or null if there is none.
 */
export function inferMemberNameFromPath(path: string): string | null {
  const [file = "", ...directories] = path.split(/[/\\]/).toReversed();
  const parts = [file.replace(fileSuffixes, ""), ...directories];
  return parts.map(extractPodName).find((part) => !genericWordPattern.test(part)) ?? null;
}

const fileSuffixes =
  /(?:\.(?:log|txt|text|journal|ndjson|jsonl?|old|bak|gz|\d+|\d{8}-\d{6})|-\d{8})+$/;

/**
 * Extracts the pod or service name from a path component, or returns the component unchanged.
 * Kubernetes names directories NAMESPACE_POD_UID and files POD_NAMESPACE_CONTAINER-ID. Docker Swarm
 * uses SERVICE.NUMBER.TASK-ID@HOST.
 */
const extractPodName = (part: string): string =>
  /^[^_]+_([^_]+)_[0-9a-f-]{32,36}$/.exec(part)?.[1] ??
  /^([^_]+)_[^_]+_.*-[0-9a-f]{64}$/.exec(part)?.[1] ??
  /^(.+\.\d+)\.[a-z0-9]{25}(?:@.*)?$/.exec(part)?.[1] ??
  part;
