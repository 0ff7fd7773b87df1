/**
 * Turns the result of an invariant search into findings, with a trace for each violation.
 *
 * The search reports a violation as a path of merged states, whose terms may have been renumbered: a
 * step in term 152 can appear as one in term 2. A user cannot replay that. So we look for a shorter
 * path, take its steps again on concrete states, and record those as a trace. If the search found no
 * violation, the verdict depends on whether it was complete.
 */

import {
  explainIncompleteSearch,
  withinCampaignBound,
  type ClusterSearchResult,
} from "#checker/core/exhaustive/incompleteness.ts";
import { withoutPartialOrder } from "#checker/core/exhaustive/reductions.ts";
import { concretizePath } from "#checker/core/exhaustive/traces/concretize.ts";
import { recordViolation } from "#checker/core/exhaustive/traces/record-steps.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { InvariantViolation } from "#checker/core/explore/search.ts";
import {
  claimViolation,
  markVacuous,
  weaken,
  type Finding,
} from "#checker/core/findings/finding.ts";
import { describeReason, type Reason } from "#checker/core/findings/reasons.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  isUserProperty,
  withObservationFor,
} from "#checker/core/properties/user-code/user-property.ts";
import type { ClusterEnvironment } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { stepNode } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace } from "#traces/format/documents.ts";
import { createModel, type InvariantModel } from "./request.ts";

/** A violation, and the search that found it. */
interface FoundViolation {
  readonly setup: ModelSetup;
  readonly explored: ClusterSearchResult;
  readonly violation: InvariantViolation<Member, ClusterEnvironment>;
  /** Whether no shorter path can violate the invariant. */
  readonly isShortest: boolean;
}

type FoundViolations = ReadonlyMap<ClusterInvariant, FoundViolation>;

function listViolations({ setup, properties }: InvariantModel, explored: ClusterSearchResult) {
  const located = new Map<ClusterInvariant, FoundViolation>();
  for (const [i, property] of properties.entries()) {
    const violation = explored.violations[i];
    if (!violation) continue;
    // The search is breadth first, but partial-order reduction can add needless steps to a path.
    const isShortest = !setup.searchConfig.reductions.por || violation.depth <= 1;
    located.set(property, { setup, explored, violation, isShortest });
  }
  return located;
}

/** The state limit of the search for shorter paths, as a multiple of the states in the first search. */
const shorteningStateFactor = 8;
const minShorteningStates = 50_000;

/**
 * Returns the shortest known violation of each violated invariant. Unless the first search has certainly
 * found that, this runs a second one, without partial-order reduction and with a limit on its states.
 */
export async function shortenViolations(
  model: InvariantModel,
  explored: ClusterSearchResult,
): Promise<FoundViolations> {
  const located = listViolations(model, explored);
  const properties = model.properties.filter((each) => located.get(each)?.isShortest === false);
  if (properties.length === 0) return located;

  const setup = { ...model.setup, searchConfig: withoutPartialOrder(model.setup.searchConfig) };
  const unreduced = createModel({ ...model, setup, properties }, model.visits);
  const maxStates = Math.max(minShorteningStates, shorteningStateFactor * explored.states);
  const second = await exploreStateSpace(unreduced.cluster, {
    properties: unreduced.tests,
    limits: model.limits.with({ maxStates }),
  });

  for (const [property, shortest] of listViolations(unreduced, second)) {
    const first = located.get(property)!;
    const isAsShort = first.violation.depth === shortest.violation.depth;
    located.set(property, isAsShort ? { ...first, isShortest: true } : shortest);
  }
  return located;
}

const notShortestNote = "a shorter counterexample may exist";

/** Returns a finding for each property, or "spurious" if some violation occurs in no real execution. */
export function recordFindings(
  model: InvariantModel,
  explored: ClusterSearchResult,
  violations: FoundViolations,
): Finding[] | "spurious" {
  const findings: Finding[] = [];
  for (const [i, property] of model.properties.entries()) {
    const located = violations.get(property);
    const recording = located && recordCounterexample(model, located, property);
    if (recording?.kind === "spurious") return "spurious";

    if (recording?.kind === "recorded") {
      const notes = located?.isShortest ? [] : [notShortestNote];
      findings.push({ ...claimViolation(property, recording.trace), notes });
    } else {
      findings.push(
        describeAbsenceOfViolation(model.setup, explored, property, explored.relevant[i]!),
      );
    }
  }
  return findings;
}

/**
 * Returns a function that reports each violation of a running search once, as a partial result. The
 * search continues for the other invariants, and the violation would be lost if its thread were then
 * terminated.
 */
export function createAnnouncer(model: InvariantModel): (soFar: ClusterSearchResult) => void {
  const reported = new Set<ClusterInvariant>();
  return (soFar) => {
    for (const [property, located] of listViolations(model, soFar)) {
      if (reported.has(property)) continue;
      reported.add(property);
      const recording = recordCounterexample(model, located, property);
      if (recording.kind !== "recorded") continue;
      model.announce?.({ findings: [claimViolation(property, recording.trace)], searches: [] });
    }
  };
}

type Recording =
  | { readonly kind: "recorded"; readonly trace: Trace }
  /** The violation exists only because a reduction has merged distinct states. */
  | { readonly kind: "spurious" }
  /**
   * The path is real, and its last state looks like a violation, but the invariant's full definition
   * allows it given the earlier steps. Other paths to that state may differ, so history-search.ts must
   * decide.
   */
  | { readonly kind: "excused" };

/**
 * Replays the path to a violation on concrete states, and records it as a trace.
 *
 * @throws Error if the violation is not real, although no reduction can explain that.
 */
function recordCounterexample(
  { visits }: InvariantModel,
  { setup, explored, violation }: FoundViolation,
  property: ClusterInvariant,
): Recording {
  const cluster = withObservationFor([property], createReducedCluster(setup, stepNode));
  const sawRenumberedTerms = isUserProperty(property) && cluster.canonical !== null;

  // Several steps may lead to the last state. For an invariant on steps, we need the one that violates
  // it.
  const isViolating = (before: ClusterState, after: ClusterState): boolean =>
    visits === "histories" || describeStepViolation(cluster, property, before, after) !== null;
  const path = concretizePath(cluster, violation.path().slice(1), isViolating);
  if (path === null) {
    const overApproximates =
      setup.searchConfig.reductions.abstraction === "safety" ||
      (explored.boundHits["largeGap"] ?? 0) > 0;
    if (overApproximates || sawRenumberedTerms) return { kind: "spurious" };
    throw new Error(`${cluster.name}: cannot concretize the path that violates ${property.name}`);
  }

  const [found] = findViolations(cluster, path, [property]);
  if (found !== undefined)
    return { kind: "recorded", trace: recordViolation({ setup, cluster, path }, found) };
  if (property.history !== undefined && visits === "states") return { kind: "excused" };
  if (sawRenumberedTerms) return { kind: "spurious" };
  throw new Error(`the concrete path does not violate ${property.name}`);
}

/** Describes how a step or its target state violates a property. Returns null if neither does. */
export function describeStepViolation(
  cluster: ClusterTransitionSystem,
  { checkState, checkTransition }: ClusterInvariant,
  before: ClusterState,
  after: ClusterState,
) {
  const localStates = after.localStates.map((member, i) => cluster.observe(i, member));
  const ofState =
    checkState?.({ localStates, shared: cluster.observeShared(after.shared) }) ?? null;
  if (ofState !== null || checkTransition === null) return ofState;

  for (const [i, observation] of localStates.entries()) {
    const earlier = before.localStates[i];
    if (earlier === undefined || earlier === after.localStates[i]) continue;
    const ofStep = checkTransition(cluster.observe(i, earlier), observation);
    if (ofStep !== null) return ofStep;
  }
  return null;
}

/**
 * Describes what a search that found no violation of an invariant has shown.
 *
 * @param relevantStates - The number of states that satisfied the invariant's `relevant` predicate.
 */
function describeAbsenceOfViolation(
  setup: ModelSetup,
  explored: ClusterSearchResult,
  property: ClusterInvariant,
  relevantStates: number,
): Finding {
  const limitations: Reason[] = explainIncompleteSearch(
    isUserProperty(property) ? withinCampaignBound(explored) : explored,
  );
  const notes: string[] = [];
  if (setup.searchConfig.network.timers === "free") {
    // For reads and a user's invariant, the limit on timer expirations is part of the scope. For any
    // other property, it truncates the search.
    const { expiries = 0, heartbeats = 0 } = setup.scenario.budgets;
    const budgets = { kind: "timerBudgets", expiries, heartbeats } as const;
    if (property.kind === "reads" || property.kind === "user") notes.push(describeReason(budgets));
    else limitations.push(budgets);
  }

  const finding = weaken({ property, verdict: "holds", notes }, limitations);
  if (explored.transitions === 0) return markVacuous(finding, "noStep");
  if (relevantStates > 0) return finding;
  return markVacuous(finding, property.kind === "reads" ? "noRelevantRead" : "noRelevantState");
}
