/** Assertions for table-driven unit tests. */

import { expect } from "vitest";

/**
 * Returns a deep copy of `actual` with only the fields that are present in `shape`. Arrays keep
 * their length.
 */
function project(actual: unknown, shape: unknown): unknown {
  if (typeof actual !== "object" || typeof shape !== "object" || !actual || !shape) return actual;
  if (Array.isArray(actual)) return actual.map((item, i) => project(item, Reflect.get(shape, i)));
  return Object.fromEntries(
    Object.entries(shape).map(([key, value]) => [key, project(Reflect.get(actual, key), value)]),
  );
}

/** Works like `deepEqual`, but ignores object fields that are absent from `expected`. */
export function assertFieldsEqual(actual: unknown, expected: object): void {
  expect(project(actual, expected)).toStrictEqual(expected);
}

/**
 * Asserts that a predicate accepts every input in `yes` and none in `no`. The failure message lists
 * the misclassified inputs.
 */
export function assertAcceptsAndRejects<Input>(
  predicate: (input: Input) => boolean,
  { yes, no }: Record<"yes" | "no", readonly NoInfer<Input>[]>,
): void {
  expect({
    wronglyRejected: yes.filter((input) => !predicate(input)),
    wronglyAccepted: no.filter((input) => predicate(input)),
  }).toStrictEqual({ wronglyRejected: [], wronglyAccepted: [] });
}

/** Returns an argument for `toThrow`, which accepts a `UsageError` whose message matches. */
export const matchUsageError = (message: RegExp): unknown =>
  expect.objectContaining({
    name: "UsageError",
    message: expect.stringMatching(message) as unknown,
  });
