/** Runs once before the tests. Worker threads, spawned commands and pages all come from dist/. */

import { execFileSync } from "node:child_process";

import { repositoryRoot } from "./repository.ts";

export function setup(): void {
  execFileSync(process.execPath, [".ci/build.js"], { cwd: repositoryRoot, stdio: "inherit" });
}
