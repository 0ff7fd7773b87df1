/** Tests the command with which a page offers to replay its trace. */

import { renderToString } from "preact-render-to-string";
import { expect, test } from "vitest";

import type { Trace } from "#traces/format/documents.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { renderTraceSummary } from "#traces/render/trace-viewer.tsx";
import { figure8Trace } from "#test/checker/model-check/playground/traces.ts";

function readCommand(trace: Trace): string | undefined {
  const data = { kind: "trace", trace, violations: [], options: { jsonPath: "a.json" } } as const;
  const html = renderToString(renderTraceSummary(data, buildTraceTimeline(trace)));
  return /class="command">(.*?)<\/code>/.exec(html)?.[1]!.replaceAll(/<[^>]*>/g, "");
}

test("a mutant is built in, so only the trace of a user's module needs --variant", () => {
  expect(figure8Trace.variant).toMatch(/^mutant:/);
  expect(readCommand(figure8Trace)).toBe("npx quorate replay a.json");
  const rules = { ...figure8Trace.rules, module: "0123456789abcdef" };
  expect(readCommand({ ...figure8Trace, variant: "own", rules })).toBe(
    "npx quorate replay a.json --variant MODULE",
  );
});
