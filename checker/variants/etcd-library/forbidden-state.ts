/**
 * A step of the library that ends in a state which Raft forbids counts as a panic. A trace holds a
 * panic as one string, so that begins with a code for the cause, as Node's errors do.
 */

const causes = ["durability", "indexes", "membership", "handlers", "malformed"] as const;

export type ForbiddenStateCause = (typeof causes)[number];

export const encodeForbiddenState = (cause: ForbiddenStateCause, problem: string): string =>
  `forbidden state [${cause}]: ${problem}`;

/** Returns undefined for one of the library's own panics. */
export const decodeForbiddenState = (panic: string): ForbiddenStateCause | undefined =>
  causes.find((cause) => panic.startsWith(encodeForbiddenState(cause, "")));
