/**
 * Validates the results that come back through Redis, where anyone with access may have written
 * them. They must have the right shape and belong to their task. Their text is escaped, and every
 * counterexample is replayed and judged again.
 *
 * A verdict of "holds" could be verified only by repeating the search, so for that the workers must
 * be trusted.
 */

import { cloneDeepWith, compact, intersection, isString } from "es-toolkit";
import Type from "typebox";

import { isViolation, verdicts, type ResultCause } from "#checker/verdict/result.ts";
import { withSizes, type Bounds } from "#checker/model-check/check/bounds.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { judgeTrace } from "#checker/core/confirm.ts";
import { readAskedSetup } from "#checker/core/exhaustive/traces/asked-settings.ts";
import { recoveryTimeEstimateSchema } from "#checker/core/findings/recovery-estimate.ts";
import { stateSpaceSchema } from "#checker/core/findings/state-space.ts";
import { findPrerequisite } from "#checker/core/properties/implications.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { comparisonSchema } from "#checker/model-check/methods/comparison/figures.ts";
import { findClaimedInvariant } from "#checker/model-check/modules/declarations/design.ts";
import { mayStartInconsistent } from "#model/cluster/scenarios/inconsistent-start.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { describeDifference } from "#traces/format/replay.ts";
import { findSchemaError } from "#traces/format/schema-errors.ts";
import { countSchema, nameSchema, strictObject, stringEnum } from "#traces/format/shared-types.ts";
import { escapeUntrustedText } from "#traces/util/escape.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";

/**
 * For each cause, whether the same task would end the same way again. A limit on states is part of
 * the task, but time and memory are not.
 */
const isRepeatableCause: Record<ResultCause, boolean> = {
  states: true,
  suspicion: true,
  ended: true,
  skipped: true,
  idleRule: true,
  time: false,
  memory: false,
  interrupted: false,
  error: false,
  crash: false,
};

/** Tests whether a later command may take a result instead of running its task. */
export const isReusable = ({ cause, isCutShort }: Result): boolean =>
  !isCutShort && (cause === undefined || isRepeatableCause[cause]);

/**
 * Reads the final results of a task. Throws unless they are valid and include each of its
 * properties.
 */
export function readAllResults(value: unknown, task: Task): Result[] {
  const results = readSomeResults(value, task);
  const missing = task.properties.find(
    (name) => !results.some(({ property }) => property === name),
  );
  if (missing !== undefined) reject(`${missing} is missing`);
  return results;
}

/** @throws If `value` is not a list of valid results of the task. */
export function readSomeResults(value: unknown, task: Task): Result[] {
  const problem = findSchemaError(resultsSchema, value);
  if (problem !== null) reject(problem);

  const results = cloneDeepWith(value as Result[], escapeText);
  results.forEach(validateTraces);
  for (const { property, trace } of results.filter(isViolation))
    if (trace === undefined || !isAboutTask(trace, property, task) || !isCounterexample(trace))
      reject(`the judge does not confirm that ${property} is violated`);

  // Recompute the bounds from the task instead of trusting Redis. Only the bounds that a method
  // adds itself cannot be recomputed.
  const bounds = listBounds(task.scope, task.setup, task.properties);
  return results.map((result) => ({
    ...result,
    search: task.search,
    ...(result.bounds && {
      bounds: {
        ...withSizes(bounds, readSampledSizes(result, bounds)),
        ...pickDefined(result.bounds, ["maxNewEntries", "searchedCampaigns"]),
      },
    }),
  }));
}

function reject(problem: string): never {
  throw new Error(`Redis has an invalid result: ${problem}`);
}

const escapeText = (value: unknown): string | undefined =>
  isString(value) ? value.split("\n").map(escapeUntrustedText).join("\n") : undefined;

function validateTraces({ trace, picture }: Result): void {
  for (const each of compact([trace, ...(picture?.loopTraces ?? [])])) {
    const parsed = parseTraceDocument(JSON.stringify(each));
    if (!parsed.ok) reject(parsed.error);
  }
}

/**
 * Returns the cluster sizes that a random search has run. Only the worker knows them, but they must
 * be among the planned ones.
 */
const readSampledSizes = ({ basis, bounds }: Result, { members = [] }: Bounds): number[] =>
  basis === "sample" && Array.isArray(bounds?.members)
    ? intersection<number>(members, bounds.members)
    : [];

/**
 * Tests whether a counterexample belongs to the task. A valid one for another variant, property or
 * scenario must not be accepted.
 */
function isAboutTask(trace: Trace, name: string, task: Task): boolean {
  const { setup, scope, properties, skipped } = task;
  if (describeDifference(trace.rules, setup.variant.rules) !== null) return false;

  // Any search may meet a violation of an invariant that it was not asked about.
  const property = findClaimedInvariant(trace) ?? findProperty(name);
  const isInvariant = property !== null && ["safety", "reads", "user"].includes(property.kind);
  if (skipped.includes(name) || !(properties.includes(name) || isInvariant)) return false;
  const prerequisite = property === null ? undefined : findPrerequisite(property);
  if (trace.claim.property !== name && trace.claim.property !== prerequisite?.name) return false;

  const recorded = readAskedSetup(trace);
  if (scope.kind !== "scenario") return couldBeGenerated(recorded, task);
  const listSettings = ({ scenario, searchConfig }: ModelSetup) => [scenario, searchConfig.network];
  return describeDifference(listSettings(recorded), listSettings(setup)) === null;
}

/**
 * Tests whether a random search could have generated an initial state. Its states are consistent,
 * and all members have the variant's rules.
 */
function couldBeGenerated({ scenario }: ModelSetup, { scope, setup }: Task): boolean {
  if (scope.kind === "latency" || scope.kind === "anyState") return false;
  const { members = [] } = listBounds(scope, setup);
  return (
    scenario.members <= Math.max(...members) &&
    scenario.memberOverrides === undefined &&
    !mayStartInconsistent(scenario)
  );
}

function isCounterexample(trace: Trace): boolean {
  const property = findClaimedInvariant(trace) ?? findProperty(trace.claim.property);
  if (property === null) return false;
  const judged = judgeTrace(trace, property);
  return judged.ok && judged.ruling.outcome === "confirmed" && judged.ruling.isViolation;
}

const optional = Type.Optional;
const text = Type.String();
const flag = Type.Boolean();

/** {@link validateTraces} checks the rest. */
const traceSchema = Type.Object({});

const worstCaseSchema = strictObject({
  bound: stringEnum("exact", "atLeast", "atMost"),
  value: Type.Union([countSchema, Type.Literal("unbounded")]),
  withoutCollisions: optional(flag),
});

const coverageSchema = strictObject({
  unreached: Type.Array(strictObject({ id: countSchema, location: text, isExempt: flag })),
  differs: flag,
  isExact: flag,
  triesEveryStep: flag,
  isGlimpse: optional(flag),
});

const resultsSchema = Type.Array(
  strictObject({
    search: Type.Unknown(),
    property: nameSchema,
    verdict: stringEnum(...verdicts),
    reason: optional(text),
    cause: optional(stringEnum(...Object.keys(isRepeatableCause))),
    stack: optional(text),
    isCutShort: optional(flag),
    method: optional(nameSchema),
    basis: optional(stringEnum("sample", "exhaustive", "proof")),
    states: optional(countSchema),
    bounds: optional(
      Type.Object({
        maxNewEntries: optional(countSchema),
        searchedCampaigns: optional(countSchema),
      }),
    ),
    assumes: optional(Type.Array(text)),
    coverage: optional(coverageSchema),
    trace: optional(traceSchema),
    start: optional(text),
    worstCase: optional(worstCaseSchema),
    recovery: optional(recoveryTimeEstimateSchema),
    picture: optional(
      strictObject({ stateSpace: stateSpaceSchema, loopTraces: Type.Array(traceSchema) }),
    ),
    comparison: optional(comparisonSchema),
    notes: optional(Type.Array(text)),
    shortReason: optional(text),
    isInapplicable: optional(flag),
    lacksQuorum: optional(flag),
    isFullySearched: optional(flag),
    growth: optional(text),
    hasReachedSize: optional(flag),
    needsNoUpgrade: optional(flag),
  } satisfies Record<keyof Result, unknown>),
);
