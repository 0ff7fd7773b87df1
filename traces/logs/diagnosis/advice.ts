/** Advice for the operator. The types make it impossible to advise a destructive step without a backup. */

import type { ActionKind } from "../../schema/explanation.ts";

/** Actions that empty a data directory or override the membership. */
type DestructiveAction = "removeAndAddMember" | "recoverPeers";
export type SafeAction = Exclude<ActionKind, DestructiveAction>;

export type Advice =
  | { readonly kind: SafeAction; readonly message: string }
  | { readonly kind: DestructiveAction; readonly message: `Copy ${string}` };

export const recommend = (kind: SafeAction, message: string): Advice => ({ kind, message });

/** What an error message means, and what to do about it. */
export interface ErrorMeaning {
  readonly message: string;
  readonly advice: readonly [SafeAction, string];
}

/** Known error messages, the most informative first. `who` names the member that logged the error. */
export type ErrorCatalog = readonly (readonly [
  RegExp,
  (who: string, match: RegExpExecArray) => ErrorMeaning,
])[];
