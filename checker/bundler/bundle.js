/**
 * Bundles the sources for Node, for both the package and the scripts of a checkout. This file is
 * plain JavaScript because bundle-cache.js loads it without tsx.
 */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

import { parse } from "acorn";
import { simple } from "acorn-walk";
import { build } from "esbuild";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** Entry points of worker threads. worker-entry.ts expects their bundles next to its own. */
const workers = readdirSync(join(root, "checker"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith("-worker.ts"))
  .map((name) => join("checker", name));

/** These packages are not bundled: BullMQ is optional, and esbuild has a native binary. */
const external = ["bullmq", "esbuild"];

/** Bundled CommonJS packages need `require` to load Node's built-in modules. */
const banner = `import { createRequire as requireFrom } from "node:module"; const require = requireFrom(import.meta.url);`;

/**
 * Bundles the entry points with code splitting, so that each command loads only what it needs.
 *
 * @param {Pick<import("esbuild").BuildOptions, "outdir" | "define" | "plugins" | "logLevel">} options
 * @returns {Promise<import("esbuild").Metafile>}
 */
export async function bundleSources(options) {
  const { metafile } = await build({
    logLevel: "error",
    ...options,
    absWorkingDir: root,
    entryPoints: {
      cli: "checker/cli/main.ts",
      api: "checker/api.ts",
      ...Object.fromEntries(workers.map((path) => [basename(path, ".ts"), path])),
    },
    bundle: true,
    splitting: true,
    metafile: true,
    sourcemap: true,
    sourcesContent: false,
    format: "esm",
    platform: "node",
    target: "node20",
    banner: { js: banner },
    chunkNames: "[name]-[hash]",
    jsx: "automatic",
    jsxImportSource: "preact",
    external,
  });
  if (process.versions.node.startsWith("20."))
    for (const [name, { inputs }] of Object.entries(metafile.outputs))
      if (Object.keys(inputs).some((input) => /^(model|checker)\//.test(input))) {
        const path = resolve(root, name);
        writeFileSync(path, shareHiddenClasses(readFileSync(path, "utf8")));
      }
  return metafile;
}

/**
 * In Node 20, an object literal that begins with a spread gets a hidden class of its own, as soon as it
 * has a further field or is frozen. A check would create 100,000 of them, and all code that reads states
 * would slow down. An empty spread in front avoids that, and changes neither a result nor a line number.
 * Without this pass, `npm run incident` takes about a tenth longer.
 *
 * @param {string} code
 */
export function shareHiddenClasses(code) {
  const starts = [];
  simple(parse(code, { ecmaVersion: "latest", sourceType: "module" }), {
    ObjectExpression({ properties: [first] }) {
      if (first?.type === "SpreadElement") starts.push(first.start);
    },
  });
  starts.sort((a, b) => a - b);
  return [0, ...starts].map((start, i) => code.slice(start, starts[i])).join("...null, ");
}
