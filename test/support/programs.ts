/** Checks for the external programs that the integration suite needs. */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

/** Throws an error that names the package to install if `program` is not on the PATH. */
export function requireProgram(program: string, debianPackage: string): void {
  if (spawnSync(program, ["--version"]).error === undefined) return;
  throw new Error(`${program} is not on the PATH. On Debian: apt-get install ${debianPackage}`);
}

/** Returns the path of an etcd release that .ci/install-servers has installed. */
export function findInstalledEtcd(version: string): string {
  const root = process.env["QUORATE_SERVERS"] ?? join(homedir(), ".cache", "quorate", "servers");
  const path = resolve(root, `etcd-${version}`, "bin", "etcd");
  if (!existsSync(path))
    throw new Error(`${path}: not found; run .ci/install-servers etcd=${version}`);
  return path;
}
