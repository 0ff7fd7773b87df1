/**
 * Builds the adapters that use the Go kit, for tests and benchmarks. Each function builds in the given
 * directory, and returns the path of the program. For example:
 *
 *     const command = ["env", "BUG=figure-8", buildPlantedAdapter(directory)];
 */

import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, globSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";
import { plantBugs } from "./plant.ts";
import { plantedBugs } from "./planted-bugs.ts";

const example = join(repositoryRoot, "checker/examples/adapters/etcd");
const libraryModule = "go.etcd.io/raft/v3";

/** Has a saved run for each open bug of the released library. */
export const knownFolder = join(example, "known");

/** Builds the example adapter with etcd's library as released. */
export const buildEtcdAdapter = (directory: string): string =>
  buildProgram(example, join(directory, "etcd-adapter"));

/**
 * Builds the example adapter with the bugs of planted-bugs.ts. The environment variable BUG turns one of
 * them on. Without it, the program has no known bug, not even those of the released library.
 */
export function buildPlantedAdapter(directory: string): string {
  const source = join(directory, "adapter");
  const library = join(directory, "raft");
  cpSync(example, source, { recursive: true });
  copyLibrary(library);
  runGo(source, "mod", "edit", `-replace=${libraryModule}=../raft`);

  declareBugVariable(library);
  plantBugs(library, plantedBugs, (name) => `(bug == "${name}")`);
  return buildProgram(source, join(directory, "planted-adapter"));
}

/**
 * Builds a test program together with the kit.
 *
 * @param folder - Has the program's source, relative to test/integration/real-code.
 */
export function buildWithGoKit(directory: string, folder: string, ...flags: string[]): string {
  const source = join(directory, "source");
  cpSync(join(repositoryRoot, "test/integration/real-code", folder), source, { recursive: true });
  for (const name of globSync("kit*.go", { cwd: example }))
    cpSync(join(example, name), join(source, name));
  return buildProgram(source, join(directory, "adapter"), ...flags);
}

function copyLibrary(destination: string): void {
  const download = runGo(example, "mod", "download", "-json", libraryModule);
  cpSync((JSON.parse(download) as { Dir: string }).Dir, destination, { recursive: true });
  // The copy inherits the permissions of Go's module cache, which is read-only.
  for (const name of ["", ...readdirSync(destination, { recursive: true, encoding: "utf8" })])
    chmodSync(join(destination, name), 0o755);
}

/** Declares the variable `bug` in each package that has a planted bug. */
function declareBugVariable(library: string): void {
  for (const folder of new Set(Object.values(plantedBugs).map(([file]) => dirname(file)))) {
    const packageName = { ".": "raft", "../adapter": "main" }[folder] ?? folder;
    const source = `package ${packageName}\n\nimport "os"\n\nvar bug = os.Getenv("BUG")\n`;
    writeFileSync(join(library, folder, "bug.go"), source);
  }
}

/** With `-trimpath`, Go can reuse its cache although each build has a different directory. */
function buildProgram(source: string, program: string, ...flags: string[]): string {
  runGo(source, "build", "-buildvcs=false", "-trimpath", ...flags, "-o", program, ".");
  return program;
}

const runGo = (cwd: string, ...args: string[]): string =>
  execFileSync("go", args, { cwd, encoding: "utf8" });
