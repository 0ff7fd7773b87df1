/** Runs .ci/run with stand-ins for the programs that it starts, to see how it ends. */

import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

/**
 * The call of npm or npx whose arguments begin with `fails` fails, and that of `hangs` never ends.
 * This returns only when every process has closed its output, so a survivor makes the test hang.
 */
function runWithStandIns(
  context: TestContext,
  { fails = "none", hangs = "none" },
  ...args: string[]
) {
  const directory = createTempDirectory(context);
  const script = `#!/bin/sh
case "$*" in
  "${fails}"*) exit 1 ;;
  "${hangs}"*) sleep 3600 ;;
  "env GOVERSION") echo go1.27.0 ;;
esac`;
  for (const name of ["npm", "npx", "go", "jq", "apt-get"])
    writeFileSync(join(directory, name), script, { mode: 0o755 });
  // The script runs from a copy, so that it finds a stand-in for the slow .ci/lint-kits too.
  mkdirSync(join(directory, ".ci"));
  copyFileSync(join(repositoryRoot, ".ci/run"), join(directory, ".ci/run"));
  writeFileSync(join(directory, ".ci/lint-kits"), "#!/bin/sh\n", { mode: 0o755 });
  const env = { ...process.env, PATH: [directory, process.env["PATH"]].join(delimiter) };
  const { status, stderr } = spawnSync("bash", [".ci/run", ...args], {
    cwd: directory,
    encoding: "utf8",
    env,
    timeout: context.task.timeout,
  });
  return { status, lastLine: stderr.trimEnd().split("\n").at(-1) };
}

test("passes if every stage does", (context) => {
  expect(runWithStandIns(context, {})).toStrictEqual({ status: 0, lastLine: "" });
});

test.for(["model-check", "real-code", "analysis"])(
  "%s runs only that tool's tests",
  (tool, context) => {
    expect(runWithStandIns(context, { fails: "test" }, tool).status).toBe(0);
    const fails = `vitest run --mode slow --bail 1 --no-color /${tool}/`;
    expect(runWithStandIns(context, { fails }, tool).lastLine).toContain('"tool" failed');
  },
);

test.for([
  { fails: "ci", hangs: "test", stage: "install" },
  { fails: "run types", hangs: "test", stage: "static" },
  { fails: "run lint", hangs: "vitest", stage: "static" },
  { fails: "test", hangs: "run types", stage: "fast" },
  { fails: "vitest", hangs: "run lint", stage: "slow and integration" },
])("a failure of $fails ends $hangs, and names the stage", ({ stage, ...standIns }, context) => {
  expect(runWithStandIns(context, standIns)).toStrictEqual({
    status: 1,
    lastLine: `.ci/run: the stage "${stage}" failed.`,
  });
});
