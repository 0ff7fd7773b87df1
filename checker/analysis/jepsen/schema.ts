/** Defines the operations of a client history, and the report on their linearizability. */

import Type from "typebox";

import { logValidationReportSchema } from "#traces/format/validation-report.ts";
import {
  countSchema,
  createDocumentSchema,
  nullableCountSchema,
  runTimingsSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";
import { dataTypeNames } from "./data-type-names.ts";

/** A key or value in EDN, such as `3`, `"a"` or `nil`. Equal values have equal texts. */
const valueSchema = Type.String();
const nullableValueSchema = Type.Union([valueSchema, Type.Null()]);

export type DataTypeName = (typeof dataTypeNames)[number];

const clientOperationSchema = strictObject({
  process: Type.String(),
  f: stringEnum("read", "write", "cas", "get", "put", "append"),
  /** The key, or null if the history has only one object. */
  key: nullableValueSchema,
  /** The value that a read returned or a compare-and-set requires. It is null for a write. */
  expected: nullableValueSchema,
  /** The value that the operation stores or appends. It is null for a read. */
  written: nullableValueSchema,
  /** The version that a read returned or an update created, or null if none was reported. */
  version: nullableCountSchema,
  /**
   * As in Jepsen: "ok" took effect, "fail" did not, and "info" may take effect at any time after
   * its invocation, or never. An operation that never completes is "info". We add "mismatch"
   * for a compare-and-set that found a value other than `expected`, which "fail" does not imply.
   */
  outcome: stringEnum("ok", "fail", "info", "mismatch"),
  /** The positions of the invocation and the completion among all events, starting at 0. */
  invokedAt: countSchema,
  completedAt: nullableCountSchema,
  /** The line numbers of the invocation and the completion. */
  line: countSchema,
  completionLine: nullableCountSchema,
});
export type ClientOperation = InferReadonly<typeof clientOperationSchema>;

const violationSchema = strictObject({
  /** The first operation, in the order of completions, that no linearization can include. */
  operation: clientOperationSchema,
  /** The values that a read in the place of `operation` could have returned, or `[version value]`. */
  possibleValues: Type.Array(valueSchema),
  /**
   * False if a limit was reached after the violation was established. Other values may then be
   * possible, and if none is listed, an earlier operation may be impossible too.
   */
  complete: Type.Boolean(),
  /** `operation`, its neighbors, and the sources of the values, in the order of invocation. */
  involved: Type.Array(clientOperationSchema),
});
export type LinearizabilityViolation = InferReadonly<typeof violationSchema>;

const historyResultSchema = strictObject({
  file: Type.String(),
  dataType: stringEnum(...dataTypeNames),
  verdict: stringEnum("linearizable", "not-linearizable", "unknown"),
  /** The number of client operations with each outcome. A mismatch counts as "fail". */
  operations: strictObject({ ok: countSchema, fail: countSchema, info: countSchema }),
  nemesisEvents: countSchema,
  keys: countSchema,
  /** One violation for each key that is not linearizable, earliest first. */
  violations: Type.Array(violationSchema),
  /** Another initial value, in EDN, with which a history that has violations is linearizable. */
  linearizableFrom: Type.Optional(Type.String()),
  /** The number of keys that a limit left undecided. */
  undecidedKeys: countSchema,
  stopReason: Type.Union([stringEnum("states", "time", "interrupted", "memory"), Type.Null()]),
  /** If the reason is "memory": that of `--max-memory`, Node's heap, or the largest table of one search. */
  fullMemory: Type.Optional(stringEnum("machine", "heap", "table")),
  states: countSchema,
  notes: Type.Array(Type.String()),
  /** The path of the HTML timeline. It is present only with `--out`. */
  html: Type.Optional(Type.String()),
});
export type LinearizabilityResult = InferReadonly<typeof historyResultSchema>;

export const linearizabilityReportSchema = createDocumentSchema(
  "quorate-linearizability",
  "The results of quorate validate: whether client histories are linearizable.",
  {
    histories: Type.Array(historyResultSchema),
    /** The verdict on etcd's logs, if the command found some beside the histories. */
    logs: Type.Optional(strictObject(logValidationReportSchema.properties)),
    /** The files in the given directories that were not checked. */
    skipped: Type.Array(Type.String()),
    run: Type.Optional(runTimingsSchema),
  },
);
export type LinearizabilityReport = InferReadonly<typeof linearizabilityReportSchema>;
