/**
 * Records a branch as a trace, either for the page to show or for `quorate replay`.
 *
 * A trace that replays needs a hash of every state, which a browser computes asynchronously. The page
 * records its branch again after each move, so it skips the hashes until the reader saves the trace.
 */

import { clusterStateKey } from "#model/cluster/cluster.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import type { Trace } from "#traces/format/documents.ts";
import { createStepRecorder, recordTrace } from "#traces/format/record.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import type { TraceTimeline } from "#traces/render/trace-timeline.ts";
import { hashDigits } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { getTip, listViolations, mergeStages, type Branch } from "./branch.ts";
import { markModuleSteps } from "./modules.ts";

const noViolation = {
  claim: { kind: "walk", property: "WhatIf" },
  reason: "no step of this branch violates a safety invariant",
} as const;

/** Each step gets the log lines of the release that took it, since the wording differs between releases. */
function recordBranch(branch: Branch, hashOf: (state: ClusterState) => string) {
  const { setup, cluster, start } = branch.stages[0]!;
  const violations = listViolations(branch);
  const machine = { members: cluster.members, initial: start, hashOf };
  const { searchConfig } = getTip(branch).setup;
  const header = recordTrace(
    { ...setup, searchConfig, ...(violations[0] ?? noViolation) },
    machine,
    [],
  );
  const rulesAt = (i: number) =>
    branch.stages.findLast(({ from }) => from <= i)!.setup.variant.rules;
  const steps = branch.steps.map(createStepRecorder(header, machine, rulesAt));
  return { trace: markModuleSteps({ ...header, steps }, branch), violations };
}

/**
 * Returns what a page shows of a branch. The steps in common keep their times and their log lines.
 * The trace has no hashes, so it does not replay.
 */
export function presentBranch(branch: Branch) {
  const { trace: recorded, violations } = recordBranch(branch, () => "");
  const trace = restoreSharedSteps(recorded, branch);
  const timeline: TraceTimeline = {
    ...buildTraceTimeline(trace),
    markers: listMarkers(branch),
    timerRules: branch.stages.map(({ from, cluster }) => ({ from, members: cluster.memberRules })),
  };
  return { trace, timeline, violations };
}

/** Copies the original trace's times and log lines to the steps that the branch shares with it. */
function restoreSharedSteps(recorded: Trace, { trace: original, shared }: Branch): Trace {
  const { history, scenarioSettings } = original;
  const steps = recorded.steps.map((step, i) =>
    i < shared ? { ...step, ...original.steps[i]! } : step,
  );
  if (history === undefined) return { ...recorded, steps };

  // A trace of logs has their times, so the new steps count on from the last shared one.
  const { tick = 0, timeMs = 0 } = original.steps[shared - 1] ?? {};
  const timedSteps = steps.map((step, i) =>
    i < shared ? step : { ...step, timeMs: timeMs! + (step.tick - tick) * scenarioSettings.tickMs },
  );
  const lines = history.lines.filter(({ step }) => step <= shared);
  return {
    ...recorded,
    steps: timedSteps,
    history: { ...history, lines, matchedLines: lines.length },
  };
}

/** Marks each switch of the variant, and the step at which the branch leaves its trace. */
function listMarkers({ trace, stages, steps, shared }: Branch) {
  const switches = stages
    .filter(({ change }) => change === "variant")
    .map(({ from, setup }) => ({ step: from, text: `All members now run ${setup.variant.name}` }));

  // The trace of a playground may have no steps to leave, and a switch at that step is marker enough.
  const leavesTrace = trace.steps.length > 0 && shared < steps.length;
  if (!leavesTrace || switches[0]?.step === shared) return switches;
  return [{ step: shared, text: "The branch begins" }, ...switches];
}

/**
 * Records a branch as a trace that replays. It claims the first violation, if there is one.
 *
 * @throws UsageError if the branch switches to a variant that cannot take its earlier steps.
 */
export async function saveBranch(staged: Branch): Promise<Trace> {
  const branch = staged.stages.length > 1 ? mergeStages(staged) : staged;
  if (crypto.subtle === undefined)
    throw new UsageError("To save a trace, open this page from a file or over HTTPS.");
  const hashes = new Map<ClusterState, string>();
  for (const state of [branch.stages[0]!.start, ...branch.steps.map(({ after }) => after)]) {
    const key = new TextEncoder().encode(clusterStateKey(state));
    const bytes = new Uint8Array(await crypto.subtle.digest("SHA-256", key), 0, hashDigits / 2);
    hashes.set(state, Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(""));
  }
  return recordBranch(branch, (state) => hashes.get(state)!).trace;
}
