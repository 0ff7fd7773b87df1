/**
 * Completes the check of `EventuallyCommitted`: submits one more write in the settled states of a
 * finished search (see methods/exhaustive/client-write.ts).
 */

import { edgeLabelFlags } from "../../../model/cluster/edge-labels.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterTransitionSystem, ClusterState } from "../../../model/cluster/system.ts";
import { isReductionApplicable } from "../../../model/reductions/applicability.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import {
  isNoWritePending,
  listSettledStates,
  prepareForWrite,
  withClientWrite,
} from "./client-write.ts";
import { checkAlwaysEventually } from "./liveness.ts";
import { findStateOnFairCycle, flagStatesWhere } from "./progress-analysis.ts";
import { explainIncompleteSearch } from "./incompleteness.ts";
import type { Limits } from "../../explore/limits.ts";
import { eventuallyCommitted } from "../../properties/progress-properties.ts";
import {
  exploreStateGraph,
  findInitialStateIndex,
  toMethodSearch,
  type FinishedSearch,
} from "./finished-search.ts";
import { concretizePathTo } from "./progress-path.ts";
import type { Finding, MethodOutcome } from "../method.ts";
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
  const settled = listSettledStates(search.explored);
  const [first, ...others] = settled.map((state) =>
    prepareForWrite(search.explored.stateAt(state)),
  );
  if (first === undefined)
    return { findings: [{ ...finding, vacuity: "no leader ever becomes stable" }], searches: [] };

  const { scenario } = search.setup;
  const budgets = { ...scenario.budgets, proposals: scenario.budgets.proposals + 1 };
  const setup = { ...search.setup, scenario: { ...scenario, budgets } };
  const { abstraction, timeouts } = setup.searchConfig.reductions;
  const ordersDeliveries =
    abstraction !== "none" && timeouts === "lazy" && isReductionApplicable("settledWrite", setup);
  const cluster = withClientWrite(createCluster(setup), ordersDeliveries);
  const initial = [first, ...others] as const;
  const explored = await exploreStateGraph({ ...cluster, initial }, limits);
  const { reductions = [], ...size } = toMethodSearch({ setup, cluster, explored });
  const searches = [
    { ...size, reductions: ordersDeliveries ? [...reductions, "stable leader"] : reductions },
  ];
  const incompleteBecause = [...finding.incompleteBecause, ...explainIncompleteSearch(explored)];
  const pending = findStateOnFairCycle(
    explored.graph!,
    flagStatesWhere(explored, isNoWritePending),
  );
  if (incompleteBecause.length === 0)
    incompleteBecause.push(...explainStoppedTime({ setup, cluster, explored }));
  if (pending === null) return { findings: [{ ...finding, incompleteBecause }], searches };

  const start = findInitialStateIndex(cluster, initial, explored, pending);
  const trace = await recordWrite(search, settled[start]!, { setup, cluster }, limits);
  if (trace !== null)
    return { findings: [{ ...finding, violation: trace.reason, trace }], searches };
  incompleteBecause.push("a write may never be committed, but no concrete execution was found");
  return { findings: [{ ...finding, incompleteBecause, isSpurious: true }], searches };
}

/**
 * Repeats the search from the concrete state that a settled state represents, and records the whole
 * execution. Returns null if that search finds no violation.
 */
async function recordWrite(
  search: FinishedSearch,
  settledState: number,
  { setup, cluster: base }: { setup: ModelSetup; cluster: ClusterTransitionSystem },
  limits: Limits,
): Promise<Trace | null> {
  const prefix = concretizePathTo(search, settledState);
  if (prefix === null) return null;
  const start: ClusterState = prefix.at(-1)?.after ?? search.cluster.initial[0];
  const cluster = { ...base, initial: [prepareForWrite(start)] as const };
  const explored = await exploreStateGraph(cluster, limits);
  const result = checkAlwaysEventually(
    explored.graph!,
    flagStatesWhere(explored, isNoWritePending),
    {
      time: edgeLabelFlags.time,
      faults: 0,
    },
  );
  if (result.kind !== "violated") return null;
  return recordProgressTrace(
    { setup, cluster, explored },
    { property: eventuallyCommitted.name },
    eventuallyCommitted.violation,
    { kind: "lasso", lasso: result.lasso },
    prefix,
  );
}
