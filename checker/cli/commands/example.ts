/**
 * `quorate example` lists the files and folders of checker/examples, or copies one into the user's project.
 *
 * A name is the end of a path, with or without its extensions. For example, `witness`, `witness.variant.ts`
 * and `variants/witness` all name the same file.
 */

import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, posix, sep } from "node:path";

import type { Command } from "commander";
import { uniq } from "es-toolkit";

import { formatSections } from "#checker/cli/output/layout.ts";
import { tryStat } from "#traces/util/files.ts";
import { describeSystemError, formatList } from "#traces/util/format.ts";
import { resolvePackageFile } from "#traces/util/package-files.ts";
import { formatUnknownNameError } from "#traces/util/suggest.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { CommandContext } from "./options.ts";

const root = resolvePackageFile("checker/examples");

/** A clone of the repository may have these, if someone has run an example in place. */
const buildOutputs = ["**/target", "**/__pycache__"];

export function addExampleCommand(program: Command, { out }: CommandContext): void {
  program
    .command("example")
    .description("list the examples and kits, or copy one")
    .argument("[name]", "a file or folder of the list, with or without its extension")
    .argument("[directory]", "where its files go; default: here, or a folder's own name")
    .action((name: string | undefined, directory: string | undefined) => {
      const lines = name === undefined ? formatExamples() : copyExample(name, directory);
      for (const line of lines) out(line);
    });
}

function formatExamples(): string[] {
  const listNames = (pattern: string): string[] => {
    const paths = listPaths(pattern).filter((path) => !path.endsWith(".md"));
    return [paths.map((path) => basename(path) + (isFolder(path) ? "/" : "")).join(", ")];
  };
  return [
    ...formatSections({
      adapters: listNames("adapters/*"),
      kits: listNames("adapters/*/**/[kK]it.*"),
      variants: listNames("variants/*"),
      others: listNames("!(adapters|variants)"),
    }),
    "",
    '"quorate example NAME [DIRECTORY]" copies one, and never overwrites a file.',
  ];
}

/** Returns the paths of the copies. If one of them is taken by another file, it copies nothing. */
function copyExample(name: string, directory: string | undefined): string[] {
  const example = findExample(name);
  const base = isFolder(example) ? example : posix.dirname(example);
  const files = isFolder(example) ? listFiles(`${example}/**`) : listWithDependencies(example);
  const destination = directory ?? (isFolder(example) ? basename(example) : ".");
  const copies = files.map((file) => ({
    path: join(destination, posix.relative(base, file)),
    content: readFileSync(join(root, file)),
  }));

  try {
    const missing = copies.filter(({ path, content }) => !hasContent(path, content));
    const taken = missing.find(({ path }) => tryStat(path));
    if (taken) throw new UsageError(`${taken.path} exists already. Name another directory.`);
    for (const { path, content } of missing) createFile(path, content);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new UsageError(`cannot write to ${destination} (${describeSystemError(error)}).`);
  }
  return copies.map(({ path }) => path);
}

/** Removes the file again if the disk is full. The next try would take a cut file for the user's own. */
function createFile(path: string, content: Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, "", { flag: "wx" });
  try {
    writeFileSync(path, content);
  } catch (error) {
    rmSync(path);
    throw error;
  }
}

/** Returns the path that a name stands for. */
function findExample(name: string): string {
  const paths = listPaths("**/*");
  const wanted = name.replaceAll("\\", "/").replace(/\/$/, "");
  if (paths.includes(wanted)) return wanted;

  const endsWithName = (path: string): boolean => `/${path}`.endsWith(`/${wanted}`);
  const matches = paths.filter((path) => endsWithName(path) || endsWithName(dropExtensions(path)));
  // "java" means adapters/java, and not adapters/java/src/main/java.
  const outermost = matches.filter(
    (path) => !matches.some((outer) => path.startsWith(`${outer}/`)),
  );
  if (outermost.length === 1) return outermost[0]!;
  if (outermost.length > 1)
    throw new UsageError(`"${name}" can be ${formatList(outermost, "or")}.`);

  const names = new Set(paths.map((path) => dropExtensions(basename(path))));
  throw new UsageError(formatUnknownNameError("example", name, [...names]));
}

/** Lists a file and those that it needs: the modules that it imports, or the other files of its kit. */
function listWithDependencies(file: string): string[] {
  const folder = posix.dirname(file);
  if (basename(file) === "Kit.java") return listFiles(`${folder}/**`);
  if (basename(file).startsWith("kit.")) return listFiles(`${folder}/{kit*,kit/**}`);

  const imports = readFileSync(join(root, file), "utf8").matchAll(/ from "\.\/(.+)";/g);
  const imported = [...imports].map(([, path]) => posix.join(folder, path!));
  return uniq([file, ...imported.flatMap(listWithDependencies)]);
}

const listFiles = (pattern: string): string[] =>
  listPaths(pattern).filter((path) => !isFolder(path));

/** Lists examples by their paths below the root, with forward slashes on every system. */
const listPaths = (pattern: string): string[] =>
  globSync(pattern, { cwd: root, exclude: buildOutputs })
    .map((path) => path.replaceAll(sep, "/"))
    .sort();

const dropExtensions = (path: string): string => path.replace(/\.[^/]*$/, "");

const isFolder = (path: string): boolean => tryStat(join(root, path))!.isDirectory();

const hasContent = (path: string, content: Buffer): boolean =>
  tryStat(path)?.isFile() === true && readFileSync(path).equals(content);
