/**
 * Defines a *result*: the verdict about one property in one search, with its evidence. Tasks
 * produce results, and all output is built from them. For example:
 *
 *     ElectionSafety          none found   under random faults
 *     ElectionSafety          holds        in the scenario rejoin
 *     EventuallyStableLeader  unknown      in the scenario rejoin    the search reached the time limit
 *
 * A check request and its results form a `Row`. verdict/decide.ts combines a row's results into
 * PASS, FAIL or UNKNOWN.
 */

import { sortBy } from "es-toolkit";

import type { Coverage } from "#checker/verdict/coverage.ts";
import type { Decision } from "#checker/verdict/decide-verdict.ts";
import { isViolation, verdicts } from "#checker/verdict/result.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import type { MethodKind, MethodName } from "#checker/core/findings/search-statistics.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { findInvariant, rankBySeverity } from "#checker/core/properties/properties.ts";
import type { Comparison } from "#checker/model-check/methods/comparison/figures.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { Bounds } from "./bounds.ts";
import type { CheckRequest } from "./check-request.ts";

export type Result = Subject & Decision & Partial<Provenance> & ResultEvidence;

interface Subject {
  readonly search: SearchName;
  readonly property: string;
  /** A search of its task was stopped early. The verdict stands, but another run might find out more. */
  readonly isCutShort?: true;
}

/** How a result was found. These fields are absent if the search never began. */
export interface Provenance {
  readonly method: MethodName;
  readonly basis: MethodKind;
  /** The size of the search. A random search counts its steps. */
  readonly states: number;
  readonly bounds: Bounds;
  /** What "holds" assumes about a user's code. That was tested on the steps that ran, but not proved. */
  readonly assumes?: readonly string[];
  readonly coverage?: Coverage;
}

/**
 * What a search has found besides its verdict. It is only displayed, and never affects the overall
 * verdict.
 */
export interface ResultEvidence {
  /** The counterexample, or an execution that attains the worst case or raises a suspicion. */
  readonly trace?: Trace;
  /** A description of the trace's initial state, if the search has generated it. */
  readonly start?: string;
  readonly worstCase?: NonNullable<Finding["worstCase"]>;
  readonly recovery?: RecoveryTimeEstimate;
  readonly picture?: NonNullable<MethodOutcome["folded"]>;
  /**
   * Where a variant is worse or better than its base. The `trace` then shows the largest
   * regression.
   */
  readonly comparison?: Comparison;
  readonly notes?: readonly string[];
  /** Why a proof gave up, in a few words. `reason` has the details. */
  readonly shortReason?: string;
  /** The method is a proof that does not cover the variant or the scenario, whatever their size. */
  readonly isInapplicable?: true;
  /** The search gave up at its limit on states. */
  readonly hasReachedSize?: true;
  /** What kept growing until the search was stopped, so that a longer one is unlikely to end. */
  readonly growth?: string;
  /**
   * For a failure in a rolling upgrade: no member is upgraded in its execution, so the old variant
   * fails by itself.
   */
  readonly needsNoUpgrade?: true;
}

/** The kinds of search, in the order of the output. The kind never affects the verdict. */
export const searchKinds = [
  // The table
  "scenario",
  "simulation",
  "trace",
  // The lines below the table. First, the rolling restart of an upgrade
  "oneUpgrade",
  // The small scenarios of suite/faults, each with one common fault
  "everydayFault",
  // Random searches
  "randomFaults",
  "randomStarts",
  // The proofs of safety, and of a stable leader
  "anyNetwork",
  "anyState",
  // The default check of the new variant of an upgrade
  "alone",
  // Code that no search has run, or a known bug that none has found
  "wholeCheck",
  // The comparison of a modified variant with its base
  "baseComparison",
] as const;
export type SearchKind = (typeof searchKinds)[number];

/** Identifies a search. searches.ts defines them. */
export interface SearchName {
  readonly kind: SearchKind;
  /** Unique within a check, as in "member-down/mn-1". */
  readonly id: string;
  /** Completes "the property holds …", as in "if mn-1 stays down". It is only ever printed. */
  readonly where: string;
  /** The scenario of a simulation. That of an exhaustive search is its `id`. */
  readonly scenario?: string;
  /**
   * Shows the search in the base's row of the table, or in a line below the table, instead of in
   * the variant's row.
   */
  readonly aside?: "base" | "otherScenario";
}

/** Tests whether a search fills the variant's row of the table, which is about the user's scenario or rejoin. */
export const isInTable = ({ kind, aside }: SearchName): boolean =>
  aside === undefined && (kind === "scenario" || kind === "simulation" || kind === "trace");

/**
 * A check request and its results. A comparison has one row for each variant and combination of
 * options.
 */
export interface Row {
  readonly request: CheckRequest;
  readonly results: readonly Result[];
  /**
   * The results that never affect the verdict. Most show whether a modified variant is better than
   * its base. The others come from searches that count only if they find a violation.
   */
  readonly advisoryResults: readonly Result[];
  /**
   * Set if a modified variant fails, and its base was shown to fail too. It never affects the
   * verdict.
   */
  readonly baseFailure?: BaseFailure;
  /** For a scenario that is too large, the undecided properties that hold with a shorter timeout. It is only advice. */
  readonly withShorterTimeout?: { readonly electionTick: number; readonly held: readonly string[] };
}

/** Says that the base of a modified variant violates the same property (see blame-base.ts). */
export interface BaseFailure {
  /** The name of the base. */
  readonly base: string;
  /**
   * Whether the base fails on the same actions as the counterexample, or only in some way from the
   * same initial state.
   */
  readonly when: "sameActions" | "sameInitialState";
}

export const listScenarioResults = ({ results }: Row): Result[] =>
  results.filter(({ search }) => isInTable(search));

/** Tests whether a result has the execution after which a cluster seemed stuck. */
export const hasSuspectedRun = ({ cause, trace }: Result): boolean =>
  cause === "suspicion" && trace?.claim.kind === "walk";

/** Tests whether a property holds only while the logs grow little, and so not in every interleaving. */
export const boundsNewEntries = ({ bounds }: Result): boolean =>
  bounds?.maxNewEntries !== undefined;

/**
 * Tests whether a method has limited a result further than its scope, by the growth of logs or the
 * number of campaigns.
 */
export const hasOwnBound = (result: Result): boolean =>
  boundsNewEntries(result) || result.bounds?.searchedCampaigns !== undefined;

/** Tests whether a simulation has given up on some runs. Its result is then undecided, but must be shown. */
export const hasUnrecoveredRuns = ({ recovery }: Result): boolean =>
  recovery !== undefined && recovery.unrecovered.value > 0;

/** Tests whether the counterexample is one in which no leader becomes stable. */
export const isLivelock = (result: Result): boolean =>
  isViolation(result) && result.trace.claim.property === eventuallyStableLeader.name;

/**
 * Tests whether a modified variant has a stable leader in the table's scenario, although its base
 * livelocks there.
 */
export const fixesLivelock = (row: Row): boolean =>
  listScenarioResults(row).some(
    ({ property, verdict }) => property === eventuallyStableLeader.name && verdict === "holds",
  ) && row.advisoryResults.some((each) => each.search.aside === "base" && isLivelock(each));

/** Puts first the results that a reader most needs to see. Equal ones keep the order of their tasks. */
export const sortResults = (results: readonly Result[]): Result[] =>
  sortBy(results, [
    ({ verdict }) => verdicts.indexOf(verdict),
    ({ cause }) => Number(cause !== "suspicion"),
    ({ cause }) => Number(cause === "skipped"),
    // A search that got somewhere says more than one that never began.
    ({ basis }) => Number(basis === undefined),
    rankProperty,
    (result) => Number(blamesLeaderForCommit(result, results)),
    ({ search }) => (isInTable(search) ? -1 : searchKinds.indexOf(search.kind)),
  ]);

/**
 * A member that commits a wrong entry violates StateMachineSafety, and in the same step makes a healthy
 * leader lack a committed entry. LeaderCompleteness would then point at the wrong member.
 */
const blamesLeaderForCommit = ({ property, search, trace }: Result, all: readonly Result[]) =>
  property === "LeaderCompleteness" &&
  trace !== undefined &&
  all.some(
    (other) =>
      other.property === "StateMachineSafety" &&
      other.search.id === search.id &&
      other.trace?.claim.step === trace.claim.step,
  );

/**
 * Ranks what a client can observe before a broken internal rule, and a cause before its effects.
 * Lower ranks come first.
 */
function rankProperty({ property }: Result): number {
  const invariant = findInvariant(property);
  if (invariant !== null && invariant.kind !== "counter") return rankBySeverity(invariant);
  return property === eventuallyStableLeader.name ? 100 : 101;
}
