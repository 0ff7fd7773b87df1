/** Tests the description of a trace's model. */

import { expect, test } from "vitest";

import example from "#traces/examples/incident.trace.json" with { type: "json" };
import type { Trace } from "#traces/format/documents.ts";
import { describeTraceConfiguration } from "#traces/render/configuration.ts";

test("puts a scenario's switches into words, and omits those that are off", () => {
  const trace = example as unknown as Trace;
  const scenarioSettings = { ...trace.scenarioSettings, sparesLeaders: true } as const;
  const text = JSON.stringify(describeTraceConfiguration({ ...trace, scenarioSettings }));
  expect(text).toContain("no fault hits a connected leader or candidate");
  expect(text).not.toMatch(/sparesLeaders|one entry per append/);
});
