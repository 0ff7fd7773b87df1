/**
 * Tests that replaying a trace accepts recorded executions and detects edits. The tests use the
 * small state machine in toy-machine.ts.
 */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import type { RecordableClusterModel } from "../../../traces/format/record.ts";
import { replayTraceSteps } from "../../../traces/format/replay.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { toyMachine } from "./toy-machine.ts";
import {
  recordToyLasso,
  toyLassoPath,
  toyLassoTrace,
  walkToyMachine,
  recordToyWalk,
} from "./toy-traces.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";
import {
  editPath,
  findReplayError,
  testEditedLassos,
  toJson,
  type Json,
  type Path,
} from "./replay.support.ts";

test("parses and replays a recorded lasso", () => {
  const parsed = parseQuorateDocument("quorate-trace", serializeQuorateDocument(toyLassoTrace));
  assert.ok(parsed.ok, JSON.stringify(parsed));
  const replayed = replayTraceSteps(parsed.value, toyMachine);
  assert.ok(replayed.ok, JSON.stringify(replayed));
  assert.equal(replayed.states.length, toyLassoTrace.steps.length + 1);
  assert.equal(replayed.states.length, toyLassoTrace.steps.length + 1);
});

test("parses and replays random walks", (context) => {
  fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 40 }), (choices) => {
      const trace = recordToyWalk(
        walkToyMachine(choices.length, (count, position) => (choices[position] ?? 0) % count),
      );
      assert.equal(findReplayError(serializeQuorateDocument(trace)), null);
    }),
    createSeededFastCheckOptions(context, 100),
  );
});

testEditedLassos(5);

test("reports the path of a mismatch with the recorded and computed values", () => {
  const original = toJson(toyLassoTrace);
  const position: Path = ["steps", 6];
  const term: Path = [...position, "changes", "members", "mn-0", "term"];
  const cases: readonly (readonly [Path, Json, RegExp])[] = [
    [[...position, "hash"], "0123456789ab", /^steps\[6\]\.hash: recorded "0123456789ab", comp/],
    [
      [...position, "log", 1],
      "x",
      /^steps\[6\]\.log\[1\]: recorded "x", computed "4bc\w+ became cand/,
    ],
    [term, [151, 153], /^steps\[6\]\.changes\..+"\]\.term\[1\]: recorded 153, computed 152\.$/],
    [
      [...position, "sent", 0, "term"],
      151,
      /^steps\[6\]\.sent\[0\]\.term: recorded 151, computed 152/,
    ],
    [["initial", "members", "sn-2", "term"], 150, /^initial\..+\.term: recorded 150, computed 151/],
    [["initial", "hash"], "0123456789ab", /^initial\.hash: recorded/],
    [["members", 1, "id"], "8296553e8d2c027e", /^members\[1\]\.id: recorded "8296553e8d2c027e", c/],
  ];
  for (const [path, value, expected] of cases) {
    assert.match(
      findReplayError(JSON.stringify(editPath(original, path, () => value))) ?? "",
      expected,
    );
  }
});

test("reports a disabled action with the bounds that apply", () => {
  const original = toJson(toyLassoTrace);
  const position = toyLassoTrace.steps.findIndex(({ action }) => action.kind === "deliver");
  const action: Path = ["steps", position, "action"];
  const old = editPath(original, [...action, "message", "term"], () => 150);
  assert.equal(
    findReplayError(JSON.stringify(old)),
    `steps[${position}].action: mn-1 cannot deliver this MsgVote in this state. ` +
      "These bounds disable some steps here: delay.",
  );
  const early = editPath(
    original,
    ["steps", 1],
    () => (original as { steps: Json[] }).steps[0] ?? null,
  );
  assert.equal(
    findReplayError(JSON.stringify(early)),
    'steps[1].action: mn-0 cannot take this "tick" action in this state. ' +
      "These bounds disable some steps here: skew.",
  );
});

test("rejects a lasso if its cycle does not return to an equivalent state or a member never ticks", () => {
  const early = recordToyLasso(toyMachine, toyLassoPath, 1);
  const unclosed = replayTraceSteps(early, toyMachine);
  assert.ok(!unclosed.ok);
  assert.match(
    unclosed.error,
    /^claim\.cycle: after iteration 1 \(steps\[28\]\) the cluster has not returned/,
  );
  const collapsingMachine: RecordableClusterModel = {
    ...toyMachine,
    canonicalKey: () => "constant",
  };
  const unfair = replayTraceSteps(
    recordToyLasso(collapsingMachine, toyLassoPath.slice(0, 4), 0),
    collapsingMachine,
  );
  assert.ok(!unfair.ok);
  assert.match(
    unfair.error,
    /^claim\.cycle: sn-2 does not tick in iteration 1, so the cycle is unfair\.$/,
  );
});
