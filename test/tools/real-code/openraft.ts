/** Builds the adapter for openraft on a copy of that crate, in which the variable BUG can undo a public fix. */

import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { dirname, join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";
import { openraftBugs } from "./openraft-bugs.ts";
import { plantBugs } from "./plant.ts";

/** A build takes minutes, so its dependencies are kept. */
const targetDirectory = join(repositoryRoot, "node_modules/.cache/cargo");

export const runCargo = (cwd: string, ...args: readonly string[]): string =>
  execFileSync("cargo", ["--quiet", ...args], {
    cwd,
    encoding: "utf8",
    env: { CARGO_TARGET_DIR: targetDirectory, ...process.env },
    maxBuffer: Infinity,
  });

/** Returns the path of the program, which it puts into `directory`. Without BUG, it has the library as released. */
export function buildOpenraftAdapter(directory: string): string {
  const [source, copy] = [join(directory, "adapter"), join(directory, "openraft")];
  cpSync(join(repositoryRoot, "checker/examples/adapters/openraft"), source, { recursive: true });
  const { packages, target_directory } = JSON.parse(
    runCargo(source, "metadata", "--locked", "--format-version=1"),
  ) as { packages: { name: string; manifest_path: string }[]; target_directory: string };
  const { manifest_path } = packages.find(({ name }) => name === "openraft")!;
  cpSync(dirname(manifest_path), copy, { recursive: true });
  plantBugs(copy, openraftBugs, (name) => `std::env::var("BUG").is_ok_and(|on| on == "${name}")`);

  const patch = `patch.crates-io.openraft.path=${JSON.stringify(copy)}`;
  runCargo(source, "build", "--config", patch);
  const program = join(directory, "openraft-adapter");
  cpSync(join(target_directory, "debug/adapter"), program);
  return program;
}
