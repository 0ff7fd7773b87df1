/**
 * Identifies a version of quorate's sources by a hash. The build stores that hash in dist/, so a
 * program can tell that the sources were edited since. This file is JavaScript because the build
 * runs without tsx.
 */

import { createHash } from "node:crypto";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** The build writes this file last, so a build that failed halfway has none. */
export const sourceHashFile = "dist/source-hash";

const sourceDirectories = ["model", "checker", "traces"];
const buildSettings = [".ci/build.js", "package.json", "package-lock.json", "tsconfig.json"];
const importedData = ["traces/examples/incident.trace.json"];

/** These are no inputs of the build: examples, packages, and hidden files such as an editor's locks. */
const ignoredPaths = /^checker\/examples\/|\/node_modules\/|\/\./;

/**
 * Hashes every input of the build. The result is the same on every system.
 *
 * @param {string} root - The top directory of a clone.
 * @returns {string} 24 hexadecimal digits.
 */
export function hashSourceFiles(root) {
  const hash = createHash("sha256");
  for (const path of listSourceFiles(root)) {
    const text = readFileSync(join(root, path), "utf8").replaceAll("\r\n", "\n");
    hash.update(`\0${path}\0`).update(text);
  }
  return hash.digest("hex").slice(0, 24);
}

/**
 * Tests whether dist/ was built from the sources as they are now.
 *
 * @param {string} root - The top directory of a clone.
 */
export function isBuildCurrent(root) {
  const path = join(root, sourceHashFile);
  return existsSync(path) && readFileSync(path, "utf8") === hashSourceFiles(root);
}

/**
 * Lists the files that the hash covers. The build fails if it reads any other file of the clone.
 *
 * @param {string} root - The top directory of a clone.
 */
export function listSourceFiles(root) {
  const code = sourceDirectories
    .flatMap((top) => listFiles(root, top))
    .filter((path) => /\.(tsx?|js|css)$/.test(path) && !ignoredPaths.test(path));
  const others = [...importedData, ...buildSettings].filter((path) => existsSync(join(root, path)));
  return [...code.sort(), ...others];
}

/**
 * @param {string} root
 * @param {string} directory
 * @returns {string[]} Paths from `root`, with forward slashes.
 */
function listFiles(root, directory) {
  // Every command in a clone begins with this, and Node's option `recursive` takes seven times as long.
  return readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = `${directory}/${entry.name}`;
    return entry.isDirectory() ? listFiles(root, path) : path;
  });
}
