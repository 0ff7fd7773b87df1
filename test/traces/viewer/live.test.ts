/** Tests the logic behind the viewer's Explore tab, without a browser. */

import assert from "node:assert/strict";
import test from "node:test";

import { listEnabledStepsAfterTracePrefix } from "../../../checker/browser/live.ts";
import {
  createClusterForTrace,
  createUnreducedStateMachine,
} from "../../../checker/check/concretize.ts";
import { replayTraceSteps } from "../../../traces/trace/replay.ts";
import { buildBranchedTrace } from "../../../traces/viewer/exploration-panel.tsx";
import { findCounterexample } from "./traces.ts";

const stepDownTrace = findCounterexample("etcd-3.1.4", "StepDowns:1");

test("offers the trace's next step as a choice at every position", async () => {
  const trace = await stepDownTrace;
  for (const [after, { hash }] of trace.steps.entries()) {
    const { choices } = listEnabledStepsAfterTracePrefix({
      trace,
      after,
      allowFaults: false,
      chosen: [],
    });
    assert.ok(
      choices.some((choice) => choice.hash === hash),
      `after ${after} steps`,
    );
  }
});

test("an execution that branches off a trace can be replayed", async () => {
  const trace = await stepDownTrace;
  const request = { trace, after: 5, allowFaults: false, chosen: [0, 0, 0] };
  const response = listEnabledStepsAfterTracePrefix(request);
  assert.equal(response.taken.length, 3);
  const branch = buildBranchedTrace(trace, { ...response, request });
  assert.ok(
    replayTraceSteps(branch, createUnreducedStateMachine(createClusterForTrace(branch))).ok,
  );
});

test("offers faults and client writes only when they are enabled", async () => {
  const trace = await stepDownTrace;
  const kinds = (allowFaults: boolean): ReadonlySet<string> => {
    const { choices } = listEnabledStepsAfterTracePrefix({
      trace,
      after: 2,
      allowFaults,
      chosen: [],
    });
    return new Set(choices.map(({ action }) => action.kind));
  };
  for (const kind of ["crash", "isolate", "lose", "propose"]) {
    assert.ok(kinds(true).has(kind), kind);
    assert.ok(!kinds(false).has(kind), kind);
  }
});
