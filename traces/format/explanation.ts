/** Defines the schema of the document that `quorate explain` writes. */

import Type from "typebox";

import { createDocumentSchema, strictObject } from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";

// Text from logs is stored verbatim. Code that displays it must escape it.
const text = Type.String();
const flag = Type.Boolean();
const count = Type.Integer({ minimum: 0 });
const textOrNull = Type.Unsafe<string | null>({ type: ["string", "null"] });
const countOrNull = Type.Unsafe<number | null>({ type: ["integer", "null"] });
const oneOf = <const Words extends readonly string[]>(...words: Words) =>
  Type.Unsafe<Words[number]>({ enum: words });

const locationFields = { file: text, line: count };

/** A log line, with names in place of member IDs. `member` is the name of the member that wrote it. */
const citedLine = strictObject({ message: text, member: text, ...locationFields });
export type CitedLogLine = InferReadonly<typeof citedLine>;

/** The fields of a statement about the logs: a sentence, and the lines that support it. */
const statementFields = { message: text, evidence: Type.Array(citedLine) };
export interface LogStatement {
  readonly message: string;
  readonly evidence: readonly CitedLogLine[];
}

/**
 * A period without a stable leader. Its length is between `minMs` and `maxMs`, with an error of up
 * to two election timeouts. An ongoing outage is measured up to the last log line.
 */
const outage = strictObject({
  ...statementFields,
  /** The first line of the outage. */
  began: strictObject(locationFields),
  /** The leader before the outage, or null if the logs show none, as in a cluster's bootstrap. */
  previousLeader: textOrNull,
  /** The length, or null if the logs do not show the start to within two election timeouts. */
  durationMs: countOrNull,
  minMs: count,
  /** Null if there is no upper bound. */
  maxMs: countOrNull,
  ongoing: flag,
  /** False if members whose logs are missing may have had a leader. */
  clusterWide: flag,
});
export type ExplainedOutage = InferReadonly<typeof outage>;

/** A period in which a member's process was not running. */
const downtime = strictObject({
  ...statementFields,
  member: text,
  /** How the process ended. It is "unlogged" if its log does not show that, as after SIGKILL. */
  exit: oneOf("stopped", "crashed", "rebooted", "removed", "unlogged"),
  /** True if the member has not started again when the logs end. */
  ongoing: flag,
});
export type ExplainedDowntime = InferReadonly<typeof downtime>;

/**
 * A period in which the leader did not change. It starts at the given log line and ends when the
 * next period starts. `leader` is null for an outage, and `durationMs` is set only for an outage.
 */
const leadershipPeriod = strictObject({
  leader: textOrNull,
  term: countOrNull,
  durationMs: countOrNull,
  ...locationFields,
});
export type LeadershipPeriod = InferReadonly<typeof leadershipPeriod>;

export const explanationSchema = createDocumentSchema(
  "quorate-explanation",
  "explanation",
  "The leaders, outages and restarts that quorate explain found in logs.",
  {
    /** The leader at the end of the logs. `member` is its name. */
    leader: strictObject({
      ...statementFields,
      state: oneOf("leads", "none", "unknown"),
      member: textOrNull,
      term: countOrNull,
    }),
    /** The members that have a log. */
    members: Type.Array(strictObject({ name: text, id: text, version: textOrNull })),
    leadershipPeriods: Type.Array(leadershipPeriod),
    outages: Type.Array(outage),
    downtimes: Type.Array(downtime),
    /** The violations of Raft's invariants that the logs prove. */
    violations: Type.Array(strictObject({ ...statementFields, invariant: text })),
    /** What limits the analysis, such as a missing log, an unparsed line or a clock offset. */
    notes: Type.Array(text),
  },
);
export type Explanation = InferReadonly<typeof explanationSchema>;
