/**
 * Lists what a check of a *change* runs: a module, a JSON variant or a mutant. Each has a *base*, the
 * built-in variant that it changes.
 *
 * A change often has a bug, and the first violation ends the check. So the tasks that find most bugs
 * come first, and the proofs come late. `--quick` runs only the first stage.
 *
 * No violation is excused because the base has it too, so etcd 3.6 must be able to pass every task.
 *
 * Samples of the same kind add up to one result. The sample of safety, for example, is taken in five
 * parts, with other tasks between them.
 */

import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { searchDefaultScenario } from "./default-scenario.ts";
import { searchEverydayFaults } from "./everyday-searches.ts";
import { isSafetyProofRequired, proveSafety, proveStableLeader, trySafetyProof } from "./proofs.ts";
import {
  sampleGeneratedStarts,
  sampleRecovery,
  sampleSafety,
  sampleWithinTiming,
  type SampleSize,
} from "./samples.ts";
import { searchKnownStaleReads, searchWrite, tryModuleInvariants } from "./scenario-searches.ts";
import { compareWithBase, simulateRecovery, simulateRecoveryIfSafe } from "./simulations.ts";
import { builtIn, onSecondThread, type TaskSpec } from "./task-spec.ts";

export function listChangeSuite(request: CheckRequest): TaskSpec[] {
  const slowStages = [
    ...sampleMore(request),
    simulate(request),
    ...searchAndProve(request),
    ...sampleAtLength(request),
    onSecondThread(compareWithBase(request)),
  ].map((spec): TaskSpec => ({ ...spec, needsFullCheck: true }));

  return [...lookQuickly(request), ...slowStages].map((spec) => ({
    ...spec,
    comparesWithBase: true,
  }));
}

/** Short samples, and exhaustive searches of small clusters. */
function lookQuickly(request: CheckRequest): TaskSpec[] {
  return [
    sampleSafety(request, { steps: 30_000, stream: 3 }),
    ...sampleWithinTiming(request, { steps: 100_000, stream: 1, loadShare: 0 }),
    onSecondThread(sampleRecoveryOfChange(request, { steps: 50_000, stream: 1 })),
    ...searchEverydayFaults(request),
    sampleGeneratedStarts(request, "first"),
    sampleSafety(request, { steps: 100_000, stream: 2, loadShare: 0 }),
    onSecondThread(sampleRecoveryOfChange(request, { steps: 250_000, stream: 0 })),
  ];
}

/** Besides the recovery, this watches for a livelock, and tests a module's own invariants. */
function sampleRecoveryOfChange(request: CheckRequest, size: SampleSize): TaskSpec {
  const properties = [
    ...builtIn("EventuallyRecovers", "EventuallyStableLeader"),
    ...listModuleInvariants(request.variant),
  ];
  return { ...sampleRecovery(request, size), properties };
}

function sampleMore(request: CheckRequest): TaskSpec[] {
  return [
    ...sampleWithinTiming(request, { steps: 300_000, stream: 0 }).map(onSecondThread),
    sampleGeneratedStarts(request, "rest"),
    onSecondThread(sampleSafety(request, { steps: 150_000, stream: 1, loadShare: 1 })),
  ];
}

/**
 * The table of a comparison has a column for the recovery time. A check of one change estimates it only
 * if `--property` names it, and otherwise leaves that to the comparison with the base.
 */
function simulate(request: CheckRequest): TaskSpec {
  if (request.isCompared) return simulateRecoveryIfSafe(request);
  return { ...simulateRecovery(request), properties: [] };
}

/** The exhaustive searches of the scenario, and the proofs. Only these can show that a property holds. */
function searchAndProve(request: CheckRequest): TaskSpec[] {
  // A change may catch up one entry at a time. In `rejoin`, a write would wait for a thousand of them,
  // so EventuallyCommitted gets a scenario of its own.
  const withoutWrite = builtIn("safety", "EventuallyStableLeader", "ElectionRounds");
  const searches = [
    ...searchDefaultScenario(request, withoutWrite),
    ...searchWrite(request),
    ...tryModuleInvariants(request),
    ...searchKnownStaleReads(request),
  ];

  if (isSafetyProofRequired(request))
    return [proveSafety(request), ...searches, proveStableLeader(request)];
  return [
    ...searches,
    trySafetyProof(request, "randomSearchIfSuspected"),
    proveStableLeader(request),
  ];
}

/** The bulk of the sample of safety, for the bugs that are rare and beyond the bounds of the proofs. */
function sampleAtLength(request: CheckRequest): TaskSpec[] {
  // A new leader hands over before a quorum has answered it. Of three members, the leader and its
  // successor are already a quorum, so most of these clusters have five.
  const earlyTransfers = sampleSafety(request, {
    steps: 80_000,
    stream: 4,
    loadShare: 0,
    handsOver: true,
    clusterSizes: [3, 4, 5, 5, 5, 5],
  });
  return [
    onSecondThread(sampleSafety(request, { steps: 720_000, stream: 0, loadShare: 0 })),
    { ...earlyTransfers, needs: ["transfers"] },
  ];
}
