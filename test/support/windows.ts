/** Lets a test say that it cannot run on Windows, so that it does not pass there without having run. */

import type { TestContext } from "vitest";

/** On Windows, ends the test and reports it as skipped. Elsewhere, it does nothing. */
export function skipOnWindows({ skip }: TestContext, reason: string): void {
  skip(process.platform === "win32", reason);
}

export const symlinksNeedPrivilege = "creating a symlink takes a privilege on Windows";
