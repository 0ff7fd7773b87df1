/** Compares the linearizability checker with a brute-force search over all orders. */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { Budget } from "../../../checker/explore/budget.ts";
import { checkLinearizability } from "../../../checker/linearizability/linearizability.ts";
import type { ClientOperation } from "../../../traces/format/linearizability.ts";
import { parseClientHistory } from "../../../traces/jepsen/client-history.ts";
import type { ClientHistory } from "../../../traces/jepsen/client-history.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";
import { isSlowSuite } from "../../support/suite.ts";
import { generateLinearizableHistory } from "./client-histories.ts";
import type { HistoryEvent } from "./client-histories.ts";

function toHistory(events: readonly HistoryEvent[]): ClientHistory {
  const parsed = parseClientHistory("h", events.map((event) => JSON.stringify(event)).join("\n"));
  assert.ok(parsed.ok);
  return parsed.value;
}

function createRandom(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

const isRequired = ({ outcome }: ClientOperation): boolean =>
  outcome === "ok" || outcome === "mismatch";

/** Tests whether some order includes every required operation that completes by `end`. */
function hasOrder(rest: readonly ClientOperation[], end: number, value = "nil"): boolean {
  const due = rest.filter((operation) => isRequired(operation) && operation.completedAt! <= end);
  if (due.length === 0) return true;
  return rest.some((next) => {
    const { outcome, expected, written, invokedAt } = next;
    if (outcome === "fail" || due.some(({ completedAt }) => completedAt! < invokedAt)) return false;
    const others = rest.filter((other) => other !== next);
    if (outcome === "mismatch") return expected !== value && hasOrder(others, end, value);
    return (expected ?? value) === value && hasOrder(others, end, written ?? value);
  });
}

test("agrees with brute force on the verdict, the first operation and its possible values", (context) => {
  const verdicts = new Set<string>();
  const arbitrary = fc.record({
    seed: fc.noBias(fc.nat()),
    operations: fc.integer({ min: 3, max: 9 }),
    clients: fc.integer({ min: 1, max: 4 }),
    timeoutRatio: fc.constantFrom(1, 2, 4),
  });
  const property = fc.property(arbitrary, ({ seed, ...shape }) => {
    const random = createRandom(seed);
    const events = generateLinearizableHistory({ ...shape, values: 3 }, random).map((event) => {
      if (event.type === "invoke" || random(4) > 0) return event;
      if (event.f === "read") return { ...event, type: "ok", value: [null, 0, 1, 2][random(4)] };
      return {
        ...event,
        type: ["ok", "fail", "info", "mismatch"][random(event.f === "cas" ? 4 : 3)]!,
      };
    });
    const history = toHistory(events);
    const { operations } = history;
    const { verdict, violations } = checkLinearizability(history, new Budget());
    verdicts.add(verdict);
    const first = operations
      .filter(isRequired)
      .sort((a, b) => a.completedAt! - b.completedAt!)
      .find(({ completedAt }) => !hasOrder(operations, completedAt!));
    assert.equal(verdict, first === undefined ? "linearizable" : "not-linearizable");
    assert.equal(violations[0]?.operation, first);
    if (first === undefined) return;
    const possible = ["0", "1", "2", "nil"].filter((expected) => {
      const read = { ...first, outcome: "ok", expected, written: null } as const;
      return hasOrder(operations.with(operations.indexOf(first), read), first.completedAt!);
    });
    assert.deepEqual(violations[0]?.possibleValues, possible);
  });
  fc.assert(property, createSeededFastCheckOptions(context, isSlowSuite ? 5000 : 300));
  assert.equal(verdicts.size, 2);
});

test("needs few states per operation, even with many indeterminate writes", () => {
  const operations = isSlowSuite ? 10_000 : 500;
  const shape = { operations, clients: 5, values: 5, timeoutRatio: 50 };
  const events = generateLinearizableHistory(shape, createRandom(1));
  const limits = new Budget({ maxStates: 20 * operations });
  assert.equal(checkLinearizability(toHistory(events), limits).verdict, "linearizable");

  const last = events.findLastIndex(({ f, type }) => f === "read" && type === "ok");
  const corrupted = toHistory(events.with(last, { ...events[last]!, value: 99 }));
  const { violations } = checkLinearizability(corrupted, limits);
  assert.equal(violations[0]?.operation.completedAt, last);
});
