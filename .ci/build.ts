/**
 * Builds the package in `dist/`: Node bundles, browser scripts, type declarations, JSON Schemas and
 * the licenses of the bundled packages. `npm pack` runs this as `prepack`, and prepare.js does
 * for an installation from git.
 */

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import type { Metafile } from "esbuild";

import { hashSourceFiles } from "#checker/cli/sweep/store.ts";
import { writeViewerBundles } from "#traces/render/html/page.tsx";
import { bundleSources } from "#checker/bundler/bundle.js";
import { playgroundScript } from "#checker/playground/page.ts";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

/** Bundles the entry points for the package, and the script and style sheet of the HTML reports. */
async function bundleEntryPoints(outdir: string): Promise<Metafile> {
  const define = { QUORATE_RULES_VERSION: JSON.stringify(hashSourceFiles()) };
  const metafile = await bundleSources({ outdir, define });
  await writeViewerBundles(outdir, [playgroundScript]);
  return metafile;
}

/**
 * The licenses allowed for bundled packages. Each of them requires only that we ship the license
 * text.
 */
const allowedLicenses = [
  "MIT",
  "ISC",
  "Apache-2.0",
  "BSD-2-Clause",
  "BSD-3-Clause",
  "0BSD",
  "BlueOak-1.0.0",
];

function writeLicenses(dist: string, { inputs }: Metafile): void {
  const directories = new Set(
    Object.keys(inputs).flatMap(
      (path) => /^node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
    ),
  );
  const texts = [...directories].sort().map((directory) => {
    const { license } = JSON.parse(readFileSync(join(root, directory, "package.json"), "utf8")) as {
      license: string;
    };
    if (!allowedLicenses.includes(license))
      throw new Error(`cannot bundle ${directory}: its license (${license}) is not allowed`);
    const [file] = readdirSync(join(root, directory)).filter((name) => /^licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`cannot bundle ${directory}: it has no license file`);
    return `${directory.replace("node_modules/", "")}\n\n${readFileSync(join(root, directory, file), "utf8").trim()}\n`;
  });
  writeFileSync(join(dist, "LICENSES"), texts.join(`\n${"-".repeat(80)}\n\n`));
}

/** Two packages provide `tsc`, and npm may link either. */
const compiler = join(root, "node_modules/typescript-7/bin/tsc");

/** Rebuilds `dist/` from the sources. */
async function buildPackage(dist: string): Promise<void> {
  if (existsSync(dist)) rmSync(dist, { recursive: true });
  writeLicenses(dist, await bundleEntryPoints(dist));
  // Ship the sample log as a file, because `quorate incident` reads it at run time.
  cpSync(join(root, "traces/examples/incident.txt"), join(dist, "incident.txt"));
  execFileSync(
    process.execPath,
    [compiler, "--project", ".ci/tsconfig.types.json", "--outDir", join(dist, "types")],
    {
      cwd: root,
      stdio: "inherit",
    },
  );
  // The declarations import each other by subpath, and the package's own map leads to the sources.
  const imports = {
    "#model/*.ts": "./model/*.d.ts",
    "#traces/*.ts": "./traces/*.d.ts",
    "#checker/*.ts": "./checker/*.d.ts",
  };
  writeFileSync(join(dist, "types/package.json"), JSON.stringify({ type: "module", imports }));
  cpSync(join(root, "traces/schema"), join(dist, "schema"), { recursive: true });
}

await buildPackage(join(root, "dist"));
