/**
 * Parses a message of the etcd server, as opposed to one of its Raft library, into events. The
 * wordings are listed in server-events.ts and startup-lines.ts. Any fatal line is an event too, whatever
 * it says, as in `C | etcdmain: walpb: crc mismatch`.
 */

import { uniq } from "es-toolkit";

import type { ServerLogEvent } from "#checker/analysis/logs/history/history.ts";
import type { MemberId } from "#checker/analysis/logs/history/identifiers.ts";
import {
  serverEventRules,
  zapFieldsByValue,
  type LineValues,
  type ValueName,
} from "./server-events.ts";
import { parseStartupEvents, startupLineMarkers } from "./startup-lines.ts";
import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";

/** Matches the lines with which a server refuses its options and exits. None is logged as fatal. */
export const rejectedOptions =
  /^(?:flag provided but not defined|invalid .{1,200} for (?:flag )?-\w|error verifying flags|failed to verify flags)/;
const rejectedOptionsMarker = /flag provided| for (?:flag )?-|verifying flags|failed to /;

/**
 * Parses the events in a message. A start-up message can contain several events.
 *
 * @param fields - The structured fields of a zap line, or null.
 * @param isFatal - Whether the line's prefix has a level that terminates the process.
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

const rulesByMessage = new Map(
  serverEventRules.flatMap((rule) => (rule.messages ?? []).map((text) => [text, rule] as const)),
);

/** Tests for a message of zap that says a connection was lost, and leaves it to a field to say whose. */
export function reportsLostPeer(message: string): boolean {
  const kind = rulesByMessage.get(message)?.create({ peer: "0" })?.kind;
  return kind === "streamLost" || kind === "peerInactive";
}

function parseStructuredEvent(message: string, fields: StructuredLogFields): ServerLogEvent | null {
  const rule = rulesByMessage.get(message);
  if (rule !== undefined) return rule.create(extractValues(fields));

  const why = appendError(message, fields);
  if (why.includes("member has been permanently removed")) return { kind: "removed", member: null };
  const isFatal = fields["level"] === "panic" || fields["level"] === "fatal";
  return isFatal ? { kind: "panic", message: why } : null;
}

function parseTextEvent(text: string): ServerLogEvent | null {
  if (!mayContainEtcdServerEvent(text)) return null;

  // Some logs contain only the message of each zap line, without its structured fields.
  const rule = rulesByMessage.get(text);
  if (rule !== undefined) return rule.create({});

  for (const { patterns, create } of serverEventRules) {
    for (const pattern of patterns) {
      const match = pattern.exec(text);
      if (match !== null) return create(match.groups ?? {});
    }
  }
  return null;
}

const valueNames = Object.keys(zapFieldsByValue) as ValueName[];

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

/** Appends the `error` field of a structured line to its message. */
export function appendError(message: string, fields: StructuredLogFields | null): string {
  const error = logFieldAsText(fields, "error");
  return message.includes(error) ? message : `${message}: ${error}`;
}

const isHexMemberId = (text: string): boolean => /^[0-9a-f]{1,16}$/.test(text);

/** Returns the ID of the member that logged a server line, or null if the line omits it. */
export function parseLocalMemberId(
  text: string,
  fields: StructuredLogFields | null,
): MemberId | null {
  const local = fields?.["local-member-id"];
  if (typeof local === "string" && isHexMemberId(local)) return local;
  return localMemberIdPatterns.flatMap((regex) => regex.exec(text)?.[1] ?? [])[0] ?? null;
}

const localMemberIdPatterns: readonly RegExp[] = [
  /^(?:(?:re)?starting|forcing restart of) member ([0-9a-f]{1,16}) in cluster/,
  /^([0-9a-f]{1,16}) (?:as single-node|initial\w+ peer connection)/,
];

const patternMarkers = new RegExp(
  uniq(
    [...serverEventRules.map(({ marker }) => marker), rejectedOptionsMarker].map(
      ({ source }) => source,
    ),
  ).join("|"),
);

const unmarkedMessages = [...rulesByMessage.keys()].filter((text) => !patternMarkers.test(text));

/** Finds a part of every line that a rule applies to. */
const ruleMarkers = new RegExp(
  [patternMarkers.source, ...unmarkedMessages.map((text) => RegExp.escape(text))].join("|"),
);

/** Tests cheaply whether a line of text may contain a server event. False positives are possible. */
export const mayContainEtcdServerEvent = (line: string): boolean => ruleMarkers.test(line);

/** The source of a regular expression that finds a part of every server line, whether text or JSON. */
export const serverLineMarkers = `${ruleMarkers.source}|${startupLineMarkers}`;
