/**
 * Chooses the file for a trace, so that a later check overwrites it only with a trace that answers the
 * same question.
 *
 * A saved counterexample serves as a regression test for `replay --on`. Suppose that a user saves one
 * with `--members 5`, and then checks again with three members. Both would be named
 *
 *     mine.rejoin.EventuallyStableLeader.trace.json
 *
 * So each trace records its *question*, a hash of what was asked. If another question has taken the
 * plain name, the hash becomes part of the new one.
 */

import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { attempt, difference, omit, pick } from "es-toolkit";

import { toCanonicalJson } from "#checker/cli/sweep/store.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { isRepeatable } from "#checker/methods/repetition.ts";
import { isSampledScope } from "#checker/methods/scopes.ts";
import type { ModelOptions } from "#checker/check/options/schema.ts";
import type { TaskSummary } from "#checker/reports/check-schema.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatTraceFileName, hashForFileName } from "#traces/format/write.ts";

/** What a command was asked, beyond what its results say. */
export interface TraceRequest {
  /** The argument that gave the variant. */
  readonly variant: string;
  /** Stands for the scenario in the names of files, if a comparison varies more than the variant. */
  readonly row?: string | undefined;
  readonly properties: readonly Property[];
  readonly modelOptions: ModelOptions;
  /** For `replay --on`, the path of the trace that is replayed. */
  readonly source?: string;
}

/** Returns the hash of the question that a trace answers. */
export function identifyQuestion(
  trace: Trace,
  task: TaskSummary,
  request: TraceRequest,
  isViolation: boolean,
): string {
  const parts: unknown[] = [listInputPaths(trace, request), selectSettings(trace, task, request)];
  // A worst case must not take the place of a counterexample.
  if (!isViolation) parts.push("worst case");
  return hashForFileName(toCanonicalJson(parts));
}

/** A user's files count by their paths, so that the question stays the same while a bug is being fixed. */
function listInputPaths(trace: Trace, { variant, properties, source }: TraceRequest) {
  const variantFile = /^.*\.(json|[cm]?[jt]s)\b/.exec(variant)?.[0];

  const named = difference(properties, listModuleInvariants(trace));
  const property = named.find(({ name }) => name === trace.claim.property);
  const propertyFile = property && "origin" in property ? property.origin : undefined;

  const paths = [variantFile, propertyFile];
  if (source !== undefined && !isRepeatable(trace)) paths.push(source);
  return paths.map((path) => path && resolve(path));
}

function selectSettings(trace: Trace, task: TaskSummary, { modelOptions }: TraceRequest): unknown {
  // A finite counterexample counts by its actions, because another one may show another bug.
  if (isRepeatable(trace)) return [trace.scenarioSettings, trace.steps.map(({ action }) => action)];

  // A random search invents its scenarios. How long it searches does not change the question.
  if (isSampledScope(task)) return omit(modelOptions, ["effort", "quick"]);

  return pick(task, ["scenarioSettings", "network", "bounds", "maxEntries"]);
}

/** Returns the name, ending in ".trace.json", that a trace gets among the files of a directory. */
export function chooseFileName(
  trace: Trace,
  question: string,
  directory: string,
  { row }: TraceRequest,
): string {
  const plain = formatTraceFileName({ ...trace, scenario: row ?? trace.scenario });
  const withQuestion = changeEnding(plain, `${question}.trace.json`);

  // A question keeps its longer name, even if the plain one has become free since.
  if (existsSync(join(directory, withQuestion))) return withQuestion;

  const old = peekAtDocument(join(directory, plain));
  return old === null || old.question === question ? plain : withQuestion;
}

/** Derives the name of a related file, as "a.html" from "a.trace.json". */
export const changeEnding = (traceName: string, ending: string): string =>
  traceName.replace(/trace\.json$/, ending);

/** Returns null if the file is missing or is not JSON. `saveReportFiles` reports the latter. */
export const peekAtDocument = (path: string): Partial<Trace> | null =>
  attempt(() => JSON.parse(readFileSync(path, "utf8")) as Partial<Trace>)[1];
