/** Runs the real hashicorp/raft library. Needs Go and Debian's golang-github-hashicorp-raft-dev. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { requireProgram } from "../../support/programs.ts";

requireProgram("go", "golang-go");

/** Runs a Go program from this directory, and returns the lines that it prints. */
function runGo(program: string, args: readonly number[]): string[] {
  const goPath = "/usr/share/gocode";
  assert.ok(
    existsSync(`${goPath}/src/github.com/hashicorp/raft`),
    "On Debian: apt-get install golang-github-hashicorp-raft-dev",
  );
  const source = fileURLToPath(new URL(`${program}.go`, import.meta.url));
  const env = { ...process.env, GO111MODULE: "off", GOPATH: goPath, GOFLAGS: "", CGO_ENABLED: "0" };
  return execFileSync("go", ["run", source, ...args.map(String)], { env, encoding: "utf8" })
    .trim()
    .split("\n");
}

test("a crash while persisting a vote loses a committed entry, as in the model", () => {
  assert.deepEqual(runGo("torn-vote", []), ["complete vote: entry kept", "torn vote: entry lost"]);
});

test("a slow member that rejoins two terms ahead can cause two step-downs, as in the model", () => {
  const [clusters, termsAhead, heartbeatMs, delayMs] = [50, 2, 1500, 100];
  const stepDowns = runGo("rejoin", [clusters, termsAhead, heartbeatMs, delayMs]).map(
    (line) => (JSON.parse(line) as { stepDowns: number }).stepDowns,
  );
  // More than half of all runs have two step-downs, so 50 runs almost certainly include such a run.
  assert.ok(stepDowns.includes(2), stepDowns.join());
});
