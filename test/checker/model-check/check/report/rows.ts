/** Builds staged rows of a check, so that their wording can be tested without a search. */

import type { Decision } from "#checker/verdict/decide-verdict.ts";
import type { Verdict } from "#checker/verdict/result.ts";
import type { Bounds } from "#checker/model-check/check/bounds.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { readDocument } from "#test/documents/markdown.ts";
import { nameSearch, type ScreenPart } from "#test/support/results.ts";
import type { Trace } from "#traces/format/documents.ts";

export const readExample = (name: "livelock" | "prevote" | "incident") =>
  JSON.parse(readDocument(`traces/examples/${name}.trace.json`)) as Trace;

const base = resolveVariant("etcd-3.4");

/** A module, as far as a report can tell. It has no code. */
export const mine: RaftVariant = {
  ...base,
  name: "mine",
  base,
  rules: { ...base.rules, module: "0" },
};

export function buildRow(
  variant: string | RaftVariant,
  results: readonly Result[],
  options: CheckRequestOptions = {},
): Row {
  const resolved = typeof variant === "string" ? resolveVariant(variant) : variant;
  return { request: createCheckRequest(resolved, options), results, advisoryResults: [] };
}

export const compare = (...rows: readonly Row[]): Row[] =>
  rows.map((row) => ({ ...row, request: { ...row.request, isCompared: true } }));

const rejoin = { kind: "scenario", id: "rejoin", where: "in the scenario rejoin" } as const;
const bounds: Bounds = {
  members: [3],
  timeout: { electionTick: 5, tickMs: 300 },
  delay: "sync",
  events: [],
};

/** By default, it is the result of an exhaustive search of rejoin. */
export const searched = (
  property: string,
  verdict: Verdict,
  fields: Partial<Result> = {},
): Result =>
  ({
    search: rejoin,
    property,
    verdict,
    method: "exact-progress",
    basis: "exhaustive",
    states: 1000,
    bounds,
    ...(verdict === "none found" && { reason: "it is incomplete" }),
    ...(verdict === "violated" && { trace: readExample("prevote") }),
    ...fields,
  }) as Result;

export const notRun = (property: string, decision: Decision): Result => ({
  search: rejoin,
  property,
  ...decision,
});

export const moveTo = (kind: ScreenPart, result: Result, id: string = kind): Result => ({
  ...result,
  search: nameSearch(kind, id),
});

export const estimate = (value: number) => ({ value, low: 0.99 * value, high: 1.01 * value });

export function simulated(meanMs: number, fields: Partial<RecoveryTimeEstimate> = {}): Result {
  const [mean, tail] = [estimate(meanMs), estimate(2 * meanMs)];
  return searched("RecoveryTime", "estimated", {
    search: { kind: "simulation", id: "simulation", where: "in a simulation of rejoin" },
    method: "simulation",
    basis: "sample",
    states: 70_000,
    bounds: { members: [3], latencyMs: 10 },
    recovery: {
      latencyMs: 10,
      tickMs: 300,
      distribution: [
        [5, 0.5],
        [10, 0.5],
      ],
      tailEnd: { ms: 3000, chance: 0.5 },
      meanMs: mean,
      medianMs: mean,
      p90Ms: tail,
      p99Ms: tail,
      p999Ms: tail,
      campaigns: null,
      stepDowns: null,
      atLeast: [],
      unrecovered: estimate(0),
      horizonMs: 60_000,
      ...fields,
    },
  });
}

export const safe = searched("ElectionSafety", "holds");
export const stable = searched("EventuallyStableLeader", "holds");
export const oneRound = searched("ElectionRounds", "holds", {
  worstCase: { value: 1, bound: "exact" },
  trace: readExample("prevote"),
});
export const passing = [safe, stable, oneRound, simulated(2100)];

export const livelock = searched("EventuallyStableLeader", "violated", {
  reason: "it goes on",
  trace: readExample("livelock"),
});
export const endlessRounds: Result = {
  ...livelock,
  property: "ElectionRounds",
  worstCase: { value: "unbounded", bound: "exact" },
};
export const livelocking = [safe, livelock, endlessRounds, simulated(3500)];

/** Its trace is merely one that does not show a livelock. */
export const panic = searched("NoPanic", "violated", {
  reason: "mn-1 panics",
  trace: readExample("incident"),
});

export const sampled = searched("ElectionSafety", "none found", {
  search: nameSearch("randomFaults"),
  method: "random-search",
  basis: "sample",
  states: 50_000,
  bounds: { members: [3, 4, 5] },
});

export const skipped = (property: string) =>
  notRun(property, { verdict: "not checked", reason: "it was skipped", cause: "skipped" });
export const undecided = (property: string, fields: Partial<Result> = {}) =>
  searched(property, "unknown", { reason: "it is too large", ...fields } as Partial<Result>);

export const notChecked = (property: string, reason: string) =>
  notRun(property, { verdict: "not checked", reason });

/** In its search, the module acted exactly like its base. */
export const missingChange = (result: Result): Result => ({
  ...result,
  coverage: { differs: false, isExact: true, triesEveryStep: false, unreached: [] },
});

/** Adds a picture of one box, which has a loop for each trace. */
export const withPicture = (result: Result, ...loopTraces: Trace[]): Result => ({
  ...result,
  picture: {
    loopTraces,
    stateSpace: {
      boxes: [{ leader: "none", isStaleAhead: false, isMemberAway: false, states: 1 }],
      arrows: [],
      loops: loopTraces.map(() => ({ arrows: [] })),
    },
  },
});
