/** Tests `quorate drill` against real etcd servers. */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { repositoryRoot } from "../../support/figures.ts";
import { requireProgram } from "../../support/programs.ts";

requireProgram("etcd", "etcd-server");

const drillArguments = ["--import", "tsx", "checker/cli.ts", "drill", "--quiet"];

function createDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Counts the processes whose command line names a drill directory inside `directory`. */
function countProcesses(directory: string): number {
  return readdirSync("/proc").filter((pid) => {
    try {
      return readFileSync(join("/proc", pid, "cmdline"), "utf8").includes(
        join(directory, "quorate-drill-"),
      );
    } catch {
      // The entry is not a process, or the process has exited.
      return false;
    }
  }).length;
}

const isCleanedUp = (directory: string): boolean =>
  countProcesses(directory) === 0 &&
  !readdirSync(directory).some((name) => name.startsWith("quorate-drill-"));

async function waitFor(description: string, condition: () => boolean): Promise<void> {
  for (let attempt = 0; !condition(); attempt += 1) {
    assert.ok(attempt < 1200, `timed out waiting for ${description}`);
    await sleep(100);
  }
}

for (const options of ["--fault rejoin", "--logger capnslog --pre-vote off --tick-advance on"]) {
  test(`the real servers behave as the model predicts with ${options}`, (context) => {
    const args = [
      ...drillArguments,
      ...options.split(" "),
      "--runs",
      "1",
      "--out",
      createDirectory(context),
    ];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: repositoryRoot,
      encoding: "utf8",
    });
    assert.equal(status, 0, stdout + stderr);
  });
}

for (const signal of ["SIGTERM", "SIGKILL"] as const) {
  test(`leaves no server or directory behind after ${signal}`, async (context) => {
    const directory = createDirectory(context);
    const env = { ...process.env, TMPDIR: directory };
    const drill = spawn(process.execPath, drillArguments, {
      cwd: repositoryRoot,
      env,
      stdio: "ignore",
    });
    context.after(() => drill.kill());
    const closed = once(drill, "close");
    await waitFor("the servers", () => countProcesses(directory) >= 3);
    drill.kill(signal);
    assert.deepEqual(await closed, signal === "SIGKILL" ? [null, signal] : [3, null]);
    await waitFor("cleanup", () => isCleanedUp(directory));
  });
}

test("leaves no directory behind when the drill is killed before the first server starts", async (context) => {
  const directory = createDirectory(context);
  const script = `
    import { createDrillCluster } from "./checker/drill/servers.ts";
    await createDrillCluster({}, {}, false);
    process.kill(process.pid, "SIGKILL");`;
  const args = ["--import", "tsx", "--input-type=module", "-e", script];
  const { signal } = spawnSync(process.execPath, args, {
    cwd: repositoryRoot,
    env: { ...process.env, TMPDIR: directory },
  });
  assert.equal(signal, "SIGKILL");
  await waitFor("cleanup", () => isCleanedUp(directory));
});
