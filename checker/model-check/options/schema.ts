/**
 * Defines the options that describe a model, such as `--members 5` or `--delay 2`: their types,
 * their schemas, and how each is spelled on the command line. check/check-options.ts adds the
 * options that say what to check in that model.
 */

import { difference, kebabCase } from "es-toolkit";
import Type, { type TSchema } from "typebox";

import type { SearchLimitOptions } from "#checker/core/default-limits.ts";
import type { MemberReplacementStep } from "#model/cluster/config.ts";
import {
  budgetDefinitions,
  type FaultBudgets,
  type BudgetNameWith,
} from "#model/cluster/scenarios/budgets.ts";
import { reductionSwitchNames, type ReductionSwitch } from "#model/reductions/registry.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import {
  clusterSizeSchema,
  durationSchema,
  electionTickSchema,
  pauseLengthSchema,
  replacementStepSchema,
  tickMsSchema,
  type Duration,
} from "#traces/format/model-schema.ts";
import {
  countSchema,
  createIntegerSchema,
  nameSchema,
  stringEnum,
} from "#traces/format/shared-types.ts";

/**
 * The options that define a model. Omitted values come from the scenario. A fault budget, such as
 * `crashes`, is the maximum number of faults of that kind in one execution.
 */
export interface ModelOptions extends Partial<Pick<FaultBudgets, BudgetNameWith<"help">>> {
  /**
   * The name of a built-in scenario, the path of a scenario file, or the parsed contents of such a
   * file. Default: "rejoin".
   */
  readonly scenario?: string | ScenarioFile;
  /**
   * Changes to the scenario's initial state, such as "mn-1.term=151", or to its settings, such as
   * "checkQuorum=false" or "mn-1.election-timeout=5s". Only that scenario is checked.
   */
  readonly set?: readonly string[];
  /** The number of members, from 2 to 7. Some scenarios need more than 2. */
  readonly members?: number;
  /** Overrides the variant's PreVote setting. */
  readonly preVote?: boolean;
  /** The length of a tick, in milliseconds. The election timeout keeps its length, as in etcd. */
  readonly heartbeatInterval?: number;
  /** The base election timeout, in ticks. */
  readonly electionTick?: number;
  /**
   * The base election timeout, in milliseconds. It is rounded down to whole ticks, as in etcd, and must
   * be at least five of them. The heartbeat interval stays as it is.
   */
  readonly electionTimeout?: number;
  /**
   * The network model. With "sync", every message arrives before any member's next tick. With
   * "async", messages can be delayed indefinitely. Default: "sync", or "async" in the "reads"
   * scenario.
   */
  readonly network?: "sync" | "async";
  /**
   * The maximum message delay, in ticks of the receiver, or as a duration such as "150ms", which is rounded
   * up to ticks. This option is an alternative to `network`, and also accepts that option's values.
   */
  readonly delay?: number | Duration | "sync" | "async";
  /** The delivery order on each link. Default: "fifo". */
  readonly order?: "fifo" | "any";
  /** The number of messages that may be lost. Default: 0. */
  readonly loss?: number;
  /** The number of messages that may be duplicated. Default: 0. */
  readonly dup?: number;
  /**
   * The maximum difference between the clocks of running members, in ticks, or "async" for no
   * limit. Default: 1, or "async" on the asynchronous network.
   */
  readonly skew?: number | "async";
  /**
   * Whether liveness assumes that random timeouts eventually end a series of split votes. It
   * applies only if `delay` is a number. Default: true.
   */
  readonly fairTimeouts?: boolean;
  /** The members that may fail, by name or number. Default: all, unless the scenario names some. */
  readonly targets?: readonly string[];
  /**
   * Links that are broken from the start, written as "A--B" (both ways) or "A->B" (one way), where
   * A and B are member names or numbers.
   */
  readonly broken?: readonly string[];
  /** Links that break and heal any number of times. */
  readonly flapping?: readonly string[];
  /** Replaces each partition with a stall of this many ticks. A duration is rounded up to ticks. */
  readonly pauseTicks?: number | Duration;
  /** The sequence of membership changes to perform in a scenario that replaces a member. */
  readonly changes?: readonly MemberReplacementStep[];
  /** The maximum number of messages per channel. Default: 8. */
  readonly capacity?: number;
  /** The maximum number of campaigns. Default: unlimited, or 4 without term normalization. */
  readonly maxCampaigns?: number;
  /** The reductions to disable. By default, each is used wherever it is sound. */
  readonly noReduction?: readonly ReductionSwitch[];
}

const positiveInteger = createIntegerSchema("a positive integer", 1);

const listOf = (item: TSchema, noun: string): TSchema =>
  Type.Array(item, {
    description: `a list of 1 to 20 distinct ${noun}`,
    minItems: 1,
    maxItems: 20,
    uniqueItems: true,
  });

/**
 * The schema of an option that accepts a name or an inline document. An inline document is
 * validated against its own schema when it is read.
 */
export const nameOrDocumentSchema = Type.Unsafe({
  type: ["string", "object"],
  description: "a name, a file path, or the contents of a file",
});

const wholeNumber = createIntegerSchema("a whole number, such as 0 or 2", 0);

const messageCount = createIntegerSchema(
  "a number of messages per execution, such as 1 (not a rate)",
  0,
);

const budgetSchemas = Object.fromEntries(
  budgetDefinitions.flatMap(({ name, help }) => (help ? [[name, wholeNumber]] : [])),
) as Record<BudgetNameWith<"help">, typeof wholeNumber>;

export const modelOptionSchemas: Record<keyof ModelOptions, TSchema> = {
  scenario: nameOrDocumentSchema,
  set: listOf(nameSchema, 'changes such as "mn-1.term=151"'),
  members: clusterSizeSchema,
  preVote: Type.Boolean(),
  heartbeatInterval: tickMsSchema,
  electionTimeout: createIntegerSchema("a positive integer (milliseconds)", 1),
  electionTick: electionTickSchema,
  network: stringEnum("sync", "async"),
  delay: Type.Union([countSchema, durationSchema, stringEnum("sync", "async")], {
    description:
      'a number of ticks (heartbeat intervals), a duration such as 150ms, "sync" or "async"',
  }),
  order: stringEnum("fifo", "any"),
  loss: messageCount,
  dup: messageCount,
  skew: Type.Union([positiveInteger, stringEnum("async")], {
    description: 'a positive number of ticks or "async"',
  }),
  fairTimeouts: Type.Boolean(),
  ...budgetSchemas,
  targets: listOf(nameSchema, "members"),
  pauseTicks: pauseLengthSchema,
  broken: listOf(nameSchema, "links"),
  flapping: listOf(nameSchema, "links"),
  changes: listOf(replacementStepSchema, "steps"),
  capacity: positiveInteger,
  maxCampaigns: wholeNumber,
  noReduction: listOf(stringEnum(...reductionSwitchNames), "reductions"),
};

export const searchLimitOptionSchemas: Record<keyof SearchLimitOptions, TSchema> = {
  maxStates: positiveInteger,
  maxSeconds: Type.Number({ description: "a positive number of seconds", exclusiveMinimum: 0 }),
};

export const timerOptionNames = ["heartbeatInterval", "electionTimeout", "electionTick"] as const;

/** The options that apply to every search of the suite. */
export const clusterOptionNames = ["members", ...timerOptionNames] as const;

/** The options of a model that a check accepts. */
export const modelOptionNames = difference(Object.keys(modelOptionSchemas), [
  "noReduction",
]) as Exclude<keyof ModelOptions, "noReduction">[];

/**
 * The options that describe a single scenario. Giving any of them replaces the default suite with
 * that scenario.
 */
export const scenarioOptionNames = difference<(typeof modelOptionNames)[number]>(modelOptionNames, [
  ...clusterOptionNames,
  "preVote",
]);

/** The faults and bounds that `--set` can give, as in `--set dup=1`. */
export const settingNames = [
  ...Object.keys(budgetSchemas),
  ...["order", "loss", "dup", "skew", "fairTimeouts", "pauseTicks", "capacity", "maxCampaigns"],
];

/** The settings that are common enough to have a flag too. */
const settingsWithFlags = ["crashes", "restarts", "proposals", "loss"];

/** Only a scenario file or a script can give these. */
export const optionsWithoutFlags = [
  "targets",
  "broken",
  "flapping",
  "changes",
  "network",
  "preVote",
  "noReduction",
];

/** Names an option as its user writes it: "--election-tick", "--set dup" or "targets". */
export function formatOptionName(name: string): string {
  if (optionsWithoutFlags.includes(name)) return name;
  const needsSet = settingNames.includes(name) && !settingsWithFlags.includes(name);
  return needsSet ? `--set ${name}` : `--${kebabCase(name)}`;
}
