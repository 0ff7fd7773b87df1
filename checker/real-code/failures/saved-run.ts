/** Defines the file of a failing run. Its steps repeat the run, and their outcomes say what was seen then. */

import Type from "typebox";

import {
  jobKindSchema,
  maxMembers,
  memberSchema,
  savedHelloSchema,
  seedSchema,
} from "#checker/real-code/protocol/schema.ts";
import { propertyNames } from "#checker/real-code/run/properties.ts";
import { stepOps, livenessGoalNames } from "#checker/real-code/run/schedule.ts";
import {
  countSchema,
  createDocumentSchema,
  createRangeSchema,
  singleLineTextSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

const integersSchema = Type.Array(Type.Integer());
const optionalText = Type.Optional(singleLineTextSchema);
export const propertySchema = stringEnum(...propertyNames);

const jobNameFields = { kind: jobKindSchema, cause: countSchema, nth: countSchema };

/** The fields of an answer that describe its member. */
const stateSchema = strictObject({
  leader: Type.Boolean(),
  applied: integersSchema,
  term: Type.Optional(Type.Integer()),
  first: Type.Optional(Type.Integer()),
  log: Type.Optional(integersSchema),
  commit: Type.Optional(Type.Integer()),
  voters: Type.Optional(integersSchema),
  outgoing: Type.Optional(integersSchema),
  learners: Type.Optional(integersSchema),
  vote: Type.Optional(Type.Integer()),
  /** The fields from here on are left out while they are false or empty. */
  candidate: Type.Optional(Type.Boolean()),
  stopped: Type.Optional(Type.Boolean()),
  jobs: Type.Optional(Type.Array(strictObject({ ...jobNameFields, note: optionalText }))),
  note: optionalText,
});
export type SavedState = InferReadonly<typeof stateSchema>;

const sentFields = { to: memberSchema, type: Type.String(), note: optionalText };

/** What one member did in a step. It has only what has changed or happened. */
const outcomeSchema = strictObject({
  member: memberSchema,
  state: Type.Optional(stateSchema),
  sent: Type.Optional(Type.Array(strictObject(sentFields))),
  acked: Type.Optional(integersSchema),
  refused: Type.Optional(integersSchema),
  unknown: Type.Optional(integersSchema),
  reads: Type.Optional(Type.Array(integersSchema)),
});
export type Outcome = InferReadonly<typeof outcomeSchema>;

const stepSchema = strictObject({
  id: createRangeSchema(1, Number.MAX_SAFE_INTEGER),
  op: stringEnum(...stepOps),
  member: memberSchema,
  seed: seedSchema,
  arg: createRangeSchema(0, 1_000_000),
  message: Type.Optional(
    strictObject({
      from: memberSchema,
      type: Type.String(),
      cause: countSchema,
      nth: countSchema,
      note: optionalText,
    }),
  ),
  job: Type.Optional(strictObject(jobNameFields)),
  outcomes: Type.Array(outcomeSchema),
});
export type SavedStep = InferReadonly<typeof stepSchema>;

const recoverySchema = strictObject({
  seed: seedSchema,
  down: Type.Array(memberSchema),
  tasks: Type.Array(stringEnum(...livenessGoalNames)),
  /** The rest only describes the recovery. A replay derives it from the fields above. */
  steps: Type.Array(stepSchema),
  omittedSteps: countSchema,
  marks: Type.Array(strictObject({ step: countSchema, text: singleLineTextSchema })),
  finalStates: Type.Array(stateSchema),
  /** What was sent in the last election timeout. Each has the note of the latest message of its kind. */
  lastMessages: Type.Array(strictObject({ from: memberSchema, ...sentFields, count: countSchema })),
});
export type SavedRecovery = InferReadonly<typeof recoverySchema>;

export const replaysSchema = strictObject({ count: countSchema, reproduced: countSchema });
export type Replays = InferReadonly<typeof replaysSchema>;

export const savedRunSchema = createDocumentSchema(
  "quorate-run",
  "A run of a library's real code that violates a property, as quorate test saves it.",
  {
    property: propertySchema,
    reason: singleLineTextSchema,
    /** Tells this failure from others of the property, such as other panics. */
    variety: Type.String(),
    /** The function and file that have thrown a panic. Without it, the run stands for that panic at any place. */
    place: Type.Optional(Type.String()),
    replays: replaysSchema,
    isShrunk: Type.Boolean(),
    /** Is neither written nor read, since a command may hold a secret. Files of quorate 1.4 have it. */
    command: Type.Optional(Type.Array(Type.String())),
    hello: savedHelloSchema,
    /** The lines of a panic, or the end of the adapter's standard error if its process has died. */
    errorOutput: Type.Optional(Type.Array(singleLineTextSchema)),
    skip: Type.Array(propertySchema),
    maxRounds: Type.Optional(countSchema),
    setup: strictObject({
      members: createRangeSchema(1, maxMembers),
      voters: createRangeSchema(1, maxMembers),
      seed: seedSchema,
      note: optionalText,
    }),
    /** The first starts of the members. */
    start: Type.Array(outcomeSchema),
    steps: Type.Array(stepSchema),
    recovery: Type.Optional(recoverySchema),
  },
  1,
);
export type SavedRun = InferReadonly<typeof savedRunSchema>;

/** What was seen in a run, whether or not it has failed. */
export type RunRecord = Pick<SavedRun, "setup" | "start" | "steps" | "recovery">;
