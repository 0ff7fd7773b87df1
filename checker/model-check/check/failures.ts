/**
 * Converts an exception that has ended a task into a verdict for its undecided properties. For
 * example, reaching a limit gives "unknown", an exception in a user's module is an error to show to
 * the user, and anything else is a bug in quorate. All executors share this.
 */

import {
  afterCrash,
  afterError,
  afterLimit,
  afterRefusal,
  type Decision,
} from "#checker/verdict/decide-verdict.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { UnsupportedModuleError } from "#checker/core/variant-steps/step-call.ts";
import { NoStartError } from "#checker/model-check/modules/declarations/design.ts";
import { describeUserError } from "#checker/model-check/modules/loading/stack-frames.ts";
import type { Result } from "./result.ts";

export function afterThrow(error: unknown): Decision {
  if (error instanceof LimitReachedError) return afterLimit(error.stopReason);
  if ((error as NodeJS.ErrnoException | null)?.code === "ERR_WORKER_OUT_OF_MEMORY")
    return afterLimit("memory");
  if (error instanceof NoStartError) return afterRefusal("the module excludes every initial state");
  if (error instanceof UnsupportedModuleError) return afterRefusal(`it ${error.message}`);
  const problem = describeUserError(error);
  return problem === null ? afterCrash(error) : afterError(problem);
}

/** @throws If a bug in quorate has ended the task of one of these results. */
export function rethrowCrash(results: readonly Result[]): void {
  const crashed = results.find(({ cause }) => cause === "crash");
  if (crashed !== undefined)
    throw Object.assign(new Error(crashed.reason), { stack: crashed.stack });
}
