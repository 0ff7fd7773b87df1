import { expect, test } from "vitest";

import { ExecutionSource } from "#checker/model-check/methods/sampling/execution-source.ts";
import { FailureCollector } from "#checker/model-check/methods/sampling/failure-collector.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { resolveWholeSample } from "#test/support/plan.ts";

test("a search switches to load once, for its last part", () => {
  const { setup, scope } = resolveWholeSample("etcd-3.6");
  const steps = { checked: stepNodeUnfrozen, unchecked: stepNodeUnfrozen, base: null };
  const request = { ...scope, setup, steps, properties: [], maxSteps: 100, loadShare: 0.25 };
  const source = new ExecutionSource(request, new FailureCollector(request));
  function beginAfter(stepsSoFar: number) {
    source.watcher.steps = stepsSoFar;
    const hasSwitched = source.switchToLoadIfDue();
    const { appliesLate = false } = source.beginExecution().runner.start.setup.scenario;
    return { hasSwitched, appliesLate };
  }

  expect(beginAfter(74)).toEqual({ hasSwitched: false, appliesLate: false });
  expect(beginAfter(75)).toEqual({ hasSwitched: true, appliesLate: true });
  expect(beginAfter(76)).toEqual({ hasSwitched: false, appliesLate: true });
});
