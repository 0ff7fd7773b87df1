/**
 * Defines the JSON file in which a failing run is saved. Users commit these files as regression tests, so
 * every later release must still open them: add only optional fields.
 *
 * Each step holds both its input and its outcomes, for example:
 *
 *     {"id":3,"op":"propose","member":1,"seed":7,"arg":1,"outcomes":[{"member":1,"refused":[1]}]}
 *
 * A replay needs only the input. The outcomes let us draw the run without an adapter, and show where a
 * changed library first acts differently.
 */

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

/** The fields of a response that describe the member's state. */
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
  /** The fields from here on are omitted while they are false or empty. */
  candidate: Type.Optional(Type.Boolean()),
  stopped: Type.Optional(Type.Boolean()),
  jobs: Type.Optional(Type.Array(strictObject({ ...jobNameFields, note: optionalText }))),
  note: optionalText,
});
export type SavedState = InferReadonly<typeof stateSchema>;

const sentFields = { to: memberSchema, type: Type.String(), note: optionalText };

/** What one member did in a step. `state` is omitted if it did not change, and so is each empty list. */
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

/** The liveness check, which follows the steps. It is saved only if that check has failed. */
const recoverySchema = strictObject({
  seed: seedSchema,
  down: Type.Array(memberSchema),
  tasks: Type.Array(stringEnum(...livenessGoalNames)),
  /** The fields from here on only describe what happened. A replay needs just the three above. */
  steps: Type.Array(stepSchema),
  omittedSteps: countSchema,
  marks: Type.Array(strictObject({ step: countSchema, text: singleLineTextSchema })),
  finalStates: Type.Array(stateSchema),
  /** The messages of the last election timeout, counted by link and type, with the note of the latest. */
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
    /** Tells apart different violations of one property. For a panic, it is the message without its numbers. */
    variety: Type.String(),
    /** The function and file that threw the panic. If it is missing, the panic matches at any location. */
    place: Type.Optional(Type.String()),
    replays: replaysSchema,
    isShrunk: Type.Boolean(),
    /** Only files of quorate 1.4 have this. We no longer write it, since it may hold a secret, and never run it. */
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
    /** What each member did when it first started. */
    start: Type.Array(outcomeSchema),
    steps: Type.Array(stepSchema),
    recovery: Type.Optional(recoverySchema),
    /** What the same steps did in a later, fixed build. `replay --record` adds this. */
    baseline: Type.Optional(
      strictObject({ start: Type.Array(outcomeSchema), steps: Type.Array(stepSchema) }),
    ),
  },
  1,
);
export type SavedRun = InferReadonly<typeof savedRunSchema>;

/** The steps and outcomes of any run, whether or not it has failed. */
export type RunRecord = Pick<SavedRun, "setup" | "start" | "steps" | "recovery">;
