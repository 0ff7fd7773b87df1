/** Defines the reports of `test` and of its `replay`. Their screens, pages and JUnit XML show nothing else, but for the runs. */

import Type from "typebox";

import { propertySchema, replaysSchema } from "#checker/real-code/failures/saved-run.ts";
import {
  countSchema,
  createDocumentSchema,
  runTimingsSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

const textsSchema = Type.Array(Type.String());

const answerSchema = stringEnum("pass", "fail", "unknown");

const adapterFields = {
  /** The name of the adapter's program, without any argument. */
  command: textsSchema,
  /** The name in its answer to "hello". */
  name: Type.Optional(Type.String()),
};

/** The most elections, and the most ticks until the lasting leader was elected, in this many recoveries. */
const worstCaseFields = { runs: countSchema, elections: countSchema, ticks: countSchema };

const failureSchema = strictObject({
  property: propertySchema,
  /** It is "unknown" if no replay has shown the failure again. */
  verdict: stringEnum("violated", "unknown"),
  reason: Type.String(),
  /** The number of runs that ended in it, and the steps that the search had taken when the first did. */
  runs: countSchema,
  foundAfter: countSchema,
  replays: replaysSchema,
  /** The length of the saved run, and its path. */
  steps: countSchema,
  file: Type.Optional(Type.String()),
  /** It is false if a limit has ended the shrinking. */
  isShrunk: Type.Optional(Type.Boolean()),
});
export type ReportedFailure = InferReadonly<typeof failureSchema>;

/** What systematic fault injection did with one scenario. */
const injectionScenarioSchema = strictObject({
  name: Type.String(),
  runs: Type.Optional(countSchema),
  /** Whether some run reached all of the scenario's goals. */
  cameAbout: Type.Boolean(),
  /** The numbers of voters with which some run did. */
  sizes: Type.Optional(Type.Array(countSchema)),
  /** The number of injection points: the steps at which a fault can be injected. */
  moments: countSchema,
  /** The number of cases found so far. A case is one fault on one member at one injection point. */
  points: countSchema,
  /** The number of cases that were tried. */
  tried: countSchema,
});

/** The first line of a scenario script that no run with this number of voters got past. */
const unreachedGoalSchema = strictObject({
  file: Type.String(),
  line: countSchema,
  step: Type.String(),
  voters: countSchema,
  /** The number of runs that took the step, and missed its goal. */
  attempts: countSchema,
});
export type UnreachedGoal = InferReadonly<typeof unreachedGoalSchema>;

export const testReportSchema = createDocumentSchema(
  "quorate-test-report",
  "The result of quorate test: what a search has found in a library's real code.",
  {
    /** "pass" means that no violation was found. */
    answer: answerSchema,
    ...adapterFields,
    seed: countSchema,
    maxRounds: Type.Optional(countSchema),
    runs: countSchema,
    steps: countSchema,
    clusterSizes: Type.Array(countSchema),
    /** Why the search has ended before its last step, if it has. */
    earlyEnd: Type.Optional(
      stringEnum("first", "time", "interrupted", "memory", "ended", "hang", "deaths"),
    ),
    /** A limit has cut recoveries short, and not even the oldest could be finished. */
    hasCutRecovery: Type.Optional(Type.Boolean()),
    failures: Type.Array(failureSchema),
    /** The failures of `--known`, each with the number of runs that ended in it. */
    known: Type.Optional(
      Type.Array(
        strictObject({
          property: propertySchema,
          reason: Type.String(),
          runs: countSchema,
          file: Type.String(),
        }),
      ),
    ),
    /** The files of `--known` whose steps no longer fail. They have excused nothing. */
    lapsedFiles: Type.Optional(textsSchema),
    /** The runs that earlier searches have left in the same folder. */
    earlierFiles: Type.Optional(textsSchema),
    /** What the answers have shown. A command without an effect does not count. */
    exercised: strictObject({
      elections: countSchema,
      writes: countSchema,
      restarts: countSchema,
      snapshots: countSchema,
      reads: countSchema,
      membershipChanges: countSchema,
      learners: countSchema,
      transfers: countSchema,
      stalls: countSchema,
      jobs: countSchema,
    }),
    /** Leaders were restarted again and again, and no restart has changed any member. */
    hasIdleRestarts: Type.Optional(Type.Boolean()),
    /** The risky situations that this adapter could show, and how often each has come about. */
    situations: Type.Array(strictObject({ name: Type.String(), count: countSchema })),
    /** How often each scripted action, such as electing a chosen member, reached its goal. */
    actions: Type.Optional(
      Type.Array(
        strictObject({ name: Type.String(), attempts: countSchema, successes: countSchema }),
      ),
    ),
    /** Present with `--scenario`. Unless it is empty, the answer is not "pass". */
    unreachedGoals: Type.Optional(Type.Array(unreachedGoalSchema)),
    /** Systematic fault injection. Its runs are included in `runs`, and the others were random. */
    sweep: Type.Optional(
      strictObject({
        runs: countSchema,
        faults: textsSchema,
        scenarios: Type.Array(injectionScenarioSchema),
      }),
    ),
    /** The number of messages of each type that were sent. */
    messages: Type.Record(Type.String(), countSchema),
    recoveries: strictObject({
      ...worstCaseFields,
      /** Those that did not end, but were excused by `--skip` or the adapter's `limits`. */
      stuck: countSchema,
      /** Those that were not judged to their end, since a change of members may have cost the quorum. */
      abandoned: Type.Optional(countSchema),
    }),
    /** The recoveries after a follower was cut off and returned, and in how many the leader was deposed. */
    incidents: strictObject({ ...worstCaseFields, deposed: countSchema }),
    /** The properties that were checked. */
    checked: Type.Array(propertySchema),
    /** Properties, faults and requests that were left out, with the reason. */
    notChecked: Type.Array(strictObject({ names: textsSchema, reason: Type.String() })),
    /** The optional fields that some answer has had. */
    fields: Type.Optional(textsSchema),
    /** Fields of the answers that the protocol does not have. */
    unknownFields: textsSchema,
    /** Some runs without a failure are repeated, to see whether the adapter is deterministic. */
    repeats: strictObject({
      runs: countSchema,
      differing: countSchema,
      firstDifference: Type.Optional(Type.String()),
    }),
    run: runTimingsSchema,
  },
  1,
);
export type TestReport = InferReadonly<typeof testReportSchema>;

const replayedRunSchema = strictObject({
  file: Type.String(),
  answer: answerSchema,
  /** The property of the saved failure. If the steps now violate another one, `reason` names that. */
  property: propertySchema,
  verdict: stringEnum("violated", "unknown", "none found"),
  reason: Type.String(),
  /** How often the saved steps were repeated, and the size of the search near them. */
  replays: countSchema,
  nearbySteps: countSchema,
  /** In what the replay differs from the saved run. */
  differences: textsSchema,
  /** Where `--shrink` or `--out` has saved the run that fails today. */
  savedAs: Type.Optional(Type.String()),
});
export type ReplayedRun = InferReadonly<typeof replayedRunSchema>;

export const replayReportSchema = createDocumentSchema(
  "quorate-test-replay",
  "The result of quorate replay with an adapter: which saved failures are still there.",
  {
    answer: answerSchema,
    ...adapterFields,
    results: Type.Array(replayedRunSchema),
    run: runTimingsSchema,
  },
  1,
);
export type ReplayReport = InferReadonly<typeof replayReportSchema>;
