/**
 * Runs the command line of a checkout from a bundle, which starts in a fraction of the time that
 * tsx needs. If it cannot start the command, it says why in one line and exits with 2, as 1 means a
 * violation.
 */

import { join } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";

import { root, useBundle } from "../bundler/bundle-cache.js";

try {
  await import(pathToFileURL(join(await useBundle(), "cli.js")).href);
} catch (error) {
  const isUninstalled = /^Cannot find package|Could not resolve "[^.]/.test(error.message);
  const problem = isUninstalled
    ? `a dependency is missing. Run "npm ci" in ${root}`
    : error.message.split("\n", 2).join(" ");
  process.stderr.write(`quorate: cannot start: ${problem}\n`);
  process.exitCode = 2;
}
