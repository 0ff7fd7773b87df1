/** The two tasks that prove a property beyond any one scenario. checker/methods/proofs explains how. */

import { computeMaxProvedDelay } from "#checker/methods/proofs/any-state/applicability.ts";
import type { AnyNetworkScope } from "#checker/methods/scopes.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { buildModel } from "#checker/check/options/setup.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredTiming } from "#model/cluster/timing.ts";
import {
  buildRecordingModel,
  defaultElectionTicks,
  listExcludedFromSamples,
  selectElectionTicks,
} from "./samples.ts";
import { classifyScenario, overrideSetup } from "./scenario-executions.ts";
import { always, builtIn, type Executions, type TaskSpec } from "./task-spec.ts";

// A stable leader, from any state

export const stableLeaderProofId = "any-state";

export function proveStableLeader(request: CheckRequest): TaskSpec {
  return {
    id: stableLeaderProofId,
    executions: () => fromAnyState(request),
    properties: builtIn("EventuallyStableLeader"),
    methods: ["anyStateProof"],
    isOptional: always,
  };
}

/** Returns the executions from any state, under the largest delay that the proof covers. */
function fromAnyState({ variant, cluster }: CheckRequest): Executions {
  const setup = buildModel(variant, cluster);
  const delay = Math.max(0, computeMaxProvedDelay(setup.scenario, 1));
  return {
    scope: { kind: "anyState" },
    scopeName: `any state, delay ${delay}${nameSize(setup)}`,
    label: "any state",
    setup: overrideSetup(setup, { delay }),
  };
}

// Safety, on any network

/** Logs of two entries are enough to expose every mutant's bug, and that in Figure 8 of the Raft paper. */
const defaultMaxEntries = 2;

/** Tests whether the user asks for what only the proof can decide: by `--property`, or by `--network async` alone. */
export function isSafetyProofRequired(request: CheckRequest): boolean {
  if (request.named.length > 0) return true;
  const { delay } = request.getSetup().searchConfig.network;
  return delay === "async" && classifyScenario(request) === "delayed";
}

/** Returns the proof that the user has asked for. Samples before and after it look for a counterexample. */
export function proveSafety(request: CheckRequest): TaskSpec {
  const { maxEntries = defaultMaxEntries } = request.options;
  return {
    id: "any-network",
    executions: () => onAnyNetwork(request, { maxEntries }),
    properties: builtIn("safety"),
    methods: ["shortRandomSearch", "termByTermProof", "randomSearch"],
    role: "asked",
    decides: ["safety"],
  };
}

/**
 * Returns the proof that a suite adds of its own accord, and that may fail.
 *
 * @param ifUnproved - The sample that then looks for a counterexample.
 */
export function trySafetyProof(
  request: CheckRequest,
  ifUnproved: "randomSearch" | "randomSearchIfSuspected",
): TaskSpec {
  return {
    id: "any-network",
    executions: () => onAnyNetwork(request, chooseAffordableSize(request)),
    properties: builtIn("safety"),
    methods: ["termByTermProof", ifUnproved],
    isOptional: always,
  };
}

export function isSafetyProofSmall({ options }: CheckRequest): boolean {
  const { members = 3, maxEntries = defaultMaxEntries } = options;
  return members <= 3 && maxEntries <= defaultMaxEntries;
}

type ProofSize = Pick<AnyNetworkScope, "maxEntries" | "maxProofStates">;

function chooseAffordableSize(request: CheckRequest): ProofSize {
  const { variant, options } = request;
  const { members = 3 } = options;
  const maxEntries = options.maxEntries ?? (members < 7 ? defaultMaxEntries : 1);

  // A lease's counters multiply the proof's work, and it is then rejected for never running a read.
  const hasTiming = findDeclaredTiming(variant.rules) !== undefined;
  if (hasTiming && options.maxEntries === undefined) return { maxEntries, maxProofStates: 0 };

  // With three members and two entries, etcd needs 379 states. Only the time limit ends a larger proof.
  return isSafetyProofSmall(request) ? { maxEntries, maxProofStates: 1500 } : { maxEntries };
}

function onAnyNetwork(request: CheckRequest, size: ProofSize): Executions {
  const setup = buildRecordingModel(request);
  const entries = `${size.maxEntries} ${size.maxEntries === 1 ? "entry" : "entries"}`;
  return {
    scope: {
      kind: "anyNetwork",
      ...size,
      electionTicks: selectElectionTicks(request, defaultElectionTicks),
      seed: request.seed,
      effort: 1,
      excluded: listExcludedFromSamples(request),
    },
    scopeName: `any network${nameSize(setup)}, ${entries}`,
    label: "any network",
    setup,
  };
}

const nameSize = ({ scenario: { members } }: ModelSetup): string =>
  members === 3 ? "" : `, ${members} members`;
