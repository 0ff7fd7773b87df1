/**
 * The tasks that take a *sample*: a random selection of executions or of initial states.
 *
 * A sample can find a violation, but cannot show that there is none. So its properties may stay
 * undecided, provided that it was taken in full (see status.ts). Tasks with the same ID are the parts of
 * one sample, and the report adds them up.
 */

import { difference } from "es-toolkit";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { minStableElectionTick } from "#checker/methods/recovery/livelocks.ts";
import { usualRecoverySteps } from "#checker/methods/recovery/trap-search.ts";
import { usualSafetySteps } from "#checker/methods/sampling/safety-sample.ts";
import type { SampleScope, Sampling } from "#checker/methods/scopes.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { buildModel } from "#checker/check/options/setup.ts";
import { samplesPowerLosses, withPowerLosses } from "#checker/plan/power-losses.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredTiming } from "#model/cluster/timing.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { overrideSetup, skipIfUnfair } from "./scenario-executions.ts";
import { always, builtIn, type Executions, type TaskSpec } from "./task-spec.ts";

/** The size of one part of a sample, and what sets it apart from the other parts. */
export interface SampleSize extends Pick<Sampling, "loadShare" | "handsOver"> {
  readonly steps: number;
  /** Numbers a seed that is derived from `--seed`. Parts with different numbers draw different executions. */
  readonly stream: number;
  /** The numbers of members, of which one is drawn for each execution. Repeat one to make it likelier. */
  readonly clusterSizes?: readonly number[];
}

/** Random steps with every kind of fault and request, on any network. */
export function sampleSafety(request: CheckRequest, size: SampleSize): TaskSpec {
  return {
    id: "random-search",
    executions: () => withRandomFaults(request, size),
    properties: [
      ...builtIn("safety", "LinearizableReads"),
      ...listModuleInvariants(request.variant),
    ],
    methods: ["randomSearch"],
    isOptional: always,
  };
}

/** No proof decides the invariants of a property file, and their search seldom ends if delays are unbounded. */
export function sampleFileInvariants(request: CheckRequest): TaskSpec[] {
  const properties = request.named.filter(({ kind }) => kind === "user");
  if (properties.length === 0 || request.getSetup().searchConfig.network.delay !== "async")
    return [];

  const sample = sampleSafety(request, { steps: 250_000, stream: 0 });
  return [{ ...sample, id: "invariant-sample", properties, runsFirstFor: ["user"] }];
}

/**
 * Even a correct lease fails on a frozen clock. If a module declares the `timing` that its reads and
 * invariants assume, they are tested on random steps that keep those bounds.
 */
export function sampleWithinTiming(request: CheckRequest, size: SampleSize): TaskSpec[] {
  const { variant } = request;
  const timing = findDeclaredTiming(variant.rules);
  if (timing === undefined) return [];

  const { skew, delay = "async" } = timing;
  function executions(): Executions {
    const { scope, setup } = withRandomFaults(request, size);
    const electionTicks = selectElectionTicks(request, listTimedElectionTicks(variant));
    return {
      scope: { ...scope, electionTicks, isTimed: true },
      scopeName: "random search within timing",
      label: "timing",
      setup: overrideSetup(setup, { skew, delay }),
    };
  }
  return [
    {
      id: "timed-search",
      executions,
      properties: [...builtIn("LinearizableReads"), ...listModuleInvariants(variant)],
      methods: ["randomSearch"],
      isOptional: always,
      runsFirstFor: ["reads", "user"],
    },
  ];
}

/** Random faults that then stop, after which the cluster must be able to recover. */
export function sampleRecovery(request: CheckRequest, size: SampleSize): TaskSpec {
  return {
    id: "recovery",
    executions: () => ({
      scope: { ...buildScope(request, size, usualRecoverySteps), stopsFaults: true },
      scopeName: "after random faults",
      label: "sample",
      setup: buildRecordingModel(request),
    }),
    properties: builtIn("EventuallyRecovers"),
    methods: ["trapSearch"],
    isOptional: always,
    decides: ["recovery"],
  };
}

/**
 * Small clusters in unusual initial states, each of which is searched completely.
 *
 * @param part - The most promising initial states, or all others.
 */
export function sampleGeneratedStarts(request: CheckRequest, part: "first" | "rest"): TaskSpec {
  const { variant, cluster, seed, excluded } = request;
  const timers = pickDefined(cluster, ["electionTick", "heartbeatInterval"]);
  return {
    id: "generated-starts",
    executions: () =>
      skipIfUnfair({
        scope: { kind: "starts", part, seed, effort: 1, excluded },
        scopeName: "generated starts",
        label: "starts",
        setup: buildModel(variant, { electionTick: minStableElectionTick, ...timers }),
      }),
    properties: [
      ...builtIn("EventuallyStableLeader", "EventuallyCommitted"),
      ...listModuleInvariants(variant),
    ],
    methods: ["generatedStartSearch"],
    isOptional: always,
  };
}

function withRandomFaults(request: CheckRequest, size: SampleSize) {
  let setup = buildRecordingModel(request);
  // A sample draws power losses only if their budget is not 0, and every other fault regardless.
  if (samplesPowerLosses(request.variant, request.excluded)) setup = withPowerLosses(setup, 1);
  const scope = buildScope(request, size, usualSafetySteps);
  return { scope, scopeName: "random search", label: "sample", setup };
}

const defaultClusterSizes = [3, 3, 3, 4, 5, 5];

/** Short timeouts allow more elections per step, and 10 ticks is etcd's default. */
export const defaultElectionTicks = [2, 2, 2, 2, 3, 4, 5, 10];

/** The distance between the seeds of two streams. */
const streamSpacing = 100_003;

/** @param usualSteps - The steps that the method takes for an `effort` of 1. */
function buildScope(request: CheckRequest, size: SampleSize, usualSteps: number): SampleScope {
  const { steps, stream, clusterSizes = defaultClusterSizes, ...settings } = size;
  const { members } = request.cluster;
  // The timeouts of the timed sample may reach code that the usual ones do not.
  const longer = difference(listTimedElectionTicks(request.variant), defaultElectionTicks);
  return {
    ...settings,
    kind: "sample",
    sizes: members === undefined ? clusterSizes : [members],
    seed: (request.seed + streamSpacing * stream) % 2 ** 31,
    electionTicks: selectElectionTicks(request, [...defaultElectionTicks, ...longer]),
    effort: steps / usualSteps,
    excluded: listExcludedFromSamples(request),
  };
}

/**
 * Lists the election timeouts with which to sample a design that relies on time. Skew and delay can
 * each take twice their bound off a lease, so a shorter timeout leaves none. 10 is etcd's default.
 */
export function listTimedElectionTicks({ rules }: RaftVariant): number[] {
  const timing = findDeclaredTiming(rules);
  if (timing === undefined) return [];
  const margin = 2 * (timing.skew + (timing.delay ?? 0));
  return [margin + 1, margin + 2, margin + 3, 2 * margin + 1, 10];
}

export const selectElectionTicks = ({ cluster }: CheckRequest, usual: readonly number[]) =>
  cluster.electionTick === undefined ? usual : [cluster.electionTick];

/** A sample has no partitions to exclude. It delays or loses single messages instead. */
export const listExcludedFromSamples = ({ excluded }: CheckRequest) =>
  difference(excluded, ["partitions", "heals"] as const);

/** Returns the model in which samples and proofs record their counterexamples: empty logs, and any network. */
export function buildRecordingModel({ variant, cluster }: CheckRequest): ModelSetup {
  const size = pickDefined(cluster, ["members", "electionTick", "heartbeatInterval"]);
  const network = { network: "async", order: "any" } as const;
  const setup = buildModel(variant, { ...size, ...network, scenario: "bootstrap" });
  return { ...setup, searchConfig: withoutStateSpaceReductions(setup.searchConfig) };
}
