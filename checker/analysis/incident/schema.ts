/**
 * Defines the report of `quorate incident`, which `--json` prints and the terminal and the HTML report
 * show. Its fields are a public format, so some keep older names: `remedies` are the mitigations,
 * `story` has the phases of the outage, and `circumstances` is its context.
 */

import Type, { type TSchema } from "typebox";

import {
  countSchema,
  createDocumentSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

const text = Type.String();
const orNull = <Schema extends TSchema>(schema: Schema) => Type.Union([schema, Type.Null()]);

/** A sentence or two, and the log lines that show it. */
const statementFields = {
  text,
  lines: Type.Array(
    strictObject({
      file: text,
      line: countSchema,
      /** How many entries precede this one in its line, if any do. */
      entry: Type.Optional(countSchema),
      text,
    }),
  ),
};
const statement = strictObject(statementFields);
export type Statement = InferReadonly<typeof statement>;

const causeKind = stringEnum(
  "disruption",
  "handover",
  "unfinishedHandover",
  "noQuorum",
  "leaderExited",
  "leaderRestarted",
  "startedWithoutLeader",
  "leaderHeardNoQuorum",
  "higherTerm",
  "timeout",
);

const outage = strictObject({
  /** Such as "no stable leader for 13 s after mn-1 rejoined". */
  text,
  /** The time of day at which it began, as its line has it. */
  time: orNull(text),
  /** The members whose logs show that they had no leader. */
  members: Type.Array(text),
  /** Whether the other members are too few to have had one. */
  isClusterWide: Type.Boolean(),
  /** Whether no line shows its end. */
  isOngoing: Type.Boolean(),
  /** A lower bound, unless lines mark both ends. It is null if lines or their times are missing. */
  length: orNull(strictObject({ ms: countSchema, isExact: Type.Boolean(), text })),
  /** The lines that tell why the leader fell silent, such as a slow disk. It is null if none does. */
  evidence: orNull(statement),
  cause: strictObject({ kind: causeKind, ...statementFields }),
});
export type OutageSummary = InferReadonly<typeof outage>;

const verdict = stringEnum("holds", "violated", "unknown");

const mitigationRow = strictObject({
  id: stringEnum("none", "timers", "upgrade", "prevote", "prevention"),
  label: text,
  /** The name that `quorate check` takes. */
  variant: text,
  /** Whether every execution gets a stable leader. */
  verdict,
  /** Such as "livelock" or "1 round". */
  worstCase: text,
  /** The simulated time to a stable leader, such as "3.6 s": its mean, and its 99th percentile. */
  mean: orNull(text),
  p99: orNull(text),
});
export type MitigationRow = InferReadonly<typeof mitigationRow>;

const remedies = strictObject({
  /** The first row is the cluster as it was. */
  rows: Type.Array(mitigationRow),
  safety: verdict,
  /** The simulated chance of so long an outage, as a sentence. It is null unless the length is exact. */
  chance: orNull(text),
  /** It is set if a row looks helpful, but the way to it is dangerous. */
  warning: orNull(text),
  /** Advice that follows from the rows, if none follows from the logs alone. */
  fix: orNull(text),
  /** The way to that fix, in order. */
  steps: Type.Array(text),
  checked: Type.Array(text),
  assumed: Type.Array(text),
});
export type MitigationTable = InferReadonly<typeof remedies>;

export const incidentReportSchema = createDocumentSchema(
  "quorate-incident",
  "The outages that quorate incident found in logs, their causes, and what would have helped.",
  {
    title: text,
    files: Type.Array(text),
    /** What the logs show besides elections, such as a fatal error or a restore. */
    unexplained: Type.Array(statement),
    /** The signs that lines are missing. */
    gaps: Type.Array(statement),
    /** The number of lines that quorate itself has left out, because the logs are too long. */
    droppedLines: countSchema,
    /** What may cause an outage, and the stalls and lost connections that no other field has. */
    warnings: Type.Array(statement),
    /** What to change, and what to do at once if a member still has no leader. */
    fixes: Type.Array(text),
    /** The way to that change, in order. They are the precautions without which its restarts can do harm. */
    steps: Type.Array(text),
    /** What each member logged last. It is empty if all ended with the same leader. */
    lastFacts: Type.Array(statement),
    outages: Type.Array(outage),
    /** The index of the outage that the remaining fields are about, or null if there is no outage. */
    explained: orNull(countSchema),
    /** The settings in which the members differ, if they had a part in it. */
    differences: Type.Array(
      strictObject({ kind: stringEnum("unequalTimers", "mixedPreVote"), ...statementFields }),
    ),
    /** What else the members logged around its start. */
    circumstances: Type.Array(statement),
    story: Type.Array(strictObject({ time: orNull(text), ...statementFields })),
    /** The search for an execution of the model that prints the same election lines. */
    match: orNull(
      strictObject({
        result: stringEnum("found", "notFound", "stopped", "notSought", "unsupportedSize"),
        ...statementFields,
      }),
    ),
    /** What was guessed. */
    assumed: Type.Array(text),
    /** It is null without a match, or if no mitigation applies to the cause. */
    remedies: orNull(remedies),
  },
  11,
);
export type IncidentReport = InferReadonly<typeof incidentReportSchema>;
