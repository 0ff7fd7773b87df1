/** `quorate export`: a trace in other formats; `quorate replay`: runs a trace again. */

import type { Trace } from "../../traces/schema/documents.ts";
import { unknownName } from "../../traces/schema/parse-json.ts";
import { readDocument } from "../../traces/schema/read.ts";
import { replayed } from "../check/replay.ts";
import { propertiesIn, readText } from "../check/user-files.ts";
import type { ClusterProperty } from "../properties/invariants.ts";
import { propertyNamed } from "../properties/properties.ts";
import { adapted } from "../properties/user-property.ts";
import { UsageError, valid } from "../usage-error.ts";
import { exporters } from "./exporters.ts";

/** The trace as a text in another format (`exportFormats`). One that does not fit the model is refused. */
export async function exportTrace(
  trace: Trace,
  format: string,
  where = "the trace",
): Promise<string> {
  const exporter = exporters.find(({ name }) => name === format);
  if (exporter === undefined)
    throw new UsageError(
      unknownName(
        "format",
        format,
        exporters.map(({ name }) => name),
      ),
    );
  const found = replayed(trace, propertyNamed(trace.property));
  if (!found.ok) throw new UsageError(`${where}: ${found.why}`);
  return await exporter.write(trace);
}

export interface ReplayOptions {
  /** The file of the user's own property, if the trace is about one. */
  readonly property?: string;
}

/** Replays a trace in the model and evaluates its property again. 0: it fits; 1: it does not. */
export async function replayTrace(
  path: string,
  out: (text: string) => void,
  { property: file }: ReplayOptions = {},
): Promise<number> {
  const trace = traceIn(path);
  const property =
    file === undefined ? propertyNamed(trace.property) : await userProperty(trace, file);
  const found = replayed(trace, property);
  if (!found.ok) {
    out(`${path}: ${found.why}`);
    return 1;
  }
  const { property: name, propertyFrom, reason, steps, loop, kind } = trace;
  const lap = loop === undefined ? "" : `, the cycle from step ${loop + 1} twice`;
  out(`${path}: ${steps.length} steps replayed${lap}; every state, message and log line matches.`);
  if (kind !== "counterexample") return 0;
  const unknown = `${name} is of ${propertyFrom}, and was not judged again: give it with --property ${propertyFrom}.`;
  out(property === null ? unknown : `${name} is broken at the end: ${reason}`);
  return 0;
}

async function userProperty({ property: name }: Trace, file: string): Promise<ClusterProperty> {
  const properties = await propertiesIn(file);
  const found = properties.find((property) => property.name === name);
  if (found !== undefined) return adapted(found, file);
  const names = properties.map((property) => property.name).join(", ");
  throw new UsageError(
    `--property ${file}: holds ${names}, but the trace is about ${name}; give its file.`,
  );
}

export const traceIn = (path: string): Trace =>
  valid(readDocument("quorate-trace", readText(path)), path);
