/** Reads the options of `quorate test` that decide which clusters are tested. */

import { readScenarioScripts } from "#checker/real-code/injection/scripts/read-scripts.ts";
import { maxMembers } from "#checker/real-code/protocol/schema.ts";
import type { PlannerOptions } from "#checker/real-code/search/run-planner.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export interface TestClusterFlags {
  readonly members?: readonly string[];
  readonly standby?: number;
  readonly scenario?: readonly string[];
}

/** @throws UsageError if the options contradict each other, or if a script has a mistake. */
export function readTestClusterFlags({
  members,
  standby,
  scenario,
}: TestClusterFlags): PlannerOptions {
  if (scenario !== undefined) {
    if (members !== undefined || standby !== undefined)
      throw new UsageError(
        '--members and --standby cannot be combined with --scenario. A script sets its sizes with "voters", and has the standby members that it names.',
      );
    return { scenarios: readScenarioScripts(scenario) };
  }

  if (members === undefined) {
    if (standby === undefined) return {};
    throw new UsageError("--standby needs --members. By default, each run chooses both at random.");
  }

  const sizes = members.map(parseSize);
  const largest = Math.max(...sizes);
  if (largest + (standby ?? 0) > maxMembers)
    throw new UsageError(
      `--members ${largest} with --standby ${standby}: expected at most ${maxMembers} members in all.`,
    );
  return { members: sizes, standby };
}

function parseSize(text: string): number {
  const size = Number(text);
  if (/^\d$/.test(text) && size >= 1 && size <= maxMembers) return size;
  throw new UsageError(`--members ${text}: expected numbers from 1 to ${maxMembers}.`);
}
