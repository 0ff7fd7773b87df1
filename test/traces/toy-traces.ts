/** Traces of the toy: its endless round as a lasso, and walks through it. */

import { defaultSearchConfig } from "../../model/cluster/config.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { scenarios } from "../../model/cluster/scenarios.ts";
import type { Scenario } from "../../model/cluster/scenarios.ts";
import { etcd314Rules } from "../../model/cluster/variants.ts";
import type { Trace } from "../../traces/schema/documents.ts";
import type { MachineState, MachineStep, TraceHeader } from "../../traces/trace/record.ts";
import { recordTrace } from "../../traces/trace/record.ts";
import { toyMachine } from "./toy-machine.ts";

const rules: VersionRules = { ...etcd314Rules, checkQuorum: false };

function rejoin(): Scenario {
  const found = scenarios.find(({ name }) => name === "rejoin");
  if (found === undefined) throw new Error("no scenario rejoin");
  return found;
}

export const toyHeader: TraceHeader = {
  variant: { name: "toy", rules },
  scenario: rejoin(),
  regime: defaultSearchConfig,
  kind: "walk",
  property: "none",
  reason: "It shows nothing.",
};

/** Takes `steps` steps; `choose` picks one of so many. */
export function walk(
  steps: number,
  choose: (count: number, at: number) => number,
): readonly MachineStep[] {
  const path: MachineStep[] = [];
  let state: MachineState = toyMachine.initial;
  for (let i = 0; i < steps; i += 1) {
    const successors = toyMachine.successors(state);
    const step = successors[choose(successors.length, i)];
    if (step === undefined) return path;
    path.push(step);
    state = step.after;
  }
  return path;
}

export const walkTrace = (path: readonly MachineStep[]): Trace =>
  recordTrace(toyHeader, toyMachine, path);

/** One round: 3 ticks and a campaign, 4 deliveries, 2 ticks; each tick is one of every member. */
const round = 3 * 3 + 4 + 2 * 3;

/**
 * The first step that is enabled, always: with nobody ahead mn-0 ticks first. The stem is one
 * round, as the initial state knows no vote yet.
 */
export const lassoPath = walk(3 * round, () => 0);
export const lassoHeader: TraceHeader = {
  ...toyHeader,
  kind: "lasso",
  property: "EventuallyStableLeader",
  reason: "mn-0 is elected and steps down for ever, and time passes.",
};
export const lassoTrace: Trace = recordTrace(lassoHeader, toyMachine, lassoPath, round);
