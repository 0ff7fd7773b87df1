/** Tests which rules a step may pass to `base`, and that those have the effect of a declaration. */

import { omit } from "es-toolkit";
import { expect, test } from "vitest";

import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { toVariant } from "#checker/library/arguments.ts";
import { Random } from "#checker/core/random.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { passingByRule, ruleDefinitions } from "#checker/model-check/modules/step/known-rules.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { listEnabledSteps } from "#model/cluster/path.ts";
import { etcd3_6RaftRules } from "#model/cluster/variants/variants.ts";
import { listRuleValues } from "#model/raft/rules.ts";
import { testSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { writeFile } from "./modules.support.ts";

const usual = listRuleValues(etcd3_6RaftRules);

/** Lists each value that etcd 3.6 does not have, for the rules of one class. */
const listOtherValues = (passing: string) =>
  Object.entries(passingByRule)
    .filter(([, each]) => each === passing)
    .flatMap(([name]) => ruleDefinitions.get(name)!.values.map((value) => [name, value] as const))
    .filter(([name, value]) => value !== usual.get(name));

/** Lets a module whose step is `body` take one tick, in both forms of its step. */
function listTicks(body: string, fields = "") {
  const variant = toVariant(
    writeFile(`import { appliedMembership, campaign, ignore } from "quorate";
      export const variant = { extends: "etcd-3.6", ${fields} step(node, input, rules, base) { ${body} } };`),
  );
  const { initial, rules } = createUnreducedCluster(buildModel(variant, { scenario: "bootstrap" }));
  const node = {
    ...omit(initial[0].localStates[0]!.node, ["maxTimeout", "undrawn"]),
    timeout: rules.electionTick,
    timeoutOpen: false,
  };
  const input = { kind: "tick", fires: false, draws: [rules.electionTick] } as const;
  const { checked, unchecked } = getVariantSteps(variant);
  return [checked, unchecked].map((step) => () => step(node, input, rules));
}

test("every rule is classed as refused or allowed", () => {
  expect(Object.keys(passingByRule).sort()).toEqual([...ruleDefinitions.keys()].sort());
});

test.for(listOtherValues("refused"))(
  "base refuses %s: %s, and names the declaration",
  ([name, value]) => {
    const rule = `${name}: ${JSON.stringify(value)}`;
    for (const tick of listTicks(`return base(node, input, { ...rules, ${rule} });`))
      expect(tick).toThrow(`Declare rules: { ${rule} } in the module`);
  },
);

const never = '{ ...rules, fsync: "never" }';

test.for([
  [`return campaign(ignore(node), input, ${never});`, /rule fsync/],
  [
    `return { ...ignore(node), error: appliedMembership(node, ${never}).voters.join() };`,
    /rule fsync/,
  ],
  [`try { return base(node, input, ${never}); } catch { return ignore(node); }`, /rule fsync/],
  [
    "try { return base(node, input, { ...rules, prevote: false }); } catch { return ignore(node); }",
    /no rule "prevote"/,
  ],
  ['return base(node, input, { ...rules, unsupported: "reads" });', /Declare unsupported/],
] as const)("a step cannot get around the refusal with %s", ([body, error]) => {
  for (const tick of listTicks(body)) expect(tick).toThrow(error);
});

test("a step may repeat a declared rule, or the default", () => {
  const body = 'return base(node, input, { ...rules, restartTicks: "none", fsync: "instant" });';
  for (const tick of listTicks(body, 'rules: { restartTicks: "none" },'))
    expect(tick).not.toThrow();
});

const longer = "{ ...rules, electionTick: 2 * rules.electionTick }";

test("a step cannot pass an electionTick in place of a timeout", () => {
  for (const tick of listTicks(`return base(node, input, ${longer});`))
    expect(tick).toThrow(/changes no election timeout/);
});

test.for([
  [
    "with messages, for its lease",
    `return base(node, input, input.kind === "deliver" ? ${longer} : rules);`,
  ],
  [
    "together with other timeouts",
    `return base(node, { ...input, draws: input.draws.map((draw) => 2 * draw) }, ${longer});`,
  ],
])("a step may pass a longer electionTick %s", ([, body]) => {
  const init = "init: ({ timeout }) => ({ timeout }),";
  for (const tick of listTicks(body!, init)) expect(tick).not.toThrow();
});

test("a step cannot turn on joint changes, which no search would request", () => {
  const body = 'return base(node, input, { ...rules, jointChanges: "proposesLeave" });';
  for (const tick of listTicks(body)) expect(tick).toThrow(/Declare rules: { jointChanges/);
  for (const tick of listTicks(body, 'rules: { jointChanges: "appendsLeave" },'))
    expect(tick).not.toThrow();
});

test("a step cannot propose a membership change that its module lacks", () => {
  const body = `return base(node, { kind: "propose", change: { kind: "remove", member: 2 }, draws: input.draws }, rules);`;
  for (const tick of listTicks(body, 'unsupported: ["membership"],'))
    expect(tick).toThrow(/proposes a membership change/);
});

const requests = {
  electionTick: 3,
  proposals: 2,
  crashes: 2,
  restarts: 2,
  transfers: 1,
  compactions: 1,
};
const anyNetwork = { ...requests, delay: "async", order: "any" } as const;
const models: readonly ModelOptions[] = [
  { scenario: "rejoin", electionTick: 4 },
  { ...anyNetwork, scenario: "reads", reads: 3, readRetries: 3 },
  { ...anyNetwork, scenario: "replace-member" },
];

/**
 * Joint changes must be turned on by a declaration. And a scenario's first leader, which no step has elected, begins
 * as that of `extends` (see limits.md).
 */
const alsoReadOutside = ["jointChanges", "newLeader"];

extendedTest.for(listOtherValues("allowed").filter(([name]) => !alsoReadOutside.includes(name)))(
  "passing %s: %s gives the executions of its declaration",
  ([name, value]) => {
    const rules = { [name]: value };
    const modules: VariantModule[] = [
      { extends: "etcd-3.6", rules, step: (node, input, own, base) => base(node, input, own) },
      {
        extends: "etcd-3.6",
        step: (node, input, own, base) => base(node, input, { ...own, ...rules }),
      },
    ];
    const random = new Random(testSeed);
    for (const options of models) {
      const clusters = modules.map((module) =>
        createUnreducedCluster(buildModel(toVariant(module), options)),
      );
      let states = clusters.map(({ initial }) => initial[0]);
      for (let i = 0; i < 30; i += 1) {
        const [declared, passed] = clusters.map((cluster, j) =>
          listEnabledSteps(cluster, states[j]!),
        );
        expect(passed!.map(({ after }) => after)).toEqual(declared!.map(({ after }) => after));
        if (declared!.length === 0) break;
        const taken = random.drawInteger(declared!.length);
        states = [declared![taken]!.after, passed![taken]!.after];
      }
    }
  },
);
