/** Compiles a module's file with everything that it imports, and evaluates the result. */

import { createHash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";

import type * as Esbuild from "esbuild";

import { UsageError } from "../usage-error.ts";

/** Returns 96 bits of the SHA-256 of source texts, in hex. Line endings do not matter. */
export function hashSources(texts: readonly string[]): string {
  const normalized = JSON.stringify(texts.map((text) => text.replaceAll("\r\n", "\n")));
  return createHash("sha256").update(normalized).digest("hex").slice(0, 24);
}

/**
 * Bundles a TypeScript or JavaScript file into one CommonJS script, without running it. The hash
 * covers the contents of the file and of its imports, but not their location.
 *
 * @throws UsageError if the file is missing or does not compile.
 */
export function compileModule(file: string): { readonly script: string; readonly hash: string } {
  const path = resolve(file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new UsageError(`${file}: no such file; expected a variant module.`);
  }
  // Loaded on demand, so that commands without a module do not pay for it.
  const esbuild = createRequire(import.meta.url)("esbuild") as typeof Esbuild;
  const folder = dirname(path);
  try {
    const { outputFiles, metafile } = esbuild.buildSync({
      entryPoints: [path],
      absWorkingDir: folder,
      bundle: true,
      write: false,
      metafile: true,
      format: "cjs",
      platform: "node",
      target: "node20",
      external: ["quorate"],
      tsconfigRaw: {},
      define: { "import.meta.url": JSON.stringify(pathToFileURL(path).href) },
      logLevel: "silent",
    });
    const sources = Object.keys(metafile.inputs).map((input) =>
      readFileSync(resolve(folder, input), "utf8"),
    );
    return { script: outputFiles[0]!.text, hash: hashSources(sources) };
  } catch (error) {
    const [first] = (error as Partial<Esbuild.BuildFailure>).errors ?? [];
    if (first === undefined) throw error;
    const { location, text } = first;
    const where =
      location === null ? "" : `${location.file}:${location.line}:${location.column + 1}: `;
    throw new UsageError(`${file}: does not compile: ${where}${text}`);
  }
}

/**
 * Runs a compiled module and returns its export `variant`, not yet validated.
 *
 * @throws UsageError if the module throws.
 */
export function evaluateModule(file: string, script: string): unknown {
  const module: { exports: { variant?: unknown } } = { exports: {} };
  function requireExternal(name: string): unknown {
    if (name === "quorate")
      throw new Error('a variant module can import only types from "quorate"');
    return createRequire(resolve(file))(name);
  }
  try {
    // In strict mode a write to a frozen argument throws instead of being ignored.
    const run = compileFunction(`"use strict";${script}`, ["module", "exports", "require"]);
    Reflect.apply(run, undefined, [module, module.exports, requireExternal]);
    return module.exports.variant;
  } catch (error) {
    throw new UsageError(`${file}: threw while loading: ${String(error)}`);
  }
}
