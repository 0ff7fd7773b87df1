/** Tests that a budget of 0 also holds in the samples and the generated starts. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { Limits } from "../../../checker/explore/limits.ts";
import { listInterruptedChanges } from "../../../checker/methods/recovery/small-starts.ts";
import { StartSearch } from "../../../checker/methods/recovery/start-search.ts";
import { generateExecutions } from "../../../checker/methods/sampling/random.ts";
import { describeAssumptions } from "../../../checker/plan/assumptions.ts";
import { resolvePlan } from "../../../checker/plan/plan.ts";
import { eventuallyStableLeader } from "../../../checker/properties/progress-properties.ts";
import { stepNodeUnfrozen } from "../../../model/raft/step.ts";
import type { ModelOptions } from "../../../traces/format/options.ts";
import { resolveWholeSample } from "../../support/plan.ts";

function listSampledActions(options: ModelOptions): Set<string> {
  const { scope, setup } = resolveWholeSample("etcd-3.6", options);
  const executions = generateExecutions({ ...scope, setup }, stepNodeUnfrozen);
  const kinds = new Set<string>();
  for (const { states } of range(60).map(() => executions.next().value))
    for (let step = states.at(-1)!.history; step !== null; step = step.previous)
      kinds.add(step.action.kind);
  return kinds;
}

test.for([
  ["reconfigurations", "change", "no membership changes"],
  ["transfers", "transfer", "no leader transfers"],
  ["compactions", "compact", "no compactions"],
  ["reads", "read", "no reads"],
] as const)("--%s 0 holds in a sample, whose bounds say so", ([budget, action, bound]) => {
  expect(listSampledActions({})).toContain(action);
  expect(listSampledActions({ [budget]: 0 })).not.toContain(action);
  const task = resolveWholeSample("etcd-3.6", { [budget]: 0 });
  expect(describeAssumptions(task).summary).toContain(bound);
});

test("--reconfigurations 0 excludes the starts in the middle of a change", async () => {
  const { setup, scope } = resolvePlan("mutant:minority-quorum", { reconfigurations: 0 }).find(
    ({ id }) => id === "generated-starts",
  )!;
  const search = new StartSearch({ ...setup, ...scope }, [eventuallyStableLeader], new Limits());
  expect(await search.searchAround(listInterruptedChanges()[0]!)).toBeNull();
  expect(search.count("outOfScope")).toBeGreaterThan(0);
  expect(search.count("holds", "undecided")).toBe(0);
});

test.for([
  [{ crashes: 0, proposals: 0 }, "--crashes and --proposals apply only to the scenario"],
  [{ transfers: 1, reads: 0 }, "--transfers applies only to the scenario"],
  [{ loss: 1 }, "--loss applies only to the scenario"],
  [{ reconfigurations: 0, members: 4, seed: 2 }, undefined],
] as const)(
  "with %o, every task names the options that samples do not follow",
  ([options, note]) => {
    const plan = resolvePlan("mutant:minority-quorum", options);
    expect(new Set(plan.map((task) => task.note))).toEqual(new Set([note]));
  },
);
