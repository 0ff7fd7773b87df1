/** Tests what remains of a task that did not run to its end. */

import { attempt } from "es-toolkit";
import { expect, test } from "vitest";

import { afterCrash, afterError, afterLimit } from "#checker/verdict/decide-verdict.ts";
import { afterThrow, rethrowCrash } from "#checker/model-check/check/failures.ts";
import { reportUnfinishedTask } from "#checker/model-check/check/task.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { UnsupportedModuleError } from "#checker/core/variant-steps/step-call.ts";
import { NoStartError } from "#checker/model-check/modules/declarations/design.ts";
import { buildResult, buildTask } from "#test/support/results.ts";
import { UsageError } from "#traces/util/usage-error.ts";

const buildError = (fields: object) => Object.assign(new TypeError("oh"), fields);
const unsupported = new UnsupportedModuleError();
const crash = { cause: "crash", reason: "a search failed with TypeError: oh" };

test.for<[string, unknown, object]>([
  [
    "a limit",
    new LimitReachedError("interrupted"),
    { cause: "interrupted", reason: "the search was interrupted" },
  ],
  [
    "a worker without memory",
    buildError({ code: "ERR_WORKER_OUT_OF_MEMORY" }),
    { cause: "memory", reason: "the search reached the memory limit" },
  ],
  [
    "a module without a start",
    new NoStartError(),
    { reason: "the module excludes every initial state" },
  ],
  ["an unsupported module", unsupported, { reason: `it ${unsupported.message}` }],
  ["a user's error", new UsageError("bad"), { cause: "error", reason: "bad" }],
  ["a bug", buildError({ code: "EPIPE", stack: "at f" }), { ...crash, stack: "at f" }],
  ["a bug without a stack", buildError({ stack: "" }), { ...crash, stack: "TypeError: oh" }],
  ["a thrown null", null, { cause: "crash", reason: "a search failed with null", stack: "null" }],
])("%s leaves a property unknown, and says why", ([, error, expected]) => {
  expect(afterThrow(error)).toEqual({ verdict: "unknown", ...expected });
});

test("the reason for a crash is one line", () => {
  expect(afterCrash("first\nsecond").reason).toMatch(/^.*first.*second$/);
});

test("the first crash is thrown again, with its own stack", () => {
  const results = [
    afterError("bad"),
    afterCrash(buildError({ stack: "at f" })),
    afterCrash("later"),
  ].flatMap((why) => reportUnfinishedTask(buildTask(), why));
  const [error] = attempt(() => rethrowCrash(results));
  expect(error).toMatchObject({ message: crash.reason, stack: "at f" });
});

test.for([
  ["a limit keeps all that is decided", afterLimit("time"), ["A", "B"], ["C"]],
  ["an error keeps only a violation", afterError("bad"), ["B"], ["A", "C"]],
  ["a crash keeps only a violation", afterCrash("bug"), ["B"], ["A", "C"]],
] as const)("%s, and marks that as cut short", ([, why, kept, open]) => {
  const known = { A: buildResult("A", "holds"), B: buildResult("B", "violated") };
  const task = buildTask({ properties: ["A", "B", "C"] });
  expect(reportUnfinishedTask(task, why, Object.values(known))).toEqual([
    ...kept.map((name) => ({ ...known[name], isCutShort: true })),
    ...open.map((name) => buildResult(name, "unknown", why)),
  ]);
});
