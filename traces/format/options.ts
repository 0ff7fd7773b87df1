/**
 * Defines the options of a model check, which are shared by the command line, the library and sweep
 * plans. The name of each option is the camelCase form of its command-line flag.
 */

import Type from "typebox";
import type { TSchema } from "typebox";

import type { FaultBudgets, MemberReplacementStep } from "../../model/cluster/config.ts";
import type { ScenarioFile } from "./documents.ts";
import {
  budgetFieldSchemas,
  clusterSizeSchema,
  electionTickSchema,
  pauseTicksSchema,
  replacementStepSchema,
  tickMsSchema,
} from "./model-schema.ts";
import { countSchema, createIntegerSchema, nameSchema, stringEnum } from "./shared-types.ts";

/** Options that select the initial state and the timing. Omitted values come from the scenario. */
export interface InitialStateOptions {
  /**
   * The name of a built-in scenario, the path of a scenario file, or the parsed contents of such a
   * file. Default: "rejoin".
   */
  readonly scenario?: string | ScenarioFile;
  /**
   * The number of members: 3 or 5 in general, or 2 to 7 in a scenario that replaces a member.
   */
  readonly members?: number;
  /** The initial term. */
  readonly term?: number;
  /** Overrides the variant's PreVote setting. */
  readonly preVote?: boolean;
  /** The length of a tick (etcd's heartbeat interval), in milliseconds. */
  readonly tickMs?: number;
  /** The base election timeout, in ticks. */
  readonly electionTick?: number;
  /** The base election timeout, in milliseconds. It is rounded down to whole ticks, as in etcd. */
  readonly electionTimeout?: number;
}

/**
 * All options of a model check. A fault budget, such as `crashes`, is the maximum number of faults
 * of that kind in one execution.
 */
export interface ModelOptions extends InitialStateOptions, Partial<FaultBudgets> {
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
   * Selects when a randomized election timeout is chosen. With "eager", it is chosen when the timer
   * is reset, which enlarges the state space. With "lazy", the choice is deferred until the timer
   * can expire. Default: "lazy".
   */
  readonly timeouts?: "lazy" | "eager";
  /**
   * Controls term normalization: false disables it and true requires it. By default, it is used
   * wherever it is sound.
   */
  readonly termNormalization?: boolean;
  /** Controls partial-order reduction, in the same way as `termNormalization`. */
  readonly por?: boolean;
  /** Controls symmetry reduction, in the same way as `termNormalization`. */
  readonly symmetry?: boolean;
  /** Controls property-specific state abstraction, in the same way as `termNormalization`. */
  readonly abstraction?: boolean;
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

const initialStateOptionSchemas: Record<keyof InitialStateOptions, TSchema> = {
  scenario: nameOrDocumentSchema,
  members: clusterSizeSchema,
  term: countSchema,
  preVote: Type.Boolean(),
  tickMs: tickMsSchema,
  electionTick: electionTickSchema,
  electionTimeout: createIntegerSchema("a positive integer (milliseconds)", 1),
};

const reductionOptionSchemas = {
  timeouts: stringEnum("lazy", "eager"),
  termNormalization: Type.Boolean(),
  por: Type.Boolean(),
  symmetry: Type.Boolean(),
  abstraction: Type.Boolean(),
};

/** The options that take a single value. A sweep can vary any of them. */
export const scalarOptionSchemas = {
  ...initialStateOptionSchemas,
  network: stringEnum("sync", "async"),
  delay: Type.Union([countSchema, stringEnum("sync", "async")], {
    description: 'a number of ticks, "sync" or "async"',
  }),
  order: stringEnum("fifo", "any"),
  loss: countSchema,
  dup: countSchema,
  skew: Type.Union([positiveInteger, stringEnum("async")], {
    description: 'a positive number of ticks or "async"',
  }),
  ...budgetFieldSchemas,
  pauseTicks: pauseTicksSchema,
  capacity: positiveInteger,
  maxCampaigns: countSchema,
  ...reductionOptionSchemas,
};

export const modelOptionSchemas: Record<keyof ModelOptions, TSchema> = {
  ...scalarOptionSchemas,
  targets: listOf(nameSchema, "members"),
  broken: listOf(nameSchema, "links"),
  flapping: listOf(nameSchema, "links"),
  changes: listOf(replacementStepSchema, "steps"),
};

/**
 * The options of `quorate odds`. That command does not model faults. It accepts fault budgets only
 * so that the user can set a scenario's budgets to 0.
 */
export const oddsOptionSchemas = { ...initialStateOptionSchemas, ...budgetFieldSchemas };

export const searchLimitOptionSchemas = {
  maxStates: positiveInteger,
  maxSeconds: Type.Number({ description: "a positive number of seconds", exclusiveMinimum: 0 }),
};
