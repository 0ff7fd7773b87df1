/** Defines the schema of the document that `quorate incident --json` prints. */

import Type from "typebox";

import {
  createDocumentSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";
import {
  countOrNull,
  findingsFields,
  outageFields,
  text,
  textOrNull,
} from "#traces/logs/findings.ts";
import { recoveryTimeEstimateSchema } from "#checker/core/findings/recovery-estimate.ts";
import { stateSpaceSchema } from "#checker/core/findings/state-space.ts";

/** A cell of a table. `status` is absent for a measurement, as opposed to a verdict. */
const cell = strictObject({ text, status: Type.Optional(stringEnum("pass", "fail", "unknown")) });
export type ResultCell = InferReadonly<typeof cell>;

/** What one variant of the model does. */
const checkedFields = {
  id: text,
  label: text,
  variant: text,
  /** A number of election rounds, or "livelock", even if only a harder condition shows one. */
  worstCase: cell,
  /** If files were written, the command that verifies the row, and the path of its counterexample. */
  command: Type.Optional(text),
  trace: Type.Optional(text),
};
export type CheckedRow = InferReadonly<ReturnType<typeof strictObject<typeof checkedFields>>>;

/** A change that an operator can make. Only "prevention" starts before the fault, and has no times. */
const remedyRow = strictObject({
  ...checkedFields,
  id: stringEnum("none", "timers", "no-tick-advance", "upgrade", "prevote", "prevention"),
  /** Whether it ends a livelock or prevents the outage, and recovers with a lost message, with delays and with five members. */
  isFix: Type.Boolean(),
  /** The release and the flags that differ from the cluster's own. */
  needs: Type.Array(text),
  /** A clause on what the change makes worse. The model has not checked it. */
  risk: Type.Optional(text),
  /** What was shown, if the row has bounds of its own. */
  details: Type.Optional(text),
  /** The simulated time to a stable leader: its mean, and its 99th percentile. */
  mean: Type.Optional(cell),
  p99: Type.Optional(cell),
  /** The figures behind the report's plot and pictures, as in the report of `check`. */
  recovery: Type.Optional(recoveryTimeEstimateSchema),
  stateSpace: Type.Optional(stateSpaceSchema),
});
export type RemedyRow = InferReadonly<typeof remedyRow>;
export type RemedyId = RemedyRow["id"];

/** Why an outage was long. `findings` state which rules each loop needs. */
const why = strictObject({ summary: text, findings: Type.Array(text) });

/** A part of the stated cause, and the simulated outage without it. It mattered if the mean falls by a fifth. */
const causeFactor = strictObject({
  id: stringEnum("term", "log"),
  mattered: Type.Boolean(),
  recovery: recoveryTimeEstimateSchema,
});
export type CauseFactorId = InferReadonly<typeof causeFactor>["id"];

/** The results of checking the model from the state at the start of an outage. */
const improvement = strictObject({
  /** Whether PreVote would have helped. With "doesNotPrevent", it may still shorten the outage. */
  preVote: stringEnum("helps", "doesNotPrevent", "doesNotHelp", "alreadyOn", "unknown"),
  conclusion: text,
  /** The part of the conclusion that bears on the cause, and that `remedy` does not say. */
  finding: Type.Optional(text),
  /** The command that verifies that PreVote prevents the outage, if the conclusion says so and there are no rows. */
  command: Type.Optional(text),
  /** The cluster as it was. */
  variant: text,
  /** It is absent unless that variant can livelock, and the logs show a loop. */
  why: Type.Optional(why),
  /** If a member's higher term or stale log is blamed, which of them mattered. */
  causeTest: Type.Optional(
    strictObject({
      summary: text,
      /** Sentences on how to read the summary. */
      reasons: Type.Optional(Type.Array(text)),
      factors: Type.Array(causeFactor),
    }),
  ),
  /** The remedies that apply. */
  rows: Type.Array(remedyRow),
  /** If that variant can livelock, what it does without each rule that the logs show at work. */
  experiments: Type.Array(strictObject(checkedFields)),
  /** A sentence for each further result: the search, safety, and the harder conditions. */
  checked: Type.Array(text),
  /** The bounds of the rows, and the settings that were guessed. */
  assumed: text,
  /** The parts of `checked` and `assumed` that the screen shows. It is absent if nothing was checked. */
  summary: Type.Optional(strictObject({ checked: text, assumed: text })),
  /** Why results are unknown. It is absent if none is. */
  undecided: Type.Optional(text),
  /** Whether a limit stopped a check, so that a longer search may decide more. */
  wasStopped: Type.Optional(Type.Boolean()),
  /** Whether the memory limit was among those that stopped a check. */
  needsMemory: Type.Optional(Type.Boolean()),
});
export type IncidentImprovement = InferReadonly<typeof improvement>;

export const incidentReportSchema = createDocumentSchema(
  "quorate-incident",
  "The outages that quorate incident found in logs, their causes, and what would have helped.",
  {
    title: text,
    ...findingsFields,
    /** `trace` is the path of the trace that matches the outage, or null if none was written. */
    outages: Type.Array(strictObject({ ...outageFields, trace: textOrNull })),
    /** The index of the outage that the fields below describe, or null if there is no outage. */
    analyzed: countOrNull,
    /** How the trace matches the logs, or what is missing. */
    reproduction: textOrNull,
    /** Whether a trace matches the logs. It is absent if none was searched for. */
    reproduced: Type.Optional(Type.Boolean()),
    /** It is absent if neither a trace nor the logs give the state at the start of the outage. */
    improvement: Type.Optional(improvement),
    /** The path of that state as a scenario file, or null if none was written. */
    scenario: textOrNull,
    /** The path of the HTML report, or null if none was written. */
    html: textOrNull,
  },
  6,
);
export type IncidentReport = InferReadonly<typeof incidentReportSchema>;
