import { h } from "preact";
import { render } from "preact-render-to-string";
import { expect, test } from "vitest";

import { incidentTrace } from "#test/checker/model-check/playground/traces.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { LogTable } from "#traces/render/html/log-table.tsx";

test("a log that ends well before the others shows its last index", () => {
  const { steps } = buildTraceTimeline(incidentTrace);
  const { before, after } = steps[Math.floor(steps.length / 2)]!;
  expect(render(h(LogTable, { before, after })).match(/ends at \d+/g)).toEqual(["ends at 2602517"]);
});
