/**
 * Bundles each test file with the sources that contain the mutants, so that every run of a mutation
 * test can load a fresh copy of the code.
 */

import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";

import { build, type Plugin } from "esbuild";

import type { MutantSample } from "./sample.ts";

/** The source of a module that replaces node:test with the registry that worker.ts provides. */
const testModule = `
  export const { test, describe, before, after } = globalThis.testRegistry;
  export { test as default, test as it };`;

/** Returns the path to which {@link bundleTestsWithMutants} writes the bundle of a source file. */
export const resolveMutationTestBundlePath = (directory: string, file: string) =>
  join(directory, file.replace(/\.ts$/, ".mjs"));

/**
 * Writes one bundle per file to `directory`. npm packages are not bundled, so that a worker loads
 * them only once.
 */
export async function bundleTestsWithMutants(
  files: string[],
  sample: MutantSample,
  directory: string,
): Promise<void> {
  const plugin: Plugin = {
    name: "mutants",
    setup(builder) {
      builder.onResolve({ filter: /^node:test$/ }, ({ path }) => ({ path, namespace: "test" }));
      builder.onLoad({ filter: /./, namespace: "test" }, () => ({ contents: testModule }));
      builder.onLoad({ filter: /\.tsx?$/ }, ({ path }) => {
        const source = sample.sources[relative(".", path)] ?? readFileSync(path, "utf8");
        const url = JSON.stringify(pathToFileURL(path));
        return { contents: source.replace(/(?<!")import\.meta\.url/g, url), loader: "default" };
      });
    },
  };
  await build({
    entryPoints: files,
    outbase: ".",
    outdir: directory,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    format: "esm",
    platform: "node",
    packages: "external",
    logLevel: "error",
    plugins: [plugin],
  });
}
