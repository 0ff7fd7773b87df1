/**
 * Defines the protocol between quorate and an adapter. An adapter is a user's program that hosts real
 * members of a Raft library. It reads one command per line, and writes one response per line:
 *
 *     {"op":"tick","cluster":0,"member":2,"seed":81723,"arg":0}
 *     {"sent":[{"to":1,"type":"RequestVote","body":"CAQQ"}],"applied":[1,4],"leader":false}
 *
 * Every optional field may also be null, because that is how Go and other languages write an empty list.
 *
 * The descriptions in this file are written for the authors of adapters. The tables of
 * checker/docs/protocol.md and the published schema, traces/schema/adapter.json, are generated from them.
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
  hello: "Report what the adapter supports. `arg` is the version of the protocol",
  reset:
    "Discard the cluster, and prepare empty storage for `member` members. The first `arg` of them are the voters. The others are _standby members_, which start outside the configuration",
  restart:
    "Simulate a power loss: discard the member without a clean shutdown, drop every write that it has not synced, and start it from its storage. This command also starts each member for the first time, right after `reset`",
  tick: "Advance this member's clock by one tick, and let it do its periodic work",
  deliver: "Pass the member the message `body`, which member `from` sent",
  propose: "Submit a client's write. Its value is the number `arg`, which is also its ID",
} as const;

/** An adapter lists those that it supports in its response to `hello`. */
export const optionalOpDescriptions = {
  read: "Begin a linearizable read with the ID `arg`. Do not use reads that rely on a lease, because the members' clocks drift without a bound",
  compact: "Take a snapshot of the state machine, and discard the log up to it",
  add: "Ask this member to make `arg` a voter. `arg` is a standby member or a learner. The change may take several steps",
  addLearner:
    "Ask this member to add the standby member `arg` as a learner. A later `add` may promote it",
  join: "Start this standby member as a future voter (`arg` is 0) or learner (`arg` is 1). List this if your library must know the role at startup. The command comes once, just before the first `add` or `addLearner` that names the member. Until then, leave the member stopped and report an empty state. `addLearner` never names a future voter, but `add` may name a future learner",
  remove:
    "Ask this member to remove the voter or learner `arg`. A removed member still receives commands. If your library shuts it down, respond with its last state and no messages",
  demote: "Ask this member to turn the voter `arg` into a learner",
  rejoin:
    "This is a capability, and is never sent as a command. It allows `add` to name a member that was removed or demoted, and that has kept its storage",
  transfer: "Ask this member to transfer the leadership to `arg`",
  stall:
    "Pause the member's disk and state machine, so that their jobs stay pending. The command `sync` completes all of those jobs and ends the stall. `restart`, `crash` and `tornRestart` end it too",
  finish: "Complete the pending job with the ID `arg`. The member stays stalled",
  fail: "End the pending job with the ID `arg` with an I/O error. The member stays stalled",
  crash:
    "Simulate a process crash. It is like `restart`, but the operating system still has the unsynced writes, so the new process reads them. They stay unsynced until the library syncs them, and a later `restart` drops them",
  tornRestart:
    "Simulate a power loss in which only some unsynced writes reach the disk. It is like `restart`, but number those writes from 0, oldest first, and keep write `i` if bit `i` of `arg` is set. `arg` is below 2^16. If your storage guarantees an order, also drop each write that must follow a lost one",
  suspect:
    "Tell the member that its failure detector considers `arg` to be down. List this if your library relies on one. During the liveness check, the command comes before each tick, for each member that is down or partitioned",
  disconnect:
    "Tell the member that its connection to `arg` broke and was re-established at once. This happens only on a `stream` network. Both ends receive the command, unless one of them has restarted",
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

/** JSON.parse rounds larger numbers, so two different terms could look equal. */
const integerSchema = Type.Integer({
  description: "an integer of less than 2^53",
  minimum: Number.MIN_SAFE_INTEGER,
  maximum: Number.MAX_SAFE_INTEGER,
});
const integersSchema = Type.Array(integerSchema, { description: "an array of integers" });
const textSchema = Type.String({ description: "a string" });
const flagSchema = Type.Boolean({ description: "true or false" });

/**
 * Attaches the meaning of a field to its type. The two need separate descriptions: the reference prints
 * the meaning, and an error message prints the type's description, as in "expected an array of integers".
 */
const field = <Schema extends TSchema>(schema: Schema, description: string) =>
  Type.Unsafe<Static<Schema>>({ description, allOf: [schema] });
const orNull = <Schema extends TSchema & { type: string }>(schema: Schema) =>
  Type.Unsafe<Static<Schema> | null>({ ...schema, type: [schema.type, "null"] });
const optional = <Schema extends TSchema & { type: string }>(schema: Schema, description: string) =>
  Type.Optional(field(orNull(schema), description));

const commandSchema = Type.Object({
  op: field(stringEnum(...commandOps), "What to do"),
  cluster: field(
    countSchema,
    "The cluster that the command is for. It is always 0 unless you report `clusters`",
  ),
  member: field(
    createRangeSchema(0, maxMembers),
    "The member that the command is for, from 1 to at most 5",
  ),
  seed: field(
    seedSchema,
    "Before you run the command, use this to seed the random numbers of your library, such as its election timeouts",
  ),
  arg: field(countSchema, "The command's argument, or 0"),
  from: Type.Optional(field(memberSchema, "For `deliver`, the sender")),
  body: Type.Optional(
    Type.Unknown({ description: "For `deliver`, the `body` that the sender reported" }),
  ),
});

/** A command without its `cluster`, which the pool adds when it assigns the run to a process. */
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
    "Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough for the random timeouts to spread over several ticks",
  ),
  network: field(
    networkSchema,
    "The faults that your transport allows. `any` loses, reorders and duplicates messages. `once` never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its order, and loses messages only when its connection breaks",
  ),
  ops: field(
    orNull(Type.Array(stringEnum(...optionalOps, ...requiredOps, "sync"))),
    "The optional commands that you support",
  ),
  name: optional(nameSchema, "The name of the library, for the output and for saved runs"),
  answers: optional(
    Type.Array(stringEnum("propose", "read")),
    "The kinds of request (`propose`, `read`) whose client always gets a result, unless its member restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if the member rejects the request at once",
  ),
  forwards: optional(
    Type.Array(stringEnum("propose", "read", "transfer")),
    "The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a learner. To exclude learners, see `limits`",
  ),
  retries: optional(
    flagSchema,
    "`true` if the adapter or the library may submit a write again without detecting duplicates. Otherwise, a write may be applied twice only in a run in which the network duplicated a message",
  ),
  clusters: optional(
    flagSchema,
    "`true` if you keep a separate cluster for each value of `cluster`. The search is then several times as fast, and a seed reproduces it with any `--jobs`",
  ),
  deterministic: optional(
    flagSchema,
    "`true` if the same commands always get the same responses, including the bodies. If you also report `clusters`, quorate sends commands without waiting for earlier responses, so a cluster may receive some after a panic",
  ),
  sizes: optional(
    Type.Array(memberSchema, { minItems: 1, description: "numbers of voters" }),
    "The numbers of voters that a cluster may start with. The default is 1 to 5. Your library may refuse to shrink below the smallest",
  ),
  limits: optional(
    Type.Array(stringEnum("two-voters", "own-quorums", "no-learner-forwarding")),
    "Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a leader if a voter has removed itself, and another voter has not learned of that and still needs its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`: `forwards` applies to followers, but not to learners",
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

/** Runs that were saved before `network` became required lack it. Their searches used the network "any". */
export const savedHelloSchema = Type.Object({
  ...helloSchema.properties,
  network: Type.Optional(helloSchema.properties.network),
});

const panicField = optional(
  textSchema,
  "The exception or failed assertion that ended the library, with its stack. A response with this field needs no other",
);

const escapedField = optional(
  textSchema,
  "Set this if the adapter has lost control of the library: a thread or timer runs outside it, or a member is blocked on a lock. Name the thread in the first line, and add its stack. quorate stops with exit code 2, and does not blame the library. A response with this field needs no other",
);

export const resetResponseSchema = Type.Object({
  note: optional(
    textSchema,
    "The library's options for this run, which you choose from `seed`. Make its limits tiny in half of the runs, such as one entry per append",
  ),
  panic: panicField,
  escaped: escapedField,
});
export type ResetResponse = InferReadonly<typeof resetResponseSchema>;

export const sentSchema = Type.Object({
  to: field(memberSchema, "The receiver"),
  type: field(
    Type.String({ description: "a name of 1 to 200 characters", minLength: 1, maxLength: 200 }),
    "A short name for the kind of message, without numbers",
  ),
  body: Type.Unknown({
    description:
      "Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the serialized message, or an index into a list that you keep",
  }),
  note: optional(textSchema, 'A summary for the output, such as `"term 3, index 7"`'),
});

export type ReportedMessage = InferReadonly<typeof sentSchema>;

export const jobSchema = Type.Object({
  id: field(countSchema, "A number that is unique among the member's pending jobs"),
  kind: field(
    jobKindSchema,
    "`write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies committed entries",
  ),
  canFail: optional(flagSchema, "`true` if the command `fail` may name it"),
  note: optional(textSchema, 'A summary for the output, such as `"entries 4 to 6"`'),
});

const readSchema = Type.Array(integerSchema, {
  minItems: 2,
  maxItems: 2,
  description: "a pair [id, length]",
});

export const responseSchema = Type.Object({
  sent: field(
    orNull(Type.Array(sentSchema)),
    "The messages that the member has sent since its last response. The reply to an RPC is a message too. Deliver a member's messages to itself inside the adapter",
  ),
  applied: field(
    orNull(integersSchema),
    "The member's state machine: the list of all writes that it has applied, without empty entries and membership changes. A snapshot contains this list, and a state machine on disk keeps it across a restart",
  ),
  leader: field(flagSchema, "Whether the member believes that it is the leader"),
  candidate: optional(flagSchema, "Whether the member is asking for votes or pre-votes"),
  term: optional(
    integerSchema,
    "The current term. Some libraries let several leaders share a term, and order them by ID. In that case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of the candidate that got the vote, or of the leader that created the entry",
  ),
  vote: optional(integerSchema, "The candidate that the member voted for in `term`, or 0"),
  log: optional(
    integersSchema,
    "The term of each log entry. After a compaction, begin with the last entry of the snapshot. If you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit` for that time",
  ),
  first: optional(countSchema, "The index of the first entry in `log`. Default: 1"),
  commit: optional(
    integerSchema,
    "The highest index that the member considers committed. An index that has only moved in memory is not a promise: while a leader is stalled, its commit index counts only as far as it has applied or acknowledged writes",
  ),
  acked: optional(
    integersSchema,
    "The writes that were reported to their clients as successful during this command",
  ),
  refused: optional(
    integersSchema,
    "The writes whose clients were told that they will never be applied",
  ),
  unknown: optional(
    integersSchema,
    "The writes and reads whose clients got any other error, such as a timeout or a lost leadership. Such a write may still be applied",
  ),
  reads: optional(
    Type.Array(readSchema),
    "`[id, length]` for each read that completed during this command. `length` is the number of applied writes that the read saw",
  ),
  voters: optional(
    integersSchema,
    "The voters in this member's configuration. In a joint configuration, these are the new voters. Required if you support membership changes",
  ),
  outgoing: optional(integersSchema, "In a joint configuration, all of the old voters"),
  learners: optional(integersSchema, "The members that receive the log but do not vote"),
  votersIndex: optional(
    integerSchema,
    "The log index as of which `voters`, `outgoing` and `learners` are reported. If a membership change takes effect when it is appended, this is the last index. If it takes effect when it is applied, this is the applied index",
  ),
  jobs: optional(
    Type.Array(jobSchema),
    "While the member is stalled, the pending jobs that may complete next, oldest first. Omit a job that must wait for another",
  ),
  stopped: optional(
    flagSchema,
    "`true` if the library has shut down because a job failed. quorate restarts the member before the liveness check",
  ),
  triggered: optional(
    Type.Array(Type.String()),
    "A tag for each known bug that made the member act wrongly during this command. It may accompany `panic`. A known failure whose run has a tag suppresses only runs with that tag",
  ),
  errors: optional(
    Type.Array(textSchema, { description: "an array of strings" }),
    "The errors that the library or its runtime logged during this command and survived, each with its stack if it has one. They are not failures. quorate counts them, and shows the first",
  ),
  note: optional(
    textSchema,
    "Anything else that the output should show, such as what the storage holds",
  ),
  panic: panicField,
  escaped: escapedField,
});
export type AdapterResponse = InferReadonly<typeof responseSchema>;
/** A member's response without its messages. */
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
    escapedAnswer: Type.Object({ escaped: Type.String({ minLength: 1 }) }),
  },
  anyOf: ["command", "helloAnswer", "resetAnswer", "answer", "panicAnswer", "escapedAnswer"].map(
    (name) => ({
      $ref: `#/$defs/${name}`,
    }),
  ),
};
