/**
 * Types for the actions that a diagnosis recommends to the operator. Advice to take a destructive
 * action must tell the operator to back up the data first. The types enforce this by requiring the
 * message of such advice to begin with "Back up".
 */

import type { AdviceActionKind } from "../../schema/explanation.ts";

/** Actions that empty a data directory or override the membership. */
type DestructiveAction = "removeAndAddMember" | "recoverPeers";
export type NonDestructiveAdviceKind = Exclude<AdviceActionKind, DestructiveAction>;

export type OperatorAdvice =
  | { readonly kind: NonDestructiveAdviceKind; readonly message: string }
  | { readonly kind: DestructiveAction; readonly message: `Back up ${string}` };

/** Creates advice for an action that does not destroy data. */
export const createSafeAdvice = (
  kind: NonDestructiveAdviceKind,
  message: string,
): OperatorAdvice => ({ kind, message });

/** An explanation of a logged error, together with the recommended action. */
export interface ErrorInterpretation {
  readonly message: string;
  readonly advice: readonly [NonDestructiveAdviceKind, string];
}

/**
 * A list of known error patterns, ordered from most to least informative. Each pattern is paired
 * with a function that interprets a match, where `who` is the name of the member that logged the
 * error.
 */
export type KnownLogErrorCatalog = readonly (readonly [
  RegExp,
  (who: string, match: RegExpExecArray) => ErrorInterpretation,
])[];
