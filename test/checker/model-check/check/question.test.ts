/** Tests how the options of a check become a check request. */

import { expect, test, vi } from "vitest";

import {
  describeOptions,
  convertSettingsToOptions,
  validateCheckOptions,
  type CheckRequestOptions,
} from "#checker/model-check/check/check-options.ts";
import { createCheckRequest, listCheckRequests } from "#checker/model-check/check/check-request.ts";
import * as propertyFiles from "#checker/model-check/options/property-files.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { matchUsageError } from "#test/support/assertions.ts";

const variant = resolveVariant("etcd-3.6");

test.for<[string, unknown, unknown]>([
  ["properties", ["safety"], []],
  ["maxRounds", 0, -1],
  ["skip", ["safety"], [1]],
  ["quick", false, "no"],
  ["effort", 1, 0],
  ["effort", 1000, 1001],
  ["seed", 0, -1],
  ["seed", 2 ** 31 - 1, 2 ** 31],
  ["latency", 0, -0.5],
  ["latency", 0.5, "fast"],
  ["latency", 60_000, 60_001],
  ["maxEntries", 1, 0],
])("%s may be %j, but not %j", ([name, valid, invalid]) => {
  expect(validateCheckOptions({ [name]: valid })).toEqual({ [name]: valid });
  expect(() => validateCheckOptions({ [name]: invalid })).toThrow(matchUsageError(/^--/));
});

test("a check cannot switch off the reductions", () => {
  expect(() => validateCheckOptions({ noReduction: true })).toThrow(matchUsageError(/reduction/i));
});

test.for<[string[], CheckRequestOptions]>([
  [["max-campaigns=12"], { maxCampaigns: 12 }],
  [["dup=1", "mn-1.dup=2"], { dup: 1, set: ["mn-1.dup=2"] }],
])("the settings %j become the options %j", ([set, expected]) => {
  expect(convertSettingsToOptions({ set })).toStrictEqual(expected);
});

test.for<[string[], RegExp]>([
  [["dup=0", "dup=2"], /^--set dup=2: dup is set twice/],
  [["dup=many"], /dup.*many/],
])("the settings %j are an error", ([set, error]) => {
  expect(() => convertSettingsToOptions({ set })).toThrow(matchUsageError(error));
});

test.for<[CheckRequestOptions, string]>([
  [{ heartbeatInterval: 50 }, "heartbeat-interval=50ms"],
  [{ electionTimeout: 500 }, "election-timeout=500ms"],
  [{ latency: 5 }, "latency=5ms"],
  [{ scenario: "reads" }, "reads"],
  [{ set: ["mn-0.term=2", "mn-1.term=3"] }, "mn-0.term=2,mn-1.term=3"],
])("%j is described as %s", ([options, text]) => {
  expect(describeOptions(options)).toEqual([text]);
});

test("a file's name cannot put control characters into a label", () => {
  expect(describeOptions({ scenario: "a\u001b[8m.json" }).join()).not.toContain("\u001b");
});

test("only options that alter the model count as changes", () => {
  const { changes } = createCheckRequest(variant, {
    scenario: "rejoin",
    seed: 2,
    members: 5,
    crashes: 1,
  });
  expect(changes).toEqual(["members=5", "crashes=1"]);
});

test("a limit of no rounds is a property too", () => {
  expect(createCheckRequest(variant, { maxRounds: 0 }).named).toEqual(["ElectionRounds:0"]);
});

test("a path is loaded, and not taken for a property's name", () => {
  const load = vi.spyOn(propertyFiles, "loadProperties").mockReturnValue([]);
  expect(createCheckRequest(variant, { properties: ["safety", "./mine.ts"] }).named).toEqual([
    "safety",
  ]);
  expect(load).toHaveBeenCalledWith(["./mine.ts"]);
});

test("a row's own option overrides a shared one", () => {
  expect(listCheckRequests([variant], { seed: 1 }, [{ seed: 2 }])).toMatchObject([
    { options: { seed: 2 } },
  ]);
});
