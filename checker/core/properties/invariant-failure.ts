/**
 * Defines the message with which a built-in invariant reports a violation.
 *
 * An invariant knows members only by their IDs, but the user should read their names. So it returns a
 * {@link Phrase} with placeholders, which becomes "member 1 leads term 5" or "n1 leads term 5" when it
 * is formatted.
 */

import type { InvolvedMember } from "#traces/format/involved-member.ts";

/** A text in which an object stands for the name of a member. */
export type Phrase = string | number | { readonly id: number } | readonly Phrase[];

/** How a state, a step or two facts of a history violate an invariant. */
export interface InvariantFailure {
  readonly reason: Phrase;
  readonly involvedMembers: readonly InvolvedMember[];
}

/** Builds a phrase from a template, as in phrase`${member} leads term ${term}`. */
export const phrase = (texts: TemplateStringsArray, ...values: Phrase[]): Phrase =>
  texts.map((text, i) => (i === 0 ? text : [values[i - 1]!, text]));

/** Formats the message of a violation. An invariant that names no members may give a plain string. */
export function formatInvariantFailure(
  failure: InvariantFailure | string,
  nameMember = (id: number) => `member ${id}`,
): string {
  function format(part: Phrase): string {
    if (typeof part !== "object") return String(part);
    return "id" in part ? nameMember(part.id) : part.map(format).join("");
  }
  return typeof failure === "string" ? failure : format(failure.reason);
}
