/**
 * Any question that a user can ask: variants and scenarios as files would give them, and a network. What is
 * left out is as in a plain question, so that fast-check shrinks a failure to what matters.
 */

import fc from "fast-check";

import { resolveSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import { UsageError } from "../../../checker/usage-error.ts";
import { mutants, variants } from "../../../model/cluster/variants.ts";
import { noFaults } from "../../../model/cluster/config.ts";
import type { Budgets, ConfigOverrides } from "../../../model/cluster/config.ts";
import { scenarios } from "../../../model/cluster/scenarios.ts";
import type { ScenarioFile, VariantFile } from "../../../traces/schema/documents.ts";
import { ruleFieldSchemas } from "../../../traces/schema/model-schema.ts";

/** Plain data: what a failure prints, a user can ask. */
export interface Question {
  readonly variant: string | VariantFile;
  readonly scenario: ScenarioFile;
  readonly regime: ConfigOverrides;
}

/** null: the files contradict themselves, as a usage error says. */
export function setupIn({ variant, scenario, regime }: Question): ModelSetup | null {
  try {
    return resolveSetup(variant, { scenario, regime });
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
}

const header = { version: 2, name: "own" } as const;
const names = ["mn-0", "mn-1", "sn-2"] as const;
const name = fc.constantFrom(...names);
const asGiven = fc.constant(undefined);

/** Mostly as it is: each change multiplies the states, and hides others. */
const rarely = <Value>(value: fc.Arbitrary<Value>, weight = 4): fc.Arbitrary<Value | undefined> =>
  fc.oneof({ arbitrary: asGiven, weight }, { arbitrary: value, weight: 1 });

/** Without the fields that are as given. */
const given = <Fields extends object>(fields: Fields): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Fields;

/* Rules: those of a version, a planted bug, or a version with any of its rules changed. */

const wordsOf = (field: object): readonly unknown[] =>
  "enum" in field ? (field.enum as unknown[]) : [true, false];

const changedRule = fc
  .constantFrom(...Object.entries(ruleFieldSchemas).filter(([rule]) => rule !== "wording"))
  .chain(([rule, field]) => fc.constantFrom(...wordsOf(field)).map((word) => ({ [rule]: word })));

const bases = ["etcd-3.4", "etcd-3.5", "etcd-3.6", "etcd-3.1.4", "raft-basic"] as const;
const ownVariant = fc
  .tuple(fc.constantFrom(...bases), fc.array(changedRule, { minLength: 1, maxLength: 3 }))
  .map(([base, rules]): VariantFile => ({
    format: "quorate-variant",
    ...header,
    extends: base,
    rules: Object.assign({}, ...rules) as object,
  }));

const variant = fc.oneof(
  fc.constantFrom(...variants.map((one) => one.name)),
  ownVariant,
  fc.constantFrom(...mutants.map((one) => one.name)),
);

/* Scenarios. */

const one = rarely(fc.constant(1), 5);
const budgets = fc
  .record(Object.fromEntries(Object.keys(noFaults).map((name) => [name, one])))
  .map((own): Partial<Budgets> => given(own));

const link = fc
  .tuple(name, fc.constantFrom("--", "->"), name)
  .filter(([from, , to]) => from !== to)
  .map((parts) => [parts.join("")]);

type Cluster = NonNullable<ScenarioFile["cluster"]>;

/** One member leads; the others may lag behind in log and term, be down, cut off or just restarted. */
const cluster = fc
  .tuple(
    fc.boolean(),
    ...[0, 1].map(() =>
      fc.record({
        condition: rarely(fc.constantFrom("restarted", "down", "isolated"), 2),
        last: fc.constantFrom(20, 20, 18),
        ahead: fc.constantFrom(0, 0, 0, 1, 2),
      }),
    ),
  )
  .map(([isCommitted, ...others]): Cluster => [
    ...others.map(
      ({ condition, last, ahead }, at) =>
        ({
          name: names[at] ?? "",
          term: 7 + ahead,
          log: [{ term: 7, last }],
          commit: 18,
          ...given({ condition }),
        }) as Cluster[number],
    ),
    {
      name: names[2],
      role: "leader",
      term: 7,
      log: [{ term: 7, last: 20 }],
      commit: isCommitted ? 20 : 18,
    },
  ]);

const memberOverrides = fc
  .tuple(name, fc.oneof(changedRule, fc.constantFrom({ electionTick: 4 }, { electionTick: 3 })))
  .map(([member, rules]) => ({ [member]: rules }));

const scenario = fc
  .record({
    extends: fc.constantFrom(...scenarios.map((known) => known.name)),
    electionTick: fc.constantFrom(2, 3),
    budgets,
    targets: rarely(fc.subarray([...names]), 1),
    cluster: rarely(cluster, 1),
    broken: rarely(link),
    flappingLinks: rarely(link),
    pauseTicks: rarely(fc.constantFrom(1, 2, 4)),
    unlimitedFaults: rarely(fc.constant(true), 8),
    memberOverrides: rarely(memberOverrides),
    voters: rarely(fc.constant(["mn-0", "sn-2"])),
    oneEntryPerAppend: rarely(fc.constant(true)),
  })
  .map(
    (own): ScenarioFile =>
      ({ format: "quorate-scenario", ...header, ...given(own) }) as ScenarioFile,
  );

/* Networks. */

const regime = fc
  .record({
    network: fc.constantFrom<ConfigOverrides[]>(
      { delay: "sync" },
      { delay: "sync" },
      { delay: 0 },
      { delay: 1 },
    ),
    loss: one,
    dup: one,
    order: rarely(fc.constant("any" as const)),
    skew: rarely(fc.constant(2), 8),
  })
  .map(({ network, ...faults }): ConfigOverrides => ({
    ...network,
    ...(given(faults) as ConfigOverrides),
  }));

export const anyQuestion: fc.Arbitrary<Question> = fc.record({ variant, scenario, regime });

/* Links that stay broken in a healthy cluster, as `quorate links` asks. */

export interface LinksQuestion {
  readonly variant: VariantFile;
  readonly electionTick: number;
  readonly broken: readonly string[];
}

const oneWays = names.flatMap((from) =>
  names.flatMap((to) => (from === to ? [] : [`${from}->${to}`])),
);

/** Mostly links of the leader, whose loss matters most. */
const broken = fc
  .tuple(
    ...oneWays.map((link) =>
      fc
        .integer({ min: 0, max: 9 })
        .map((drawn) => (drawn >= (link.includes("sn-2") ? 4 : 8) ? [link] : [])),
    ),
  )
  .map((links) => links.flat());

export const anyLinks: fc.Arbitrary<LinksQuestion> = fc.record({
  variant: ownVariant,
  electionTick: fc.constant(3),
  broken,
});
