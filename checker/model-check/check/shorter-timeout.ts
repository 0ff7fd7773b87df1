/**
 * Retries a user's scenario with the shortest election timeout, if it was too large to search.
 *
 * Each member's timer multiplies the states by the length of its timeout. So a scenario of five
 * members that exhausts every limit with 10 ticks may take seconds with 3. That is a different
 * model, though. A violation in it is real, and is reported with that timeout. But if it has none,
 * the original check stays undecided.
 */

import { omit } from "es-toolkit";

import { minStableElectionTick } from "#checker/model-check/methods/recovery/livelocks.ts";
import { isJsonFile } from "#checker/core/user-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { decideOverallVerdict, findPrimaryFailure } from "./primary-failure.ts";
import { planCheck, type Plan } from "./plan.ts";
import { withOptions, type CheckRequest } from "./check-request.ts";
import type { Row } from "./result.ts";
import { runCheck } from "./run-plan.ts";
import { buildAskedSetup } from "./suite/searches.ts";
import type { Executor } from "./task.ts";

/**
 * Returns the row of the retry if that fails. Otherwise, it returns the given row, and notes in it
 * which properties held in the retry.
 */
export async function retryWithShortestTimeout(row: Row, execute: Executor): Promise<Row> {
  const plan = isTooLarge(row) ? planRetry(row.request) : null;
  if (plan === null) return row;

  const retry = await runCheck(plan, execute);
  if (decideOverallVerdict(retry) === "fail") return retry;

  const held = row.results
    .filter(({ verdict }) => verdict === "unknown")
    .map(({ property }) => property)
    .filter((name) =>
      retry.results.some((each) => each.property === name && each.verdict === "holds"),
    );
  if (held.length === 0) return row;
  return {
    ...row,
    withShorterTimeout: { electionTick: plan.request.options.electionTick!, held },
  };
}

function isTooLarge(row: Row): boolean {
  const { scenario } = row.request.options;
  const isUsersOwn = typeof scenario === "string" ? isJsonFile(scenario) : scenario !== undefined;
  // The rows of a comparison must keep the same settings.
  if (!isUsersOwn || row.request.isCompared) return false;
  if (row.request.timeline !== undefined) return false;

  const failure = findPrimaryFailure(row);
  if (failure?.verdict !== "unknown" || failure.cause === "suspicion") return false;
  return (
    failure.hasReachedSize === true ||
    failure.cause === "time" ||
    failure.cause === "memory" ||
    failure.cause === "states"
  );
}

/** Returns null if the timeout cannot be shortened. */
function planRetry(request: CheckRequest): Plan | null {
  const { scenario, searchConfig } = buildAskedSetup(request);
  const { delay, skew } = searchConfig.network;
  // With an unbounded delay or skew, there is no timeout to shorten. Members with timeouts of their
  // own would lose their proportions.
  const hasOwnTimeouts = Object.values(scenario.memberOverrides ?? {}).some(
    (each) => each.electionTick,
  );
  if (delay === "async" || skew === "async" || hasOwnTimeouts) return null;

  // A timeout that can expire within one round trip would depose every leader.
  const electionTick =
    delay === "sync"
      ? minStableElectionTick
      : Math.max(minStableElectionTick, 2 * (delay + skew) + 1);
  if (electionTick >= scenario.electionTick) return null;

  try {
    return planCheck(
      withOptions(request, { ...omit(request.options, ["electionTimeout"]), electionTick }),
    );
  } catch (error) {
    // The scenario may begin with a timer that has already run for longer.
    if (error instanceof UsageError) return null;
    throw error;
  }
}
