/**
 * Turns the execution that a search has matched with the logs into a trace.
 *
 * The search runs in a model that allows any number of faults and a very loose network. A trace with
 * those settings would not tell how little had to go wrong. So we repeat the execution under the
 * strictest settings that allow it, such as one crash and messages that arrive in order, and record that.
 */

import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig, type SearchConfigOverrides } from "#model/cluster/config.ts";
import { createUncachedSteps } from "#model/cluster/keys/step-cache.ts";
import { startPath, type ClusterStep, type Path } from "#model/cluster/path.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import { resolveMemberRules, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { stepNode } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace, TraceStep } from "#traces/format/documents.ts";
import { createStepRecorder, recordTrace } from "#traces/format/record.ts";
import { formatTimestamp } from "#checker/analysis/logs/history/timestamps.ts";
import { formatValue } from "#traces/render/values.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { LogSegment } from "./segments.ts";
import type { GuidedExecution, GuidedStep } from "./guided-execution.ts";
import { guidedSearchConfig } from "./search-model.ts";

/**
 * Records an execution. A trace states a claim, which `replay` verifies. One with N > 1 election rounds
 * claims to violate `ElectionRounds:N-1`, so that the number of rounds is verified too.
 */
export async function recordGuidedExecution(
  { context, scenario, time, lastStep, matchedLines }: GuidedExecution,
  variant: RaftVariant,
  limits: Limits,
): Promise<Trace> {
  const steps: GuidedStep[] = [];
  for (let step = lastStep; step !== null; step = step.previous) steps.push(step);
  steps.reverse();

  const rounds = steps.filter(({ isCampaign }) => isCampaign).length;
  const actions = steps.map(({ action }) => action);
  const { setup, path } = await findStrictestSetup(variant, scenario, actions, rounds, limits);
  const cluster = createReducedCluster(setup, stepNode);
  const machine = createUnreducedStateMachine(cluster);

  const reason = `the execution matches ${matchedLines} of the ${matchedLines} election lines in the logs`;
  const found =
    rounds > 1
      ? findViolations(cluster, path, [findInvariant(`ElectionRounds:${rounds - 1}`)!])[0]
      : ({ claim: { kind: "walk", property: "MatchesLogs" }, reason } as const);
  if (found === undefined) throw new Error(`the model does not count ${rounds} election rounds`);

  const header = recordTrace({ ...setup, ...found }, machine, []);
  const recordStep = createStepRecorder(header, machine);
  const { stepTimesMs, clockStartMs } = context.timing.solve(time, steps);
  const recorded: TraceStep[] = [];
  for (const [i, step] of path.steps.entries()) {
    await limits.pollOrThrow(i);
    recorded.push({ ...recordStep(step, i), timeMs: stepTimesMs[i]! });
  }

  const { toleranceMs } = context.timing;
  const lines = locateMatchedLines(context.segment, steps);
  const history = { matchedLines, toleranceMs, clockStartMs, lines };
  return { ...header, steps: recorded, history };
}

/** Lists the lines of the logs, each with the number of the step that prints it. */
function locateMatchedLines({ members }: LogSegment, steps: readonly GuidedStep[]) {
  return steps.flatMap(({ cursors, previous }, index) =>
    members
      .flatMap(({ lines }, i) => lines?.slice(previous?.cursors[i] ?? 0, cursors[i]) ?? [])
      .map(({ line }) => ({
        step: index + 1,
        ...line.location,
        text: formatValue(line.text),
        timestamp: formatTimestamp(line.timestamp),
      })),
  );
}

/**
 * Returns the setup with the smallest fault budgets and the strictest network that allows
 * `actions`, together with the steps that the actions produce in that setup.
 */
async function findStrictestSetup(
  variant: RaftVariant,
  searchScenario: Scenario,
  actions: readonly ClusterAction[],
  rounds: number,
  limits: Limits,
): Promise<{ setup: ModelSetup; path: Path }> {
  const scenario = limitFaultsTo(actions, searchScenario);
  const searchConfig = overrideSearchConfig(guidedSearchConfig, {
    order: "any",
    loss: actions.filter(({ kind }) => kind === "lose").length,
    // The model counts campaigns only if they are bounded.
    ...(rounds > 1 && { maxCampaigns: rounds }),
  });
  let strictest = await takeActions({ variant, scenario, searchConfig }, actions, limits);
  if (strictest === null) throw new Error("the execution that matches the logs cannot be replayed");

  // Tighten one setting at a time, as far as the actions allow.
  for (const choices of stricterNetworks) {
    for (const overrides of choices) {
      if (overrides.delay === "sync" && scenario.queuesWhileDown === true) continue;
      const searchConfig = overrideSearchConfig(strictest.setup.searchConfig, overrides);
      const stricter = await takeActions({ variant, scenario, searchConfig }, actions, limits);
      if (stricter === null) continue;
      strictest = stricter;
      break;
    }
  }
  return strictest;
}

/** Returns a scenario whose budgets and targets allow just these actions. */
function limitFaultsTo(actions: readonly ClusterAction[], scenario: Scenario): Scenario {
  const count = (kind: ClusterAction["kind"]): number =>
    actions.filter((action) => action.kind === kind).length;
  const faulty = actions
    .filter(({ kind }) => ["crash", "restart", "isolate", "pause"].includes(kind))
    .map(({ member }) => member);
  return {
    ...scenario,
    ...(count("pause") > 0 && { openEndedPauses: true }),
    targets: [...new Set(faulty)],
    budgets: {
      ...zeroFaultBudgets,
      crashes: count("crash"),
      restarts: count("restart"),
      // The model charges a pause to the budget for partitions.
      partitions: count("isolate") + count("pause"),
      heals: count("heal"),
      proposals: count("propose"),
      transfers: count("transfer"),
    },
  };
}

/** For each setting of the network, the values that are stricter than the search's, strictest first. */
const stricterNetworks: readonly (readonly SearchConfigOverrides[])[] = [
  [{ order: "fifo" }],
  [{ skew: 1 }, { skew: 2 }],
  [{ delay: "sync" }, { delay: 0 }, { delay: 1 }, { delay: 2 }, { delay: 3 }],
];

/**
 * Applies the actions in order from the initial state. Returns the resulting path, or null if an
 * action is not enabled.
 */
async function takeActions(
  setup: ModelSetup,
  actions: readonly ClusterAction[],
  limits: Limits,
): Promise<{ setup: ModelSetup; path: Path } | null> {
  const steps = createUncachedSteps(resolveMemberRules(resolveSetupRules(setup), setup.scenario));
  const path = startPath(createUnreducedCluster(setup, { steps }));
  for (const action of actions) {
    await limits.pollOrThrow(path.steps.length);
    const matches = (step: ClusterStep): boolean =>
      step.action.kind === action.kind && isJsonEqual(step.action, action);
    if (!path.take(matches, action.member)) return null;
  }
  return { setup, path };
}
