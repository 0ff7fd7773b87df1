/** Recognizes the lines about failed connections by their text, whatever their level. */

import { connectionErrors, type ConnectionFailure } from "#traces/logs/history/known-errors.ts";
import { appendError } from "./server-lines.ts";
import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";

/** Matches the beginning of each message in which etcd reports a failed connection. */
export const connectionFailureStart = new RegExp(
  [
    "health check for peer|prober detected unhealthy|peer became inactive|lost TCP streaming",
    "failed to (?:dial|read|write|send) [0-9a-f]{1,16} on|failed to reach the peer",
    "cannot get the version of member|failed to get version",
    "request (?:sent|received) was ignored|request cluster ID mismatch|rejected connection",
  ].join("|"),
);

const peerInText = /(?:peer|remote|member|dial|read|write|send)[ []([0-9a-f]{1,16})[ \]]/;
const addressInText = /(?:dial tcp |->|connection from \\?")(\[[\da-f:]+\]|[\d.]+):\d/;

/** Parses a message without its prefix. Returns null unless it gives a known reason for a failure. */
export function parseConnectionFailure(
  message: string,
  fields: StructuredLogFields | null,
): ConnectionFailure | null {
  if (!connectionFailureStart.test(message) || message.includes("on client endpoint")) return null;
  const text = appendError(message, fields);
  const error = connectionErrors.find(({ pattern }) => pattern.test(text));
  if (error === undefined) return null;
  const readField = (name: string) => logFieldAsText(fields, name) || undefined;
  const peer =
    readField("remote-peer-id") ?? readField("remote-member-id") ?? peerInText.exec(text)?.[1];
  const host = readField("remote-addr")?.replace(/:\d+$/, "") ?? addressInText.exec(text)?.[1];
  return { error, peer: peer ?? null, host: host ?? null };
}
