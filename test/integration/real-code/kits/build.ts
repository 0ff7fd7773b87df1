/** Copies the example of a kit into a directory, builds it, and returns the command that starts it. */

import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";

export const probesFolder = join(import.meta.dirname, "probes");

export function copyExample(name: string, directory: string): void {
  cpSync(join(repositoryRoot, "checker/examples/adapters", name), directory, { recursive: true });
}

/** Returns a function that gives the command for a main class, so that several adapters can share a build. */
export function buildWithMaven(directory: string): (mainClass: string) => string[] {
  execFileSync("mvn", ["--quiet", "--batch-mode", "package"], { cwd: directory });
  return (mainClass) => ["java", `-javaagent:${join(directory, "target/adapter.jar")}`, mainClass];
}
