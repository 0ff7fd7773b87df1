/**
 * Marks a violation in a table, below the event at which it happens. Most violations are a conflict
 * with something that happened earlier, so the mark also refers the reader to that event:
 *
 *     VIOLATION: n3 leads term 1. This contradicts event 4, where n2 leads term 1.
 */

import type { DatedInvolvedMember, ExplainedViolation } from "#traces/render/timeline.ts";
import { createRemark, type TableRow } from "./layout.ts";

export const createViolationRemark = (text: string): TableRow => createRemark(`VIOLATION: ${text}`);

/**
 * Describes a violation by its conclusion or its latest fact, and by the earliest fact that it contradicts.
 *
 * @param eventNumbers - The number of the event that includes a step, by the step's index.
 */
export function describeContradiction(
  { involvedMembers: facts, conclusion }: ExplainedViolation,
  violatingStep: number,
  eventNumbers: ReadonlyMap<number, number>,
): string {
  const latest = conclusion?.text ?? `${stateFact(facts.at(-1)!)}.`;
  const [earliest] = conclusion ? facts : facts.slice(0, -1);
  if (earliest === undefined) return latest;

  const fact = stateFact(earliest);
  if (earliest.step === undefined)
    return `${latest} This contradicts the initial state, in which ${fact}.`;

  const event = eventNumbers.get(earliest.step.index);
  if (event === undefined) return `${latest} This contradicts an earlier step, where ${fact}.`;
  if (event !== eventNumbers.get(violatingStep))
    return `${latest} This contradicts event ${event}, where ${fact}.`;
  // A conclusion already describes what happens in the violating event.
  return conclusion ? latest : `${latest} In the same event, ${fact}.`;
}

const stateFact = ({ member, text }: DatedInvolvedMember): string => `${member} ${text}`;
