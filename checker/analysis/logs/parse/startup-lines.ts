/**
 * Parses the lines in which a server that logs with zap describes itself. Each can state several
 * things, and so yields several events:
 *
 *     {"msg":"Running:","args":["etcd","--name=m1","--election-timeout","1500"]}
 *     {"msg":"starting an etcd server","etcd-version":"3.5.16","name":"m1","pre-vote":true}
 *     {"msg":"published local member …","local-member-attributes":"{Name:m1 ClientURLs:[…]}"}
 */

import { isPrimitive, isString, mapValues, pickBy } from "es-toolkit";

import type {
  LoggedServerSettings,
  MemberListEntry,
  ServerLogEvent,
} from "#checker/analysis/logs/history/history.ts";
import { parseGoDurationMs } from "#traces/util/duration.ts";
import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";

/** The source of a regular expression that finds a part of each such line. */
export const startupLineMarkers = "Running:|starting an etcd server|local-member-attributes";

/** Returns no events for any other line. */
export function parseStartupEvents(message: string, fields: StructuredLogFields): ServerLogEvent[] {
  const attributes = logFieldAsText(fields, "local-member-attributes");
  const publishedName = /\{Name:([^\s{]+) /.exec(attributes)?.[1];
  if (publishedName !== undefined) return [{ kind: "name", name: publishedName }];

  const { args } = fields;
  if (message === "Running:" && Array.isArray(args))
    return listEventsOfOptions(parseArguments(args.filter(isString)));
  if (message === "starting an etcd server")
    return listEventsOfOptions(mapValues(pickBy(fields, isPrimitive), String));
  return [];
}

function listEventsOfOptions(options: Readonly<Record<string, string>>): ServerLogEvent[] {
  const { name, "etcd-version": version, "initial-cluster": cluster = "" } = options;
  const entries = parseInitialCluster(cluster);

  const events: ServerLogEvent[] = [];
  if (version !== undefined) events.push({ kind: "version", version });
  if (name !== undefined) events.push({ kind: "name", name });
  if (entries.length > 0) events.push({ kind: "memberMap", entries });
  return [...events, { kind: "setting", settings: parseSettings(options) }];
}

/** Parses the value of `--initial-cluster`, such as `m1=http://10.0.0.1:2380,m2=…`. */
export const parseInitialCluster = (list: string): readonly MemberListEntry[] =>
  list.split(",").flatMap((entry) => {
    const [, name, url] = /^([^=\s]+)=(https?:.+)$/.exec(entry.trim()) ?? [];
    return name === undefined || url === undefined ? [] : [{ kind: "nameAndUrl", name, url }];
  });

function parseSettings(options: Readonly<Record<string, string>>): LoggedServerSettings {
  const parseFlag = (value?: string) =>
    value === undefined ? null : !/^(?:0|f|false)$/i.test(value);
  // A command-line argument is a number of milliseconds, and a zap field is a Go duration.
  const parseMs = (value = "") =>
    /^\d{1,15}$/.test(value) ? Number(value) : parseGoDurationMs(value);
  return {
    heartbeatMs: parseMs(options["heartbeat-interval"]),
    electionMs: parseMs(options["election-timeout"]),
    preVote: parseFlag(options["pre-vote"]),
    tickAdvance: parseFlag(options["initial-election-tick-advance"]),
  };
}

/** Parses `--name=value` and `--name value`. A bare flag has the value "", and the last use counts. */
function parseArguments(args: readonly string[]): Record<string, string> {
  const options: Record<string, string> = {};
  for (const [i, arg] of args.entries()) {
    if (!arg.startsWith("-")) continue;
    const [, name, value] = /^--?([^=]*)(?:=(.*))?/s.exec(arg)!;
    const next = args[i + 1] ?? "-";
    options[name!] = value ?? (next.startsWith("-") ? "" : next);
  }
  return options;
}
