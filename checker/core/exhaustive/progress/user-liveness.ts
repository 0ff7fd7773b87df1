/**
 * Decides a user's `eventually` property by analyzing the state graph of a scenario.
 *
 * Take "eventually, every member knows the leader". It is violated by a fair cycle on which that is
 * never true.
 *
 * Such a property may read any part of a state, so only a search without reductions can show that it
 * holds. That search cannot find a livelock, whose terms grow forever. A search with term normalization
 * therefore runs first, and its lasso counts if the concrete states confirm it.
 */

import { basename } from "node:path";

import { searchWithModuleSafeguards } from "#checker/core/exhaustive/module-safeguards.ts";
import {
  withoutStateSpaceReductions,
  withoutTermNormalization,
} from "#checker/core/exhaustive/reductions.ts";
import {
  exploreStateGraph,
  toStatistics,
  type SearchSnapshot,
} from "#checker/core/exhaustive/search-snapshot.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { recordProgressTrace } from "#checker/core/exhaustive/traces/progress-trace.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import {
  addReasons,
  claimViolation,
  isViolated,
  weaken,
  type Finding,
} from "#checker/core/findings/finding.ts";
import { ofKind, type Method, type MethodOutcome } from "#checker/core/findings/method.ts";
import { repeatOnce } from "#checker/core/judge/cycle.ts";
import { repeatCycle, sampledCycleNote } from "#checker/core/properties/growing-cycle.ts";
import {
  userLivenessViolationText,
  type UserLivenessProperty,
} from "#checker/core/properties/user-code/user-property.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace } from "#traces/format/documents.ts";
import { replayTraceSteps } from "#traces/format/replay.ts";
import { analyzeGoal } from "./goal-analysis.ts";
import { explainStoppedTime } from "./time-limits.ts";

export const userLivenessSearch: Method<UserLivenessProperty> = {
  name: "exact-eventually",
  kind: "exhaustive",
  accepts: ofKind("eventually"),
  nameGroup: ({ name }) => name,

  async run({ setup, properties: [property] }, limits) {
    const concrete = withoutStateSpaceReductions(setup.searchConfig);
    if (setup.searchConfig.reductions.termNormalization) {
      const searchConfig = overrideSearchConfig(concrete, { termNormalization: true });
      const share = limits.share(1 / 2);
      const outcome = await searchWithModuleSafeguards({ ...setup, searchConfig }, (model) =>
        searchOnce(model, property!, share),
      );
      if (isViolated(outcome.findings[0])) return outcome;
    }
    const searchConfig = withoutTermNormalization(concrete);
    return searchOnce({ ...setup, searchConfig }, property!, limits);
  },
};

async function searchOnce(
  setup: ModelSetup,
  property: UserLivenessProperty,
  limits: Limits,
): Promise<MethodOutcome> {
  const cluster = createReducedCluster(setup);
  const search = { setup, cluster, explored: await exploreStateGraph(cluster, limits) };
  return { searches: [toStatistics(search)], findings: [decideProperty(search, property)] };
}

function decideProperty(search: SearchSnapshot, property: UserLivenessProperty): Finding {
  const outcome = analyzeGoal(search, property.createGoal(search.cluster));
  const reasons = outcome.limitations.length > 0 ? outcome.limitations : explainStoppedTime(search);
  const unrefuted = weaken({ property, verdict: "holds" }, reasons);
  if (outcome.kind !== "violated") return unrefuted;

  const subject = { property: property.name, propertyFile: basename(property.origin) };
  const trace = recordProgressTrace(search, subject, userLivenessViolationText, outcome.execution);
  // Only a large gap can make a path spurious, and `unrefuted` already has that among its reasons.
  if (trace === null) return unrefuted;

  const repetition = evaluateOnConcreteStates(property, trace, search.cluster);
  if (repetition === "unconfirmed") return addReasons(unrefuted, [{ kind: "unconfirmedLasso" }]);
  const notes = repetition === "sampled" ? [sampledCycleNote] : [];
  return { ...claimViolation(property, trace), notes };
}

/**
 * Repeats a lasso's cycle with real terms. The search saw renumbered ones, so the condition may come
 * true after all.
 */
function evaluateOnConcreteStates(
  property: UserLivenessProperty,
  trace: Trace,
  cluster: ClusterTransitionSystem,
): ReturnType<typeof repeatCycle> {
  const replayed = replayTraceSteps(trace, createUnreducedStateMachine(cluster));
  if (!replayed.ok) return "unconfirmed";

  // A trace without a cycle ends with every member down, and stays in its last state.
  const { cycle } = trace.claim;
  if (cycle === undefined) return repeatCycle(property, [replayed.path.state], cluster);

  const twice = repeatOnce(cluster, replayed.path, cycle.firstStep);
  if (twice === null) return "unconfirmed";
  return repeatCycle(property, twice.states.slice(cycle.firstStep - 1), cluster);
}
