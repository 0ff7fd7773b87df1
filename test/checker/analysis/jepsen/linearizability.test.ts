/** Compares the linearizability checker with a brute-force search over all orders. */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { checkLinearizability } from "#checker/analysis/jepsen/linearizability.ts";
import type { ClientOperation, DataTypeName } from "#checker/analysis/jepsen/schema.ts";
import { dataTypeNames } from "#checker/analysis/jepsen/data-type-names.ts";
import { parseClientHistory, type ClientHistory } from "#checker/analysis/jepsen/client-history.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { selectBySuite } from "#test/support/suite.ts";
import {
  generateLinearizableHistory,
  type HistoryEvent,
  type HistoryShape,
} from "./client-histories.ts";
import { createSeededRandom } from "#test/support/random-walks.ts";

function toHistory(events: readonly HistoryEvent[], dataType: DataTypeName): ClientHistory {
  const text = events.map((event) => JSON.stringify(event)).join("\n");
  const parsed = parseClientHistory("h", text, { dataType, independent: false });
  expect.assert(parsed.ok);
  return parsed.value;
}

const isRequired = ({ outcome }: ClientOperation): boolean =>
  outcome === "ok" || outcome === "mismatch";

/**
 * Tries every order that includes the required operations that complete by `end`.
 *
 * @returns The states that `probe` can read in those orders, or "" for each if there is no probe.
 */
function tryAllOrders(history: ClientHistory, end: number, probe?: ClientOperation): Set<string> {
  const found = new Set<string>();
  const extend = (rest: readonly ClientOperation[], value: string, count: number, seen: string) => {
    const due = rest.filter((operation) => isRequired(operation) && operation.completedAt! <= end);
    if (due.length === 0) found.add(seen);
    for (const next of rest) {
      const { f, outcome, expected, written, version, invokedAt } = next;
      if (found.has(seen) || due.some(({ completedAt }) => completedAt! < invokedAt)) return;
      const others = rest.filter((other) => other !== next);
      if (next === probe) {
        const isVersioned = history.dataType === "versioned-register";
        extend(others, value, count, isVersioned ? `[${count} ${value}]` : value);
      } else if (outcome === "mismatch") {
        if (expected !== value) extend(others, value, count, seen);
      } else if ((expected ?? value) === value) {
        const after = written === null ? count : count + 1;
        const stored = f === "append" ? (value + written!).replace('""', "") : (written ?? value);
        if ((version ?? after) === after) extend(others, stored, after, seen);
      }
    }
  };
  const possible = history.operations.filter(
    (operation) =>
      isRequired(operation) || (operation.outcome === "info" && operation.written !== null),
  );
  extend(possible, history.initialValue, 0, "");
  return found;
}

const isResult = ({ f, type }: HistoryEvent): boolean =>
  ["read", "get"].includes(f) && type === "ok";
const neverWritten = { register: 99, "versioned-register": [1, 99], kv: "x" };

const { runs, long } = selectBySuite({
  fast: { runs: 150, long: 500 },
  slow: { runs: 3000, long: 10_000 },
});

for (const dataType of dataTypeNames)
  test(`${dataType}: agrees with brute force on the verdict, the first operation and its possible values`, async (context) => {
    const verdicts = new Set<string>();
    const arbitrary = fc.record({
      seed: fc.noBias(fc.nat()),
      operations: fc.integer({ min: 3, max: 8 }),
      clients: fc.integer({ min: 1, max: 4 }),
      timeoutRatio: fc.constantFrom(1, 2, 4),
    });
    const property = fc.property(arbitrary, ({ seed, ...shape }) => {
      const random = createSeededRandom(seed).below;
      const generate = () => generateLinearizableHistory({ ...shape, dataType, values: 3 }, random);
      const otherResults = [...generate(), ...generate()].filter(isResult);
      const events = generate().map((event) => {
        if (event.type === "invoke" || random(4) > 0) return event;
        const { value } = otherResults[random(otherResults.length)] ?? event;
        if (["read", "get"].includes(event.f)) return { ...event, type: "ok", value };
        const type = ["ok", "fail", "info", "mismatch"][random(event.f === "cas" ? 4 : 3)]!;
        return { ...event, type };
      });
      const history = toHistory(events, dataType);
      const { verdict, violations } = checkLinearizability(history, new Limits());
      if (!history.operations.some(isRequired)) {
        expect(verdict).toBe("unknown");
        return;
      }
      verdicts.add(verdict);
      const first = history.operations
        .filter(isRequired)
        .sort((a, b) => a.completedAt! - b.completedAt!)
        .find(({ completedAt }) => tryAllOrders(history, completedAt!).size === 0);
      expect(verdict).toBe(first === undefined ? "linearizable" : "not-linearizable");
      expect(violations[0]?.operation).toBe(first);
      if (first === undefined) return;
      const { possibleValues, complete } = violations[0]!;
      const possible = tryAllOrders(history, first.completedAt!, first);
      expect(possibleValues.every((value) => possible.has(value))).toBe(true);
      expect(possibleValues).toHaveLength(complete ? possible.size : 10);
    });
    await fc.assert(property, createSeededFastCheckOptions(context, runs));
    expect(verdicts.size).toBe(2);
  });

// These limits on states guard against regressions on fixed examples. Other seeds can need more.
const shapes: HistoryShape[] = [
  { dataType: "register", operations: long, clients: 5, values: 5, timeoutRatio: 50 },
  { dataType: "register", operations: 300, clients: 20, values: 5, timeoutRatio: 2 },
  { dataType: "versioned-register", operations: 300, clients: 10, values: 5, timeoutRatio: 2 },
  { dataType: "kv", operations: 300, clients: 5, values: 1000, timeoutRatio: 3 },
];

for (const shape of shapes) {
  const { dataType, operations, timeoutRatio } = shape;
  test(`${dataType}: needs few states per operation if one in ${timeoutRatio} times out`, () => {
    const events = generateLinearizableHistory(shape, createSeededRandom(3).below);
    const check = (changed: readonly HistoryEvent[]) =>
      checkLinearizability(
        toHistory(changed, dataType),
        new Limits({ maxStates: 20 * operations }),
      );
    expect(check(events).verdict).toBe("linearizable");

    const last = events.findLastIndex(isResult);
    const { violations } = check(
      events.with(last, { ...events[last]!, value: neverWritten[dataType] }),
    );
    expect(violations[0]?.operation.completedAt).toBe(last);
  });
}

test("saves scarce indeterminate operations for the reads that need them", () => {
  const shape = { operations: 2000, clients: 10, values: 10, timeoutRatio: 10 };
  const events = generateLinearizableHistory(
    { ...shape, dataType: "register" },
    createSeededRandom(1).below,
  );
  const limits = new Limits({ maxStates: 10_000 });
  expect(checkLinearizability(toHistory(events, "register"), limits).verdict).toBe("linearizable");
});
