/** Says which searches of a plan do not follow an option. The search of the scenario follows all. */

import { uniq } from "es-toolkit";

import type { ModelOptions } from "./schema.ts";
import { toFlagName } from "./flags.ts";
import { formatList } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { isEverydayFault } from "#checker/plan/everyday-faults.ts";
import type { Plan, PlannedTask } from "#checker/plan/planned-task.ts";
import { listExcludedBudgets, networkBudgets, timingOptions } from "./request.ts";

/** These hold everywhere, or say themselves which searches they concern. */
const unconfinedOptions: readonly string[] = [
  ...["preVote", ...timingOptions, "seed", "effort", "quick"],
  ...["scenario", "latency", "maxEntries", "collisions"],
];

/** A proof covers these events whatever their budget, so they can make it fail. */
const provedBudgets: readonly string[] = ["crashes", "restarts", "proposals", ...networkBudgets];

function isFollowed(name: string, options: ModelOptions, task: PlannedTask): boolean {
  const { kind } = task.scope;
  const isProof = kind === "anyNetwork" || kind === "anyState";
  if (listExcludedBudgets(options).some((budget) => budget === name)) {
    if (isProof) return !provedBudgets.includes(name);
    return kind !== "sample" || !networkBudgets.some((each) => each === name);
  }
  if (name === "members")
    return (
      kind === "sample" || (kind !== "starts" && task.setup.scenario.members === options.members)
    );
  if (name === "network" || name === "delay")
    return options[name] === task.setup.searchConfig.network.delay;
  // Only one of the everyday faults assumes fair timeouts.
  if (name === "fairTimeouts") return options.fairTimeouts === true || !isEverydayFault(task);
  return unconfinedOptions.includes(name);
}

function nameSearches(task: PlannedTask): string | null {
  const { kind } = task.scope;
  if (kind === "sample") return "the samples";
  if (kind === "starts") return "the generated starts";
  if (kind === "anyNetwork") return "the proof on any network";
  if (kind === "anyState") return "the proof from any state";
  return isEverydayFault(task) ? "the everyday faults" : null;
}

/** Returns a note that names each option with the searches that ignore it, if there are any. */
export function describeConfinedOptions(options: ModelOptions, plan: Plan): string | undefined {
  const others = plan.filter((task) => task.skipped === undefined && nameSearches(task) !== null);
  const confined = Object.entries(options).flatMap(([name, value]) => {
    const ignoring = others.filter((task) => !isFollowed(name, options, task));
    if (value === undefined || ignoring.length === 0) return [];
    const searches = formatList(uniq(ignoring.map((task) => nameSearches(task)!)));
    const flag = `--${value === false ? "no-" : ""}${toFlagName(name)}`;
    return { flag, searches: ignoring.length < others.length ? searches : null };
  });
  const notes = [...groupToMap(confined, ({ searches }) => searches)].map(([searches, group]) => {
    const [applies, does] = group.length === 1 ? ["applies", "does"] : ["apply", "do"];
    const where = searches ? `${does} not apply to ${searches}` : `${applies} only to the scenario`;
    return `${formatList(group.map(({ flag }) => flag))} ${where}`;
  });
  return notes.join("; ") || undefined;
}
