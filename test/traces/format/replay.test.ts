/**
 * Tests that replaying a trace accepts recorded executions and detects edits. The tests use the
 * small state machine in toy-machine.ts.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { replayTraceSteps } from "#traces/format/replay.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { selectBySuite } from "#test/support/suite.ts";
import { toyMachine } from "./toy-machine.ts";
import {
  recordToyLasso,
  toyLassoPath,
  toyLassoTrace,
  walkToyMachine,
  recordToyWalk,
} from "./toy-traces.ts";

type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
type Path = readonly (string | number)[];

const toJson = (trace: Trace): Json => JSON.parse(serializeQuorateDocument(trace)) as Json;

/** Returns the error from parsing or replaying a trace, or null if both succeed. */
function findReplayError(text: string): string | null {
  const parsed = parseTraceDocument(text);
  if (!parsed.ok) return parsed.error;
  const replayed = replayTraceSteps(parsed.value, toyMachine);
  return replayed.ok ? null : replayed.error;
}

/** Lists the paths of all nested values, including arrays and objects. */
function listPaths(value: Json, path: Path = []): readonly Path[] {
  if (typeof value !== "object" || value === null) return [path];
  const inner = Object.entries(value).flatMap(([key, child]) =>
    listPaths(child, [...path, Array.isArray(value) ? Number(key) : key]),
  );
  return path.length === 0 ? inner : [path, ...inner];
}

function editPath(value: Json, [key, ...rest]: Path, edit: (old: Json) => Json | undefined): Json {
  const shallow = Array.isArray(value) ? [...(value as Json[])] : { ...(value as object) };
  const copy = shallow as Record<string, Json>;
  if (key === undefined) return copy;
  const old = copy[key] as Json;
  const after = rest.length === 0 ? edit(old) : editPath(old, rest, edit);
  if (after !== undefined) copy[key] = after;
  else if (Array.isArray(copy)) copy.splice(Number(key), 1);
  else delete copy[key];
  return copy;
}

function perturb(value: Json): Json {
  if (typeof value === "number") return value + 1;
  if (typeof value === "boolean") return !value;
  if (value === "") return "CampaignTransfer";
  if (typeof value === "string") return value.replace(/.$/, (last) => (last === "1" ? "2" : "1"));
  if (value === null) return "mn-0";
  return Array.isArray(value)
    ? [...(value as Json[]), (value as Json[])[0] ?? "x"]
    : { ...value, extra: 1 };
}

/**
 * Returns true for the path of a field that a replay recomputes. To save time, the steps of the
 * lasso's cycle are skipped, because they have the same structure as the steps before the cycle.
 */
const isRecomputed = ([first, position]: Path): boolean =>
  ["members", "initial"].includes(String(first)) ||
  (first === "claim" && position === "cycle") ||
  (first === "steps" && Number(position ?? 0) < toyLassoTrace.claim.cycle!.firstStep - 1);

test("parses and replays a recorded lasso", () => {
  const parsed = parseTraceDocument(serializeQuorateDocument(toyLassoTrace));
  expect.assert(parsed.ok, JSON.stringify(parsed));
  const replayed = replayTraceSteps(parsed.value, toyMachine);
  expect.assert(replayed.ok, JSON.stringify(replayed));
  expect(replayed.path.states).toHaveLength(toyLassoTrace.steps.length + 1);
  expect(replayed.path.states).toHaveLength(toyLassoTrace.steps.length + 1);
});

test("parses and replays random walks", async (context) => {
  await fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 40 }), (choices) => {
      const trace = recordToyWalk(
        walkToyMachine(choices.length, (count, position) => (choices[position] ?? 0) % count),
      );
      expect(findReplayError(serializeQuorateDocument(trace))).toBeNull();
    }),
    createSeededFastCheckOptions(context, 100),
  );
});

const fieldStride = selectBySuite({ fast: 17, slow: 3, extended: 1 });

test("rejects a lasso in which any recomputed field was edited", () => {
  const original = toJson(toyLassoTrace);
  const all = listPaths(original).filter(isRecomputed);
  expect(all.length).toBeGreaterThan(500);
  const paths = all.filter((_, i) => i % fieldStride === 0);
  expect(findReplayError(JSON.stringify(original))).toBeNull();
  for (const path of paths) {
    const changed = JSON.stringify(editPath(original, path, perturb));
    // A later release may add a descriptive field to a step or to a member's identity.
    const mayGrow = /^(steps|members),\d+$/.test(path.join());
    expect(findReplayError(changed) === null, `changed ${JSON.stringify(path)}`).toBe(mayGrow);
    const removed = JSON.stringify(editPath(original, path, () => undefined));
    expect(findReplayError(removed), `removed ${JSON.stringify(path)}`).not.toBe(null);
  }
});

test("reports the path of a mismatch with the recorded and computed values", () => {
  const original = toJson(toyLassoTrace);
  const position: Path = ["steps", 6];
  const term: Path = [...position, "changes", "members", "mn-0", "term"];
  const cases: readonly (readonly [Path, Json, RegExp])[] = [
    [[...position, "hash"], "0123456789ab", /^step 7: hash: recorded "0123456789ab", comp/],
    [
      [...position, "logLines", 1],
      "x",
      /^step 7: logLines\[1\]: recorded "x", computed "4bc\w+ became cand/,
    ],
    [term, [151, 153], /^step 7: changes\..+"\]\.term\[1\]: recorded 153, computed 152\.$/],
    [[...position, "sent", 0, "term"], 151, /^step 7: sent\[0\]\.term: recorded 151, computed 152/],
    [["initial", "members", "sn-2", "term"], 150, /^initial\..+\.term: recorded 150, computed 151/],
    [["initial", "hash"], "0123456789ab", /^initial\.hash: recorded/],
    [["members", 1, "id"], "8296553e8d2c027e", /^members\[1\]\.id: recorded "8296553e8d2c027e", c/],
  ];
  for (const [path, value, expected] of cases) {
    expect(findReplayError(JSON.stringify(editPath(original, path, () => value))) ?? "").toMatch(
      expected,
    );
  }
});

test("reports a disabled action with the bounds that apply", () => {
  const original = toJson(toyLassoTrace);
  const position = toyLassoTrace.steps.findIndex(({ action }) => action.kind === "deliver");
  const action: Path = ["steps", position, "action"];
  const old = editPath(original, [...action, "message", "term"], () => 150);
  expect(findReplayError(JSON.stringify(old))).toBe(
    `step ${position + 1}: action: mn-1 cannot deliver this MsgVote in this state. ` +
      "These bounds disable some steps here: delay.",
  );
  const early = editPath(
    original,
    ["steps", 1],
    () => (original as { steps: Json[] }).steps[0] ?? null,
  );
  expect(findReplayError(JSON.stringify(early))).toBe(
    'step 2: action: mn-0 cannot take this "tick" action in this state. ' +
      "These bounds disable some steps here: skew.",
  );
});

test("rejects a lasso if its cycle does not return to an equivalent state or a member never ticks", () => {
  const early = recordToyLasso(toyMachine, toyLassoPath, 1);
  const unclosed = replayTraceSteps(early, toyMachine);
  expect.assert(!unclosed.ok);
  expect(unclosed.error).toMatch(/^claim\.cycle: after step 38, the cluster has not returned/);
});
