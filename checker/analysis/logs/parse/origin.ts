/**
 * Determines when and where a line was logged, from the prefixes and JSON objects that wrap its
 * message. The *origin* of a line is the pod, container or host that a collector marked it with. It is
 * "etcd-2" in each of these:
 *
 *     Mar 13 05:51:09 etcd-2 etcd[846]: a1 became leader at term 7
 *     [pod/etcd-2/etcd] {"level":"info","msg":"a1 became leader at term 7"}
 *     {"kubernetes":{"pod_name":"etcd-2"},"log":"a1 became leader at term 7"}
 */

import { minBy, trim } from "es-toolkit";

import type { LogTimestamp } from "#checker/analysis/logs/history/history.ts";
import {
  extractTimestamps,
  parseTimestampField,
} from "#checker/analysis/logs/history/timestamps.ts";
import { listJsonObjects } from "./embedded-fields.ts";
import type { LogMessageWrappers } from "./extract-message.ts";
import { isGenericWord } from "./generic-words.ts";
import type { RaftRecord } from "./record.ts";
import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";

/** A field is null if the wrappers do not show it. */
type LogLineMetadata = Pick<
  RaftRecord,
  "timestamp" | "outerTimestamp" | "pid" | "origin" | "callerRelease"
>;

/** If wrappers disagree, the outermost gives the origin, and the innermost gives everything else. */
export function parseLogLineMetadata(wrappers: LogMessageWrappers): LogLineMetadata {
  const timestamps: LogTimestamp[] = [];
  let origin: string | null = null;
  let pid: number | null = null;
  let callerRelease: string | null = null;

  for (const wrapper of wrappers) {
    if (wrapper === "") continue;
    if (typeof wrapper === "string") {
      const prefix = extractTimestamps(wrapper);
      timestamps.push(...prefix.timestamps);
      origin ??= inferOriginFromPrefix(prefix.rest);
      pid = parsePidFromPrefix(wrapper) ?? pid;
      callerRelease = inferReleaseFromCaller(wrapper) ?? callerRelease;
    } else {
      const timestamp = parseTimestampFromFields(wrapper);
      if (timestamp !== null) timestamps.push(timestamp);
      origin ??= inferOriginFromFields(wrapper);
      pid = parsePidFromFields(wrapper) ?? pid;
      callerRelease = inferReleaseFromCaller(logFieldAsText(wrapper, "caller")) ?? callerRelease;
    }
  }

  const [timestamp = null, outerTimestamp = null] = timestamps.reverse();
  return { timestamp, outerTimestamp, pid, origin, callerRelease };
}

const timestampKey = /^[@_]?(?:time|timestamp|date|datetime|_REALTIME_TIMESTAMP|TimeGenerated)\b/i;

/** etcd's own time is the most exact, and an export may list it beside that of the log store. */
function parseTimestampFromFields(fields: StructuredLogFields): LogTimestamp | null {
  const own = parseTimestampField(fields["ts"]);
  if (own !== null) return own;
  for (const key of Object.keys(fields)) {
    const timestamp = timestampKey.test(key) ? parseTimestampField(fields[key]) : null;
    if (timestamp !== null) return timestamp;
  }
  return null;
}

/** Matches container runtimes and shells. The journal reports their process ID instead of etcd's. */
const launcher =
  /^(?:podman|docker|dockerd|conmon|containerd|crio|cri-o|kubelet|systemd|rkt|sh|bash)$/;

/** Matches `etcd[846]: ` or `(846): `. */
const pidInPrefix = /(?:^|\s)([\w.@/-]+)\[(\d{1,9})\]: |\((\d{1,9})\): /g;

function parsePidFromPrefix(prefix: string): number | null {
  // Copying and pasting sometimes joins several lines, so the match nearest to the message counts.
  const [, program = "", inBrackets, inParentheses] =
    [...prefix.matchAll(pidInPrefix)].at(-1) ?? [];
  const digits = inBrackets ?? inParentheses;
  return digits === undefined || launcher.test(program) ? null : Number(digits);
}

function parsePidFromFields(fields: StructuredLogFields): number | null {
  const pid = logFieldAsText(fields, "_PID");
  const program = logFieldAsText(fields, "SYSLOG_IDENTIFIER");
  return /^\d{1,9}$/.test(pid) && !launcher.test(program) ? Number(pid) : null;
}

/**
 * Each release gives another caller for Raft's lines:
 *
 *     raft/raft.go:923              3.4
 *     etcdserver/zap_raft.go:77     3.5
 *     v3@v3.6.0/raft.go:970         3.6, and likewise later releases
 */
function inferReleaseFromCaller(text: string): string | null {
  const [, directory, moduleRelease, file] =
    /(?:^|")(raft|etcdserver|v3@v(3\.(?:[6-9]|\d\d))[.\d]*)\/([a-z_]+)\.go:/.exec(text) ?? [];
  if (directory === "raft") return "3.4";
  if (directory === "etcdserver" && file === "zap_raft") return "3.5";
  return moduleRelease ?? null;
}

/** The keys under which log shippers record the pod, the container and the host, most specific first. */
const originKeys: readonly RegExp[] = [
  /\bpod(?:[._-]?name)?$/i,
  /\bcontainer(?:[._-]?name)?$/i,
  /(?:\b|_)(?:host|node)(?:[._-]?name)?$/i,
  /\blog_?stream(?:_?name)?$/i,
];
const maxFieldDepth = 3;

function inferOriginFromFields(fields: StructuredLogFields): string | null {
  const candidates = listOriginCandidates(fields, "", 0);
  return minBy(candidates, ({ rank }) => rank)?.name ?? null;
}

/** Lists the names in nested fields such as `kubernetes.pod.name`, each with its key's rank. */
function listOriginCandidates(
  fields: StructuredLogFields,
  parentPath: string,
  depth: number,
): { name: string; rank: number }[] {
  const candidates = [];
  for (const [key, value] of Object.entries(fields)) {
    // Elasticsearch wraps each field's value in an array.
    const path = Array.isArray(fields) ? parentPath : `${parentPath}.${key}`;
    // A table has Loki's labels as JSON in one cell.
    const content =
      key === "labels" && typeof value === "string" ? listJsonObjects(value)[0]?.fields : value;
    if (typeof content === "object" && content !== null && depth < maxFieldDepth) {
      for (const nested of listOriginCandidates(content as StructuredLogFields, path, depth + 1))
        candidates.push(nested);
    } else if (typeof content === "string") {
      const rank = originKeys.findIndex((pattern) => pattern.test(path));
      const name = rank === -1 ? null : parseOriginField(content);
      if (name !== null) candidates.push({ name, rank });
    }
  }
  return candidates;
}

function parseOriginField(value: string): string | null {
  // Datadog's tables have quotes within these cells.
  const text = trim(value, '"');
  // A value with a port is the address of a peer, and not the place where the line was logged.
  if (/:\d+$/.test(text)) return null;
  // In a prefix, a single letter is a level or a tag. In such a field, it is a name.
  return /^[a-z]$/i.test(text) ? text : inferMemberNameFromPath(text);
}

const maxPrefixLength = 1000;

/** Four lower-case words in a row are a remark that a user has added, and not a prefix. */
const prose = /(?:(?<![\w.:/-])[a-z]+ ){4}/;

/** Matches a logger's level and package: `I | raft: `, or Fabric's `[orderer.…] Step -> INFO 02d `. */
const loggerPrefix = /[CEWNIDT] \\?\| (?:[\w./-]+: )?$|\[\S+\] \w+ -> \w+ \w+ $/;

/**
 * Matches the program in the journal's prefix, as in ` k3s-server[77]: `, unless its name can tell
 * members apart, as "etcd-2" can. On CoreOS, the program is "etcd2" on every host.
 */
const programName = /\s(?:etcd2|(?!\S*etcd)[\w.@-]*[a-z])\[\d+\]: /;

/** Matches the rest of a 12-hour time that runs into the next word. */
const halfOfDay = /\b[AP]M(?=\w)/g;

/** Describes end at spaces, brackets, quotes and colons. A port stays with its host, as in `etcd:2379`. */
const wordSeparator = /[\s|<>"'`()[\]{},;=\\]+|:(?=\D|$|\d+:)/;

/** Picks the word that is most likely a host's name, from a prefix without its timestamps. */
function inferOriginFromPrefix(prefix: string): string | null {
  if (!/[a-z\d]/i.test(prefix) || prefix.length > maxPrefixLength || prose.test(prefix))
    return null;

  const names = prefix
    .replace(loggerPrefix, "")
    .replace(programName, " ")
    .replace(halfOfDay, " ")
    .split(wordSeparator)
    .map(inferMemberNameFromPath)
    .filter((name) => name !== null);

  // Members and hosts are usually numbered, and services are not. Next best is a name with "etcd".
  const byPreference = [...names.filter((name) => name.includes("etcd")), ...names];
  return byPreference.find((name) => /\d/.test(name)) ?? byPreference[0] ?? null;
}

/** Matches extensions and the marks of rotation, as in `.log.1.gz` or `.log-20260313`. */
const fileSuffixes =
  /(?:\.(?:log|txt|text|journal|ndjson|jsonl?|[ct]sv|old|bak|gz|\d+|\d{8}-\d{6})|-\d{8})+$/i;

/**
 * Returns the last part of a path that could name a member, such as "infra1" in `infra1/logs/etcd.log`.
 * Returns null if all parts are generic words.
 */
export function inferMemberNameFromPath(path: string): string | null {
  const [file = "", ...directories] = path.split(/[/\\]/).toReversed();
  const parts = [file.replace(fileSuffixes, ""), ...directories];
  return parts.map(extractPodName).find((part) => !isGenericWord(part)) ?? null;
}

/** Kubernetes names a directory NAMESPACE_POD_UID, and a file POD_NAMESPACE_CONTAINER-ID. */
const podDirectory = /^[^_]+_([^_]+)_[0-9a-f-]{32,36}$/;
const podFile = /^([^_]+)_[^_]+_.*-[0-9a-f]{64}$/;
/** Docker Swarm names a task SERVICE.NUMBER.ID@HOST. */
const swarmTask = /^(.+\.\d+)\.[a-z0-9]{25}(?:@.*)?$/;

/** Extracts the pod or service from a part of a path. Any other part is returned as it is. */
const extractPodName = (part: string): string =>
  (podDirectory.exec(part) ?? podFile.exec(part) ?? swarmTask.exec(part))?.[1] ?? part;
