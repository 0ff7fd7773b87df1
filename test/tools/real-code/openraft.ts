/**
 * Builds the adapter for openraft against a copy of that crate with planted bugs. For example,
 * `BUG=leader-resumes-401ea02d3 ./openraft-adapter` runs openraft without the fix 401ea02d3.
 * Without `BUG`, the program behaves like the release.
 */

import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";
import { openraftBugs } from "./openraft-bugs.ts";
import { plantBugs } from "./plant.ts";

export const openraftExample = join(repositoryRoot, "checker/examples/adapters/openraft");

/** A full build takes minutes, so all builds share their compiled dependencies. */
export const cargoTargetDirectory =
  process.env["CARGO_TARGET_DIR"] ?? join(repositoryRoot, "node_modules/.cache/cargo");

const bugVariable = `
static BUG: std::sync::LazyLock<String> = std::sync::LazyLock::new(|| std::env::var("BUG").unwrap_or_default());
`;

/** Builds the adapter in `directory`, and returns the path of the program. */
export function buildOpenraftAdapter(directory: string): string {
  const source = join(directory, "adapter");
  const library = join(directory, "openraft");
  cpSync(openraftExample, source, { recursive: true });
  cpSync(findLibrarySource(source), library, { recursive: true });

  appendFileSync(join(library, "src/lib.rs"), bugVariable);
  plantBugs(library, openraftBugs, (name) => `crate::BUG.as_str().eq("${name}")`);

  runCargo(source, "build", "--config", `patch.crates-io.openraft.path=${JSON.stringify(library)}`);
  const program = join(directory, "openraft-adapter");
  cpSync(join(cargoTargetDirectory, "debug/adapter"), program);
  return program;
}

/** Builds the probe of the kits' conformance test in `directory`, and returns its path. */
export function buildRustProbe(directory: string): string {
  const probe = join(repositoryRoot, "test/integration/real-code/kits/probes/rust");
  cpSync(probe, directory, { recursive: true });
  for (const path of ["Cargo.lock", "src/kit.rs", "src/kit"])
    cpSync(join(openraftExample, path), join(directory, basename(path)), { recursive: true });

  runCargo(directory, "build");
  const program = join(directory, "probe");
  cpSync(join(cargoTargetDirectory, "debug/probe"), program);
  return program;
}

/** Returns the directory into which Cargo has downloaded openraft. */
function findLibrarySource(project: string): string {
  const { packages } = JSON.parse(
    runCargo(project, "metadata", "--locked", "--format-version=1"),
  ) as { packages: { name: string; manifest_path: string }[] };
  return dirname(packages.find(({ name }) => name === "openraft")!.manifest_path);
}

export const runCargo = (cwd: string, ...args: readonly string[]): string =>
  execFileSync("cargo", ["--quiet", ...args], {
    cwd,
    encoding: "utf8",
    env: { ...process.env, CARGO_TARGET_DIR: cargoTargetDirectory },
    maxBuffer: Infinity,
  });
