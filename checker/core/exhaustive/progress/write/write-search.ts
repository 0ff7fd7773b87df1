/**
 * Completes the check of `EventuallyCommitted` by submitting a client's write.
 *
 * A scenario such as rejoin has no client, so its graph says nothing about a variant that drops every
 * write. To allow a write in each of its states would multiply its size. Instead, a second search begins
 * in those states of the first in which something is required for a write (see write-origins.ts). It follows that
 * one write, and looks for a fair cycle on which the client is still waiting.
 *
 * properties/client-write.ts defines what is required for it. The write may also violate an invariant
 * on its way, which unsafe-writes.ts reports.
 */

import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { analyzeGoal, findStateAvoiding } from "#checker/core/exhaustive/progress/goal-analysis.ts";
import {
  findViolatingCycle,
  prepareGraph,
} from "#checker/core/exhaustive/progress/progress-analysis.ts";
import { flagStatesWhere } from "#checker/core/exhaustive/progress/state-flags.ts";
import { explainStoppedTime } from "#checker/core/exhaustive/progress/time-limits.ts";
import type { SearchSnapshot } from "#checker/core/exhaustive/search-snapshot.ts";
import { recordProgressTrace } from "#checker/core/exhaustive/traces/progress-trace.ts";
import {
  addReasons,
  claimViolation,
  hasReason,
  isViolated,
  markVacuous,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import { findStableStates } from "#checker/core/graph/liveness.ts";
import { explainPendingWrite, isRunningLeader } from "#checker/core/properties/client-write.ts";
import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import {
  eventuallyCommitted,
  eventuallyStableLeader,
} from "#checker/core/properties/progress-properties.ts";
import type { Member } from "#model/cluster/member.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { Trace } from "#traces/format/documents.ts";
import { findUnsafeWrites } from "./unsafe-writes.ts";
import { getWrite } from "./write-cluster.ts";
import {
  exploreWrites,
  repeatConcretely,
  type WriteGraph,
  type WriteRequest,
} from "./write-graph.ts";
import { listWriteOrigins } from "./write-origins.ts";

/**
 * Submits the write, and returns the final finding about EventuallyCommitted.
 *
 * @param provisional - What the base graph shows about the entries that it already contains.
 * @param onlyWhenSettled - Whether to skip the early states. The finding is then never "holds".
 * @returns The provisional finding, combined with what happens to the write. It is followed by a
 *   finding for each invariant that is violated on the way.
 */
export async function searchClientWrite(
  request: WriteRequest,
  provisional: Finding,
  onlyWhenSettled = false,
): Promise<MethodOutcome> {
  const { base } = request;
  const { settled, stable, early } = listWriteOrigins(base);
  if (settled.length === 0) return { findings: [concludeWithoutWrite(provisional)], searches: [] };
  const known = {
    ...addReasons(provisional, onlyWhenSettled ? [{ kind: "onlySettledWrites" }] : []),
    includesPremise: keepsLeaderWithoutMajority(base, settled),
  };

  // The first search follows the write for as long as its leader lasts. A partial graph cannot show that
  // the property holds, so its many early states are left out.
  const triesEarly = base.explored.frontier === 0 && !onlyWhenSettled;
  const origins = { settled, early: triesEarly ? early : [] };
  const first = await exploreWrites(request, origins, "whileLeaderLasts");
  const { committed, unsafe } = await concludeWrites(first, known);

  if (isViolated(committed) || stable.length === 0 || !needsSecondSearch(first))
    return { findings: [committed, ...unsafe], searches: [first.statistics] };

  // If only a fault could remove the leader, the write must commit even if it causes a leader change
  // itself.
  const second = await exploreWrites(request, { settled: stable, early: [] }, "acrossLeaders");
  const final = await concludeWrites(second, committed);
  return {
    findings: [final.committed, ...final.unsafe, ...unsafe],
    searches: [first.statistics, second.statistics],
  };
}

/**
 * Returns the finding if no state is settled, so that no write was submitted. If the search merely
 * stopped too early, the reason says so: the user must not think that a write was tested.
 */
function concludeWithoutWrite(provisional: Finding): Finding {
  if (provisional.verdict !== "undecided") return markVacuous(provisional, "noStableLeader");
  const [first, ...others] = provisional.reasons;
  if (first.kind !== "searchStopped") return provisional;
  return { ...provisional, reasons: [{ ...first, kind: "stoppedBeforeWrite" }, ...others] };
}

/**
 * Tests whether every fair execution ends with a lasting leader, in a variant whose leader can lack a
 * majority.
 *
 * EventuallyCommitted requires a lasting leader. Its usual prerequisite, EventuallyStableLeader, shows
 * that, but also demands a majority, and a variant may commit with fewer members. If this returns true,
 * the finding does not need that prerequisite.
 */
function keepsLeaderWithoutMajority(
  { setup, explored }: SearchSnapshot,
  settled: readonly number[],
): boolean {
  const quorum = findDeclaredQuorum(setup.variant.rules);
  const hasMajority = (state: number): boolean =>
    hasLeaderWithQuorum(explored.stateAt(state).localStates, quorum);
  if (settled.every(hasMajority)) return false;

  const goal = (members: readonly Member[]): boolean => members.some(isRunningLeader);
  const property = { ...eventuallyStableLeader, expectation: "eventuallyAlways", goal } as const;
  const { kind, limitations } = findViolatingCycle(prepareGraph(explored, false), property);
  return kind === "noViolation" && limitations.length === 0;
}

/**
 * Tests whether the write must be explored again from the stable origins, this time across leader
 * changes.
 */
function needsSecondSearch({ explored, origins }: WriteGraph): boolean {
  // The early states may have used up the limit before the settled ones could show a violation.
  if (explored.stopReason === "states" && origins.early.length > 0) return true;

  // Otherwise the first search has seen everything, unless it stopped where a settled leader was lost.
  const keepsLeader = flagStatesWhere(explored, (state) => !getWrite(state).isLeaderLost);
  if (!keepsLeader.includes(0)) return false;
  const neverLoses = findStableStates(explored.graph!, keepsLeader, {
    destabilizing: 0,
    faults: 0,
  });
  // From an early origin, the write is submitted at once. So a state without one has a settled origin.
  const isUnsubmitted = (state: number) => getWrite(explored.stateAt(state)).receiver === null;
  return neverLoses.some((flag, state) => flag === 0 && isUnsubmitted(state));
}

/** Updates the finding about EventuallyCommitted, and lists the invariants that the write violates. */
async function concludeWrites(
  writes: WriteGraph,
  known: Finding,
): Promise<{ committed: Finding; unsafe: Finding[] }> {
  const { explored, isServed } = writes;
  const { violations: unsafe, suspicions } = await findUnsafeWrites(writes);
  const reasons = [...suspicions, ...listNewLimitations(writes, known)];

  const pending = findStateAvoiding(writes, flagStatesWhere(explored, isServed));
  if (pending === null) return { committed: addReasons(known, reasons), unsafe };

  const trace = await recordPendingWrite(writes, pending);
  if (trace === null)
    return { committed: addReasons(known, [...reasons, { kind: "spuriousWrite" }]), unsafe };
  return { committed: claimViolation(known.property, trace), unsafe };
}

/** Lists the reasons why the graph may lack a violation, apart from those that a finding already has. */
function listNewLimitations(writes: WriteGraph, known: Finding): readonly Reason[] {
  const limitations = explainIncompleteSearch(writes.explored).filter(
    ({ kind }) => !hasReason(known, kind),
  );
  if (limitations.length > 0 || known.verdict === "undecided") return limitations;
  return explainStoppedTime(writes);
}

/**
 * Records an execution in which the client waits forever, as it does in the state `pending`. Returns null
 * if no concrete execution does so.
 */
async function recordPendingWrite(writes: WriteGraph, pending: number): Promise<Trace | null> {
  const concrete = await repeatConcretely(writes, writes.explored.pathTo(pending)[0]!);
  if (concrete === null) return null;
  const outcome = analyzeGoal(concrete, writes.isServed);
  if (outcome.kind !== "violated") return null;

  const { execution } = outcome;
  const { states } = execution.kind === "lasso" ? execution.lasso.cycle : execution.path;
  const last = concrete.explored.stateAt(states.at(-1)!);
  const reason = explainPendingWrite(getWrite(last), last.localStates);
  return recordProgressTrace(concrete, { property: eventuallyCommitted.name }, reason, execution);
}
