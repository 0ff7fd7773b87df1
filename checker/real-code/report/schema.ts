/**
 * Defines report.json, for `quorate test` and for `quorate replay` with an adapter.
 *
 * Scripts depend on these field names, so some keep older terms. `answer` is the verdict, `sweep` is systematic
 * fault injection, a `recovery` is a liveness check, and `incidents` are the checks of a rejoining follower.
 */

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

const verdictSchema = stringEnum("pass", "fail", "unknown");

const adapterFields = {
  /** The name of the adapter's program, without any argument. */
  command: textsSchema,
  /** The name in its response to "hello". */
  name: Type.Optional(Type.String()),
};

/** The most elections and the most ticks that it took to elect a stable leader, over `runs` liveness checks. */
const worstCaseFields = { runs: countSchema, elections: countSchema, ticks: countSchema };

const failureSchema = strictObject({
  property: propertySchema,
  /** "unknown" if no replay has reproduced the failure. */
  verdict: stringEnum("violated", "unknown"),
  reason: Type.String(),
  /** The number of runs that ended in it, and the steps that the search had taken when the first did. */
  runs: countSchema,
  foundAfter: countSchema,
  replays: replaysSchema,
  /** The length of the saved run, and its path. */
  steps: countSchema,
  file: Type.Optional(Type.String()),
  /** False if a limit stopped the shrinker. */
  isShrunk: Type.Optional(Type.Boolean()),
  /** The tags that the adapter reported in the saved run. */
  tags: Type.Optional(textsSchema),
  /** The files of `--known` that may show the same bug, although they did not suppress this failure. */
  resembles: Type.Optional(textsSchema),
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
    answer: verdictSchema,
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
    /** A limit interrupted some liveness checks, and there was no time to finish the longest. */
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
          /** The tags in today's replay of the file. It suppresses only runs that have all of them. */
          tags: Type.Optional(textsSchema),
        }),
      ),
    ),
    /** The number of runs without a violation, and how many of those had each tag. */
    passingRuns: Type.Optional(countSchema),
    passingRunsByTag: Type.Optional(Type.Record(Type.String(), countSchema)),
    /** The files of `--known` whose steps no longer fail. They have suppressed nothing. */
    lapsedFiles: Type.Optional(textsSchema),
    /** The runs that earlier searches have left in the same folder. */
    earlierFiles: Type.Optional(textsSchema),
    /** What the responses have shown. A command without an effect does not count. */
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
    /** The risky situations that this adapter could show, and how often each was reached. */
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
      /** The clusters that got stuck in a way that `--skip` or the adapter's `limits` allow. */
      stuck: countSchema,
      /** The checks that we gave up, because a membership change may have left the running members no quorum. */
      abandoned: Type.Optional(countSchema),
    }),
    /** The checks in which a member returned from an outage, and in how many the leader had to step down. */
    incidents: strictObject({ ...worstCaseFields, deposed: countSchema }),
    /** The same checks, by the kind of outage. */
    incidentsByKind: Type.Optional(
      Type.Array(
        strictObject({
          kind: stringEnum("partition", "followerReboot", "leaderReboot"),
          ...worstCaseFields,
          deposed: countSchema,
        }),
      ),
    ),
    /** The number of errors that the library logged, and the lines of the first one. */
    loggedErrors: Type.Optional(strictObject({ count: countSchema, first: textsSchema })),
    /** The properties that were checked. */
    checked: Type.Array(propertySchema),
    /** Properties, faults and requests that were not checked, with the reason. */
    notChecked: Type.Array(strictObject({ names: textsSchema, reason: Type.String() })),
    /** The optional fields that some response included. */
    fields: Type.Optional(textsSchema),
    /** Fields of the responses that are not in the protocol. */
    unknownFields: textsSchema,
    /** Some runs without a failure are replayed, to see whether the adapter is deterministic. */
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
  answer: verdictSchema,
  /** The saved failure's property, unless the file is unreadable. If another one fails today, `reason` names it. */
  property: Type.Optional(propertySchema),
  verdict: stringEnum("violated", "unknown", "none found"),
  reason: Type.String(),
  /** How often the saved steps were replayed, and how many steps the search of their variations took. */
  replays: countSchema,
  nearbySteps: countSchema,
  /** How the replay differs from the saved run. */
  differences: textsSchema,
  /** Where `--shrink`, `--record` or `--out` has saved today's run. */
  savedAs: Type.Optional(Type.String()),
  /** The HTML report of the run that fails today. Only `--out` writes one. */
  page: Type.Optional(Type.String()),
});
export type ReplayedRun = InferReadonly<typeof replayedRunSchema>;

export const replayReportSchema = createDocumentSchema(
  "quorate-test-replay",
  "The result of quorate replay with an adapter: which saved failures are still there.",
  {
    answer: verdictSchema,
    ...adapterFields,
    results: Type.Array(replayedRunSchema),
    run: runTimingsSchema,
  },
  1,
);
export type ReplayReport = InferReadonly<typeof replayReportSchema>;
