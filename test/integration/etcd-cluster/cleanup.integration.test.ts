/** Checks that an interrupted drill leaves no server or data directory behind. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { expect } from "vitest";

import { requireProgram } from "#test/support/programs.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

requireProgram("etcd", "etcd-server");

const drillScript = fileURLToPath(new URL("../../tools/drill/drill.ts", import.meta.url));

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
    expect(attempt, `timed out waiting for ${description}`).toBeLessThan(1200);
    await sleep(100);
  }
}

// Ctrl-C signals the whole process group, whereas a runner that times out kills only the drill.
for (const [signal, target] of [
  ["SIGINT", "process group"],
  ["SIGKILL", "process"],
] as const) {
  extendedTest(
    `leaves no server or directory behind after ${signal} to the ${target}`,
    async (context) => {
      const directory = createTempDirectory(context);
      const drill = spawn(process.execPath, ["--import", "tsx", drillScript, "--runs", "1"], {
        env: { ...process.env, TMPDIR: directory },
        stdio: "ignore",
        detached: true,
      });
      context.onTestFinished(() => void drill.kill());
      const closed = once(drill, "close");
      await waitFor("the servers", () => countProcesses(directory) >= 3);
      process.kill(target === "process" ? drill.pid! : -drill.pid!, signal);
      expect(await closed).toStrictEqual([null, signal]);
      await waitFor("cleanup", () => isCleanedUp(directory));
    },
  );
}
