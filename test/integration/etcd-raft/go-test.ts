/** Runs exported Go tests on a patched library and on the release. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

import { downloadEtcdRaft, goEnvironment } from "../../../checker/variants/etcd-library/build.ts";
import { findCheckoutDirectory } from "../../../checker/variants/load.ts";

const runs = 10;

const failureMessages: Readonly<Record<string, RegExp>> = {
  ElectionSafety: /is leader, and so is member|is not a voter in its own view/,
  LeaderCompleteness: /leads without a committed entry/,
  VoteOncePerTerm: /has changed or lost its vote/,
  NoPanic: /has not stored its vote/,
  LinearizableReads: /serves a read at index/,
  EventuallyRecovers: /the cluster does not (?!settle)/,
};

/** Asserts that a test is well formatted and passes on the release, and returns its output on a checkout. */
export function runGoTestBothWays(file: string, library: string): string {
  assert.equal(spawnSync("gofmt", ["-d", file], { encoding: "utf8" }).stdout, "");
  // The file is compiled alone, so it cannot use what the library exports only to its own tests.
  const run = (cwd: string, vet: string) =>
    spawnSync("go", ["test", `-vet=${vet}`, `-count=${runs}`, file], {
      cwd,
      env: { ...process.env, ...goEnvironment },
      encoding: "utf8",
    });
  const released = run(downloadEtcdRaft(), "all");
  assert.equal(released.status, 0, released.stdout + released.stderr);
  const patched = run(findCheckoutDirectory(library)!, "off");
  assert.equal(patched.status, 1);
  assert.doesNotMatch(patched.stdout, /skipped/);
  return patched.stdout + patched.stderr;
}

/** Asserts that a test reports a violation of the property in every run, but only on the checkout. */
export function assertGoTestFinds(property: string, file: string, library: string): void {
  const output = runGoTestBothWays(file, library);
  const failures = output.split("\n").filter((line) => failureMessages[property]!.test(line));
  assert.equal(failures.length, runs, output);
}
