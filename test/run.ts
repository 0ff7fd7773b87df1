/**
 * Runs all test files in a few processes: starting one costs more than most files do. Each process takes the
 * next file that no other has taken. Arguments are passed on to Node's test runner.
 */

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));

/** These take longest, so they come first: at the end the others would wait for them. */
const first = ["package.test.ts", "traces/viewer/page.test.ts"];

function main(): void {
  const folder = mkdtempSync(join(tmpdir(), "quorate-tests-"));
  // One more than there are cores, as some tests wait.
  const processes = Array.from({ length: availableParallelism() + 1 }, (_, number) => {
    const path = join(folder, `${number + 1}.mjs`);
    const self = JSON.stringify(import.meta.url);
    writeFileSync(
      path,
      `import { takeTurns } from ${self};\nawait takeTurns(${JSON.stringify(folder)});\n`,
    );
    return path;
  });
  const args = [
    "--test",
    `--test-concurrency=${processes.length}`,
    ...process.argv.slice(2),
    ...processes,
  ];
  const { status } = spawnSync(process.execPath, [...process.execArgv, ...args], {
    stdio: "inherit",
  });
  rmSync(folder, { recursive: true });
  process.exitCode = status ?? 1;
}

/** A folder named for the file, in `taken`, says that a process has it. */
export async function takeTurns(taken: string): Promise<void> {
  const files = readdirSync(here, { recursive: true, encoding: "utf8" }).filter((name) =>
    name.endsWith(".test.ts"),
  );
  for (const name of new Set([...first, ...files.sort()])) {
    try {
      mkdirSync(join(taken, name.replaceAll("/", "-")));
    } catch {
      continue;
    }
    await import(pathToFileURL(join(here, name)).href);
    // Tests run in turn: this one ends after all of the file.
    await test(`(all of ${name})`, () => undefined);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) main();
