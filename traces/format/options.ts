/**
 * Defines the options of a model check, which are shared by the command line, the library and sweep
 * plans. One table gives each option its schema and its flag. The name of an option is the
 * camelCase form of that flag.
 */

import { mapValues, pickBy } from "es-toolkit";
import Type, { type TSchema } from "typebox";

import {
  memberReplacementStepNames,
  type MemberReplacementStep,
} from "../../model/cluster/config.ts";
import {
  budgetDefinitions,
  type FaultBudgets,
  type BudgetNameWith,
} from "../../model/cluster/budgets.ts";
import { reductionSwitchNames, type ReductionSwitch } from "../../model/reductions/registry.ts";
import type { ScenarioFile } from "./documents.ts";
import {
  clusterSizeSchema,
  electionTickSchema,
  pauseTicksSchema,
  replacementStepSchema,
  tickMsSchema,
} from "./model-schema.ts";
import { countSchema, createIntegerSchema, nameSchema, stringEnum } from "./shared-types.ts";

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
  /** The number of members, from 2 to 7. Some scenarios need more than 2. */
  readonly members?: number;
  /** Overrides the variant's PreVote setting. */
  readonly preVote?: boolean;
  /** The length of a tick, in milliseconds. */
  readonly heartbeatInterval?: number;
  /** The base election timeout, in ticks. */
  readonly electionTick?: number;
  /** The base election timeout, in milliseconds. It is rounded down to whole ticks, as in etcd. */
  readonly electionTimeout?: number;
  /**
   * The network model. With "sync", every message arrives before any member's next tick. With
   * "async", messages can be delayed indefinitely. Default: "sync", or "async" in the "reads"
   * scenario.
   */
  readonly network?: "sync" | "async";
  /**
   * The maximum message delay, measured in ticks of the receiver. This option is an alternative to
   * `network`, and also accepts that option's values.
   */
  readonly delay?: number | "sync" | "async";
  /** The mean one-way latency for `RecoveryTime`, in milliseconds. Default: 10. */
  readonly latency?: number;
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
   * Whether liveness assumes that timeouts collide with an election only finitely often. It applies
   * only if `delay` is a number. Default: true.
   */
  readonly fairTimeouts?: boolean;
  /**
   * Under fair timeouts, worst cases cover the executions with no collision. This adds those with up
   * to this many, which needs a far larger search.
   */
  readonly collisions?: number;
  /** The members that may fail, by name or number. Default: all, unless the scenario names some. */
  readonly targets?: readonly string[];
  /**
   * Links that are broken from the start, written as "A--B" (both ways) or "A->B" (one way), where
   * A and B are member names or numbers.
   */
  readonly broken?: readonly string[];
  /** Links that break and heal any number of times. */
  readonly flapping?: readonly string[];
  /** Replaces each partition with a pause of this many ticks. */
  readonly pauseTicks?: number;
  /** The sequence of membership changes to perform in a scenario that replaces a member. */
  readonly changes?: readonly MemberReplacementStep[];
  /** The maximum number of messages per channel. Default: 8. */
  readonly capacity?: number;
  /** The maximum number of campaigns. Default: unlimited, or 4 without term normalization. */
  readonly maxCampaigns?: number;
  /**
   * The maximum length of a log in the check of safety on any network. That check runs only if no
   * `scenario` is given. Default: 2, or 1 if a check of 7 members adds it to the default scenario.
   */
  readonly maxEntries?: number;
  /**
   * The seed of the random search in the check of safety on any network, and of `RecoveryTime`.
   * The same seed gives the same report. Default: 1.
   */
  readonly seed?: number;
  /** Multiplies the size of every random sample. Default: 1. */
  readonly effort?: number;
  /** Runs only the first rounds of the default check of a change. Default: false. */
  readonly quick?: boolean;
  /** The reductions to disable. By default, each is used wherever it is sound. */
  readonly noReduction?: readonly ReductionSwitch[];
}

/** Limits on a check. When one is reached, undecided properties get the verdict "unknown". */
export interface SearchLimitOptions {
  /** The maximum number of states in each search. */
  readonly maxStates?: number;
  /** The maximum duration of the whole check, in seconds. Default: 60. */
  readonly maxSeconds?: number;
}

/** The schema of an option, and how it is written on the command line. */
export interface OptionDefinition {
  readonly schema: TSchema;
  readonly help: string;
  /**
   * The form of the flag's argument. A "flag" has none. A "switch" can also be negated with `--no-`. A
   * "negation" has only the negated form. A "duration" is in milliseconds, but need not be whole.
   */
  readonly syntax:
    | "n"
    | "name"
    | "list"
    | "milliseconds"
    | "duration"
    | "seconds"
    | "flag"
    | "switch"
    | "negation";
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

const defineCount = (
  help: string,
  schema: TSchema = createIntegerSchema("a whole number, such as 0 or 2", 0),
): OptionDefinition => ({
  schema,
  syntax: "n",
  help,
});

const initialStateOptions = {
  scenario: {
    schema: nameOrDocumentSchema,
    syntax: "name",
    help: 'a name from "quorate list scenarios" or a .json file; default: rejoin',
  },
  members: defineCount("cluster size, from 2 to 7", clusterSizeSchema),
  preVote: {
    schema: Type.Boolean(),
    syntax: "switch",
    help: "PreVote on all members (a scenario's memberOverrides sets it on some)",
  },
  heartbeatInterval: {
    schema: tickMsSchema,
    syntax: "milliseconds",
    help: "length of a tick, such as 100ms",
  },
  electionTimeout: {
    schema: createIntegerSchema("a positive integer (milliseconds)", 1),
    syntax: "milliseconds",
    help: "election timeout, such as 1s",
  },
  electionTick: defineCount("election timeout in ticks", electionTickSchema),
} as const;

const messageCount = createIntegerSchema(
  "a number of messages per execution, such as 1 (not a rate)",
  0,
);

const networkOptions = {
  network: {
    schema: stringEnum("sync", "async"),
    syntax: "name",
    help: "sync (every message arrives before the next tick of any member) or async (unbounded delay); default: sync",
  },
  delay: defineCount(
    "bounded delay: the receiver may tick this many times before a message arrives",
    Type.Union([countSchema, stringEnum("sync", "async")], {
      description: 'a number of ticks (heartbeat intervals), "sync" or "async"',
    }),
  ),
  latency: {
    schema: Type.Number({ description: "0 to 60000 milliseconds", minimum: 0, maximum: 60_000 }),
    syntax: "duration",
    help: "mean one-way latency for RecoveryTime, such as 0.5ms; default: 10ms",
  },
  order: {
    schema: stringEnum("fifo", "any"),
    syntax: "name",
    help: "delivery order on each link: fifo or any",
  },
  loss: defineCount("number of messages that may be lost", messageCount),
  dup: defineCount("number of messages that may be delivered twice", messageCount),
  skew: defineCount(
    "maximum clock difference between running members, in ticks (async for no limit)",
    Type.Union([positiveInteger, stringEnum("async")], {
      description: 'a positive number of ticks or "async"',
    }),
  ),
  fairTimeouts: {
    schema: Type.Boolean(),
    syntax: "negation",
    help: "with --delay N, drop the assumption that split votes stop",
  },
  collisions: defineCount(
    "with --delay N, also find worst cases with up to this many timeouts during another member's election",
    createIntegerSchema("an integer from 1 to 9", 1, 9),
  ),
} as const;

const budgetOptions = Object.fromEntries(
  budgetDefinitions.flatMap(({ name, help }) => (help ? [[name, defineCount(help)]] : [])),
) as Record<BudgetNameWith<"help">, ReturnType<typeof defineCount>>;

const faultOptions = {
  ...budgetOptions,
  targets: {
    schema: listOf(nameSchema, "members"),
    syntax: "list",
    help: "members that may fail, by name or number; default: all, unless the scenario names some",
  },
  pauseTicks: defineCount(
    "pause a member for this many ticks instead of isolating it",
    pauseTicksSchema,
  ),
  broken: {
    schema: listOf(nameSchema, "links"),
    syntax: "list",
    help: "broken links: 1--2 (both directions) or '1->2' (one direction)",
  },
  flapping: {
    schema: listOf(nameSchema, "links"),
    syntax: "list",
    help: "links that break and heal repeatedly",
  },
  changes: {
    schema: listOf(replacementStepSchema, "steps"),
    syntax: "list",
    help: `steps that replace a member: ${memberReplacementStepNames.join(", ")}`,
  },
} as const;

const boundOptions = {
  capacity: defineCount("maximum number of messages in flight on each link", positiveInteger),
  maxCampaigns: defineCount("maximum number of campaigns (election rounds) per execution"),
  maxEntries: defineCount(
    "maximum log length when checking safety on any network; default: 2, or 1 in a default check of 7 members",
    positiveInteger,
  ),
  seed: defineCount(
    "seed of the random search on any network, and of RecoveryTime; default: 1",
    createIntegerSchema("an integer from 0 to 2147483647", 0, 2 ** 31 - 1),
  ),
  effort: defineCount(
    "take n times as many random steps; default: 1",
    createIntegerSchema("an integer from 1 to 1000", 1, 1000),
  ),
  quick: {
    schema: Type.Boolean(),
    syntax: "flag",
    help: "run a quick check of a change: only its first searches, in a few seconds",
  },
  noReduction: {
    schema: listOf(stringEnum(...reductionSwitchNames), "reductions"),
    syntax: "list",
    help: `reductions of the exact search to disable: ${reductionSwitchNames.join(", ")}; without term-normalization, --max-campaigns defaults to 4`,
  },
} as const;

const limitOptions: Record<keyof SearchLimitOptions, OptionDefinition> = {
  maxStates: defineCount("stop each search after this many states", positiveInteger),
  maxSeconds: {
    schema: Type.Number({ description: "a positive number of seconds", exclusiveMinimum: 0 }),
    syntax: "seconds",
    help: "stop after this time, such as 90s or 10m; default: 1 to 3 minutes, or none for a plain check of 3 members",
  },
};

/** The options of `quorate check` that affect its results, under the headings of its help. */
export const optionGroups: Readonly<Record<string, Readonly<Record<string, OptionDefinition>>>> = {
  "Initial state and timing:": initialStateOptions,
  "Network and clocks:": networkOptions,
  "Faults and client requests (maximum per execution):": faultOptions,
  "Bounds and reductions:": boundOptions,
  "Search limits (undecided properties are reported as unknown):": limitOptions,
};

const modelOptions: Record<keyof ModelOptions, OptionDefinition> = {
  ...initialStateOptions,
  ...networkOptions,
  ...faultOptions,
  ...boundOptions,
};

export const modelOptionSchemas = mapValues(modelOptions, ({ schema }) => schema);
export const searchLimitOptionSchemas = mapValues(limitOptions, ({ schema }) => schema);

/** The options that take a single value. A sweep can vary any of them. */
export const scalarOptionSchemas = pickBy(
  modelOptionSchemas,
  (_schema, name) => modelOptions[name].syntax !== "list",
);

/** Returns the fields of `options` that are among `names` and have a value. */
export const pickDefined = <Options extends object, Name extends keyof Options>(
  options: Options,
  names: readonly Name[],
): Pick<Options, Name> =>
  Object.fromEntries(
    Object.entries(options).filter(
      ([name, value]) => names.includes(name as Name) && value !== undefined,
    ),
  ) as Pick<Options, Name>;

/** Converts a name such as `readRetries` to `read-retries`. */
export const toFlagName = (name: string): string =>
  name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Returns the command-line arguments that are equivalent to an options object. */
export const toCliArguments = (options: object): readonly string[] =>
  Object.entries(options).flatMap(([name, value]): readonly string[] => {
    const flag = name === "delay" && typeof value === "string" ? "network" : toFlagName(name);
    if (value === undefined || (value === true && name === "fairTimeouts")) return [];
    if (value === false && name === "quick") return [];
    return typeof value === "boolean"
      ? [value ? `--${flag}` : `--no-${flag}`]
      : [`--${flag}`, String(value)];
  });
