/** Shared by replay.test.ts and replay.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import type { Trace } from "../../../traces/format/documents.ts";
import { replayTraceSteps } from "../../../traces/format/replay.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { toyMachine } from "./toy-machine.ts";
import { toyLassoTrace } from "./toy-traces.ts";

export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
export type Path = readonly (string | number)[];

export const toJson = (trace: Trace): Json => JSON.parse(serializeQuorateDocument(trace)) as Json;

/** Returns the error from parsing or replaying a trace, or null if both succeed. */
export function findReplayError(text: string): string | null {
  const parsed = parseQuorateDocument("quorate-trace", text);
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

export function editPath(
  value: Json,
  [key, ...rest]: Path,
  edit: (old: Json) => Json | undefined,
): Json {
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
  (first === "steps" && Number(position ?? 0) < toyLassoTrace.claim.cycle!.start);

export function testEditedLassos(fieldStride: number): void {
  test("rejects a lasso in which any recomputed field was edited", () => {
    const original = toJson(toyLassoTrace);
    const all = listPaths(original).filter(isRecomputed);
    assert.ok(all.length > 500);
    const paths = all.filter((_, i) => i % fieldStride === 0);
    assert.equal(findReplayError(JSON.stringify(original)), null);
    for (const path of paths) {
      const changed = JSON.stringify(editPath(original, path, perturb));
      assert.notEqual(findReplayError(changed), null, `changed ${JSON.stringify(path)}`);
      const removed = JSON.stringify(editPath(original, path, () => undefined));
      assert.notEqual(findReplayError(removed), null, `removed ${JSON.stringify(path)}`);
    }
  });
}
