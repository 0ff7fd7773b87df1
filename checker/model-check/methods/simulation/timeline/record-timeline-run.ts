/**
 * Records one run of a timeline as a trace, which `quorate replay` can verify and the viewer can show.
 *
 * The model counts only ticks. So we take the run's actions in a model that allows any delay and any clock
 * skew, and then write the simulated time into each step. A short partition or a slow link is no action
 * of the model, and appears in the trace only as messages that take long.
 */

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import type { RecoveryTimeProperty } from "#checker/core/properties/properties.ts";
import { isSameAction } from "#checker/model-check/methods/follow-step.ts";
import { followRun } from "#checker/model-check/methods/record-run.ts";
import type { SimulatedStep } from "#checker/model-check/methods/simulation/steps.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { Path } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Trace } from "#traces/format/documents.ts";
import { recordTrace } from "#traces/format/record.ts";
import { formatDuration } from "#traces/util/format.ts";
import type { RunOutcome, TimelineSimulator } from "./timeline-simulator.ts";

interface TimedStep {
  readonly action: MemberAction;
  readonly result: SimulatedStep;
  readonly timeMs: number;
}

/** Each step takes about a kilobyte in the file, and a millisecond to record and to verify. */
const maxSteps = 5000;

export function recordTimelineRun(
  simulator: TimelineSimulator,
  outcome: RunOutcome,
  property: RecoveryTimeProperty,
): Trace {
  const { run, setup } = simulator.createRun(outcome.seed);
  const allSteps: TimedStep[] = [];
  run.onStep = (action, result) => allSteps.push({ action, result, timeMs: run.nowMs });
  run.run();

  // A run may go on for long after its last change, only to make sure that it was the last.
  const { tickMs, timeoutMs } = simulator.shared;
  const endMs = run.lastChangeMs + (outcome.ms === Infinity ? 4 * timeoutMs : 2 * tickMs);
  const steps = allSteps.filter(({ timeMs }) => timeMs <= endMs);

  const followed = followRun(allowAnyTiming(setup), steps.slice(0, maxSteps), followTimedStep);
  const taken = followed.path.steps;
  const reason = describeRun(outcome, run.startMs, taken.length < steps.length);
  const claim = { kind: "walk", property: property.name } as const;
  const trace = recordTrace({ ...followed.setup, claim, reason }, followed.machine, taken);
  return {
    ...trace,
    hasSimulatedTimes: true,
    steps: trace.steps.map((step, i) => ({ ...step, timeMs: Math.round(steps[i]!.timeMs) })),
  };
}

function allowAnyTiming({ variant, scenario, searchConfig }: ModelSetup): ModelSetup {
  const targets = Array.from({ length: scenario.members }, (_, i) => i + 1);
  const overrides = { delay: "async", skew: "async", capacity: maxSteps } as const;
  return {
    variant,
    scenario: { ...scenario, targets, openEndedPauses: true },
    searchConfig: overrideSearchConfig(withoutStateSpaceReductions(searchConfig), overrides),
  };
}

/** An action may have several outcomes, such as a timeout that expires or not. The node tells them apart. */
function followTimedStep(path: Path, { action, result }: TimedStep): boolean {
  const expectedKey = nodeStateKey(result.member.node);
  return path.take(
    (step) =>
      isSameAction(step.action, action) &&
      (!result.member.up ||
        nodeStateKey(step.after.localStates[action.member - 1]!.node) === expectedKey),
    action.member,
  );
}

function describeRun({ ms }: RunOutcome, startMs: number, isTruncated: boolean): string {
  let effect = `no leader can commit for ${formatDuration(ms)}`;
  if (ms === 0) effect = "a leader can commit at all times";
  if (ms === Infinity) effect = "the cluster does not recover";

  const start = startMs === 0 ? "" : ` whose timeline begins at ${Math.round(startMs)} ms`;
  const truncation = isTruncated ? ", but the trace has only its first steps" : "";
  return `in this simulated run${start}, ${effect}${truncation}`;
}
