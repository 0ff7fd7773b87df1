/** Reads the repository's Markdown documents, and the commands and files that they show. */

import { readFileSync, readdirSync } from "node:fs";
import { join, sep } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";

/** The paths of all documents, relative to the repository root. */
export const documentPaths: readonly string[] = [
  ...readdirSync(repositoryRoot),
  ...["model", "checker", "traces", "test"].flatMap((directory) =>
    readdirSync(join(repositoryRoot, directory), { recursive: true, encoding: "utf8" }).map(
      (path) => join(directory, path).replaceAll(sep, "/"),
    ),
  ),
].filter((path) => path.endsWith(".md") && !path.includes("node_modules"));

export const readDocument = (path: string): string =>
  readFileSync(join(repositoryRoot, path), "utf8");

/** Returns the targets of the links and images that have no URL scheme, with their anchors. */
export const listRelativeLinks = (markdown: string): string[] =>
  [...markdown.matchAll(/\]\(([^):]+)\)/g)].map(([, target]) => target!);

export interface ShownCommand {
  readonly line: string;
  /** 0, unless the line ends in a comment such as `# exit code 1`. */
  readonly exitCode: number;
  /** An excerpt of the standard output (see {@link matchesExcerpt}), or null if none is shown. */
  readonly excerpt: string | null;
  /** Set if the command stands in a sentence or a table, and not in a code block. */
  readonly isInline?: true;
}

export interface Transcript {
  /** The name and text of each code block that is marked `file=NAME`. */
  readonly files: ReadonlyMap<string, string>;
  /** The commands in the order of the document, grouped by code block. */
  readonly blocks: readonly (readonly ShownCommand[])[];
}

/** Returns each code block that is marked `from=PATH`, because it quotes a part of that file. */
export const listQuotedCode = (markdown: string): { path: string; code: string }[] =>
  [...markdown.matchAll(/^```\w+ from=(\S+)\n([^]*?)^```$/gm)].map(([, path, code]) => ({
    path: path!,
    code: code!,
  }));

/** "quorate test" is the name of a feature, and a word in capitals stands for the reader's own. */
const isWholeCommand = (inline: string): boolean =>
  /^(npx )?quorate /.test(inline) && inline !== "quorate test" && !/ [A-Z]{3,}( |$)/.test(inline);

/**
 * Extracts the files and commands of a document. A command is a line of an `sh` block, a `$` line
 * of a `console` block, or inline code that is a whole command of quorate.
 *
 * @throws Error for any other code block than `text`, so that a mistyped one is not left untested.
 */
export function parseTranscript(markdown: string): Transcript {
  const files = new Map<string, string>();
  const blocks: ShownCommand[][] = [];
  const code = /^ *```(.*)\n([^]*?)^ *```$|`([^`\n]+)`/gm;
  for (const [, info = "", body = "", inline] of markdown.matchAll(code)) {
    const fileName = / file=(\S+)$/.exec(info)?.[1];
    if (inline !== undefined) {
      if (isWholeCommand(inline)) blocks.push([{ ...parseCommand(inline), isInline: true }]);
    } else if (fileName !== undefined) {
      files.set(fileName, body);
    } else if (info === "sh") {
      blocks.push(body.trim().split(/\n+/).map(parseCommand));
    } else if (info === "console" && body.startsWith("$ ")) {
      blocks.push(body.split(/^\$ /m).slice(1).map(parseCommand));
    } else if (info !== "text" && !/ from=\S+$/.test(info)) {
      throw new Error(
        `code block "${info}": expected sh, console with $, text, file=NAME or from=PATH`,
      );
    }
  }
  return { files, blocks };
}

function parseCommand(text: string): ShownCommand {
  const [line = "", ...output] = text.trimEnd().split("\n");
  const exitCode = Number(/# exit code (\d+)$/.exec(line)?.[1] ?? 0);
  return { line, exitCode, excerpt: output.length === 0 ? null : output.join("\n") };
}

/**
 * Tests whether `output` equals `excerpt`, in which a line "…" stands for any number of lines, and a
 * "…" within a line for any part of that line.
 */
export function matchesExcerpt(output: string, excerpt: string): boolean {
  const pattern = excerpt
    .split("\n")
    .map((line) => (line === "…" ? "(?:.*\n)*" : `${RegExp.escape(line).replaceAll("…", ".*")}\n`));
  return new RegExp(`^${pattern.join("")}$`).test(output);
}
