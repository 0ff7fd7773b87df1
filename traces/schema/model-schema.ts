/**
 * Schemas of the model's own types, as far as traces contain them. Each names every field of its type and
 * every word of its unions, so that a new one does not compile until it is here.
 */

import Type from "typebox";
import type { TSchema } from "typebox";

import type { Action, Environment, Left } from "../../model/cluster/environment.ts";
import type { Member } from "../../model/cluster/member.ts";
import { clusterBudgets, readBudgets } from "../../model/cluster/config.ts";
import type { Budgets, OperatorStep, Regime } from "../../model/cluster/config.ts";
import type { Identity, Link, Scenario, StartingMember } from "../../model/cluster/scenarios.ts";
import type { MessageType } from "../../model/raft/message.ts";
import type { Change, NodeState, EntryRun } from "../../model/raft/node.ts";
import { bugs, optionalRules, versionRules } from "../../model/raft/rules.ts";
import type { OwnRules, Rule, VersionRules } from "../../model/raft/rules.ts";
import { closed, count, countOrNull, eachOf, integer, name, text } from "./shared-types.ts";

type Fields<Of> = { readonly [Key in keyof Required<Of>]: TSchema };

const whole = <Of>(fields: Fields<Of>) => Type.Unsafe<Of>(Type.Object(fields, closed));

const oneOf = <Word extends string>(words: Readonly<Record<Word, true>>) =>
  Type.Unsafe<Word>({ enum: Object.keys(words) });

const boolean = Type.Boolean();
const optional = Type.Optional;
/** Of one cluster. */
export const membersMax = 7;
const node = integer(`a member's number, from 1 to ${membersMax}`, 1, membersMax);

/** The fields with which traces and results record their search configuration. */
export const configFields = {
  network: whole<Regime["network"]>({
    delay: Type.Union([count, Type.Unsafe({ enum: ["sync", "lockstep", "async"] })], {
      description: 'a number of ticks, "sync", "lockstep" or "async"',
    }),
    order: oneOf({ fifo: true, any: true }),
    loss: count,
    dup: count,
    skew: Type.Union([count, Type.Literal("async")], {
      description: 'a number of ticks or "async"',
    }),
    timers: optional(Type.Literal("free")),
  }),
  bounds: whole<Regime["bounds"]>({
    capacity: count,
    maxCampaigns: countOrNull,
    countedStepDowns: countOrNull,
  }),
  reductions: whole<Regime["reductions"]>({
    timeouts: oneOf({ lazy: true, eager: true }),
    termNormalization: boolean,
    por: boolean,
    symmetry: optional(boolean),
    abstraction: optional(oneOf({ progress: true, safety: true, reads: true, none: true })),
  }),
};

const valueOf = ({ description, values }: Rule): TSchema =>
  typeof values[0] === "boolean" ? boolean : Type.Unsafe({ title: description, enum: [...values] });

const eachRule = <Name extends string>(
  rules: Readonly<Record<Name, Rule>>,
  schemaOf: (rule: Rule) => TSchema,
): Record<Name, TSchema> =>
  Object.fromEntries(
    Object.entries<Rule>(rules).map(([name, rule]) => [name, schemaOf(rule)]),
  ) as Record<Name, TSchema>;

/** Without the planted bug, which users' variants do not have. */
export const ruleFields: Fields<Omit<VersionRules, "bug">> = {
  ...eachRule(versionRules, valueOf),
  ...eachRule(optionalRules, (rule) => optional(valueOf(rule))),
};

export const rules = whole<VersionRules>({
  ...ruleFields,
  bug: Type.Unsafe<VersionRules["bug"]>({ enum: [null, ...bugs] }),
});

export const memberOverrides = Type.Unsafe<OwnRules>(
  Type.Partial(
    Type.Object({
      ...ruleFields,
      electionTick: integer("a whole number from 2 to 100000", 2, 100_000),
    }),
    closed,
  ),
);

export const budgetFields: Fields<Budgets> = {
  ...eachOf(clusterBudgets, count),
  ...eachOf(readBudgets, optional(count)),
};

const change = whole<Change>({
  kind: oneOf<Change["kind"]>({ addVoter: true, addLearner: true, remove: true }),
  member: node,
});
const ids = Type.Array(node, { maxItems: membersMax });

const entries = Type.Array(
  whole<EntryRun>({ term: count, last: count, change: optional(change) }),
  {
    description: "an array of runs of entries, each of one term, up to and including an index",
  },
);

const memberId = Type.String({
  description: "a member's id: 1 to 16 hexadecimal digits",
  pattern: "^[0-9a-f]{1,16}$",
});

export const startingFields: Fields<Omit<StartingMember, "id" | "electionElapsed">> = {
  name,
  condition: oneOf<StartingMember["condition"]>({
    up: true,
    down: true,
    isolated: true,
    restarted: true,
  }),
  role: oneOf<StartingMember["role"]>({ follower: true, leader: true }),
  term: count,
  vote: count,
  lead: count,
  commit: count,
  log: entries,
  compacted: optional(count),
};

const startingMember = whole<StartingMember>({
  ...startingFields,
  id: optional(memberId),
  electionElapsed: optional(count),
});

export const electionTick = integer("a whole number from 2 to 100000", 2, 100_000);
export const tickMs = integer("a whole number from 1 to 1000000000", 1, 1_000_000_000);
export const pauseTicks = integer("a whole number from 1 to 1000", 1, 1000);
export const size = integer(`a whole number from 2 to ${membersMax}`, 2, membersMax);

const links = Type.Array(whole<Link>({ from: node, to: node, oneWay: boolean }), { maxItems: 20 });

export const operatorStep = oneOf<OperatorStep>({
  add: true,
  learner: true,
  promote: true,
  remove: true,
});

export const scenario = whole<Scenario>({
  name: oneOf<Scenario["name"]>({
    rejoin: true,
    partition: true,
    "leader-crash": true,
    bootstrap: true,
    "figure-8": true,
    "rejoin-far-behind": true,
    "replace-member": true,
    "replace-dead-member": true,
    reads: true,
  }),
  description: text,
  members: integer("a whole number from 2 to 7", 2, membersMax),
  term: count,
  electionTick,
  tickMs,
  budgets: whole<Budgets>(budgetFields),
  targets: Type.Array(node, { maxItems: membersMax }),
  oneEntryPerAppend: boolean,
  broken: optional(links),
  flappingLinks: optional(links),
  pauseTicks: optional(pauseTicks),
  unlimitedFaults: optional(Type.Literal(true)),
  memberOverrides: optional(Type.Record(Type.String({ pattern: "^[1-5]$" }), memberOverrides)),
  steps: optional(Type.Array(operatorStep)),
  own: optional(name),
  cluster: optional(Type.Array(startingMember, { minItems: 3, maxItems: membersMax })),
  voters: optional(ids),
});

export const identity = whole<Identity>({
  name,
  id: memberId,
  node,
});

type Counts = "term" | "logTerm" | "index" | "commit" | "rejectHint";

export interface SentMessage extends Readonly<Partial<Record<Counts, number>>> {
  readonly type: MessageType;
  readonly from: string;
  readonly to: string;
  readonly reject?: true;
  readonly entries?: readonly { readonly term: number; readonly last: number }[];
  readonly context?: string;
}

/** A replay checks the rest. */
export const action = Type.Unsafe<Action>(
  Type.Object({ kind: name, member: node, message: optional(Type.Object({ type: name })) }),
);

/**
 * Fields that a trace writes differently from the model: members by name, null for none. A field that may
 * be absent becomes null when it disappears.
 */
interface Shown {
  readonly vote: string | null;
  readonly lead: string | null;
  readonly leadTransferee: string | null;
  readonly votes: readonly { readonly from: string; readonly granted: boolean }[];
  readonly progress: readonly string[];
  readonly log: string;
  /** The term and index of the last entry. */
  readonly logTerm: number;
  readonly index: number;
  /** The number of messages in its inbox. */
  readonly inbox: number;
  /**
   * Single broken links of the member: they carry nothing to these members, nor from them, unless only one
   * way is broken.
   */
  readonly broken?: readonly { readonly to: string; readonly oneWay: boolean }[] | null;
}

type Plain<Fields> = {
  readonly [Name in keyof Fields]: Fields[Name] extends number ? number : Fields[Name];
};

/** A member as one flat set of fields; times are in ticks. */
export type MemberFields = Plain<Omit<Member & NodeState, keyof Shown | "node" | "id">> & Shown;

export type EnvironmentFields = Readonly<Omit<Environment, "left">> & Left;
