/**
 * Defines what quorate and an adapter say to each other. An adapter is a user's program that hosts real
 * members of a Raft library. It reads one command per line, and writes one answer per line:
 *
 *     {"op":"tick","cluster":0,"member":2,"seed":81723,"arg":0}
 *     {"sent":[{"to":1,"type":"RequestVote","body":"CAQQ"}],"applied":[1,4],"leader":false}
 *
 * An optional field may be null, because that is how Go and other languages write an empty list.
 * The reference, checker/docs/protocol.md, is generated from the descriptions in this file.
 */

import Type, { type Static, type TSchema } from "typebox";

import {
  countSchema,
  createRangeSchema,
  nameSchema,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

export const protocolVersion = 1;
export const maxMembers = 5;

export const requiredOpDescriptions = {
  hello: "Say what the adapter can do. `arg` is the version of the protocol",
  reset:
    "Forget the cluster. Prepare storage for `member` members, of which the first `arg` are the voters. The others are _spares_",
  restart:
    "Throw the member away without a clean shutdown, and build it from what its storage has synced. This is also its first start, right after `reset`",
  tick: "Advance this member's clock by one tick, and let it do its periodic work",
  deliver: "Hand it the message `body`, which member `from` has sent",
  propose: "A client writes the number `arg`",
} as const;

/** What an adapter can list in `hello`. */
export const optionalOpDescriptions = {
  read: "Begin a linearizable read with the ID `arg`. Clocks drift freely, so leave out reads that rest on a lease",
  compact: "Take a snapshot of the state machine, and drop the log before it",
  add: "Make the spare or learner `arg` a voter, in one step or several. Start a spare as your library starts a server that will join",
  addLearner: "Make the spare `arg` a learner, which `add` may promote",
  remove:
    "Remove the voter or learner `arg`. It still gets commands. If your library shuts it down, answer with its last state and no messages",
  demote: "Make the voter `arg` a learner",
  rejoin:
    "This is no command. It lets `add` name a member that was removed or demoted, and kept its storage",
  transfer: "Hand the leadership to `arg`",
  stall:
    "Its disk and its state machine complete no job until the command `sync`, which finishes all jobs and ends the stall. A `restart` loses them, and ends it too",
  finish: "Complete the pending job with the ID `arg`. The member stays stalled",
  fail: "End the pending job with the ID `arg` with an error. The member stays stalled",
  suspect:
    "Its failure detector reports that `arg` is down. List this if the library relies on one. During a recovery, it comes before each tick, for each member that is down or cut off",
  disconnect:
    "On a `stream`, its connection to `arg` broke, and is at once there again. Both ends get this command, unless one has restarted",
} as const;

type RequiredOp = keyof typeof requiredOpDescriptions;
export type OptionalOp = keyof typeof optionalOpDescriptions;
const requiredOps = Object.keys(requiredOpDescriptions) as readonly RequiredOp[];
export const optionalOps = Object.keys(optionalOpDescriptions) as readonly OptionalOp[];

const commandOps = [
  ...requiredOps,
  ...optionalOps.filter((op) => op !== "rejoin"),
  "sync",
] as const;

export const memberSchema = createRangeSchema(1, maxMembers);
export const seedSchema = createRangeSchema(0, 2 ** 31 - 1);
export const networkSchema = stringEnum("any", "once", "stream");
export type NetworkKind = Static<typeof networkSchema>;
export const jobKindSchema = stringEnum("write", "snapshot", "apply");
export type JobKind = Static<typeof jobKindSchema>;

/** JSON.parse rounds a larger number, so that different terms would look equal. */
const integerSchema = Type.Integer({
  description: "an integer of less than 2^53",
  minimum: Number.MIN_SAFE_INTEGER,
  maximum: Number.MAX_SAFE_INTEGER,
});
const integersSchema = Type.Array(integerSchema, { description: "an array of integers" });
const textSchema = Type.String({ description: "a string" });
const flagSchema = Type.Boolean({ description: "true or false" });

/** Says what a field means. The inner schema keeps its own description, which an error prints after "expected". */
const field = <Schema extends TSchema>(schema: Schema, description: string) =>
  Type.Unsafe<Static<Schema>>({ description, allOf: [schema] });
const orNull = <Schema extends TSchema & { type: string }>(schema: Schema) =>
  Type.Unsafe<Static<Schema> | null>({ ...schema, type: [schema.type, "null"] });
const optional = <Schema extends TSchema & { type: string }>(schema: Schema, description: string) =>
  Type.Optional(field(orNull(schema), description));

const commandSchema = Type.Object({
  op: field(stringEnum(...commandOps), "What to do"),
  cluster: field(countSchema, "Which cluster is meant. It is 0 unless `hello` has `clusters`"),
  member: field(createRangeSchema(0, maxMembers), "Which member is meant, from 1 to at most 5"),
  seed: field(seedSchema, "Seed whatever your library draws its timeouts from with this, first"),
  arg: field(countSchema, "The command's argument, or 0"),
  from: Type.Optional(field(memberSchema, "For `deliver`, the sender")),
  body: Type.Optional(Type.Unknown({ description: "For `deliver`, the message as it was sent" })),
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
  electionTicks: field(
    createRangeSchema(1, 10_000),
    "Your _longest_ election timeout, in ticks. Choose a tick so short that the random timeouts spread over several",
  ),
  network: field(
    networkSchema,
    "What your transport can do. `any` loses, reorders and duplicates messages. `once` never duplicates, which suits calls with replies. `stream` is like TCP: a link keeps its order, and loses messages only when its connection breaks",
  ),
  ops: field(
    orNull(Type.Array(stringEnum(...optionalOps, ...requiredOps, "sync"))),
    "The optional commands that you support",
  ),
  name: optional(nameSchema, "What screens and saved files call the library"),
  answers: optional(
    Type.Array(stringEnum("propose", "read")),
    "The requests, of `propose` and `read`, whose client always gets an answer unless its member restarts. Report each in `acked`, `refused`, `reads` or `unknown`, also if the member turns it away at once",
  ),
  forwards: optional(
    Type.Array(stringEnum("propose", "read", "transfer")),
    "The requests, of `propose`, `read` and `transfer`, that also succeed at a follower or a learner",
  ),
  clusters: optional(
    flagSchema,
    "`true` if you keep a separate cluster for each value of `cluster`. That is several times as fast, and a seed then repeats a search with any `--jobs`",
  ),
  deterministic: optional(
    flagSchema,
    "`true` if the same commands always get the same answers, including the bodies. With `clusters`, quorate then sends commands ahead, which may also follow a panic",
  ),
  sizes: optional(
    Type.Array(memberSchema, { minItems: 1, description: "numbers of voters" }),
    "The numbers of voters to try. Default: 1 to 5",
  ),
  limits: optional(
    Type.Array(stringEnum("two-voters", "own-quorums")),
    "`two-voters` excuses a cluster without a leader if a voter has removed itself, and another has not learned of it and needs its vote. `own-quorums` says that a quorum is not simply a majority",
  ),
  version: Type.Optional(
    field(
      Type.Literal(protocolVersion, {
        description: `${protocolVersion}, the only version of the protocol that this release knows`,
      }),
      `The version of the protocol, which is ${protocolVersion}`,
    ),
  ),
});
export type Hello = InferReadonly<typeof helloSchema>;

/** A saved run may be older than the demand for `network`. Its search then had the network "any". */
export const savedHelloSchema = Type.Object({
  ...helloSchema.properties,
  network: Type.Optional(helloSchema.properties.network),
});

const panicField = optional(
  textSchema,
  "The text of what the library has thrown. Such an answer needs no other field",
);

export const resetResponseSchema = Type.Object({
  note: optional(
    textSchema,
    "The options of the library, which you choose from `seed`. Make its limits tiny in half of the runs, such as one entry in an append",
  ),
  panic: panicField,
});
export type ResetResponse = InferReadonly<typeof resetResponseSchema>;

export const sentSchema = Type.Object({
  to: field(memberSchema, "The receiver"),
  type: field(
    Type.String({ description: "a name of 1 to 200 characters", minLength: 1, maxLength: 200 }),
    "A short name, without numbers",
  ),
  body: Type.Unknown({
    description:
      "Any JSON value, which comes back in `deliver`, perhaps several times. It can be the serialized message, or its position in a list of yours",
  }),
  note: optional(textSchema, 'What the message says, such as `"term 3, index 7"`'),
});

export type ReportedMessage = InferReadonly<typeof sentSchema>;

export const jobSchema = Type.Object({
  id: field(countSchema, "A number that no other of its pending jobs has"),
  kind: field(
    jobKindSchema,
    "`write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies committed entries",
  ),
  canFail: optional(flagSchema, "`true` if the command `fail` may name it"),
  note: optional(textSchema, 'What it will do, such as `"entries 4 to 6"`'),
});

const readSchema = Type.Array(integerSchema, {
  minItems: 2,
  maxItems: 2,
  description: "a pair [id, length]",
});

export const responseSchema = Type.Object({
  sent: field(
    orNull(Type.Array(sentSchema)),
    "The messages that it has sent since its last answer. The reply to a call is a message too. Deliver a member's messages to itself on your own",
  ),
  applied: field(
    orNull(integersSchema),
    "Its state machine, which is the list of the numbers that it has applied, without empty entries and changes of membership. A snapshot holds that list, and a state machine on disk keeps it across a restart",
  ),
  leader: field(flagSchema, "Whether it takes itself for the leader"),
  candidate: optional(flagSchema, "Whether it asks for votes or pre-votes"),
  term: optional(
    integerSchema,
    "The current term. If several leaders may share a term, and are ordered by their IDs, report `8 * term + ID` here and in `log`, with the ID of the leader or candidate that the vote or the entry is from. Leave out `vote` then",
  ),
  vote: optional(integerSchema, "The member that it has voted for in `term`, or 0"),
  log: optional(
    integersSchema,
    "The terms of its entries. After a compaction, begin with the last entry of the snapshot. Leave it out, with `first` and `commit`, while a stalled disk hides entries",
  ),
  first: optional(countSchema, "The index of the first entry in `log`. Default: 1"),
  commit: optional(integerSchema, "The commit index"),
  acked: optional(integersSchema, 'The writes whose clients were told "done" in this step'),
  refused: optional(
    integersSchema,
    'The writes whose clients were told "this will never be applied"',
  ),
  unknown: optional(
    integersSchema,
    "The writes and reads whose clients got any other error, such as a timeout or a lost leadership. Such a write may still be applied",
  ),
  reads: optional(
    Type.Array(readSchema),
    "`[id, length]` for each read that ends in this step. `length` is that of the list which it saw",
  ),
  voters: optional(
    integersSchema,
    "The voters, as this member sees them. `add` and `remove` need it. In a joint configuration, these are the new ones",
  ),
  outgoing: optional(integersSchema, "In a joint configuration, all of the old voters"),
  learners: optional(integersSchema, "The members that get the log, and do not vote"),
  votersIndex: optional(
    integerSchema,
    "The index up to which `voters`, `outgoing` and `learners` take the log into account. That is the last index if a change takes effect when it is appended, and the applied index if when it is applied",
  ),
  jobs: optional(
    Type.Array(jobSchema),
    "While it is stalled, the pending jobs that may end next, oldest first. Hold back a job that must wait for another",
  ),
  stopped: optional(
    flagSchema,
    "`true` if the library has shut down because a job failed. quorate restarts it before it demands a recovery",
  ),
  triggered: optional(
    Type.Array(Type.String()),
    "The names of the open bugs that have made it act wrongly in this step. A known failure whose run has such a name hides only runs that have it too",
  ),
  note: optional(textSchema, "Anything else about its state, such as what its storage holds"),
  panic: panicField,
});
export type AdapterResponse = InferReadonly<typeof responseSchema>;
/** All that a member says, apart from its messages. */
export type MemberReport = Omit<AdapterResponse, "sent">;

/** The published form, traces/schema/adapter.json. A line must match one of its definitions. */
export const protocolSchema = {
  $schema: "https://json-schema.org/draft/2020-12/schema",
  $id: "adapter.json",
  title: "quorate-adapter",
  description: `A line of version ${protocolVersion} of the protocol between quorate test and an adapter.`,
  $defs: {
    command: {
      ...commandSchema,
      description: Object.entries({ ...requiredOpDescriptions, ...optionalOpDescriptions })
        .map(([op, description]) => `- \`${op}\`: ${description}.`)
        .join("\n"),
    },
    helloAnswer: helloSchema,
    resetAnswer: { ...resetResponseSchema, additionalProperties: false },
    answer: responseSchema,
    panicAnswer: Type.Object({ panic: Type.String({ minLength: 1 }) }),
  },
  anyOf: ["command", "helloAnswer", "resetAnswer", "answer", "panicAnswer"].map((name) => ({
    $ref: `#/$defs/${name}`,
  })),
};
