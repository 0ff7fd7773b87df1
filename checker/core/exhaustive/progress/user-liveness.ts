/** Decides a user's `eventually` property by analyzing the state graph of a scenario. */

import { basename } from "node:path";

import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { replayTraceSteps } from "#traces/format/replay.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { analyzeGoal } from "./progress-analysis.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { repeatCycle, sampledCycleNote } from "#checker/core/properties/growing-cycle.ts";
import {
  userLivenessViolationText,
  type UserLivenessProperty,
} from "#checker/core/properties/user-property.ts";
import { exploreStateGraph, toMethodSearch } from "#checker/core/exhaustive/finished-search.ts";
import {
  selectProperties,
  type Method,
  type MethodOutcome,
} from "#checker/core/findings/method.ts";
import { searchWithModuleSafeguards } from "#checker/core/exhaustive/module-safeguards.ts";
import { recordProgressTrace } from "#checker/core/exhaustive/traces/progress-trace.ts";
import {
  withoutStateSpaceReductions,
  withoutTermNormalization,
} from "#checker/core/exhaustive/reductions.ts";
import { explainStoppedTime } from "./time-limits.ts";
import { addReasons, claimViolation, isViolated, weaken } from "#checker/core/findings/finding.ts";

/**
 * The property may read any part of a state, so only a search without reductions can show that it
 * holds. That search cannot find a livelock, whose terms grow forever. A search with term
 * normalization therefore runs first, and its lasso counts if the concrete states confirm it.
 */
export const userLivenessSearch: Method<UserLivenessProperty> = {
  name: "exact-eventually",
  kind: "exhaustive",
  scopes: ["scenario"],

  plan: (task) => selectProperties(task, "eventually").map((one) => [one]),

  async run({ setup, properties: [property] }, limits) {
    const concrete = withoutStateSpaceReductions(setup.searchConfig);
    if (setup.searchConfig.reductions.termNormalization) {
      const searchConfig = overrideSearchConfig(concrete, { termNormalization: true });
      const share = limits.share(1 / 2);
      const outcome = await searchWithModuleSafeguards({ ...setup, searchConfig }, (model) =>
        search(model, property!, share),
      );
      if (isViolated(outcome.findings[0])) return outcome;
    }
    const searchConfig = withoutTermNormalization(concrete);
    return search({ ...setup, searchConfig }, property!, limits);
  },
};

async function search(
  setup: ModelSetup,
  property: UserLivenessProperty,
  limits: Limits,
): Promise<MethodOutcome> {
  const cluster = createCluster(setup);
  const finished = { setup, cluster, explored: await exploreStateGraph(cluster, limits) };
  const searches = [toMethodSearch(finished)];
  const isGoal = property.createGoal(cluster);
  const { counterexample, incompleteBecause } = analyzeGoal(finished, isGoal);
  const reasons = incompleteBecause.length > 0 ? incompleteBecause : explainStoppedTime(finished);
  const finding = weaken({ property, verdict: "holds" }, reasons);
  const violation = userLivenessViolationText;
  const subject = { property: property.name, propertyFile: basename(property.origin) };
  const trace = counterexample && recordProgressTrace(finished, subject, violation, counterexample);
  if (trace === null) return { findings: [finding], searches };
  const replayed = replayTraceSteps(trace, createUnreducedStateMachine(cluster));
  const iterations = replayed.ok ? replayed.path.states.slice(trace.claim.cycle?.start ?? -1) : [];
  const repetition = replayed.ok ? repeatCycle(property, iterations, cluster) : "unconfirmed";
  if (repetition === "unconfirmed")
    return { findings: [addReasons(finding, [{ kind: "unconfirmedLasso" }])], searches };
  const notes = repetition === "sampled" ? [sampledCycleNote] : [];
  return { findings: [{ ...claimViolation(property, trace), notes }], searches };
}
