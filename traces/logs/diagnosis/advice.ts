/**
 * Advice for the operator. The message of a destructive action must begin with "Copy", so that it
 * asks for a backup first; the types enforce this.
 */

import type { AdviceActionKind } from "../../schema/explanation.ts";

/** Actions that empty a data directory or override the membership. */
type DestructiveAction = "removeAndAddMember" | "recoverPeers";
export type NonDestructiveActionKind = Exclude<AdviceActionKind, DestructiveAction>;

export type OperatorAdvice =
  | { readonly kind: NonDestructiveActionKind; readonly message: string }
  | { readonly kind: DestructiveAction; readonly message: `Copy ${string}` };

export const createSafeAdvice = (
  kind: NonDestructiveActionKind,
  message: string,
): OperatorAdvice => ({ kind, message });

/** What an error message means, and what to do about it. */
export interface ErrorInterpretation {
  readonly message: string;
  readonly advice: readonly [NonDestructiveActionKind, string];
}

/**
 * Known error messages, the most informative first. `who` names the member that logged the error.
 */
export type ErrorCatalog = readonly (readonly [
  RegExp,
  (who: string, match: RegExpExecArray) => ErrorInterpretation,
])[];
