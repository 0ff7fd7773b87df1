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

function createFolder(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Counts the processes whose command line names a drill folder inside `folder`. */
function countProcesses(folder: string): number {
  return readdirSync("/proc").filter((pid) => {
    try {
      return readFileSync(join("/proc", pid, "cmdline"), "utf8").includes(
        join(folder, "quorate-drill-"),
      );
    } catch {
      // The entry is not a process, or the process has exited.
      return false;
    }
  }).length;
}

const isCleanedUp = (folder: string): boolean =>
  countProcesses(folder) === 0 &&
  !readdirSync(folder).some((name) => name.startsWith("quorate-drill-"));

async function waitFor(description: string, condition: () => boolean): Promise<void> {
  for (let attempt = 0; !condition(); attempt += 1) {
    assert.ok(attempt < 1200, `timed out waiting for ${description}`);
    await sleep(100);
  }
}

for (const options of ["--fault rejoin", "--logger capnslog --pre-vote off --tick-advance on"]) {
  test(`servers and model agree with ${options}`, (context) => {
    const args = [
      ...drillArguments,
      ...options.split(" "),
      "--runs",
      "1",
      "--out",
      createFolder(context),
    ];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: repositoryRoot,
      encoding: "utf8",
    });
    assert.equal(status, 0, stdout + stderr);
  });
}

for (const signal of ["SIGTERM", "SIGKILL"] as const) {
  test(`leaves no server or folder behind after ${signal}`, async (context) => {
    const folder = createFolder(context);
    const env = { ...process.env, TMPDIR: folder };
    const drill = spawn(process.execPath, drillArguments, {
      cwd: repositoryRoot,
      env,
      stdio: "ignore",
    });
    context.after(() => drill.kill());
    const closed = once(drill, "close");
    await waitFor("the servers", () => countProcesses(folder) >= 3);
    drill.kill(signal);
    assert.deepEqual(await closed, signal === "SIGKILL" ? [null, signal] : [3, null]);
    await waitFor("cleanup", () => isCleanedUp(folder));
  });
}

test("leaves no folder behind when it is killed before the first server starts", async (context) => {
  const folder = createFolder(context);
  const script = `
    import { createDrillCluster } from "./checker/drill/servers.ts";
    await createDrillCluster({}, {}, false);
    process.kill(process.pid, "SIGKILL");`;
  const args = ["--import", "tsx", "--input-type=module", "-e", script];
  const { signal } = spawnSync(process.execPath, args, {
    cwd: repositoryRoot,
    env: { ...process.env, TMPDIR: folder },
  });
  assert.equal(signal, "SIGKILL");
  await waitFor("cleanup", () => isCleanedUp(folder));
});
