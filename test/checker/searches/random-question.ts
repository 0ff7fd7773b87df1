/** Random questions: rules that no version of etcd had, odd numbers, scarce budgets, any regime. */

import fc from "fast-check";

import { resolveSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import type { ConfigOverrides } from "../../../model/cluster/config.ts";
import { mutationNames } from "../../../model/raft/rules.ts";
import type { MutationName, VersionRules } from "../../../model/raft/rules.ts";
import { scenarioNames } from "../../../model/cluster/scenarios.ts";
import { etcd314Rules, etcd34Rules } from "../../../model/cluster/variants.ts";
import { budgetsOf } from "./random-questions.ts";

/** Every field of the rules from one version or the other, whichever. */
const rules: fc.Arbitrary<VersionRules> = fc
  .tuple(
    fc.array(fc.boolean(), { minLength: 20, maxLength: 20 }),
    fc.constantFrom("electionTickLess1AtOnce", "electionTickLess2OncePeersConnect", "none"),
    fc.boolean(),
    fc.boolean(),
    fc.oneof(
      { arbitrary: fc.constant(null), weight: 2 },
      { arbitrary: fc.constantFrom(...mutationNames), weight: 1 },
    ),
  )
  .map(([takes, restartTicks, checkQuorum, preVote, bug]) => {
    const names = Object.keys(etcd314Rules) as (keyof VersionRules)[];
    const fields = names.map((name, at) => [
      name,
      (takes[at] === true ? etcd34Rules : etcd314Rules)[name],
    ]);
    const given: { readonly bug: MutationName | null } = { bug };
    return {
      ...(Object.fromEntries(fields) as VersionRules),
      restartTicks,
      checkQuorum,
      preVote,
      ...given,
    } as VersionRules;
  });

/** Scarce: with many faults at once a graph is too large to be searched plainly. */
const rarely = fc.oneof(
  { arbitrary: fc.constant(0), weight: 9 },
  { arbitrary: fc.constant(1), weight: 1 },
);
const budgets = budgetsOf(rarely);

const regime: fc.Arbitrary<ConfigOverrides> = fc.record({
  delay: fc.constantFrom<NonNullable<ConfigOverrides["delay"]>[]>(
    "sync",
    "sync",
    "sync",
    "sync",
    "sync",
    "sync",
    0,
    1,
    "async",
  ),
  order: fc.constantFrom("fifo", "any"),
  loss: rarely,
  dup: rarely,
  skew: fc.constantFrom(1, 1, 1, 2),
  capacity: fc.constantFrom(8, 8, 8, 2, 1),
  maxCampaigns: fc.constantFrom(0, 1, 1, 1, 2),
  countedStepDowns: fc.constantFrom(null, 2),
});

export const randomQuestion: fc.Arbitrary<ModelSetup> = fc
  .record({
    rules,
    budgets,
    regime,
    scenario: fc.constantFrom(...scenarioNames),
    electionTick: fc.constantFrom(2, 2, 2, 3, 4),
    term: fc.constantFrom(1, 7, 151),
    oneEntryPerAppend: fc.boolean(),
  })
  .map(({ rules: own, scenario, term, oneEntryPerAppend, ...options }) => {
    const terms = scenario === "figure-8" ? {} : { term };
    const question = resolveSetup("etcd-3.4", { scenario, ...terms, ...options });
    return {
      ...question,
      variant: { ...question.variant, name: "random", rules: own },
      scenario: { ...question.scenario, oneEntryPerAppend },
    };
  });
