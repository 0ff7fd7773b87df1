/** The result of an operation that can fail on invalid input. */

export type Result<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

/** Creates a failed `Result`. */
export const err = (error: string) => ({ ok: false, error }) as const;
