/** Builds the adapters in Go. That for etcd's library gets the library as it is, or with the planted bugs. */

import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";
import { plantBugs } from "./plant.ts";
import { plantedBugs } from "./planted-bugs.ts";

const example = join(repositoryRoot, "checker/examples/adapters/etcd");
const library = "go.etcd.io/raft/v3";

/** The saved failures of the library as it is. */
export const knownFolder = join(example, "known");

const go = (cwd: string, ...args: string[]): string =>
  execFileSync("go", args, { cwd, encoding: "utf8" });

/** Returns the path of the program, which it puts into `directory`. */
export function buildEtcdAdapter(directory: string): string {
  const program = join(directory, "etcd-adapter");
  go(example, "build", "-buildvcs=false", "-o", program, ".");
  return program;
}

/** Builds a small Raft with goroutines and timers on the kit. */
export function buildGoroutinesAdapter(directory: string): string {
  const [source, program] = [join(directory, "goroutines"), join(directory, "goroutines-adapter")];
  cpSync(join(repositoryRoot, "test/integration/real-code/goroutines"), source, {
    recursive: true,
  });
  cpSync(join(example, "kit.go"), join(source, "kit.go"));
  go(source, "build", "-buildvcs=false", "-trimpath", "-o", program, ".");
  return program;
}

/** Like {@link buildEtcdAdapter}, but the program has only the bug that its variable BUG names. */
export function buildPlantedAdapter(directory: string): string {
  const [source, copy] = [join(directory, "adapter"), join(directory, "raft")];
  cpSync(example, source, { recursive: true });
  const { Dir } = JSON.parse(go(source, "mod", "download", "-json", library)) as { Dir: string };
  cpSync(Dir, copy, { recursive: true });
  // Go's cache of modules is read-only.
  for (const name of ["", ...readdirSync(copy, { recursive: true, encoding: "utf8" })])
    chmodSync(join(copy, name), 0o755);
  declareBugVariable(copy);
  plantBugs(copy, plantedBugs, (name) => `(bug == "${name}")`);

  const program = join(directory, "planted-adapter");
  go(source, "mod", "edit", `-replace=${library}=../raft`);
  go(source, "build", "-buildvcs=false", "-trimpath", "-o", program, ".");
  return program;
}

function declareBugVariable(copy: string): void {
  for (const folder of new Set(Object.values(plantedBugs).map(([file]) => dirname(file)))) {
    const name = { ".": "raft", "../adapter": "main" }[folder] ?? folder;
    const source = `package ${name}\n\nimport "os"\n\nvar bug = os.Getenv("BUG")\n`;
    writeFileSync(join(copy, folder, "bug.go"), source);
  }
}
