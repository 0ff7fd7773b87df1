/**
 * Completes the check of `EventuallyCommitted`: submits one more write in the early and settled states of a
 * finished search (see exhaustive/progress/client-write.ts).
 */

import { sortBy } from "es-toolkit";

import type { Member } from "#model/cluster/member.ts";
import { stepNode } from "#model/raft/step.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { isReductionApplicable } from "#model/reductions/applicability.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { selectReductions } from "#model/reductions/registry.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import type { Trace } from "#traces/format/documents.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import { rankByHarm } from "#checker/core/properties/properties.ts";
import {
  withFullStateObservation,
  withObservationFor,
} from "#checker/core/properties/user-property.ts";
import {
  createEarlyWriter,
  listWriteStates,
  prepareSettledWrites,
  withClientWrite,
} from "./client-write.ts";
import { concretizePath } from "#checker/core/exhaustive/traces/concretize.ts";
import { findStableStates } from "#checker/core/graph/liveness.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import {
  flagStatesWhere,
  analyzeGoal,
  analyzeProgressProperties,
  findStateAvoiding,
} from "./progress-analysis.ts";
import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import {
  explainPendingWrite,
  isRunningLeader,
  isWritePending,
} from "#checker/core/properties/client-write.ts";
import {
  addReasons,
  claimViolation,
  coversScope,
  hasReason,
  isViolated,
  markVacuous,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import {
  eventuallyCommitted,
  eventuallyStableLeader,
} from "#checker/core/properties/progress-properties.ts";
import {
  findInitialStateIndex,
  toMethodSearch,
  type FinishedSearch,
} from "#checker/core/exhaustive/finished-search.ts";
import {
  concretizePathTo,
  repeatSteps,
  withoutAbstraction,
} from "#checker/core/exhaustive/traces/progress-path.ts";
import type { MethodOutcome, Task } from "#checker/core/findings/method.ts";
import {
  recordProgressTrace,
  recordViolation,
} from "#checker/core/exhaustive/traces/progress-trace.ts";
import { explainStoppedTime } from "./time-limits.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";
import { listAllInvariants } from "#checker/core/variant-steps/loaded-module.ts";

type WriteRequest = FinishedSearch & { readonly writeInvariants: Task["writeInvariants"] };

/**
 * @param finding - What the graph of `search` shows about the entries that it already contains.
 * @returns That finding, combined with what happens to the additional write, and then a finding for
 *   each invariant that is violated on its way.
 */
export async function searchClientWrite(
  search: WriteRequest,
  finding: Finding,
  limits: Limits,
): Promise<MethodOutcome> {
  const { explored } = search;
  const quorum = findDeclaredQuorum(search.setup.variant.rules);
  const { early, settled, stable } = listWriteStates(explored, quorum);
  if (settled.length === 0)
    return { findings: [markVacuous(finding, "noStableLeader")], searches: [] };
  const lacksQuorum = settled.some(
    (state) => !hasLeaderWithQuorum(explored.stateAt(state).localStates, quorum),
  );
  const known = { ...finding, includesPremise: lacksQuorum && alwaysKeepsSomeLeader(search) };

  // A partial graph cannot show that the property holds, so its many early states are left out.
  const starts = { settled, early: explored.frontier === 0 ? early : [], outlivesLeader: false };
  const first = await exploreWrites(search, starts, limits);
  const [own, ...unsafe] = await concludeWrites(first, known, limits);
  const outcome = { findings: [own, ...unsafe], searches: [first.size] };
  // The early states must not crowd out a violation that the settled ones show within the limit.
  const isCrowded = first.explored.stopReason === "states" && starts.early.length > 0;
  if (isViolated(own) || stable.length === 0 || !(isCrowded || mayLoseSettledLeader(first)))
    return outcome;
  const second = await exploreWrites(
    search,
    { settled: stable, early: [], outlivesLeader: true },
    limits,
  );
  return {
    findings: [...(await concludeWrites(second, own, limits)), ...unsafe],
    searches: [first.size, second.size],
  };
}

interface WriteSearch extends FinishedSearch {
  /** The invariants that were tested, the most harmful first, as in `explored.violations`. */
  readonly invariants: readonly ClusterInvariant[];
  readonly size: MethodOutcome["searches"][number];
  /** Tests whether the client is owed nothing more in a state. */
  readonly isServed: (state: ClusterState) => boolean;
  /** Searches again from the concrete state that a start represents. Returns null if there is none. */
  readonly repeatFrom: (start: ClusterState) => Promise<FinishedSearch | null>;
}

/** Follows a write from some states of a finished search, and tests the invariants on the way. */
async function exploreWrites(
  search: WriteRequest,
  {
    settled,
    early,
    outlivesLeader,
  }: { settled: number[]; early: number[]; outlivesLeader: boolean },
  limits: Limits,
): Promise<WriteSearch> {
  const { scenario } = search.setup;
  const budgets = { ...scenario.budgets, proposals: scenario.budgets.proposals + 1 };
  const setup = { ...search.setup, scenario: { ...scenario, budgets } };
  const { abstraction, timeouts } = setup.searchConfig.reductions;
  const ordersDeliveries =
    abstraction !== "none" && timeouts === "lazy" && isReductionApplicable("settledWrite", setup);
  const tested = listAllInvariants(setup.variant).filter(
    ({ name, kind }) => search.writeInvariants?.includes(name) ?? kind === "safety",
  );
  const properties = sortBy(tested, [rankByHarm]);
  const plain = withClientWrite(createCluster(setup), { ordersDeliveries, outlivesLeader });
  const cluster = withObservationFor(properties, plain);
  const writeEarly = createEarlyWriter(cluster);
  const ignoresDown = selectReductions(setup).includes("down members");
  const tests = ignoresDown ? properties.map(withoutDownMembers) : properties;
  const options = { properties: tests, keepsGraph: true, exploresAll: true, limits };

  /** For each initial state, the state of `search` from which it comes. */
  const origins: number[] = [];
  const initial: ClusterState[] = [];
  let stopReason = null;
  for (const [i, origin] of [...settled, ...early].entries()) {
    if (i % 4096 === 4095) stopReason = await limits.poll();
    if (stopReason !== null) break;
    const state = search.explored.stateAt(origin);
    const starts =
      i < settled.length
        ? prepareSettledWrites(setup, state)
        : writeEarly(state).map(({ after }) => after);
    initial.push(...starts);
    origins.push(...starts.map(() => origin));
  }
  const result = await exploreStateSpace({ ...cluster, initial }, options);
  const explored = { ...result, stopReason: stopReason ?? result.stopReason };

  async function repeatFrom(start: ClusterState): Promise<FinishedSearch | null> {
    const index = findInitialStateIndex(cluster, initial, start);
    const origin = origins[index]!;
    const path = concretizePathTo(search, origin);
    if (path === null) return null;
    const { steps, state } = path;
    const position = index - origins.indexOf(origin);
    const write = settled.includes(origin) ? null : writeEarly(state)[position];
    if (write === undefined) return null;
    const concrete = {
      ...cluster,
      initial: [write?.after ?? prepareSettledWrites(setup, state)[position]!] as const,
    };
    const prefix = write === null ? steps : [...steps, write];
    return {
      setup,
      cluster: concrete,
      explored: await exploreStateSpace(concrete, options),
      prefix,
    };
  }

  const quorum = findDeclaredQuorum(setup.variant.rules);
  const isServed = ({ localStates, shared: { write } }: ClusterState): boolean =>
    (write!.isLeaderLost && !outlivesLeader) || !isWritePending(write!, localStates, quorum);
  const size = toMethodSearch({ setup, cluster, explored });
  if (ordersDeliveries) size.reductions = [...size.reductions, "stable leader"];
  return { setup, cluster, explored, invariants: properties, size, isServed, repeatFrom };
}

/**
 * The reduction "down members" does not renumber the terms and indexes of a member that stays down, so
 * they cannot be compared with those of the others. Such a comparison would report a false violation
 * in the first state, and every check with such a member would have to pay for {@link searchExactly}.
 */
function withoutDownMembers(invariant: ClusterInvariant): ClusterInvariant {
  const { kind, checkState } = invariant;
  // A user's invariant may select members by their position.
  if (kind === "user" || checkState === null) return invariant;
  return {
    ...invariant,
    checkState: ({ localStates, shared }) =>
      checkState({
        localStates: localStates.filter(({ up, panic }) => up || panic !== null),
        shared,
      }),
  };
}

/** Tests whether a change of leader can follow a settled start. */
function mayLoseSettledLeader({ explored }: WriteSearch): boolean {
  const keepsLeader = flagStatesWhere(explored, ({ shared }) => !shared.write!.isLeaderLost);
  if (!keepsLeader.includes(0)) return false;
  return findStableStates(explored.graph!, keepsLeader, { destabilizing: 0, faults: 0 }).some(
    (isStable, state) => !isStable && explored.stateAt(state).shared.write!.receiver === null,
  );
}

async function concludeWrites(
  writes: WriteSearch,
  finding: Finding,
  limits: Limits,
): Promise<[Finding, ...Finding[]]> {
  const { explored, isServed } = writes;
  const reasons: Reason[] = explainIncompleteSearch(explored).filter(
    ({ kind }) => !hasReason(finding, kind),
  );
  if (reasons.length === 0 && finding.verdict !== "unknown")
    reasons.push(...explainStoppedTime(writes));
  const pending = findStateAvoiding(writes, flagStatesWhere(explored, isServed));
  const { unsafe, suspicions } = await listUnsafeWrites(writes, limits);
  reasons.unshift(...suspicions);
  if (pending !== null) {
    const concrete = await writes.repeatFrom(explored.pathTo(pending)[0]!);
    const trace = concrete && recordPendingWrite(concrete, isServed);
    if (trace !== null) return [claimViolation(finding.property, trace), ...unsafe];
    reasons.push({ kind: "spuriousWrite" });
  }
  return [addReasons(finding, reasons), ...unsafe];
}

/** Lists every invariant that a write violates, the most harmful first. */
async function listUnsafeWrites(
  { setup, invariants, explored, repeatFrom }: WriteSearch,
  limits: Limits,
) {
  const unsafe: Finding[] = [];
  const suspicions: Reason[] = [];
  for (const [i, invariant] of invariants.entries()) {
    const start = explored.violations[i]?.path()[0];
    if (start === undefined) continue;
    const concrete = await repeatFrom(start);
    const trace = concrete && recordUnsafeWrite(concrete, invariant, i);
    const finding = trace
      ? claimViolation(invariant, trace)
      : await searchExactly(setup, invariant, limits);
    if (isViolated(finding)) unsafe.push(finding);
    else if (!coversScope(finding))
      suspicions.push({ kind: "unrecordedWrite", invariant: invariant.name });
  }
  return { unsafe, suspicions };
}

/** The search below only settles a doubt, so it gets a few seconds. */
const maxExactStates = 150_000;

/**
 * Decides an invariant whose first violation in the graph of writes is an artifact of the reductions for
 * progress. A real violation may lie behind that one, so this uses the reductions that are sound for it.
 */
async function searchExactly(
  setup: ModelSetup,
  invariant: ClusterInvariant,
  limits: Limits,
): Promise<Finding> {
  const task = { scope: { kind: "scenario" }, setup, properties: [invariant] } as const;
  const { findings } = await invariantSearch.run(task, limits.withinStates(maxExactStates));
  return findings[0]!;
}

/** Tests whether every fair execution ends with a lasting leader, if that needs no majority. */
function alwaysKeepsSomeLeader({ explored }: FinishedSearch): boolean {
  const goal = (members: readonly Member[]): boolean => members.some(isRunningLeader);
  const property = { ...eventuallyStableLeader, expectation: "eventuallyAlways", goal } as const;
  const { violation, incompleteBecause } = analyzeProgressProperties(explored, [property])[0]!;
  return violation === null && incompleteBecause.length === 0;
}

/** Records an execution in which the write stays pending. Returns null if the search has none. */
function recordPendingWrite(
  search: FinishedSearch,
  isServed: WriteSearch["isServed"],
): Trace | null {
  const { counterexample } = analyzeGoal(search, isServed);
  if (counterexample === null) return null;
  const { states } =
    counterexample.kind === "lasso" ? counterexample.lasso.cycle : counterexample.path;
  const { localStates, shared } = search.explored.stateAt(states.at(-1)!);
  const reason = explainPendingWrite(shared.write!, localStates);
  return recordProgressTrace(
    search,
    { property: eventuallyCommitted.name },
    reason,
    counterexample,
  );
}

/** Records the violation of the invariant with this index. Returns null if the concrete execution has none. */
function recordUnsafeWrite(
  search: FinishedSearch,
  invariant: ClusterInvariant,
  index: number,
): Trace | null {
  const states = search.explored.violations[index]?.path();
  // A member that panics may no longer be renumbered, and then keeps the numbers of its last step.
  const rest = states && concretizePath(search.cluster, states.slice(1), undefined, true);
  if (!rest) return null;
  const setup = { ...search.setup, searchConfig: withoutAbstraction(search.setup.searchConfig) };
  const cluster = createCluster(setup, stepNode);
  const path = repeatSteps(cluster, [...search.prefix!, ...rest.steps])!;
  const [found] = findViolations(withFullStateObservation(cluster), path, [invariant]);
  if (found === undefined) return null;
  return recordViolation({ setup, cluster, path }, found);
}
