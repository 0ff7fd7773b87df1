/** Tests the parsing of the durations that options take. */

import { expect, test } from "vitest";

import { parseDurationMs } from "#traces/util/duration.ts";

test("a fraction of a second gives its exact number of milliseconds", () => {
  const parsed = ["2.01s", "16.1s", "1.005s", "0.5ms"].map((text) => parseDurationMs(text, "ms"));
  expect(parsed).toEqual([2010, 16_100, 1005, 0.5]);
});
