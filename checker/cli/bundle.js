/**
 * Bundles the sources for Node, for both the package and the scripts of a checkout. This file is
 * plain JavaScript because launch.js loads it without tsx.
 */

import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";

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
  return metafile;
}
