/** The result of an operation that can fail on invalid input. */

export type Fallible<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

/** Creates a failed `Fallible`. */
export const err = (error: string) => ({ ok: false, error }) as const;
