/**
 * Builds the package when another project installs it from git, for which npm runs only `prepare`. It
 * also runs that script after `npm ci` in a clone, which needs no build and may lack the tools for one.
 */

import { execSync } from "node:child_process";
import { realpathSync } from "node:fs";
import process from "node:process";

const installingProject = process.env.npm_config_local_prefix ?? ".";
if (realpathSync(installingProject) !== realpathSync("."))
  execSync("tsx .ci/build.ts", { stdio: "inherit" });
