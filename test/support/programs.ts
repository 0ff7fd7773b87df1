/** Checks for the external programs that the integration suite needs. */

import { spawnSync } from "node:child_process";

/** Throws an error that names the package to install if `program` is not on the PATH. */
export function requireProgram(program: string, debianPackage: string): void {
  if (spawnSync(program, ["--version"]).error === undefined) return;
  throw new Error(`${program} is not on the PATH. On Debian: apt-get install ${debianPackage}`);
}
