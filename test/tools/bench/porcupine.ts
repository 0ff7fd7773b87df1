/**
 * Compares `quorate validate` with Porcupine on generated histories of registers. Both read the same file of
 * JSON lines, and each is timed as a whole process. Porcupine has no reader of its own, so it gets the one in
 * peers/porcupine/main.go.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { median, range, unzip } from "es-toolkit";

import { createSeededRandom } from "#test/support/random-walks.ts";
import {
  generateLinearizableHistory,
  type HistoryEvent,
} from "#test/checker/analysis/jepsen/client-histories.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { startTable } from "./table.ts";

interface HistoryBenchmark {
  readonly name: string;
  readonly keys: number;
  /** One of this many operations times out. */
  readonly timeoutRatio?: number;
  /** Whether the last read returns a value that nobody wrote. */
  readonly isBroken?: boolean;
}

export const historyBenchmarks: readonly HistoryBenchmark[] = [
  { name: "one key", keys: 1 },
  { name: "500 keys", keys: 500 },
  { name: "500 keys, not linearizable", keys: 500, isBroken: true },
  { name: "500 keys, 2 % time out", keys: 500, timeoutRatio: 50 },
];

const operations = 100_000;
const clients = 5;
const values = 5;

/** Prints the median CPU seconds of each checkout and of Porcupine. They take turns, to meet the same load. */
export function compareWithPorcupine(
  selected: readonly HistoryBenchmark[],
  checkouts: readonly string[],
  runs: number,
): void {
  if (spawnSync("go", ["version"]).status !== 0) {
    console.log("Not compared with Porcupine: install Go.");
    return;
  }
  const directory = mkdtempSync(join(tmpdir(), "quorate-bench-"));
  try {
    const porcupine = join(directory, "porcupine");
    const cwd = join(repositoryRoot, "test/tools/bench/peers/porcupine");
    execFileSync("go", ["build", "-o", porcupine], { cwd });
    const commands = [
      [porcupine],
      ...checkouts.map((checkout) => [process.execPath, join(checkout, "dist/cli.js"), "validate"]),
    ];

    const printRow = startTable({
      [`${operations.toLocaleString("en")} operations`]: 28,
      Porcupine: 9,
      "this checkout": 18,
      ...(checkouts.length > 1 && { baseline: 18 }),
    });
    for (const benchmark of selected) {
      const file = join(directory, "history.json");
      writeFileSync(file, formatHistory(benchmark));
      const rounds = range(runs).map(() =>
        commands.map((command) => measureCpuSeconds([...command, file], benchmark)),
      );
      const [peer, ...ours] = unzip(rounds).map(median) as [number, ...number[]];
      const cells = ours.map((each) => `${each.toFixed(2)} s, ratio ${(each / peer).toFixed(2)}`);
      printRow([benchmark.name, `${peer.toFixed(2)} s`, ...cells]);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** As in Jepsen's tests, the clients work on one key after another. */
function formatHistory({ keys, timeoutRatio = 1, isBroken }: HistoryBenchmark): string {
  const random = createSeededRandom(1).below;
  const shape = { operations: operations / keys, clients, values, timeoutRatio };
  const events: HistoryEvent[] = range(keys).flatMap((key) =>
    generateLinearizableHistory({ ...shape, dataType: "register" }, random).map((event) =>
      keys > 1 ? { ...event, key } : event,
    ),
  );
  if (isBroken) {
    const last = events.findLastIndex(({ f, type }) => f === "read" && type === "ok");
    events[last] = { ...events[last]!, value: values };
  }
  return events.map((event) => `${JSON.stringify(event)}\n`).join("");
}

/** @throws Error if the command's verdict is wrong. */
function measureCpuSeconds(command: readonly string[], { isBroken }: HistoryBenchmark): number {
  const script = 'TIMEFORMAT="%U %S"; time "$@"';
  const { status, stdout, stderr } = spawnSync("bash", ["-c", script, "bash", ...command], {
    encoding: "utf8",
  });
  if (status !== (isBroken ? 1 : 0))
    throw new Error(`${command.join(" ")} exited with ${status}: ${stdout}${stderr}`);
  const [user, system] = stderr.trimEnd().split("\n").at(-1)!.split(" ").map(Number);
  return user! + system!;
}
