/**
 * Runs the shell steps of the guide's CI workflow, as printed, on a copy of each example adapter.
 *
 * The copy sits in a project that already has build files of its own. For example, a `go.mod` in the root
 * makes `go build ./adapter` fail if the copy brings a second one.
 */

import { execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { parseTranscript, readDocument } from "#test/documents/markdown.ts";
import { bundledCliCommand } from "#test/support/processes.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { cargoTargetDirectory } from "#test/tools/real-code/openraft.ts";

const { files } = parseTranscript(readDocument("checker/docs/ci.md"));
const workflow = files.get("real-code.yml")!;
const goSteps = /# These steps build[^]*# End of the steps for Go/;

/** Defines `npx quorate`, and shortens each search. */
const shellPrelude = `
  npx() {
    if [ "$2" = test ]; then set -- quorate test --steps 5000 --jobs 1 "\${@:3}"; fi
    "$NODE" "$CLI" "\${@:2}"
  }
  export GITHUB_ENV=github.env GITHUB_PATH=github.path`;

/** Creates a project with the given files, and copies an example into its folder `adapter`. */
function createProject(context: TestContext, example: string, ownFiles: Record<string, string>) {
  const project = createTempDirectory(context);
  for (const [name, text] of Object.entries(ownFiles)) {
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), text);
  }
  runShell(project, `npx quorate example ${example} adapter`);
  const known = join(project, "adapter/known");
  if (existsSync(known)) cpSync(known, join(project, "known"), { recursive: true });
  return project;
}

/** Runs the steps for a push, except the installation of quorate, and returns their output. */
function runWorkflow(project: string, text: string): string {
  const steps = text.matchAll(/- run: (?!npm ci)(?<command>.*)\n(?: +if: (?<condition>.*))?/g);
  const commands = [...steps]
    .filter(({ groups }) => isConditionMet(project, groups!["condition"]))
    .map(({ groups }) => groups!["command"]);
  // GitHub passes the variables in the file GITHUB_ENV on to the later steps.
  const loadVariables =
    'touch $GITHUB_ENV; while read -r line; do export "$line"; done < $GITHUB_ENV';
  return runShell(project, commands.join(`\n${loadVariables}\n`));
}

function isConditionMet(project: string, condition: string | undefined): boolean {
  if (condition === undefined || condition === "github.event_name != 'schedule'") return true;
  if (condition === "github.event_name == 'schedule'") return false;
  const [, pattern] = /^hashFiles\('(.*)'\) != ''$/.exec(condition)!;
  return globSync(pattern!, { cwd: project }).length > 0;
}

function runShell(cwd: string, script: string): string {
  const [NODE, CLI] = bundledCliCommand;
  const env = { ...process.env, NODE, CLI, GOTOOLCHAIN: "local", CARGO_TARGET_DIR: undefined };
  return execFileSync("bash", ["-ec", `${shellPrelude}\n${script}`], {
    cwd,
    env,
    encoding: "utf8",
  });
}

const withStepsFor = (language: string): string =>
  workflow.replace(goSteps, () => files.get(`${language}-steps.yml`)!);

const cleanResult = /No (new )?violation found/;

test("works in a Go module, and replays a run in a subfolder of `fixed`", (context) => {
  const project = createProject(context, "etcd", { "go.mod": "module own\n\ngo 1.26\n" });
  expect(runWorkflow(project, workflow)).toMatch(cleanResult);

  // This bug is not really fixed, so a replay that finds the file fails the job.
  const name = "sole-voter-reads-early.json";
  cpSync(join(project, "known", name), join(project, "fixed/issue-12", name));
  rmSync(join(project, "known", name));
  expect(() => runWorkflow(project, workflow)).toThrow(
    expect.objectContaining({
      status: 1,
      stdout: expect.stringContaining("LinearizableReads") as string,
    }),
  );
  expect(existsSync(join(project, "traces-out/replay/junit.xml"))).toBe(true);
});

test("works if the adapter is a package of a module for an older Go", (context) => {
  const project = createProject(context, "etcd", {});
  runShell(project, "mv adapter/go.mod adapter/go.sum . && go mod edit -go=1.26 && go mod tidy");
  expect(runWorkflow(project, workflow)).toMatch(cleanResult);
});

extendedTest("works in a Cargo workspace", (context) => {
  const project = createProject(context, "openraft", { "Cargo.toml": "[workspace]\n" });
  mkdirSync(cargoTargetDirectory, { recursive: true });
  symlinkSync(cargoTargetDirectory, join(project, "adapter/target"));
  expect(runWorkflow(project, withStepsFor("rust"))).toMatch(cleanResult);
});

extendedTest.for([
  ["cpp", { "CMakeLists.txt": "project(own)\n" }],
  ["java", { "pom.xml": "<project/>" }],
  ["python", { "pyproject.toml": '[project]\nname = "own"\n' }],
  ["typescript", { "package.json": '{ "type": "commonjs" }' }],
] as const)("works in a %s project", ([language, ownFiles], context) => {
  const project = createProject(context, language, ownFiles);
  expect(runWorkflow(project, withStepsFor(language))).toMatch(cleanResult);
});
