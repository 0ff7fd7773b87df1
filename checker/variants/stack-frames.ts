/** Tells what a user's module or property has done from what quorate has. */

/** The file name of a compiled module in stack traces. */
export const userScriptName = "user-module";

export const isFromUserCode = (error: unknown): boolean =>
  error instanceof Error && new RegExp(`[ (]${userScriptName}:\\d`).test(String(error.stack));
