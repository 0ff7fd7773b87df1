/** Recognizes etcd errors that match no known pattern, so that a diagnosis can quote them. */

import { logFieldAsText } from "../structured-fields.ts";
import type { StructuredLogFields } from "../structured-fields.ts";

/** A regular expression source for etcd's zap caller fields, such as `rafthttp/stream.go:421`. */
export const etcdZapCallerPattern =
  "(?:etcdserver|etcdhttp|rafthttp|raft|wal|mvcc|embed|snap|auth|membership|backend|v3rpc|netutil|osutil|txn|" +
  String.raw`v[23]discovery|v3compactor|flags/flag\.go|fileutil/purge|api/capability|version/monitor|` +
  String.raw`clientv3/retry|v3(?:@v[\w.-]+)?/retry|etcdmain/(?!grpc_proxy))`;

const callerPattern = new RegExp(`^${etcdZapCallerPattern}`);

const packagePrefix = String.raw`(?:etcd|raft|wal|mvcc|embed|snap|auth|pkg|discovery|compactor|lease)[\w/]*: `;
const timestamp = String.raw`\d{4}/\d\d/\d\d? [\d:]{8} `;

/** Matches a line that names an etcd package, or a journal entry of a process called etcd. */
const etcdTextLine = new RegExp(
  String.raw`^(?<before>(?=etcd\w*: )|.{0,200}?(?:(?:[CEW] \| |${timestamp})(?=${packagePrefix})|\betcd2?\[\d+\]: (?:${timestamp})?))` +
    `(?:${packagePrefix})?(?<message>.+)`,
);

/**
 * Matches words that indicate an error. Text lines are classified by keyword, because journal
 * entries and the lines of old etcd versions have no log level.
 */
const errorKeywords = new RegExp(
  String.raw`\b(?:errors?|fail\w*|cannot|could(?: not|n't)|unable|unknown|invalid|bad|exceeded|EOF|refused|` +
    String.raw`timed out)\b`,
  "i",
);

/**
 * Matches errors that are ignored, because healthy members log them too or they concern only a
 * single client.
 */
const harmlessPattern = new RegExp(
  '^(?:read-only range )?request "|' +
    "token|ignor|deprecated|recommended|unrecogni[sz]ed|found invalid|unsupported|shadowed|default|avoid queries|" +
    "systemd|non[- ]snap|gRPC stream|clos(?:ed?|ing) |stopp(?:ed|ing) |disarmed|auto TLS|cert auth|key and cert files|quota|" +
    "clock|user|role|password|lease|compact|higher.version|could not be resolved|warning",
  "i",
);

interface UnclassifiedError {
  /** The offset of the message in the text. */
  readonly offset: number;
  readonly message: string;
}

/**
 * Returns the error in a line, or null if it is not an etcd error. `fields` holds the structured
 * fields of a zap line, or null for a text line.
 */
export function parseUnclassifiedEtcdError(
  text: string,
  fields: StructuredLogFields | null,
): UnclassifiedError | null {
  if (fields === null) {
    if (!errorKeywords.test(text)) return null;
    const groups = etcdTextLine.exec(text)?.groups;
    const message = groups?.["message"] ?? "";
    return message === "" || harmlessPattern.test(message)
      ? null
      : { offset: (groups?.["before"] ?? "").length, message };
  }
  const hasErrorLevel = /^(?:warn|error|dpanic)/i.test(
    logFieldAsText(fields, "level") || logFieldAsText(fields, "severity"),
  );
  // Text without a space is the value of some other field, not the message.
  if (
    !hasErrorLevel ||
    !text.includes(" ") ||
    harmlessPattern.test(text) ||
    !callerPattern.test(logFieldAsText(fields, "caller"))
  )
    return null;
  const error = typeof fields["error"] === "string" ? fields["error"] : "";
  return {
    offset: 0,
    message: !/\w/.test(error) || text.includes(error) ? text : `${text}: ${error}`,
  };
}
