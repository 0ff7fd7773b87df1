/** The documents that quorate writes and reads. Each is defined once, with its type and its JSON Schema. */

import Type from "typebox";
import type { Static } from "typebox";

import type { Budgets } from "../../model/cluster/config.ts";
import type { StartingMember } from "../../model/cluster/scenarios.ts";
import {
  action,
  budgetFields,
  electionTick,
  identity,
  operatorStep,
  memberOverrides,
  configFields,
  ruleFields,
  rules,
  scenario,
  size,
  pauseTicks,
  startingFields,
  tickMs,
} from "./model-schema.ts";
import type { EnvironmentFields, MemberFields, SentMessage } from "./model-schema.ts";
import {
  amountOrNull,
  closed,
  count,
  countOrNull,
  counts,
  document,
  hash,
  name,
  nameOrNull,
  pairOf,
  probability,
  run,
  text,
  textOrNull,
  verdict,
  whole,
  word,
} from "./shared-types.ts";
import type { Document } from "./shared-types.ts";

const optional = Type.Optional;

/** What a step changed, as [before, after]; unchanged fields are absent. */
export interface Changes {
  readonly members: Readonly<Record<string, Changed<MemberFields>>>;
  readonly environment: Changed<EnvironmentFields>;
}

export type Changed<Fields> = {
  readonly [Field in keyof Fields]?: readonly [before: Fields[Field], after: Fields[Field]];
};

const object = Type.Object({});

/** What the model computes anew in a replay, which checks it; so its schema is loose. */
const traceStep = whole({
  /** As in the model: members by number, every field of a message. */
  action,
  /** The name of the member whose step it is. */
  member: name,
  /** The lines that etcd prints at level "info" and above. */
  log: Type.Array(text),
  changes: Type.Unsafe<Changes>(object),
  /** All messages that the rules sent, also those that a broken link then lost. */
  sent: Type.Unsafe<readonly SentMessage[]>(Type.Array(object)),
  /** A hash of the whole state afterwards. */
  hash,
});
export type TraceStep = Document<typeof traceStep>;

export interface InitialState {
  readonly members: Readonly<Record<string, MemberFields>>;
  readonly environment: EnvironmentFields;
  readonly hash: string;
}

const traceKind = word("counterexample", "lasso", "witness", "walk");
export type TraceKind = Static<typeof traceKind>;

export const trace = document(
  "quorate-trace",
  "trace",
  "A run of the model, step by step, with all that a replay needs.",
  {
    kind: traceKind,
    variant: name,
    /** In full, so that a variant from a user's file can be replayed too. */
    rules,
    scenario: name,
    scenarioSettings: scenario,
    ...configFields,
    property: name,
    /** The file of a user's own property; a replay needs it again. */
    propertyFrom: optional(name),
    /** Why the last state violates the property, or what a lasso, witness or walk shows. */
    reason: text,
    members: Type.Array(identity, { minItems: 1, maxItems: 7 }),
    initial: Type.Unsafe<InitialState>(object),
    steps: Type.Array(traceStep),
    /** For a lasso: the index of the first step of its cycle, which fills the rest `laps` times. */
    loop: optional(count),
    loopIterations: optional(Type.Literal(2)),
    /** For a counterexample that continues after the violation: the index of the violating step. */
    violatedAt: optional(count),
    /** For a trace that `validate` found: how it relates to the logs. */
    history: optional(
      whole({
        matchedLines: count,
        /** How late a tick or a log line was allowed to be. */
        toleranceMs: count,
        /** The time of each step since the initial state. */
        stepTimesMs: Type.Array(count),
        /** By member: what its clock read in the initial state, on the scale of its log's timestamps. */
        clockStartMs: Type.Record(Type.String(), Type.Number()),
        /** The location of each matched line, and the index of the step that prints it. */
        lines: Type.Array(whole({ step: count, file: text, line: count })),
      }),
    ),
  },
);
export type Trace = Document<typeof trace>;

export type Verdict = Static<typeof verdict>;

const worst = Type.Union([count, Type.Literal("unbounded"), Type.Null()], {
  description: 'a whole number from 0, "unbounded", or null where the search was cut',
});
/** A worst case over all executions; null: unknown, as the search was cut or a bound could hide it. */
export type Worst = Static<typeof worst>;

const resultFields = {
  variant: name,
  scenario: name,
  ...configFields,
  property: name,
  verdict,
  reason: optional(text),
  worst: optional(
    Type.Union([count, Type.Literal("unbounded")], {
      description: 'a whole number from 0, or "unbounded"',
    }),
  ),
  depth: optional(count),
  /** The name of the trace's file. */
  trace: optional(name),
  /** The name of the counterexample's HTML report. */
  html: optional(name),
  /** The verdict that `--expect` asked for. */
  expected: optional(verdict),
  /** What limits the verdict, in words: a bound that was hit, or a property that nothing exercised. */
  notes: optional(Type.Array(text)),
};
const result = whole(resultFields);
export type Result = Document<typeof result>;

const exploration = whole({
  variant: name,
  scenario: optional(name),
  states: count,
  transitions: count,
  depth: count,
  /** How often each bound refused a step. */
  boundHits: counts,
  /** How often each kind of action was taken. */
  actions: counts,
  /** States whose successors are unknown: none unless cut. */
  frontier: optional(count),
  /** Stopped before every state was visited, as every property was violated. */
  endedEarly: optional(Type.Boolean()),
  /** Why the search stopped early, or null. */
  stopReason: textOrNull,
});
export type Exploration = Document<typeof exploration>;

/** The header of a text report. */
const assumptions = whole({
  model: text,
  scenario: text,
  network: text,
  clocks: text,
  bounds: Type.Array(text),
  /** The faults and client requests that may occur. */
  faults: Type.Array(text),
  excludedFaults: Type.Array(text),
  /** Null if no checked property depends on fairness. */
  fairness: textOrNull,
});
export type Assumptions = Document<typeof assumptions>;

const checkSummary = whole({
  variant: name,
  scenario: name,
  /** Members, timing, fault budgets and fault targets. */
  scenarioSettings: scenario,
  network: configFields.network,
  bounds: configFields.bounds,
  assumptions,
  /** Whether every search visited every state within the bounds. */
  complete: Type.Boolean(),
});
export type CheckSummary = Document<typeof checkSummary>;

export const report = document("quorate-report", "report", "What quorate check found.", {
  /** One entry for each combination of variant, scenario and network that the results refer to. */
  checks: optional(Type.Array(checkSummary)),
  /** The directory that contains the files named by the results. */
  traceDirectory: optional(text),
  results: Type.Array(result),
  explorations: Type.Array(exploration),
  run: optional(run),
});
export type Report = Document<typeof report>;

export const variantFile = document(
  "quorate-variant",
  "variant",
  "A variant of your own: a named one, with some of its rules changed.",
  {
    name,
    description: optional(text),
    /** The variant that it extends. */
    extends: name,
    rules: Type.Partial(Type.Object(ruleFields), closed),
  },
);
export type VariantFile = Omit<Document<typeof variantFile>, "rules"> & {
  readonly rules: Partial<Omit<Trace["rules"], "bug">>;
};

const comparisonRow = whole({
  variant: name,
  safety: verdict,
  rounds: worst,
  elections: worst,
  stepDowns: worst,
  ticks: worst,
  eventuallyStableLeader: verdict,
  stableLeaderReachable: verdict,
  meanSeconds: amountOrNull,
  p99Seconds: amountOrNull,
  /** The probability of 13 seconds or more. */
  atLeast13s: Type.Unsafe<number | null>({
    description: "a probability from 0 to 1, or null",
    type: ["number", "null"],
    minimum: 0,
    maximum: 1,
  }),
  states: count,
  scenario: name,
  ...configFields,
  electionTick: count,
  tickMs: count,
  /** The steps with which an operator replaces a member. */
  steps: optional(text),
  /** How often a member with a stale log deposes a leader that has its quorum. */
  disruptions: worst,
  /** For worst cases that are null: the most that was found. */
  lowerBounds: counts,
  /** Bounds that were hit and could hide something, and how often. */
  limitingBounds: counts,
  stableStates: count,
  transitions: count,
  depth: count,
  /** Why the search stopped early, or null. */
  stopReason: textOrNull,
  /** By finding: the name of the file that shows it. */
  traces: Type.Record(Type.String(), name),
});
export type ComparisonRow = Document<typeof comparisonRow>;

export const comparison = document(
  "quorate-comparison",
  "comparison",
  "Variants against properties, bounds and odds.",
  {
    rows: Type.Array(comparisonRow),
    run: optional(run),
  },
);
export type Comparison = Document<typeof comparison>;

const linksRow = Type.Object(
  {
    variant: name,
    /** Such as "mn-0--sn-2" (both ways) or "mn-0->sn-2" (one way). */
    broken: Type.Array(name, { maxItems: 20 }),
    /** The leader stays, another one takes over, or nobody can lead for good. */
    outcome: word("undisturbed", "settles", "never"),
    /** Members that are linked both ways with a majority, themselves included. */
    couldLead: Type.Array(name),
    /** Members that are up but not linked both ways with the leader. */
    lockedOut: Type.Array(name),
    /**
     * Ticks until the last election: at most, on average, and in 99 of 100 cases; null: never, or unknown.
     */
    worst: Type.Union([count, Type.Literal("unbounded"), Type.Null()], {
      description: 'a whole number from 0, "unbounded" or null',
    }),
    meanTicks: amountOrNull,
    p99Ticks: amountOrNull,
    states: count,
    /** "states": the search stopped before the worst case was known. */
    stopReason: textOrNull,
    /** Not every state was visited: that it settles rests on an argument (analysis/odds/settling.ts). */
    isArgued: optional(Type.Boolean()),
  },
  closed,
);
export type LinksRow = Document<typeof linksRow>;

const linksSays = "Every pattern of broken links around a leader, and what becomes of it.";
export const linksTable = document("quorate-links", "links", linksSays, {
  members: size,
  electionTick: count,
  /** The leader before the links break. */
  leader: name,
  names: Type.Array(name),
  rows: Type.Array(linksRow),
});
export type LinksTable = Document<typeof linksTable>;

export const odds = document(
  "quorate-odds",
  "odds",
  "The exact distribution of the ticks until the stable leader's election.",
  {
    variant: name,
    scenario: optional(name),
    members: optional(count),
    term: optional(count),
    electionTick: count,
    tickMs: count,
    /** [ticks, probability], by ascending ticks. */
    distribution: Type.Array(pairOf(count, probability, "a pair of ticks and their probability")),
    /** These four are in ticks; null if too much probability was cut off to know them. */
    meanTicks: amountOrNull,
    medianTicks: amountOrNull,
    p90Ticks: amountOrNull,
    p99Ticks: amountOrNull,
    expectedCampaigns: amountOrNull,
    expectedStepDowns: amountOrNull,
    /** The probability of executions that were not followed to their end. */
    truncatedProbability: probability,
    /** The probability that the cluster never becomes stable. */
    neverStableProbability: optional(probability),
    /** The probability of so many seconds (so many ticks) or more, including what was cut off. */
    atLeast: optional(
      Type.Array(
        Type.Object(
          { seconds: Type.Number({ minimum: 0 }), ticks: count, probability },
          { ...closed, description: "seconds, as many ticks or more, and their probability" },
        ),
      ),
    ),
    /** Of all chains together. */
    states: optional(count),
    assumptions: optional(Type.Array(text)),
    run: optional(run),
  },
);
export type Odds = Document<typeof odds>;

const unexplainedLine = whole({ member: name, file: text, line: count, text });

/** The result of searching for an execution that prints one episode of the logs. */
const episodeMatch = whole({
  /** The member whose restart begins the episode, or null. */
  restarted: nameOrNull,
  firstLine: unexplainedLine,
  lines: count,
  matchedLines: count,
  /** The earliest line that the longest execution does not print, or null if it prints all. */
  blockingLine: Type.Union([unexplainedLine, Type.Null()]),
  tickMs: count,
  electionTick: count,
  electionRounds: count,
  durationMs: count,
  /** The leader at the end of the execution. */
  leader: Type.Union([whole({ member: name, term: count }), Type.Null()]),
  states: count,
  /** Why the search gave up, or null if it matched every line. */
  stopReason: Type.Union([word("states", "time", "exhausted"), Type.Null()]),
  /** The name of the trace file. */
  trace: name,
});
export type EpisodeMatch = Document<typeof episodeMatch>;

export const validation = document(
  "quorate-validation",
  "validation",
  "What quorate validate found: is a history a behaviour of a variant?",
  {
    variant: name,
    verdict: word("explained", "unexplained", "unknown"),
    /** ticks */
    electionTick: count,
    /**
     * `raft`: lines about terms, votes, leaders and members; `matched`: those explained; `missing`: how many
     * more must have been printed; `ignored`: other lines of raft.
     */
    lines: whole({ raft: count, matched: count, missing: count, ignored: count }),
    /** How many lines of each member are explained; `last`: the number of the last one in its file. */
    longestPrefix: Type.Array(whole({ member: name, lines: count, of: count, last: countOrNull })),
    /** null: every line is explained. */
    firstUnexplained: Type.Union([unexplainedLine, Type.Null()]),
    nearMisses: Type.Array(whole({ action: text, guard: text })),
    /**
     * "member": that member's log alone is impossible, whatever the others did; "others": another member's
     * line contradicts it.
     */
    refutedBy: Type.Unsafe<"member" | "others" | null>({ enum: ["member", "others", null] }),
    /** The other variants that explain every line. */
    explainedBy: Type.Array(name),
    /** Present with `--out`. */
    episodes: optional(Type.Array(episodeMatch)),
    /** How often the model was stepped for this variant. */
    steps: count,
    notes: optional(Type.Array(text)),
    run: optional(run),
  },
);
export type Validation = Document<typeof validation>;

const memberInFile = whole({
  ...Type.Partial(Type.Object({ ...startingFields, vote: nameOrNull, lead: nameOrNull }))
    .properties,
  name,
  term: count,
  log: startingFields.log,
});
type InFile = Omit<StartingMember, "vote" | "lead" | "id" | "electionElapsed"> & {
  vote: string | null;
  lead: string | null;
};
export type MemberInFile = Pick<InFile, "name" | "term" | "log"> & Partial<InFile>;

/** A user's own scenario. Absent fields are as in the scenario that it extends. */
const linksInFile = Type.Array(name, {
  description: 'an array of links such as "mn-0--mn-1" (both ways) or "mn-0->mn-1" (one way)',
  maxItems: 20,
});

export const scenarioFile = document(
  "quorate-scenario",
  "scenario-file",
  "A scenario of your own: a named one, changed.",
  {
    name,
    description: optional(text),
    extends: name,
    members: optional(size),
    term: optional(count),
    /** ticks */
    electionTick: optional(electionTick),
    tickMs: optional(tickMs),
    budgets: optional(
      Type.Unsafe<Partial<Budgets>>(Type.Partial(Type.Object(budgetFields), closed)),
    ),
    /** By name. */
    targets: optional(
      Type.Array(name, {
        description: "an array of the names of members that may be crashed, cut and restarted",
        maxItems: 5,
      }),
    ),
    oneEntryPerAppend: optional(Type.Boolean()),
    /** Links that are broken from the start, and links that the environment breaks and heals. */
    broken: optional(linksInFile),
    flappingLinks: optional(linksInFile),
    /** A target is stalled for so many ticks instead of cut off. */
    pauseTicks: optional(pauseTicks),
    /** Cuts and stalls go on for ever, and spend no budget. */
    unlimitedFaults: optional(Type.Literal(true)),
    /** By name: rules and settings in which single members differ from the variant. */
    memberOverrides: optional(Type.Record(Type.String(), memberOverrides)),
    /** By name: the voters at the start of the logs; the other members are learners. */
    voters: optional(Type.Array(name, { minItems: 1, maxItems: 5 })),
    /** An operator's steps, which replace the member before the leader with the last member. */
    changes: optional(Type.Array(operatorStep)),
    /**
     * Every member; by default it is up, a follower without a vote, and follows the leader of its term, if
     * any.
     */
    cluster: optional(
      Type.Array(Type.Unsafe<MemberInFile>(memberInFile), {
        description: "an array with every member as the scenario begins with it",
        minItems: 3,
        maxItems: 5,
      }),
    ),
  },
);
export type ScenarioFile = Document<typeof scenarioFile>;

const simulationResult = whole({
  ...resultFields,
  verdict: word("violated", "unknown"),
  /** The seed of the walk that violated the property first, which finds it again; null: none did. */
  seed: countOrNull,
  /** The length of that walk up to there; `depth` is its length after shrinking. */
  walkSteps: countOrNull,
});
export type SimulationResult = Document<typeof simulationResult>;

/** The results of random walks. They prove nothing, so the verdict is never "holds". */
export const simulation = document(
  "quorate-simulation",
  "simulation",
  "What quorate simulate found on random walks.",
  {
    variant: name,
    scenario: name,
    ...configFields,
    /** The seed of the first walk; each further walk adds 1. */
    seed: count,
    assumptions,
    walksAsked: count,
    /** The most steps of a walk. */
    stepsOfWalk: count,
    /** Walks that were started, and the steps of all of them. */
    walks: count,
    steps: count,
    results: Type.Array(simulationResult),
    /** Why it stopped before all walks were done, or null. */
    stopReason: Type.Unsafe<"time" | "interrupted" | null>({ enum: ["time", "interrupted", null] }),
    run: optional(run),
  },
);
export type Simulation = Document<typeof simulation>;
