/**
 * Keeps the bundle of a checkout's sources. A bundle is named after the hash of its sources, so a stale
 * one is never run. This file imports no package, so that launch.js can report a missing one.
 */

import { createHash, randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import { setEnvironmentData } from "node:worker_threads";

export const root = fileURLToPath(new URL("../..", import.meta.url));
/** Bundles are kept inside node_modules, where they can resolve the packages that they omit. */
const cache = join(root, "node_modules", ".cache", "quorate");

/** A command may still be loading chunks of an outdated bundle, so it is kept for this long. */
const retentionMs = 24 * 3_600_000;

/** Hashes everything that determines the bundle. npm records what is installed in the last file. */
function hashSources() {
  const sources = ["model", "checker", "traces"].flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(tsx?|m?js|json|css)$/.test(name))
      .map((name) => join(directory, name)),
  );
  const settings = ["package.json", "tsconfig.json", "node_modules/.package-lock.json"];
  const hash = createHash("sha256");
  for (const path of [...sources.sort(), ...settings].map((name) => join(root, name)))
    if (existsSync(path)) hash.update(`\0${path}\0`).update(readFileSync(path));
  return hash.digest("hex").slice(0, 16);
}

/**
 * Lets each source file see its own location in `import.meta.url`, so that it finds the files of
 * the checkout as it does under tsx.
 *
 * @type {import("esbuild").Plugin}
 */
const keepSourceLocations = {
  name: "keep-source-locations",
  setup(build) {
    build.onLoad({ filter: /\.tsx?$/ }, ({ path }) => {
      const url = JSON.stringify(pathToFileURL(path).href);
      const contents = readFileSync(path, "utf8").replaceAll(/(?<!")import\.meta\.url/g, () => url);
      return { contents, loader: extname(path) === ".tsx" ? "tsx" : "ts" };
    });
  },
};

/**
 * Makes this process take its worker threads and the scripts of its pages from a current bundle.
 *
 * @returns {Promise<string>} The bundle's directory.
 */
export async function useBundle() {
  const bundle = await provideBundle();
  setEnvironmentData("quorate bundle", bundle);
  return bundle;
}

/** Returns the directory of a current bundle, and builds one if none can be read. */
async function provideBundle() {
  const cached = join(cache, hashSources());
  if (existsSync(join(cached, "cli.js"))) return cached;
  const { bundleSources } = await import("./bundle.js");
  // The bundle is built elsewhere and appears atomically, because several commands may start at once.
  const outdir = createBuildDirectory();
  process.on("exit", () => rmSync(outdir, { recursive: true, force: true }));
  await bundleSources({ outdir, plugins: [keepSourceLocations], logLevel: "silent" });
  if (!outdir.startsWith(cache)) return outdir;
  try {
    renameSync(outdir, cached);
    return cached;
  } catch {
    // Another command was faster, or another user owns a bundle of that name.
    return outdir;
  }
}

/** Creates a directory in the cache or, if that is not writable, among the temporary files. */
function createBuildDirectory() {
  try {
    mkdirSync(cache, { recursive: true });
    for (const old of readdirSync(cache).map((name) => join(cache, name))) {
      if (statSync(old, { throwIfNoEntry: false })?.mtimeMs < Date.now() - retentionMs)
        rmSync(old, { recursive: true, force: true });
    }
    // Unlike `mkdtempSync`, this lets other users read the bundle.
    return mkdirSync(join(cache, randomUUID()), { recursive: true });
  } catch {
    const directory = mkdtempSync(join(tmpdir(), "quorate-"));
    symlinkSync(join(root, "node_modules"), join(directory, "node_modules"), "junction");
    return directory;
  }
}
