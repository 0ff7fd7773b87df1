/** The two questions of `npm run conform`, and the wording of their answers. test/README.md has examples. */

import { loadClaimedProperty } from "#checker/cli/commands/trace-input.ts";
import { readSetup } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import { verifyTrace, type VerifiedTrace } from "#checker/library/replay/verify.ts";
import { listScenarioMembers } from "#model/cluster/scenarios/scenarios.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { findJsonDifference, stripLeadingDot } from "#traces/util/json-diff.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { compareExecution, type Comparison, type OutcomeView } from "./compare-execution.ts";
import type { EtcdDriver } from "./connection.ts";
import { decline, drawExecutions, readExecution, type Execution } from "./executions.ts";

export interface Answer {
  /** Whether the library took every step as the model did. */
  readonly agrees: boolean;
  readonly text: string;
}

/**
 * Takes the steps of a trace in a library.
 *
 * @param propertyFile - The file that defines the trace's property, if that is a user's.
 * @throws UsageError if the trace does not replay in the model, or if no library can repeat it.
 */
export function conformTrace(trace: Trace, driver: EtcdDriver, propertyFile?: string): Answer {
  // Without the property, a violation of it would be reported as SAME.
  if (trace.claim.propertyFile !== undefined && propertyFile === undefined)
    throw new UsageError(
      `the trace violates ${trace.claim.property}, a property of your own; expected its file with --property.`,
    );
  const property = propertyFile === undefined ? null : loadClaimedProperty(trace, propertyFile);
  const verified = verifyTrace(trace, property);
  if (!verified.ok)
    throw new UsageError(`the trace does not replay in the model: ${verified.error}`);
  const execution = readExecution(readSetup(trace), verified.path);
  if (execution.steps.length === 0) decline("it has no step");

  const comparison = compareExecution(execution, driver);
  const agrees = comparison.difference === null;
  const lines = [
    ...(agrees
      ? describeAgreement(trace, verified)
      : describeDeparture(trace, verified, comparison)),
    ...describeModule(trace.rules.module, countDepartures(execution), execution.steps.length),
    ...describeDifference(execution, comparison),
  ];
  return { agrees, text: lines.join("\n") };
}

const showsViolation = ({ isViolation, unverified }: VerifiedTrace): boolean =>
  isViolation && unverified === undefined;

/** The driver replaces each timeout that the library has drawn (see library-cluster.ts). */
const timeoutsGiven =
  "The library was given the model's election timeouts. Whether it can draw them was not compared.";

/** The driver writes each step to disk before the next, sets no limit on bytes, and gives one input at a time. */
const neverExercised = "Never exercised: writes that take time, quotas and batches.";

function describeAgreement({ claim }: Trace, verified: VerifiedTrace): string[] {
  const steps = formatCountWithNoun(verified.path.steps.length, "step");
  const agreement = `the library matches ${verified.variant} in all ${steps}`;
  if (!showsViolation(verified)) {
    const doubt = verified.unverified
      ? `, but whether they violate ${claim.property} is undecided: ${verified.unverified}`
      : "";
    return [`SAME  ${agreement}${doubt}.`, neverExercised, timeoutsGiven];
  }
  return [
    `REPRODUCED  ${agreement}, and they violate ${claim.property}: ${verified.reason}.`,
    ...(verified.restsOnSearch || claim.kind === "trap"
      ? ["That no other continuation escapes was searched only in the model."]
      : []),
    "The trace plays the part of the server, so a fix outside the library does not show.",
    timeoutsGiven,
  ];
}

function describeDeparture({ claim }: Trace, verified: VerifiedTrace, { harms }: Comparison) {
  const departure = `the library departs from ${verified.variant}`;
  if (harms.length > 0) return [`UNSAFE  ${departure}, and violates ${harms[0]!.property}.`];
  if (!showsViolation(verified)) return [`DIFFERENT  ${departure}.`];
  return [
    `NOT REPRODUCED  ${departure}. That does not show that the bug is gone:`,
    `other steps may still violate ${claim.property}.`,
  ];
}

/**
 * Takes random executions of a variant in a library, and describes the first one that differs.
 *
 * @throws UsageError if no library can repeat the executions of that variant.
 */
export function conformRandom(
  variant: RaftVariant,
  { count, seed }: { readonly count: number; readonly seed: number },
  driver: EtcdDriver,
): Answer {
  const source = drawExecutions(variant, seed);
  const total = { steps: 0, departures: 0, differences: 0 };
  let firstDifference: string[] = [];
  for (let number = 1; number <= count; number += 1) {
    const execution = source.next().value;
    total.steps += execution.steps.length;
    total.departures += countDepartures(execution);

    const comparison = compareExecution(execution, driver);
    if (comparison.difference === null) continue;
    total.differences += 1;
    if (total.differences > 1) continue;
    firstDifference = [
      `The first of them is execution ${number}.`,
      ...describeDifference(execution, comparison),
    ];
  }

  const agrees = total.differences === 0;
  const size = `${formatCountWithNoun(count, "execution")} (${formatCountWithNoun(total.steps, "step")}, seed ${seed})`;
  const lines = [
    agrees
      ? `SAME  the library matches ${variant.name} in ${size}.`
      : `DIFFERENT  the library departs from ${variant.name} in ${total.differences} of ${size}.`,
    ...(agrees ? [neverExercised, timeoutsGiven] : []),
    ...describeModule(variant.rules.module, total.departures, total.steps),
    ...firstDifference,
  ];
  return { agrees, text: lines.join("\n") };
}

const countDepartures = ({ steps }: Execution): number =>
  steps.filter(({ raft }) => raft?.departsFromBase).length;

/** A module whose change never acts agrees with the unchanged library, which says nothing about a fork. */
function describeModule(module: string | undefined, departures: number, steps: number): string[] {
  if (module === undefined) return [];
  return [
    `The module departs from its base in ${departures} of ${formatCountWithNoun(steps, "step")}.`,
  ];
}

function describeDifference({ setup, steps }: Execution, { difference, harms }: Comparison) {
  if (difference === null) return [];
  const { kind, member, raft } = steps[difference.step - 1]!;
  const names = listScenarioMembers(setup.scenario).map(({ node, name }) => `${node} is ${name}`);
  const { path, left, right } = findJsonDifference(difference.model, difference.library)!;
  const hasPanic = "panic" in difference.model || "panic" in difference.library;
  const { kind: _, ...input } = raft!.input;
  return [
    "",
    `The first difference is in step ${difference.step} of ${steps.length}: ${kind} at member ${member} (${names.join(", ")}).`,
    ...(hasPanic
      ? []
      : [
          `${stripLeadingDot(path)} is ${formatValue(left)} in the model, and ${formatValue(right)} in the library.`,
        ]),
    "",
    `input    ${formatValue(input)}`,
    ...formatOutcome("before", difference.before),
    ...formatOutcome("model", difference.model),
    ...formatOutcome("library", difference.library),
    "Fields that are 0, false or empty are left out.",
    ...harms.map(({ property, step, reason }) => {
      const when = step === 0 ? "In the initial state" : `In step ${step}`;
      return `\n${when}, the library violates ${property}: ${reason}.`;
    }),
  ];
}

function formatOutcome(label: string, view: OutcomeView): string[] {
  const lines =
    view.panic === undefined
      ? [
          formatValue(view.node),
          ...view.sent.map((message) => `sends ${formatValue(message)}`),
          ...(view.readStates ?? []).map((read) => `answers ${formatValue(read)}`),
        ]
      : [`panics: ${view.panic}`];
  return lines.map((line, i) => (i === 0 ? label : "").padEnd(9) + line);
}

/** Writes `{ term: 2, vote: 0, role: "leader" }` as `{term 2, role leader}`. */
function formatValue(value: unknown): string {
  if (value === undefined) return "absent";
  if (Array.isArray(value)) return `[${value.map(formatValue).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value).replaceAll('"', "");
  const fields = Object.entries(value).filter(([, each]) => each && formatValue(each) !== "[]");
  return `{${fields.map(([name, each]) => `${name} ${formatValue(each)}`).join(", ")}}`;
}
