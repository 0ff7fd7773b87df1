/** Records traces of the toy machine: its election cycle as a lasso, and arbitrary walks. */

import { defaultSearchConfig } from "../../model/cluster/config.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { builtInScenarios } from "../../model/cluster/scenarios.ts";
import type { Scenario } from "../../model/cluster/scenarios.ts";
import { etcd314Rules } from "../../model/cluster/variants.ts";
import type { Trace } from "../../traces/schema/documents.ts";
import type {
  RecordableClusterState,
  RecordableClusterStep,
  TraceHeader,
} from "../../traces/trace/record.ts";
import { recordTrace } from "../../traces/trace/record.ts";
import { toyMachine } from "./toy-machine.ts";

const rules: VersionRules = { ...etcd314Rules, checkQuorum: false };

function getRejoinScenario(): Scenario {
  const found = builtInScenarios.find(({ name }) => name === "rejoin");
  if (found === undefined) throw new Error('the scenario "rejoin" does not exist');
  return found;
}

const toyHeader: TraceHeader = {
  variant: { name: "toy", rules },
  scenario: getRejoinScenario(),
  searchConfig: defaultSearchConfig,
  kind: "walk",
  property: "none",
  reason: "An arbitrary execution.",
};

/** Takes up to `steps` steps. `choose` returns an index among the `count` enabled steps. */
export function walkToyMachine(
  steps: number,
  choose: (count: number, stepIndex: number) => number,
): readonly RecordableClusterStep[] {
  const path: RecordableClusterStep[] = [];
  let state: RecordableClusterState = toyMachine.initial;
  for (let i = 0; i < steps; i += 1) {
    const successors = toyMachine.successors(state);
    const step = successors[choose(successors.length, i)];
    if (step === undefined) return path;
    path.push(step);
    state = step.after;
  }
  return path;
}

export const recordToyWalk = (path: readonly RecordableClusterStep[]): Trace =>
  recordTrace(toyHeader, toyMachine, path);

/** A round has 3 ticks per member until the campaign, 4 deliveries, and 2 more ticks per member. */
const stepsPerRound = 3 * 3 + 4 + 2 * 3;

/**
 * The path that always takes the first enabled step. Its prefix is one round long, because no
 * member has voted in the initial state.
 */
export const toyLassoPath = walkToyMachine(3 * stepsPerRound, () => 0);
export const toyLassoHeader: TraceHeader = {
  ...toyHeader,
  kind: "lasso",
  property: "EventuallyStableLeader",
  reason: "mn-0 is elected and steps down forever.",
};
export const toyLassoTrace: Trace = recordTrace(
  toyLassoHeader,
  toyMachine,
  toyLassoPath,
  stepsPerRound,
);
