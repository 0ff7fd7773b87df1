/**
 * Defines what quorate and an adapter say to each other. An adapter is a user's program that hosts real
 * members of a Raft library. It reads one command per line, and writes one answer per line:
 *
 *     {"op":"tick","cluster":0,"member":2,"seed":81723,"arg":0}
 *     {"sent":[{"to":1,"type":"RequestVote","body":"CAQQ"}],"applied":[1,4],"leader":false}
 *
 * An optional field may be null, because that is how Go and other languages write an empty list.
 */

import Type, { type Static, type TSchema } from "typebox";

import {
  countSchema,
  createRangeSchema,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

export const protocolVersion = 1;
export const maxMembers = 5;

const requiredOps = ["hello", "reset", "restart", "tick", "deliver", "propose"] as const;

/** What an adapter can list in `hello`. "rejoin" is no command: it lets `add` name a removed member. */
export const optionalOps = [
  "read",
  "compact",
  "add",
  "remove",
  "rejoin",
  "transfer",
  "stall",
  "disconnect",
] as const;
export type OptionalOp = (typeof optionalOps)[number];

const commandOps = [
  ...requiredOps,
  ...optionalOps.filter((op) => op !== "rejoin"),
  "sync",
] as const;

export const memberSchema = createRangeSchema(1, maxMembers);
export const seedSchema = createRangeSchema(0, 2 ** 31 - 1);
export const networkSchema = stringEnum("any", "once", "stream");
export type NetworkKind = Static<typeof networkSchema>;

const integerSchema = Type.Integer({ description: "an integer" });
const integersSchema = Type.Array(integerSchema, { description: "an array of integers" });
const textSchema = Type.String({ description: "a string" });
const flagSchema = Type.Boolean({ description: "true or false" });

const orNull = <Schema extends TSchema & { type: string }>(schema: Schema) =>
  Type.Unsafe<Static<Schema> | null>({ ...schema, type: [schema.type, "null"] });
const optional = <Schema extends TSchema & { type: string }>(schema: Schema) =>
  Type.Optional(orNull(schema));

const commandSchema = Type.Object({
  op: stringEnum(...commandOps),
  cluster: countSchema,
  member: createRangeSchema(0, maxMembers),
  seed: seedSchema,
  arg: countSchema,
  from: Type.Optional(memberSchema),
  body: Type.Optional(Type.Unknown()),
});

/** A command without its cluster, which depends on where the run is hosted. */
export interface Command {
  readonly op: Static<typeof commandSchema>["op"];
  readonly member: number;
  readonly seed: number;
  readonly arg: number;
  readonly message?: { readonly from: number; readonly body: unknown } | undefined;
}

export const helloSchema = Type.Object({
  version: Type.Optional(
    Type.Literal(protocolVersion, {
      description: `${protocolVersion}, the only version of the protocol that this release knows`,
    }),
  ),
  electionTicks: createRangeSchema(1, 10_000),
  ops: orNull(Type.Array(stringEnum(...optionalOps, ...requiredOps, "sync"))),
  network: Type.Optional(networkSchema),
  clusters: optional(flagSchema),
  deterministic: optional(flagSchema),
  sizes: optional(Type.Array(memberSchema, { minItems: 1, description: "numbers of voters" })),
  limits: optional(Type.Array(stringEnum("two-voters", "own-quorums"))),
});
export type Hello = InferReadonly<typeof helloSchema>;

export const resetAnswerSchema = Type.Object({
  note: optional(textSchema),
  panic: optional(textSchema),
});
export type ResetAnswer = InferReadonly<typeof resetAnswerSchema>;

const sentSchema = Type.Object({
  to: memberSchema,
  type: Type.String({ description: "a name of 1 to 200 characters", minLength: 1, maxLength: 200 }),
  body: Type.Unknown(),
  note: optional(textSchema),
});

export const answerSchema = Type.Object({
  sent: orNull(Type.Array(sentSchema)),
  applied: orNull(integersSchema),
  leader: flagSchema,
  term: optional(integerSchema),
  acked: optional(integersSchema),
  refused: optional(integersSchema),
  reads: optional(
    Type.Array(
      Type.Array(integerSchema, { minItems: 2, maxItems: 2, description: "a pair [id, length]" }),
    ),
  ),
  log: optional(integersSchema),
  first: optional(integerSchema),
  commit: optional(integerSchema),
  voters: optional(integersSchema),
  panic: optional(textSchema),
});
export type Answer = InferReadonly<typeof answerSchema>;

/** The published form, traces/schema/adapter.json. A line must match one of its definitions. */
export const protocolSchema = {
  $schema: "https://json-schema.org/draft/2020-12/schema",
  $id: "adapter.json",
  title: "quorate-adapter",
  description: `A line of version ${protocolVersion} of the protocol between quorate test and an adapter.`,
  $defs: {
    command: commandSchema,
    helloAnswer: helloSchema,
    resetAnswer: { ...resetAnswerSchema, additionalProperties: false },
    answer: answerSchema,
    panicAnswer: Type.Object({ panic: Type.String({ minLength: 1 }) }),
  },
  anyOf: ["command", "helloAnswer", "resetAnswer", "answer", "panicAnswer"].map((name) => ({
    $ref: `#/$defs/${name}`,
  })),
};
