/** Creates the directories in which the documents' commands run. Each has the program `bin/quorate`. */

import { cpSync, globSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join, relative, resolve, sep } from "node:path";

import { difference, partition } from "es-toolkit";
import type { TestContext } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { readDocument } from "./markdown.ts";

const manifest = JSON.parse(readDocument("package.json")) as {
  files: string[];
  dependencies: object;
};

/** The files that npm packs. `npm pack` itself would build dist/ anew, which other tests are using. */
export const packagePaths: ReadonlySet<string> = new Set(listPackagePaths());

function listPackagePaths(): string[] {
  const [excluded, included] = partition(manifest.files, (pattern) => pattern.startsWith("!"));
  const withContents = (pattern: string): string[] => [pattern, `${pattern}/**`];
  const listFiles = (patterns: readonly string[]): string[] =>
    globSync(patterns.flatMap(withContents), { cwd: repositoryRoot, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) =>
        relative(repositoryRoot, resolve(repositoryRoot, parentPath, name)),
      )
      .map((path) => path.replaceAll(sep, "/"));
  return difference(
    listFiles(["package.json", "README.md", "LICENSE", ...included]),
    listFiles(excluded.map((pattern) => pattern.slice(1))),
  );
}

/** Creates a project that has only the package's files and its dependencies, in node_modules. */
export function createInstalledProject(context: TestContext): string {
  const directory = createTempDirectory(context);
  const modules = join(directory, "node_modules");
  writeFileSync(join(directory, "package.json"), "{}");
  for (const path of packagePaths)
    cpSync(join(repositoryRoot, path), join(modules, "quorate", path));
  for (const name of Object.keys(manifest.dependencies))
    symlinkSync(join(repositoryRoot, "node_modules", name), join(modules, name));
  writeLauncher(directory, join(modules, "quorate"));
  return directory;
}

/** Creates a directory that links to the checkout, so that commands leave no files in it. */
export function createScratchCheckout(context: TestContext): string {
  const directory = createTempDirectory(context);
  for (const name of ["model", "checker", "traces", "test", ".ci", "dist", "node_modules"])
    symlinkSync(join(repositoryRoot, name), join(directory, name));
  writeFileSync(
    join(directory, "package.json"),
    readDocument("package.json").replaceAll("node .ci/build.js && node dist/cli.js", "bin/quorate"),
  );
  writeLauncher(directory, directory);
  return directory;
}

/** The launcher lifts the time limit, so that no verdict depends on the machine. */
function writeLauncher(directory: string, packageRoot: string): void {
  const launcher = `#!/bin/sh
case $1 in check | incident | validate)
  subcommand=$1 && shift && set -- "$subcommand" --max-seconds 1h "$@"
esac
exec node '${packageRoot}/dist/cli.js' "$@"
`;
  mkdirSync(join(directory, "bin"));
  writeFileSync(join(directory, "bin", "quorate"), launcher, { mode: 0o755 });
}
