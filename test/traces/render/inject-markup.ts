/**
 * Injects HTML markup and control characters into a trace, for testing that reports escape them.
 */

import type { Trace } from "#traces/format/documents.ts";

/** A string that runs a script if a page includes it without escaping. */
export const scriptInjectionPayload = "</script><script>window.wasRun = 1</script>";

const lines = [
  `${scriptInjectionPayload}<img src=x onerror="window.wasRun = 1">`,
  "&lt;b&gt; \u0000\u0007\u001b[31m \u202edesrever\u202c \u2066x\u2069 ]]> --> {{x}} ${x}",
  `" onmouseover="window.wasRun = 1`,
];

export const injectMarkupIntoTrace = (trace: Trace): Trace => ({
  ...trace,
  reason: `${lines[0]} ${lines[1]}`,
  claim: { ...trace.claim, property: `<b onclick="window.wasRun = 1">${trace.claim.property}</b>` },
  steps: trace.steps.map((step) => ({
    ...step,
    logLines: step.logLines.length === 0 ? [] : lines,
  })),
});
