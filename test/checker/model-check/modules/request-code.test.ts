/** Tests which code counts as reachable only by a transfer or a read. */

import { expect, test } from "vitest";

import { listRequestCode } from "#checker/model-check/modules/coverage/request-code.ts";
import { parseCode } from "#checker/model-check/modules/lint/syntax.ts";

/** Tests whether the call of `mark` in a step, or in the function `handle`, is such code. */
function isForRequest(step: string): boolean {
  const code = `function step(node, input) { ${step} } function handle() { ${step.includes("handle") ? "mark();" : ""} }`;
  const position = code.indexOf("mark");
  const ranges = listRequestCode(parseCode(code).program);
  return ranges.some(({ start, end }) => start <= position && position < end);
}

test.for([
  'if (input.kind === "transferLeader") mark();',
  'if (node.lead && input.kind === "readIndex") mark();',
  'if (input.kind === "readIndex" || input.kind === "transferLeader") mark();',
  'if (input.kind !== "readIndex") return; mark();',
  'switch (input.kind) { case "tick": return; case "readIndex": mark(); }',
  'return input.kind === "readIndex" ? handle() : null;',
])("only a request reaches %s", (step) => {
  expect(isForRequest(step)).toBe(true);
});

test.for([
  'if (input.kind === "tick") mark();',
  'if (node.lead || input.kind === "readIndex") mark();',
  'if (input.kind === "readIndex") return; mark();',
  'if (input.kind !== "readIndex") mark();',
  'if (node.own.kind === "readIndex") mark();',
  'switch (input.kind) { case "tick": case "readIndex": mark(); }',
  'if (input.kind === "readIndex" ) handle(); else handle();',
])("another input may reach %s", (step) => {
  expect(isForRequest(step)).toBe(false);
});
