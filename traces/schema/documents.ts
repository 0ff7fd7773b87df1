/** The documents that quorate writes and reads. Each is defined once, with its type and its JSON Schema. */

import Type from "typebox";
import type { Static } from "typebox";

import type { Budgets } from "../../model/cluster/config.ts";
import type { InitialMemberSpec } from "../../model/cluster/scenarios.ts";
import {
  actionSchema,
  budgetFieldSchemas,
  electionTickSchema,
  memberIdentitySchema,
  replacementStepSchema,
  memberOverridesSchema,
  configFields,
  ruleFieldSchemas,
  rulesSchema,
  scenarioSchema,
  clusterSizeSchema,
  pauseTicksSchema,
  initialMemberFieldSchemas,
  tickMsSchema,
} from "./model-schema.ts";
import type { EnvironmentFields, MemberFields, TraceMessage } from "./model-schema.ts";
import {
  nullableAmountSchema,
  noAdditionalProperties,
  countSchema,
  nullableCountSchema,
  countsByNameSchema,
  documentSchema,
  hashSchema,
  nameSchema,
  nullableNameSchema,
  pairSchema,
  probabilitySchema,
  runTimingsSchema,
  textSchema,
  nullableTextSchema,
  verdictSchema,
  strictObject,
  stringEnum,
} from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";

const optional = Type.Optional;

/** What a step changed, as [before, after]; unchanged fields are absent. */
export interface StateChanges {
  readonly members: Readonly<Record<string, FieldChanges<MemberFields>>>;
  readonly environment: FieldChanges<EnvironmentFields>;
}

export type FieldChanges<Fields> = {
  readonly [Field in keyof Fields]?: readonly [before: Fields[Field], after: Fields[Field]];
};

const object = Type.Object({});

/** What the model computes anew in a replay, which checks it; so its schema is loose. */
const traceStep = strictObject({
  /** As in the model: members by number, every field of a message. */
  action: actionSchema,
  /** The name of the member whose step it is. */
  member: nameSchema,
  /** The lines that etcd prints at level "info" and above. */
  log: Type.Array(textSchema),
  changes: Type.Unsafe<StateChanges>(object),
  /** All messages that the rules sent, also those that a broken link then lost. */
  sent: Type.Unsafe<readonly TraceMessage[]>(Type.Array(object)),
  /** A hash of the whole state afterwards. */
  hash: hashSchema,
});
export type TraceStep = InferReadonly<typeof traceStep>;

export interface InitialState {
  readonly members: Readonly<Record<string, MemberFields>>;
  readonly environment: EnvironmentFields;
  readonly hash: string;
}

const traceKind = stringEnum("counterexample", "lasso", "witness", "walk");
export type TraceKind = Static<typeof traceKind>;

export const traceSchema = documentSchema(
  "quorate-trace",
  "trace",
  "A run of the model, step by step, with all that a replay needs.",
  {
    kind: traceKind,
    variant: nameSchema,
    /** In full, so that a variant from a user's file can be replayed too. */
    rules: rulesSchema,
    scenario: nameSchema,
    scenarioSettings: scenarioSchema,
    ...configFields,
    property: nameSchema,
    /** The file of a user's own property; a replay needs it again. */
    propertyFrom: optional(nameSchema),
    /** Why the last state violates the property, or what a lasso, witness or walk shows. */
    reason: textSchema,
    members: Type.Array(memberIdentitySchema, { minItems: 1, maxItems: 7 }),
    initial: Type.Unsafe<InitialState>(object),
    steps: Type.Array(traceStep),
    /** For a lasso: the index of the first step of its cycle, which fills the rest `laps` times. */
    loop: optional(countSchema),
    loopIterations: optional(Type.Literal(2)),
    /** For a counterexample that continues after the violation: the index of the violating step. */
    violatedAt: optional(countSchema),
    /** For a trace that `validate` found: how it relates to the logs. */
    history: optional(
      strictObject({
        matchedLines: countSchema,
        /** How late a tick or a log line was allowed to be. */
        toleranceMs: countSchema,
        /** The time of each step since the initial state. */
        stepTimesMs: Type.Array(countSchema),
        /** By member: what its clock read in the initial state, on the scale of its log's timestamps. */
        clockStartMs: Type.Record(Type.String(), Type.Number()),
        /** The location of each matched line, and the index of the step that prints it. */
        lines: Type.Array(strictObject({ step: countSchema, file: textSchema, line: countSchema })),
      }),
    ),
  },
);
export type Trace = InferReadonly<typeof traceSchema>;

export type Verdict = Static<typeof verdictSchema>;

const worst = Type.Union([countSchema, Type.Literal("unbounded"), Type.Null()], {
  description: 'a whole number from 0, "unbounded", or null where the search was cut',
});
/** A worst case over all executions; null: unknown, as the search was cut or a bound could hide it. */
export type WorstCaseValue = Static<typeof worst>;

/** The over-approximation that gave a result. Absent for the exact search. */
const method = optional(Type.Union([Type.Literal("term-by-term"), Type.Literal("absent-member")]));

const resultFields = {
  variant: nameSchema,
  scenario: nameSchema,
  ...configFields,
  method,
  property: nameSchema,
  verdict: verdictSchema,
  reason: optional(textSchema),
  worst: optional(
    Type.Union([countSchema, Type.Literal("unbounded")], {
      description: 'a whole number from 0, or "unbounded"',
    }),
  ),
  depth: optional(countSchema),
  /** The name of the trace's file. */
  trace: optional(nameSchema),
  /** The name of the counterexample's HTML report. */
  html: optional(nameSchema),
  /** The verdict that `--expect` asked for. */
  expected: optional(verdictSchema),
  /** What limits the verdict, in words: a bound that was hit, or a property that nothing exercised. */
  notes: optional(Type.Array(textSchema)),
};
const result = strictObject(resultFields);
export type PropertyResult = InferReadonly<typeof result>;

const exploration = strictObject({
  variant: nameSchema,
  scenario: optional(nameSchema),
  states: countSchema,
  transitions: countSchema,
  depth: countSchema,
  /** The reductions that were applied (`quorate list reductions`). */
  reductions: optional(Type.Array(nameSchema)),
  /** How often each bound refused a step. */
  boundHits: countsByNameSchema,
  /** How often each kind of action was taken. */
  actions: countsByNameSchema,
  /** States whose successors are unknown: none unless cut. */
  frontier: optional(countSchema),
  /** Stopped before every state was visited, as every property was violated. */
  endedEarly: optional(Type.Boolean()),
  /** Which limit was reached, if `stopReason` is "memory". */
  memoryLimit: optional(stringEnum("machine", "heap", "kernel")),
  /** Why the search stopped early, or null. */
  stopReason: nullableTextSchema,
});
export type SearchStatistics = InferReadonly<typeof exploration>;

/** The header of a text report. */
const assumptions = strictObject({
  model: textSchema,
  scenario: textSchema,
  network: textSchema,
  clocks: textSchema,
  bounds: Type.Array(textSchema),
  /** The faults and client requests that may occur. */
  faults: Type.Array(textSchema),
  excludedFaults: Type.Array(textSchema),
  /** Null if no checked property depends on fairness. */
  fairness: nullableTextSchema,
});
export type Assumptions = InferReadonly<typeof assumptions>;

const checkSummary = strictObject({
  variant: nameSchema,
  scenario: nameSchema,
  /** Members, timing, fault budgets and fault targets. */
  scenarioSettings: scenarioSchema,
  network: configFields.network,
  bounds: configFields.bounds,
  /** An over-approximation covers more than the three fields above; `assumptions` says what. */
  method,
  /** The term-by-term search's only bound: the number of entries in each log. */
  maxEntries: optional(countSchema),
  /** What was not checked or not verified, and why. */
  notes: optional(Type.Array(textSchema)),
  assumptions,
  /** Whether every search visited every state within the bounds. */
  complete: Type.Boolean(),
});
export type CheckSummary = InferReadonly<typeof checkSummary>;

export const reportSchema = documentSchema(
  "quorate-report",
  "report",
  "What quorate check found.",
  {
    /** One entry for each combination of variant, scenario and network that the results refer to. */
    checks: optional(Type.Array(checkSummary)),
    /** The directory that contains the files named by the results. */
    traceDirectory: optional(textSchema),
    results: Type.Array(result),
    explorations: Type.Array(exploration),
    run: optional(runTimingsSchema),
  },
);
export type CheckReport = InferReadonly<typeof reportSchema>;

export const variantFileSchema = documentSchema(
  "quorate-variant",
  "variant",
  "A variant of your own: a named one, with some of its rules changed.",
  {
    name: nameSchema,
    description: optional(textSchema),
    /** The variant that it extends. */
    extends: nameSchema,
    rules: Type.Partial(Type.Object(ruleFieldSchemas), noAdditionalProperties),
  },
);
export type VariantFile = Omit<InferReadonly<typeof variantFileSchema>, "rules"> & {
  readonly rules: Partial<Omit<Trace["rules"], "bug">>;
};

const comparisonRow = strictObject({
  variant: nameSchema,
  safety: verdictSchema,
  rounds: worst,
  elections: worst,
  stepDowns: worst,
  ticks: worst,
  eventuallyStableLeader: verdictSchema,
  stableLeaderReachable: verdictSchema,
  meanSeconds: nullableAmountSchema,
  p99Seconds: nullableAmountSchema,
  /** The probability of 13 seconds or more. */
  atLeast13s: Type.Unsafe<number | null>({
    description: "a probability from 0 to 1, or null",
    type: ["number", "null"],
    minimum: 0,
    maximum: 1,
  }),
  states: countSchema,
  scenario: nameSchema,
  ...configFields,
  electionTick: countSchema,
  tickMs: countSchema,
  /** The steps with which an operator replaces a member. */
  steps: optional(textSchema),
  /** How often a member with a stale log deposes a leader that has its quorum. */
  disruptions: worst,
  /** For worst cases that are null: the most that was found. */
  lowerBounds: countsByNameSchema,
  /** Bounds that were hit and could hide something, and how often. */
  limitingBounds: countsByNameSchema,
  members: optional(countSchema),
  /** The bounds and faults under which the row was computed. */
  assumptions: optional(assumptions),
  stableStates: countSchema,
  transitions: countSchema,
  depth: countSchema,
  /** Why the search stopped early, or null. */
  stopReason: nullableTextSchema,
  /** By finding: the name of the file that shows it. */
  traces: Type.Record(Type.String(), nameSchema),
});
export type ComparisonRow = InferReadonly<typeof comparisonRow>;

export const comparisonSchema = documentSchema(
  "quorate-comparison",
  "comparison",
  "Variants against properties, bounds and odds.",
  {
    rows: Type.Array(comparisonRow),
    run: optional(runTimingsSchema),
  },
);
export type Comparison = InferReadonly<typeof comparisonSchema>;

const linksRow = Type.Object(
  {
    variant: nameSchema,
    /** Such as "mn-0--sn-2" (both ways) or "mn-0->sn-2" (one way). */
    broken: Type.Array(nameSchema, { maxItems: 20 }),
    /** The leader stays, another one takes over, or nobody can lead for good. */
    outcome: stringEnum("undisturbed", "settles", "never"),
    /** Members that are linked both ways with a majority, themselves included. */
    couldLead: Type.Array(nameSchema),
    /** Members that are up but not linked both ways with the leader. */
    lockedOut: Type.Array(nameSchema),
    /**
     * Ticks until the last election: at most, on average, and in 99 of 100 cases; null: never, or unknown.
     */
    worst: Type.Union([countSchema, Type.Literal("unbounded"), Type.Null()], {
      description: 'a whole number from 0, "unbounded" or null',
    }),
    meanTicks: nullableAmountSchema,
    p99Ticks: nullableAmountSchema,
    states: countSchema,
    /** "states": the search stopped before the worst case was known. */
    stopReason: nullableTextSchema,
    /** Not every state was visited: that it settles rests on an argument (analysis/odds/settling.ts). */
    isArgued: optional(Type.Boolean()),
  },
  noAdditionalProperties,
);
export type LinksRow = InferReadonly<typeof linksRow>;

const linksSays = "Every pattern of broken links around a leader, and what becomes of it.";
export const linksTableSchema = documentSchema("quorate-links", "links", linksSays, {
  members: clusterSizeSchema,
  electionTick: countSchema,
  /** The leader before the links break. */
  leader: nameSchema,
  names: Type.Array(nameSchema),
  rows: Type.Array(linksRow),
  /** The number of rows that are missing because the command was interrupted. */
  skippedRows: countSchema,
});
export type LinksTable = InferReadonly<typeof linksTableSchema>;

export const oddsSchema = documentSchema(
  "quorate-odds",
  "odds",
  "The distribution of the ticks until the stable leader's election.",
  {
    variant: nameSchema,
    scenario: optional(nameSchema),
    members: optional(countSchema),
    term: optional(countSchema),
    electionTick: countSchema,
    tickMs: countSchema,
    /** [ticks, probability], by ascending ticks. */
    distribution: Type.Array(
      pairSchema(countSchema, probabilitySchema, "a pair of ticks and their probability"),
    ),
    /** These four are in ticks; null if too much probability was cut off to know them. */
    meanTicks: nullableAmountSchema,
    medianTicks: nullableAmountSchema,
    p90Ticks: nullableAmountSchema,
    p99Ticks: nullableAmountSchema,
    expectedCampaigns: nullableAmountSchema,
    expectedStepDowns: nullableAmountSchema,
    /** The probability of executions that were not followed to their end. */
    truncatedProbability: probabilitySchema,
    /** The probability that the cluster never becomes stable. */
    neverStableProbability: optional(probabilitySchema),
    /** The probability of so many seconds (so many ticks) or more, including what was cut off. */
    atLeast: optional(
      Type.Array(
        Type.Object(
          {
            seconds: Type.Number({ minimum: 0 }),
            ticks: countSchema,
            probability: probabilitySchema,
          },
          {
            ...noAdditionalProperties,
            description: "seconds, as many ticks or more, and their probability",
          },
        ),
      ),
    ),
    /** Of all chains together. */
    states: optional(countSchema),
    assumptions: optional(Type.Array(textSchema)),
    /** Why the figures are approximate. If empty, they are exact up to `truncatedProbability`. */
    approximations: optional(Type.Array(textSchema)),
    run: optional(runTimingsSchema),
  },
);
export type Odds = InferReadonly<typeof oddsSchema>;

const unexplainedLine = strictObject({
  member: nameSchema,
  file: textSchema,
  line: countSchema,
  text: textSchema,
});

/** The result of searching for an execution that prints one episode of the logs. */
const episodeMatch = strictObject({
  /** The member whose restart begins the episode, or null. */
  restarted: nullableNameSchema,
  /** The members whose steps no log confirms. */
  membersWithoutLog: Type.Array(nameSchema),
  firstLine: unexplainedLine,
  lines: countSchema,
  matchedLines: countSchema,
  /** The earliest line that the longest execution does not print, or null if it prints all. */
  blockingLine: Type.Union([unexplainedLine, Type.Null()]),
  tickMs: countSchema,
  electionTick: countSchema,
  electionRounds: countSchema,
  /** The time until `leader` was elected or, without such an election, until the last step. */
  durationMs: countSchema,
  /** The leader at the end of the execution, unless it is stopped or partitioned. */
  leader: Type.Union([strictObject({ member: nameSchema, term: countSchema }), Type.Null()]),
  states: countSchema,
  /** Why the search gave up, or null if it matched every line. */
  stopReason: Type.Union([stringEnum("states", "time", "exhausted"), Type.Null()]),
  /** The name of the trace file. */
  trace: nameSchema,
});
export type EpisodeMatch = InferReadonly<typeof episodeMatch>;

export const validationSchema = documentSchema(
  "quorate-validation",
  "validation",
  "What quorate validate found: is a history a behaviour of a variant?",
  {
    variant: nameSchema,
    verdict: stringEnum("explained", "unexplained", "unknown"),
    /** ticks */
    electionTick: countSchema,
    /**
     * `raft`: lines about terms, votes, leaders and members; `matched`: those explained; `missing`: how many
     * more must have been printed; `ignored`: other lines of raft.
     */
    lines: strictObject({
      raft: countSchema,
      matched: countSchema,
      missing: countSchema,
      ignored: countSchema,
    }),
    /** How many lines of each member are explained; `last`: the number of the last one in its file. */
    longestPrefix: Type.Array(
      strictObject({
        member: nameSchema,
        lines: countSchema,
        of: countSchema,
        last: nullableCountSchema,
      }),
    ),
    /** null: every line is explained. */
    firstUnexplained: Type.Union([unexplainedLine, Type.Null()]),
    nearMisses: Type.Array(strictObject({ action: textSchema, guard: textSchema })),
    /**
     * "member": that member's log alone is impossible, whatever the others did; "others": another member's
     * line contradicts it.
     */
    refutedBy: Type.Unsafe<"member" | "others" | null>({ enum: ["member", "others", null] }),
    /** The other variants that explain every line. */
    explainedBy: Type.Array(nameSchema),
    /** Present with `--out`. */
    episodes: optional(Type.Array(episodeMatch)),
    /** How often the model was stepped for this variant. */
    steps: countSchema,
    notes: optional(Type.Array(textSchema)),
    run: optional(runTimingsSchema),
  },
);
export type Validation = InferReadonly<typeof validationSchema>;

const memberInFile = strictObject({
  ...Type.Partial(
    Type.Object({
      ...initialMemberFieldSchemas,
      vote: nullableNameSchema,
      lead: nullableNameSchema,
    }),
  ).properties,
  name: nameSchema,
  term: countSchema,
  log: initialMemberFieldSchemas.log,
});
type InFile = Omit<InitialMemberSpec, "vote" | "lead" | "id" | "electionElapsed"> & {
  vote: string | null;
  lead: string | null;
};
export type ScenarioFileMember = Pick<InFile, "name" | "term" | "log"> & Partial<InFile>;

/** A user's own scenario. Absent fields are as in the scenario that it extends. */
const linksInFile = Type.Array(nameSchema, {
  description: 'an array of links such as "mn-0--mn-1" (both ways) or "mn-0->mn-1" (one way)',
  maxItems: 20,
});

export const scenarioFileSchema = documentSchema(
  "quorate-scenario",
  "scenario-file",
  "A scenario of your own: a named one, changed.",
  {
    name: nameSchema,
    description: optional(textSchema),
    extends: nameSchema,
    members: optional(clusterSizeSchema),
    term: optional(countSchema),
    /** ticks */
    electionTick: optional(electionTickSchema),
    tickMs: optional(tickMsSchema),
    budgets: optional(
      Type.Unsafe<Partial<Budgets>>(
        Type.Partial(Type.Object(budgetFieldSchemas), noAdditionalProperties),
      ),
    ),
    /** By name. */
    targets: optional(
      Type.Array(nameSchema, {
        description: "an array of the names of members that may be crashed, cut and restarted",
        maxItems: 5,
      }),
    ),
    oneEntryPerAppend: optional(Type.Boolean()),
    /** Links that are broken from the start, and links that the environment breaks and heals. */
    broken: optional(linksInFile),
    flappingLinks: optional(linksInFile),
    /** A target is paused for so many ticks instead of cut off. */
    pauseTicks: optional(pauseTicksSchema),
    /** Cuts and stalls go on for ever, and spend no budget. */
    unlimitedFaults: optional(Type.Literal(true)),
    /** By name: rules and settings in which single members differ from the variant. */
    memberOverrides: optional(Type.Record(Type.String(), memberOverridesSchema)),
    /** By name: the voters at the start of the logs; the other members are learners. */
    voters: optional(Type.Array(nameSchema, { minItems: 1, maxItems: 5 })),
    /** An operator's steps, which replace the member before the leader with the last member. */
    changes: optional(Type.Array(replacementStepSchema)),
    /**
     * Every member; by default it is up, a follower without a vote, and follows the leader of its term, if
     * any.
     */
    cluster: optional(
      Type.Array(Type.Unsafe<ScenarioFileMember>(memberInFile), {
        description: "an array with every member as the scenario begins with it",
        minItems: 3,
        maxItems: 5,
      }),
    ),
  },
);
export type ScenarioFile = InferReadonly<typeof scenarioFileSchema>;

const simulationResult = strictObject({
  ...resultFields,
  verdict: stringEnum("violated", "unknown"),
  /** The seed of the walk that violated the property first, which finds it again; null: none did. */
  seed: nullableCountSchema,
  /** The length of that walk up to there; `depth` is its length after shrinking. */
  walkSteps: nullableCountSchema,
});
export type SimulationResult = InferReadonly<typeof simulationResult>;

/** The results of random walks. They prove nothing, so the verdict is never "holds". */
export const simulationSchema = documentSchema(
  "quorate-simulation",
  "simulation",
  "What quorate simulate found on random walks.",
  {
    variant: nameSchema,
    scenario: nameSchema,
    ...configFields,
    /** The seed of the first walk; each further walk adds 1. */
    seed: countSchema,
    assumptions,
    walksAsked: countSchema,
    /** The most steps of a walk. */
    stepsOfWalk: countSchema,
    /** Walks that were started, and the steps of all of them. */
    walks: countSchema,
    steps: countSchema,
    results: Type.Array(simulationResult),
    /** Why it stopped before all walks were done, or null. */
    stopReason: Type.Unsafe<"time" | "interrupted" | null>({ enum: ["time", "interrupted", null] }),
    run: optional(runTimingsSchema),
  },
);
export type Simulation = InferReadonly<typeof simulationSchema>;
