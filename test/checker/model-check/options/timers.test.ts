/** Tests that each option for a timer changes only itself, as in etcd. */

import { expect, test } from "vitest";

import { createCheckRequest, listCheckRequests } from "#checker/model-check/check/check-request.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel, resolveScenario, resolveVariant } from "#checker/model-check/options/setup.ts";
import { withTimers } from "#checker/model-check/options/timers.ts";

const variant = resolveVariant("etcd-3.6");

test.for<[ModelOptions, number, number, string]>([
  [{ heartbeatInterval: 100 }, 100, 15, "election-timeout=1500ms"],
  [{ heartbeatInterval: 200 }, 200, 7, "election-timeout=1500ms (1400ms in whole ticks)"],
  [{ electionTimeout: 3000 }, 300, 10, "election-timeout=3000ms"],
  [{ electionTick: 3 }, 300, 3, "election-tick=3 (900ms)"],
  [{ heartbeatInterval: 500, electionTick: 2 }, 500, 2, "election-tick=2 (1000ms)"],
  [{ scenario: "bootstrap", heartbeatInterval: 100 }, 100, 10, "election-timeout=1000ms"],
])("%j gives ticks of %i ms and a timeout of %i", ([options, tickMs, electionTick, timeout]) => {
  expect(buildModel(variant, options).scenario).toMatchObject({ tickMs, electionTick });
  expect(createCheckRequest(variant, options).changes).toEqual([
    `heartbeat-interval=${tickMs}ms`,
    timeout,
  ]);
});

test.for<[ModelOptions, number, number]>([
  [{ electionTimeout: 1000 }, 100, 1000],
  [{ heartbeatInterval: 400 }, 150, 1500],
  [{ scenario: "bootstrap", heartbeatInterval: 500 }, 100, 1000],
  [{ electionTimeout: 60_000 }, 5000, 50_000],
  [{ heartbeatInterval: 1, electionTimeout: 4 }, 1, 10],
])("etcd refuses %j, and accepts the proposal", ([options, heartbeatInterval, electionTimeout]) => {
  expect(() => buildModel(variant, options)).toThrow(
    `Try --heartbeat-interval ${heartbeatInterval}ms --election-timeout ${electionTimeout}ms.`,
  );
  expect(() => buildModel(variant, { heartbeatInterval, electionTimeout })).not.toThrow();
});

test("a member's own timeout keeps its length when the heartbeat changes", () => {
  const scenario = { ...resolveScenario("rejoin"), memberOverrides: { 2: { electionTick: 10 } } };
  const { memberOverrides } = withTimers(scenario, { heartbeatInterval: 100 });
  expect(memberOverrides).toEqual({ 2: { electionTick: 30 } });
});

test("a comparison states once the timer that its rows share", () => {
  const rows = listCheckRequests([variant], {}, [
    { heartbeatInterval: 100 },
    { heartbeatInterval: 300 },
  ]);
  expect(rows[0]).toMatchObject({
    label: "etcd-3.6 / heartbeat-interval=100ms",
    changes: ["election-timeout=1500ms"],
  });
});
