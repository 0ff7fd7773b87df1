/** Shared by faults.test.ts and faults.slow.test.ts. */

import { spawnSync } from "node:child_process";

import { bundledCliCommand } from "#test/checker/cli/sweep/processes.ts";
import { repositoryRoot } from "#test/support/repository.ts";

/** Shared by faults.test.ts and faults.slow.test.ts. */

export interface ProcessResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

const shellQuote = (words: readonly string[]): string => words.map((word) => `'${word}'`).join(" ");

/** Runs a bash script in which `$quorate` is the CLI. The timeout only guards against hangs. */
export function bash(script: string): ProcessResult {
  const options = {
    cwd: repositoryRoot,
    encoding: "utf8",
    timeout: 120_000,
    env: { ...process.env, CI: "true" },
  } as const;
  return spawnSync(
    "bash",
    ["-c", script.replaceAll("$quorate", shellQuote(bundledCliCommand))],
    options,
  );
}
