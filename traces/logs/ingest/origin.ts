/** Extracts a line's writer and timestamp from its prefix, its wrappers and its file path. */

import type { Timestamp } from "../history/history.ts";
import type { MessageWrappers } from "./extract-message.ts";
import type { StructuredLogFields } from "../record.ts";
import { parseTimestampField, extractTimestamps } from "../history/timestamps.ts";

export interface LineOrigin {
  /** The innermost timestamp. Outer ones record when a shipper received the line. */
  readonly timestamp: Timestamp | null;
  /** The outer timestamp, if there are two. */
  readonly outer: Timestamp | null;
  /** The pid of etcd itself, not of a container runtime. */
  readonly pid: number | null;
  /** The pod, container or host, if one is named. */
  readonly name: string | null;
  /** The versions that log in this format, if it shows that. */
  readonly family: string | null;
}

const stampKey = /^@?(?:ts|time|timestamp|date|datetime|__REALTIME_TIMESTAMP)$/i;

export function parseLineOrigin(around: MessageWrappers): LineOrigin {
  const stamps: Timestamp[] = [];
  const names: (string | null)[] = [];
  let pid: number | null = null;
  let family: string | null = null;
  for (const part of around) {
    if (part === "") continue;
    if (typeof part === "string") {
      const before = extractTimestamps(part);
      stamps.push(...before.stamps);
      names.push(nameBefore(before.rest));
      pid = pidBefore(part) ?? pid;
      family = familyOf(part) ?? family;
    } else {
      const key = Object.keys(part).find((name) => stampKey.test(name));
      const timestamp = key === undefined ? null : parseTimestampField(part[key]);
      if (timestamp !== null) stamps.push(timestamp);
      names.push(nameAmong(part));
      pid = pidAmong(part) ?? pid;
      family = familyOf(String(part["caller"])) ?? family;
    }
  }
  const [timestamp = null, outer = null] = stamps.toReversed();
  return { timestamp, outer, pid, name: names.find((name) => name !== null) ?? null, family };
}

/** For a container, journald names the program that runs it, not etcd. */
const runners =
  /^(?:podman|docker|dockerd|conmon|containerd|crio|cri-o|kubelet|systemd|rkt|sh|bash)$/;

function pidBefore(text: string): number | null {
  // Use the match nearest to the message, because pasted lines are sometimes joined.
  const found = [...text.matchAll(/(?:^|\s)([\w.@/-]+)\[(\d{1,9})\]: |\((\d{1,9})\): /g)].at(-1);
  const digits = found?.[2] ?? found?.[3];
  return digits === undefined || runners.test(found?.[1] ?? "") ? null : Number(digits);
}

function pidAmong(fields: StructuredLogFields): number | null {
  const pid = String(fields["_PID"]);
  const runner = String(fields["SYSLOG_IDENTIFIER"]);
  return /^\d{1,9}$/.test(pid) && !runners.test(runner) ? Number(pid) : null;
}

/** Infers the version range from a line's caller field. */
function familyOf(text: string): string | null {
  const caller = /(?:^|")(raft|etcdserver|v3@v3\.6[.\d]*)\/([a-z_]+)\.go:/.exec(text);
  if (caller === null) return null;
  if (caller[1] === "raft") return "3.4";
  if (caller[1] === "etcdserver") return caller[2] === "zap_raft" ? "3.5" : null;
  return "3.6";
}

/** The keys under which shippers record the origin, most specific first. */
const nameKeys: readonly RegExp[] = [
  /\bpod(?:[._-]?name)?$/i,
  /\bcontainer(?:[._-]?name)?$/i,
  /(?:\b|_)(?:host|node)(?:[._-]?name)?$/i,
];

function nameAmong(fields: StructuredLogFields): string | null {
  const names = new Map<number, string>();
  const search = (value: StructuredLogFields, path: string, depth: number): void => {
    for (const [key, each] of Object.entries(value)) {
      const whole = `${path}.${key}`;
      if (typeof each === "object" && each !== null && depth < 3) {
        search(each as StructuredLogFields, whole, depth + 1);
      } else if (typeof each === "string") {
        const rank = nameKeys.findIndex((pattern) => pattern.test(whole));
        // An address identifies a peer, not the writer.
        const name = rank === -1 || /:\d+$/.test(each) ? null : inferNameFromPath(each);
        if (name !== null && !names.has(rank)) names.set(rank, name);
      }
    }
  };
  search(fields, "", 0);
  return names.get(0) ?? names.get(1) ?? names.get(2) ?? null;
}

/** What loggers put right before a message; it does not say who wrote it. */
const logger = /[CEWNIDT] \\?\| (?:[\w./-]+: )?$|\[\S+\] \w+ -> \w+ \w+ $/;

function nameBefore(text: string): string | null {
  if (!/[a-z\d]/i.test(text) || text.length > textMax || isSentence(text)) return null;
  const words = text
    .replace(logger, "")
    .replace(/\b[AP]M(?=\w)/g, " ")
    .split(/[\s|<>"'`()[\]{},;=\\]+|:(?=\D|$|\d+:)/);
  const names = words.map(inferNameFromPath).filter((name) => name !== null);
  const ofEtcd = names.filter((name) => name.includes("etcd"));
  // A service has one name on all hosts; the names of members and hosts have numbers.
  const numbered = [...ofEtcd, ...names].find((name) => /\d/.test(name));
  return numbered ?? ofEtcd[0] ?? names[0] ?? null;
}

/** Distinguishes a user's prose from a log prefix by four consecutive plain words. */
const isSentence = (text: string): boolean => /(?:(?<![\w.:/-])[a-z]+ ){4}/.test(text);

const textMax = 1000;

/** Words that name no member: levels, streams, packages, programs and common file names. */
const common = new RegExp(
  "^(?:\\^c|\\d+(?:st|nd|rd|th)|january|february|march|april|june|july|august|september|october|november|december|\\d+:\\d+|[\\d:.+-]*[:+-]|\\d*z?|[a-z]|\\W+|info|warn(?:ing)?|error|err|debug|debu|notice|fatal|panic|" +
    "stdout|stderr|std|raft(?:\\d*|log)|sender|etcd(?:2|server|main)?|server|rafthttp|wal|embed|line|am|pm|utc|mon|tue|wed|" +
    "thu|fri|sat|sun|localhost|k3s|rke2|k8s|pods?|containers?|namespace|kube-system|var|data|tmp|" +
    "logs?|text|txt|messages|syslog|journal|journalctl|output|out|stdin|current|previous|" +
    "previous\\.insecure|podlogs|systemd|podman|dockerd?|conmon|containerd|msg|message|level|ts|" +
    "time|logger|caller|[\\w.-]+@v\\d\\S*|bash|sh|\\S+\\.(?:go|rs):?\\d*|zap_raft)$",
  "i",
);

/** Returns the last distinctive component of a pod name, host or path, or null. */
export function inferNameFromPath(place: string): string | null {
  const [file = "", ...folders] = place.split("/").toReversed();
  const parts = [
    file.replace(endings, ""),
    ...folders.map((folder) => folder.replace(archives, "")),
  ];
  return parts.map(podIn).find((part) => !common.test(part)) ?? null;
}

const endings =
  /(?:\.(?:log|txt|text|journal|ndjson|jsonl?|gz|tgz|tar|zip|\d+|\d{8}-\d{6})|-\d{8})+$/;
const archives = /(?:\.(?:gz|tgz|tar|zip))+$/;

/**
 * Kubernetes: NAMESPACE_POD_UID for folders, POD_NAMESPACE_CONTAINER-ID for files. Docker's services:
 * SERVICE.NUMBER.TASK-ID@HOST.
 */
const podIn = (part: string): string =>
  /^[^_]+_([^_]+)_[0-9a-f-]{32,36}$/.exec(part)?.[1] ??
  /^([^_]+)_[^_]+_.*-[0-9a-f]{64}$/.exec(part)?.[1] ??
  /^(.+\.\d+)\.[a-z0-9]{25}(?:@.*)?$/.exec(part)?.[1] ??
  part;
