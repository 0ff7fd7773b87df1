/**
 * Reads recordings of etcd's Raft library. A recording is a JSON Lines file with one or more
 * traces, each of which is a header followed by one line per action.
 */

import { readFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

import type { JsonObject, RecordedConfChange, RecordedStep, RecordingHeader } from "./records.ts";

type NodeAction =
  | { readonly type: "tick" }
  | { readonly type: "deliver"; readonly msgId: number; readonly msg: JsonObject }
  | { readonly type: "propose" }
  | { readonly type: "transferLeader"; readonly to: number }
  | { readonly type: "restart"; readonly advance: number }
  | { readonly type: "readIndex"; readonly context: string }
  | { readonly type: "proposeChange"; readonly change: RecordedConfChange }
  // Compacts the log up to this index.
  | { readonly type: "compact"; readonly index: number }
  // Reports to the leader whether a snapshot transfer succeeded.
  | { readonly type: "reportSnapshot"; readonly of: number; readonly reject?: boolean };

export type RecordedNodeAction = RecordedStep & { readonly action: NodeAction };

/** An action that changes no node. */
export interface RecordedNetworkAction {
  readonly step: number;
  readonly action:
    | { readonly type: "drop"; readonly msgIds: readonly number[] }
    | { readonly type: "duplicate"; readonly msgId: number; readonly newId: number }
    | { readonly type: "partition" | "heal"; readonly node: number };
}

export type RecordedAction = RecordedNodeAction | RecordedNetworkAction;

const nodeActionTypes: readonly string[] = [
  "tick",
  "deliver",
  "propose",
  "transferLeader",
  "restart",
  "readIndex",
  "proposeChange",
  "compact",
  "reportSnapshot",
];
const actionTypes = [...nodeActionTypes, "drop", "duplicate", "partition", "heal"];

export const isRecordedNodeAction = (line: RecordedAction): line is RecordedNodeAction =>
  nodeActionTypes.includes(line.action.type);

export interface RecordedTrace {
  readonly header: RecordingHeader;
  readonly actions: readonly RecordedAction[];
}

/**
 * Lists the recordings at `path`, which is a file or a directory to search recursively.
 *
 * @throws Error if there is none.
 */
export function findRecordingFiles(path: string): readonly string[] {
  const candidates = statSync(path).isDirectory()
    ? readdirSync(path, { recursive: true, encoding: "utf8" }).map((name) => join(path, name))
    : [path];
  const files = candidates.filter((file) => /\.jsonl(\.gz)?$/.test(file)).sort();
  if (files.length === 0)
    throw new Error(`${path}: no recording found; expected .jsonl or .jsonl.gz files.`);
  return files;
}

/**
 * Parses the traces of a recording one at a time. The fields of a line are not validated, because
 * the replay compares each of them with the model.
 *
 * @throws Error if the file is empty, or if a line is neither a header nor a known action.
 */
export function* readRecordedTraces(path: string): Generator<RecordedTrace, void> {
  const bytes = path.endsWith(".gz") ? gunzipSync(readFileSync(path)) : readFileSync(path);
  let trace: { header: RecordingHeader; actions: RecordedAction[] } | null = null;
  for (const [i, text] of bytes.toString().split("\n").entries()) {
    if (text.trim() === "") continue;
    const location = `${path}:${i + 1}`;
    const line = parseLine(text, location);
    if ("config" in line) {
      if (trace !== null) yield trace;
      trace = { header: line, actions: [] };
    } else if (trace === null) {
      throw new Error(`${location}: expected a trace header before the first action.`);
    } else {
      trace.actions.push(line);
    }
  }
  if (trace === null) throw new Error(`${path}: no trace header found.`);
  yield trace;
}

function parseLine(text: string, location: string): RecordingHeader | RecordedAction {
  let line: { readonly config?: object; readonly action?: { readonly type: string } };
  try {
    line = JSON.parse(text) as typeof line;
  } catch (cause) {
    throw new Error(`${location}: invalid JSON.`, { cause });
  }
  if (line.config !== undefined) return line as RecordingHeader;
  if (line.action !== undefined && actionTypes.includes(line.action.type))
    return line as RecordedAction;
  throw new Error(`${location}: expected a header, or an action (${actionTypes.join(", ")}).`);
}
