/**
 * Reads the traces that `replay` and `export` are given.
 *
 * A trace names the module and the property file with which it was recorded, but we never load code
 * because a trace says so. The user must name those files again, with `--variant` and `--property`.
 */

import { existsSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";

import { Option } from "commander";
import { attempt } from "es-toolkit";

import { loadWithTimeout } from "#checker/model-check/check/executors/endless-calls.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadUserProperties } from "#checker/model-check/options/property-files.ts";
import { readTextFile } from "#checker/core/user-files.ts";
import { findBuiltInVariant } from "#checker/model-check/options/variant-files.ts";
import { assertTraceUsesVariantModule, usesModule } from "#checker/library/replay/verify.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { tryStat } from "#traces/util/files.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";

export const createVariantOption = (): Option =>
  new Option(
    "--variant <file>",
    "the variant module with which the trace was recorded; a rolling upgrade may need two",
  ).argParser((file, earlier: readonly string[] = []) => [...earlier, file]);

/** The user's code that a trace needs. */
export interface TraceOptions {
  /** The file that defines the trace's property, if it is a user-defined property. */
  readonly property?: string | undefined;
  /** The variant modules with which the trace was recorded. */
  readonly variant?: string | readonly string[] | undefined;
}

/** A check writes trace.json, and a comparison also row-2.json and so on. */
const traceFileName = /^((.+\.)?trace|row-\d+)\.json$/s;

/** Returns a file's own path, or those of the traces in a folder and its subfolders. */
export function listTraceFiles(path: string): string[] {
  if (!tryStat(path)?.isDirectory()) return [path];

  const [error, names] = attempt(() => readdirSync(path, { recursive: true, encoding: "utf8" }));
  if (names === null)
    throw new UsageError(`${path}: cannot be searched for traces (${describeSystemError(error)}).`);
  const traces = names.filter((name) => traceFileName.test(basename(name))).sort();
  if (traces.length > 0) return traces.map((name) => join(path, name));
  throw new UsageError(
    `${path}: no trace in this folder; expected files named trace.json or *.trace.json.`,
  );
}

/** Among several traces, `--property` and `--variant` apply only to those that need these files. */
export function selectTraceOptions(
  path: string,
  { property, variant }: TraceOptions,
  traceCount: number,
): TraceOptions {
  if (traceCount === 1) return { property, variant };

  const trace = readTraceFile(path);
  return {
    property: trace.claim.propertyFile === undefined ? undefined : property,
    variant: [variant ?? []].flat().filter((file) => usesModule(trace, loadNamedVariant(file))),
  };
}

/**
 * Reads a trace, and loads its variant module if the user has named one.
 *
 * @throws UsageError if the file is not a trace, or was recorded with another module.
 */
export function readTraceFile(path: string, variant: TraceOptions["variant"] = []): Trace {
  if (findBuiltInVariant(path) !== null && !existsSync(path))
    throw new UsageError(
      `${path} is a variant; expected a trace file. To write one, run "quorate check ${path} --out trace.json".`,
    );

  const text = readTextFile(path);
  // A trace quotes Raft's lines too, and may have a comment above it.
  const hasRaftLines = /\bbecame (follower|candidate|leader) at term\b/.test(text);
  if (hasRaftLines && !/"format":\s*"quorate-/.test(text))
    throw new UsageError(`${path}: expected a trace, got a log of etcd. Use "quorate incident".`);

  const trace = unwrapOrThrowUsageError(parseTraceDocument(text), path);
  for (const file of [variant].flat()) assertTraceUsesVariantModule(trace, loadNamedVariant(file));
  return trace;
}

export const loadNamedVariant = (name: string) => loadWithTimeout(() => resolveVariant(name));

/** Loads the property that a trace claims to violate from a user's file. */
export function loadClaimedProperty({ claim: { property: name } }: Trace, file: string) {
  const properties = loadWithTimeout(() => loadUserProperties(file));
  const found = properties.find((property) => property.name === name);
  if (found !== undefined) return found;

  const names = properties.map((property) => property.name).join(", ");
  throw new UsageError(
    `--property ${file}: this file exports ${names}. Pass the file that defines ${name}.`,
  );
}
