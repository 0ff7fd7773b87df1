import { formatBreach, type Breach } from "#checker/core/properties/breach.ts";

/** Returns the reason that an invariant gives, with names such as "member 2", or null if it holds. */
export const toReason = (breach: Breach | string | null | undefined): string | null =>
  breach == null ? null : formatBreach(breach);
