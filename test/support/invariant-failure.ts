import {
  formatInvariantFailure,
  type InvariantFailure,
} from "#checker/core/properties/invariant-failure.ts";

/** Returns the reason that an invariant gives, with names such as "member 2", or null if it holds. */
export const toReason = (failure: InvariantFailure | string | null | undefined): string | null =>
  failure == null ? null : formatInvariantFailure(failure);
