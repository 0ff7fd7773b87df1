/**
 * Applies the options for the timers to a scenario. As in etcd, each option changes only itself:
 *
 *     rejoin                          a heartbeat every 300 ms, a timeout of 1.5 s (5 ticks)
 *     --heartbeat-interval 100ms      a heartbeat every 100 ms, a timeout of 1.5 s (15 ticks)
 *     --election-timeout 3s           a heartbeat every 300 ms, a timeout of 3 s (10 ticks)
 *
 * `--election-tick` counts the timeout in heartbeat intervals. It also accepts fewer than etcd does, which
 * makes a model much smaller.
 */

import { mapValues } from "es-toolkit";

import { listMemberSpecs } from "#model/cluster/scenarios/initial-state.ts";
import { resolveMemberRules, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { maxPauseTicks, type Duration } from "#traces/format/model-schema.ts";
import { parseDurationMs } from "#traces/util/duration.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { ModelOptions } from "./schema.ts";
import { listInitialMembers } from "./unusable-budgets.ts";

// etcd's server does not start outside these limits (`Validate` in server/embed/config.go).
export const minServerElectionTick = 5;
const maxServerTimeoutMs = 50_000;

/** @throws UsageError if the options contradict each other, or etcd would refuse the resulting times. */
export function withTimers(scenario: Scenario, options: ModelOptions): Scenario {
  const tickMs = options.heartbeatInterval ?? scenario.tickMs;
  const electionTick = resolveElectionTick(scenario, options, tickMs);
  const { memberOverrides } = scenario;
  if (memberOverrides === undefined || tickMs === scenario.tickMs)
    return { ...scenario, tickMs, electionTick };

  // A member's own timeout also keeps its duration, so it needs a new number of ticks.
  const rescaled = mapValues(memberOverrides, (own) =>
    own.electionTick === undefined
      ? own
      : { ...own, electionTick: countTicks(own.electionTick * scenario.tickMs, tickMs) },
  );
  return { ...scenario, tickMs, electionTick, memberOverrides: rescaled };
}

/** Converts a delay or a stall to ticks. It rounds up, so that a search covers all of the duration. */
export const roundUpToTicks = (length: number | Duration, tickMs: number): number =>
  typeof length === "number" ? length : Math.ceil((parseDurationMs(length, "ms") ?? 0) / tickMs);

/** @throws UsageError, prefixed with `where`, if a stall is empty or too long. */
export function countPauseTicks(length: number | Duration, tickMs: number, where: string): number {
  const ticks = roundUpToTicks(length, tickMs);
  if (ticks >= 1 && ticks <= maxPauseTicks) return ticks;
  throw new UsageError(
    `${where}: expected 1 to ${maxPauseTicks} ticks of ${tickMs}ms, but ${length} is ${ticks}.`,
  );
}

/**
 * Tests whether the length of the election timeout can affect a model's executions.
 *
 * It always can if clocks drive the timers. With free timers, which may expire at any time, it
 * matters in only two cases:
 *
 * - A module may read it.
 * - A member that starts may fast-forward its timer by a number of ticks that depends on the
 *   timeout, and may campaign on each of those ticks.
 *
 * @param member - The ID of the member whose timeout is meant. The default is any member.
 */
export function dependsOnTimeout(setup: ModelSetup, member?: number): boolean {
  const { scenario, searchConfig } = setup;
  const rules = resolveSetupRules(setup);
  if (searchConfig.network.timers !== "free" || rules.module !== undefined) return true;

  const specs = listMemberSpecs(rules, scenario);
  const members = listInitialMembers(setup);
  const mayStart = (i: number) =>
    (scenario.budgets.restarts > 0 && scenario.targets.includes(members[i]!.node.id)) ||
    specs[i]!.condition === "restarted" ||
    members[i]!.isNew;
  return resolveMemberRules(rules, scenario).some(
    ({ restartTicks }, i) =>
      (member === undefined || member === i + 1) &&
      restartTicks === "electionTickLess2OncePeersConnect" &&
      mayStart(i),
  );
}

function resolveElectionTick(
  scenario: Scenario,
  { heartbeatInterval, electionTick, electionTimeout }: ModelOptions,
  tickMs: number,
): number {
  if (electionTimeout === undefined) {
    if (electionTick !== undefined) return electionTick;
    if (heartbeatInterval === undefined) return scenario.electionTick;
    return countTicks(scenario.electionTick * scenario.tickMs, tickMs);
  }

  const ticks = Math.floor(electionTimeout / tickMs);
  if (electionTick !== undefined && electionTick !== ticks)
    throw new UsageError(
      `--election-tick ${electionTick} conflicts with --election-timeout ${electionTimeout}ms ` +
        `(${ticks} ticks of ${tickMs} ms). Specify only one of them.`,
    );
  return electionTick ?? countTicks(electionTimeout, tickMs);
}

/**
 * Converts a timeout to whole ticks, rounding down as etcd does. Throws a `UsageError` if etcd
 * would refuse it.
 */
function countTicks(timeoutMs: number, tickMs: number): number {
  const advice = `Try ${proposeTimers(timeoutMs)}.`;
  if (timeoutMs > maxServerTimeoutMs)
    throw new UsageError(
      `etcd refuses an election timeout of ${timeoutMs}ms; expected at most ${maxServerTimeoutMs}ms. ${advice}`,
    );
  if (timeoutMs < minServerElectionTick * tickMs)
    throw new UsageError(
      `etcd refuses an election timeout of ${timeoutMs}ms with a heartbeat interval of ${tickMs}ms; ` +
        `expected at least ${minServerElectionTick} intervals. ${advice}`,
      "To search a shorter timeout anyway, give it with --election-tick.",
    );
  return Math.floor(timeoutMs / tickMs);
}

/** Returns the flags for the nearest timeout that etcd accepts, with its default ratio of 1 to 10. */
function proposeTimers(wantedMs: number): string {
  const timeoutMs = Math.min(Math.max(wantedMs, 10), maxServerTimeoutMs);
  return `--heartbeat-interval ${Math.floor(timeoutMs / 10)}ms --election-timeout ${timeoutMs}ms`;
}
