/** Recognizes etcd errors that have no known meaning, so that they can be quoted. */

import type { StructuredLogFields } from "../record.ts";

/** The files of etcd's server that log, as zap names them: `rafthttp/stream.go:421`. */
export const etcdCallerPattern =
  "(?:etcdserver|etcdhttp|rafthttp|raft|wal|mvcc|embed|snap|auth|membership|backend|v3rpc|netutil|osutil|txn|" +
  String.raw`v[23]discovery|v3compactor|flags/flag\.go|fileutil/purge|api/capability|version/monitor|` +
  String.raw`clientv3/retry|v3(?:@v[\w.-]+)?/retry|etcdmain/(?!grpc_proxy))`;

const caller = new RegExp(`^${etcdCallerPattern}`);

const ofPackage = String.raw`(?:etcd|raft|wal|mvcc|embed|snap|auth|pkg|discovery|compactor|lease)[\w/]*: `;
const timestamp = String.raw`\d{4}/\d\d/\d\d? [\d:]{8} `;

/** Lines with etcd's packages, or in the journal of a process called etcd. */
const own = new RegExp(
  String.raw`^(?<before>(?=etcd\w*: )|.{0,200}?(?:(?:[CEW] \| |${timestamp})(?=${ofPackage})|\betcd2?\[\d+\]: (?:${timestamp})?))` +
    `(?:${ofPackage})?(?<message>.+)`,
);

/** In the journal and in old versions lines have no level. */
const bad = new RegExp(
  String.raw`\b(?:errors?|fail\w*|cannot|could(?: not|n't)|unable|unknown|invalid|bad|exceeded|EOF|refused|` +
    String.raw`timed out)\b`,
  "i",
);

/** These errors occur on healthy members or concern a single client. */
const harmless = new RegExp(
  '^(?:read-only range )?request "|' +
    "token|ignor|deprecated|recommended|unrecogni[sz]ed|found invalid|unsupported|shadowed|default|avoid queries|" +
    "systemd|non[- ]snap|gRPC stream|clos(?:ed?|ing) |stopp(?:ed|ing) |disarmed|auto TLS|cert auth|key and cert files|quota|" +
    "clock|user|role|password|lease|compact|higher.version|could not be resolved|warning",
  "i",
);

interface Complaint {
  /** Where the message begins in the text. */
  readonly at: number;
  readonly message: string;
}

/** Returns the error in a line, or null if it is not an etcd error. `fields` are zap's, if any. */
export function parseUnclassifiedError(
  text: string,
  fields: StructuredLogFields | null,
): Complaint | null {
  if (fields === null) {
    if (!bad.test(text)) return null;
    const found = own.exec(text)?.groups;
    const message = found?.["message"] ?? "";
    return message === "" || harmless.test(message)
      ? null
      : { at: (found?.["before"] ?? "").length, message };
  }
  const isBad = /^(?:warn|error|dpanic)/i.test(String(fields["level"] ?? fields["severity"]));
  // A single word is another field.
  if (
    !isBad ||
    !text.includes(" ") ||
    harmless.test(text) ||
    !caller.test(String(fields["caller"]))
  )
    return null;
  const error = typeof fields["error"] === "string" ? fields["error"] : "";
  return { at: 0, message: !/\w/.test(error) || text.includes(error) ? text : `${text}: ${error}` };
}
