import type { Answer } from "#checker/answer/decide.ts";

export const exitCodes = { pass: 0, fail: 1, unknown: 3 } as const satisfies Record<Answer, number>;

/** Combines the exit codes of several files. A failure outranks an unknown answer. */
export const selectWorstCode = (codes: readonly number[]): number =>
  [exitCodes.fail, exitCodes.unknown].find((code) => codes.includes(code)) ?? exitCodes.pass;
