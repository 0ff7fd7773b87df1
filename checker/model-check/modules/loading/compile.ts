/**
 * Bundles a user's module, a variant or a file of properties, with its imports into one script.
 * evaluate.ts runs that script. A thread gets the script instead of the file, so that all threads run the
 * same code even if the file changes meanwhile.
 */

import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";

import type * as Esbuild from "esbuild";

import { readInputFile, tryStat } from "#traces/util/files.ts";
import { inputLimits } from "#traces/util/input-limits.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** Tests whether a name has the extension of a JavaScript or TypeScript file. */
export const isModulePath = (name: string): boolean => /\.[cm]?[jt]s$/.test(name);

export interface CompiledScript {
  /** CommonJS code, which ends with its source map. */
  readonly script: string;
  /**
   * Identifies the module. It covers the contents of the file and its imports, and their path only
   * if the code uses `import.meta`.
   */
  readonly hash: string;
}

/**
 * Bundles a TypeScript or JavaScript file, without running it.
 *
 * @throws UsageError if the file is missing, is too large, or does not compile.
 */
export function compileModule(file: string): CompiledScript {
  const path = resolve(file);
  if (tryStat(path)?.isFile() !== true)
    throw new UsageError(`${file}: no such file; expected a TypeScript or JavaScript module.`);

  const urlLiteral = JSON.stringify(pathToFileURL(path).href);
  try {
    // A file beyond the limit is refused before the compiler spends time on it.
    if (tryStat(path)!.size > inputLimits.sourceBytes) readSource(path);
    const { outputFiles, metafile } = bundle(path, urlLiteral);
    const inputs = Object.keys(metafile.inputs);
    const sources = inputs.map((input) => readInput(input, dirname(path)));
    if (sources.some((text) => text.includes("import.meta"))) sources.push(urlLiteral);
    return { script: outputFiles[0]!.text, hash: hashSourceTexts(sources) };
  } catch (error) {
    const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? [];
    if (first === undefined) throw error;
    throw new UsageError(`${file}: the module does not compile: ${formatBuildError(first)}`);
  }
}

const readSource = (path: string): string => readInputFile(path, inputLimits.sourceBytes);

/**
 * Returns the text behind one of esbuild's names for its inputs. Not all of them are paths:
 *
 *     config.json with { type: 'json' }     a file that is imported in two ways
 *     helper.mjs?v=2                        a file with a query or a fragment
 *     <data:text/javascript,…>              no file. Its text is part of the file that imports it
 */
function readInput(name: string, directory: string): string {
  // A real file name may contain these characters too, so take the longest prefix that is a file.
  const ends = [...name.matchAll(/ with \{|[?#]|$/g)].map(({ index }) => index).reverse();
  const paths = ends.map((end) => resolve(directory, name.slice(0, end)));
  const path = paths.find((each) => tryStat(each)?.isFile());
  return path === undefined ? name : readSource(path);
}

/** @param urlLiteral - The code that replaces `import.meta.url`, which CommonJS lacks. */
function bundle(path: string, urlLiteral: string) {
  // Load esbuild on demand, so that commands without a variant module start faster.
  const esbuild = createRequire(import.meta.url)("esbuild") as typeof Esbuild;
  return esbuild.buildSync({
    entryPoints: [path],
    absWorkingDir: dirname(path),
    bundle: true,
    write: false,
    metafile: true,
    sourcemap: "inline",
    format: "cjs",
    platform: "node",
    target: "node26",
    external: ["quorate"],
    // A module may import immer without installing it.
    nodePaths: createRequire(import.meta.url).resolve.paths("immer") ?? [],
    // The hash does not cover a tsconfig.json, so none may affect the code.
    tsconfigRaw: {},
    define: {
      "import.meta.url": urlLiteral,
      // Every way to name `process` must lead to the guarded one of evaluate.ts.
      "globalThis.process": "process",
      "global.process": "process",
    },
    logLevel: "silent",
    // JavaScript keeps only the last of two fields with one name, such as two lists of invariants.
    logOverride: { "duplicate-object-key": "error", "duplicate-class-member": "error" },
  });
}

const formatBuildError = ({ location, text }: Esbuild.Message): string =>
  location === null ? text : `${location.file}:${location.line}:${location.column + 1}: ${text}`;

/**
 * Returns the first 96 bits of the SHA-256 hash of the source texts, in hexadecimal. Line endings
 * are normalized first.
 */
export function hashSourceTexts(texts: readonly string[]): string {
  const normalized = JSON.stringify(texts.map((text) => text.replaceAll("\r\n", "\n")));
  return createHash("sha256").update(normalized).digest("hex").slice(0, 24);
}
