/**
 * Describes a step in which a variant does something other than its base would have done. A reader needs
 * the input and the state that the module saw, and the differences in its result:
 *
 *     on MsgAppResp {term 2, index 3}; custom state was {acks 1}
 *     commit is 3 (base: 2)
 */

import { groupBy, partition } from "es-toolkit";

import type { TraceStep } from "#traces/format/documents.ts";
import { isVoteRequest, nameMessageType, receivedMessageOf } from "./messages.ts";
import type { StepDifferences } from "./timeline.ts";
import type { TraceTimelineStep } from "./trace-timeline.ts";
import {
  fieldLabels,
  formatMessageFields,
  formatOwnState,
  formatValue,
  spellOutValue,
} from "./values.ts";

/** Returns the differences of a step, without those that merely follow from another. */
export function selectMainDifferences({ differs = [], differences = [] }: TraceStep) {
  // Waiting for the disk can hold back the whole step.
  const sync = differences.filter(({ field }) => field === "sync");
  if (sync.length > 0) return sync;
  // Another role implies other timers, messages and progress.
  if (differs.includes("role"))
    return differences.filter(({ field }) => ["role", "term", "vote", "own"].includes(field));
  return differences;
}

/** Returns a clause for each main difference. Fields with the same values share one. */
export function describeDeparturesFromBase(step: TraceStep): string[] {
  const differences = selectMainDifferences(step);
  // Older traces have only the names of the fields.
  if (differences.length === 0)
    return (step.differs ?? []).map((field) => `${field} differs from the base`);

  const [own, others] = partition(differences, ({ field }) => field === "own");
  const byValues = groupBy(others, ({ value, base }) => `${value} (base: ${base})`);
  return [
    ...Object.entries(byValues).map(
      ([values, group]) => `${group.map(({ field }) => field).join(", ")} is ${values}`,
    ),
    ...own.map(({ value }) => `custom state becomes ${value}`),
  ];
}

/** Describes what a step may have depended on, beyond what its sentence says. The text may be empty. */
export function describeStepContext({ member, before, traceStep }: TraceTimelineStep): string {
  const state = before.get(member)!;
  const message = receivedMessageOf(traceStep);
  const facts: string[] = [];
  if (message !== undefined) {
    facts.push(`on ${message.type} ${formatValue(formatMessageFields(message))}`);
    if (state.role === "follower") facts.push(`lead was ${state.lead ?? "none"}`);
    if (isVoteRequest(message) && state.vote) facts.push(`vote was ${state.vote}`);
  }
  if ("fires" in traceStep.action)
    facts.push(`on tick ${state.electionElapsed! + 1} of its election timer`);
  if (state.isApplyPaused) facts.push(`applied index was ${state.applied}`);
  // In a rolling upgrade, the declared state is that of both variants together.
  const own = state.version ? state.own : (state.own ?? traceStep.declaredOwn);
  if (own && !("upgrades" in traceStep.action))
    facts.push(`custom state was ${formatOwnState({ ...state, own })}`);
  return facts.join("; ");
}

const labelField = (field: string): string =>
  Object.hasOwn(fieldLabels, field)
    ? fieldLabels[field]!
    : field.replace(/^Msg\w+/, nameMessageType);

/** Spells out all differences of a step for a page. Fields with the same two values share a row. */
export function tabulateDifferences(step: TraceTimelineStep): StepDifferences | undefined {
  const { differs, differences } = step.traceStep;
  if (differs === undefined) return undefined;
  // An older trace has only the names of the fields.
  const all = differences ?? differs.map((field) => ({ field, value: "differs", base: "?" }));
  const groups = Map.groupBy(all, ({ value, base }) => `${value}\n${base}`);
  return {
    key: `${differs.join()} ${step.events[0]!.kind}`,
    context: describeStepContext(step),
    values: [...groups.values()].map((group) => ({
      fields: group.map(({ field }) => labelField(field)).join(", "),
      value: spellOutValue(group[0]!.value),
      base: spellOutValue(group[0]!.base),
    })),
  };
}
