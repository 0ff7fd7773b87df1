/**
 * Completes the check of `EventuallyCommitted`: submits one more write in the settled states of a
 * finished search (see methods/exhaustive/client-write.ts).
 */

import type { Member } from "../../../model/cluster/member.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterTransitionSystem, ClusterState } from "../../../model/cluster/system.ts";
import { isReductionApplicable } from "../../../model/reductions/applicability.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { listSettledStates, prepareForWrite, withClientWrite } from "./client-write.ts";
import {
  flagStatesWhere,
  analyzeGoal,
  analyzeProgressProperties,
  findStateAvoiding,
} from "./progress-analysis.ts";
import { explainIncompleteSearch } from "./incompleteness.ts";
import type { Limits } from "../../explore/limits.ts";
import {
  explainPendingWrite,
  hasJointLeader,
  isRunningLeader,
  isWritePending,
} from "../../properties/client-write.ts";
import { claimViolation, listReasons, markVacuous, weaken, type Finding } from "../finding.ts";
import { hasLeaderWithQuorum } from "../../properties/invariants.ts";
import {
  eventuallyCommitted,
  eventuallyStableLeader,
} from "../../properties/progress-properties.ts";
import {
  exploreStateGraph,
  findInitialStateIndex,
  toMethodSearch,
  type FinishedSearch,
} from "./finished-search.ts";
import { concretizePathTo } from "./progress-path.ts";
import type { MethodOutcome } from "../method.ts";
import { recordProgressTrace } from "./progress-trace.ts";
import { explainStoppedTime } from "./time-limits.ts";

/**
 * @param finding - What the graph of `search` shows about the entries that it already contains.
 * @returns That finding, combined with what happens to the additional write.
 */
export async function searchClientWrite(
  search: FinishedSearch,
  finding: Finding,
  limits: Limits,
): Promise<MethodOutcome> {
  const settled = listSettledStates(search.explored).flatMap((state) =>
    prepareForWrite(search.explored.stateAt(state)).map((start, position) => ({
      state,
      start,
      position,
    })),
  );
  const [first, ...others] = settled.map(({ start }) => start);
  if (first === undefined)
    return { findings: [markVacuous(finding, "noStableLeader")], searches: [] };

  const { scenario } = search.setup;
  const budgets = { ...scenario.budgets, proposals: scenario.budgets.proposals + 1 };
  const setup = { ...search.setup, scenario: { ...scenario, budgets } };
  const { abstraction, timeouts } = setup.searchConfig.reductions;
  const ordersDeliveries =
    abstraction !== "none" && timeouts === "lazy" && isReductionApplicable("settledWrite", setup);
  const initial = [first, ...others] as const;
  const goesOn = initial.some(({ localStates }) => hasJointLeader(localStates));
  const cluster = withClientWrite(createCluster(setup), ordersDeliveries, goesOn);
  const explored = await exploreStateGraph({ ...cluster, initial }, limits);
  const { reductions = [], ...size } = toMethodSearch({ setup, cluster, explored });
  const searches = [
    { ...size, reductions: ordersDeliveries ? [...reductions, "stable leader"] : reductions },
  ];
  const incompleteBecause = [...listReasons(finding), ...explainIncompleteSearch(explored)];
  const isServed = flagStatesWhere(explored, isNoWritePending);
  const pending = findStateAvoiding(explored, isServed, setup.searchConfig.network);
  if (incompleteBecause.length === 0)
    incompleteBecause.push(...explainStoppedTime({ setup, cluster, explored }));
  if (pending === null) {
    const lacksMajority = initial.some(({ localStates }) => !hasLeaderWithQuorum(localStates));
    const includesPremise = lacksMajority && alwaysKeepsSomeLeader(search);
    return { findings: [{ ...weaken(finding, incompleteBecause), includesPremise }], searches };
  }

  const start = findInitialStateIndex(cluster, initial, explored, pending);
  const trace = await recordWrite(search, settled[start]!, { setup, cluster }, limits);
  if (trace !== null) return { findings: [claimViolation(finding.property, trace)], searches };
  incompleteBecause.push({ kind: "spuriousWrite" });
  return { findings: [weaken(finding, incompleteBecause)], searches };
}

const isNoWritePending = ({ localStates, shared }: ClusterState): boolean =>
  !isWritePending(shared.write!, localStates);

/** Tests whether every fair execution ends with a lasting leader, if that needs no majority. */
function alwaysKeepsSomeLeader({ explored }: FinishedSearch): boolean {
  const goal = (members: readonly Member[]): boolean => members.some(isRunningLeader);
  const property = { ...eventuallyStableLeader, expectation: "eventuallyAlways", goal } as const;
  const { violation, incompleteBecause } = analyzeProgressProperties(explored, [property])[0]!;
  return violation === null && incompleteBecause.length === 0;
}

/**
 * Repeats the search from the concrete state that a settled state represents, and records the whole
 * execution. Returns null if that search finds no violation.
 */
async function recordWrite(
  search: FinishedSearch,
  { state, position }: { state: number; position: number },
  { setup, cluster: base }: { setup: ModelSetup; cluster: ClusterTransitionSystem },
  limits: Limits,
): Promise<Trace | null> {
  const prefix = concretizePathTo(search, state);
  if (prefix === null) return null;
  const start: ClusterState = prefix.at(-1)?.after ?? search.cluster.initial[0];
  const cluster = { ...base, initial: [prepareForWrite(start)[position]!] as const };
  const explored = await exploreStateGraph(cluster, limits);
  const { counterexample } = analyzeGoal(explored, isNoWritePending, setup.searchConfig.network);
  if (counterexample === null) return null;
  const { states } =
    counterexample.kind === "lasso" ? counterexample.lasso.cycle : counterexample.path;
  const { localStates, shared } = explored.stateAt(states.at(-1)!);
  return recordProgressTrace(
    { setup, cluster, explored },
    { property: eventuallyCommitted.name },
    explainPendingWrite(shared.write!, localStates),
    counterexample,
    prefix,
  );
}
