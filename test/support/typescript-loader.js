/**
 * Lets Node import TypeScript: `node --import ./test/support/typescript-loader.js FILE`.
 *
 * tsx does that too, but it sets the name of every function each time that one is created. That
 * makes the model, whose steps create many closures, up to half as slow again.
 */

import { readFile } from "node:fs/promises";
import { register } from "node:module";
import { extname } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { isMainThread } from "node:worker_threads";

import { transform } from "esbuild";

// Node loads this file once more, on the thread that runs the hook.
if (isMainThread) {
  register(import.meta.url);
  process.setSourceMapsEnabled(true);
}

/** @type {import("node:module").LoadHook} */
export async function load(url, context, nextLoad) {
  if (!/^file:.*\.tsx?$/.test(url)) return await nextLoad(url, context);
  const sourcefile = fileURLToPath(url);
  const { code } = await transform(await readFile(sourcefile, "utf8"), {
    sourcefile,
    loader: extname(sourcefile) === ".tsx" ? "tsx" : "ts",
    target: `node${process.versions.node}`,
    jsx: "automatic",
    jsxImportSource: "preact",
    sourcemap: "inline",
    sourcesContent: false,
  });
  return { format: "module", source: code, shortCircuit: true };
}
