import type { OverallVerdict } from "#checker/verdict/decide.ts";

export const exitCodes = { pass: 0, fail: 1, unknown: 3 } as const satisfies Record<
  OverallVerdict,
  number
>;
