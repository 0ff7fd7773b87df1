/**
 * Measures `quorate test`: its speed with the adapter for etcd's library, how soon it finds each bug, and
 * how much less often a bug shows without one of its moves or faults.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { once, sumBy, uniq } from "es-toolkit";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { textbookCommand } from "#test/checker/real-code/toy.ts";
import { bundledCliCommand } from "#test/support/processes.ts";
import { buildEtcdAdapter, buildPlantedAdapter, knownFolder } from "#test/tools/real-code/build.ts";
import { neededBy } from "#test/tools/real-code/needed-by.ts";
import { openraftBugs } from "#test/tools/real-code/openraft-bugs.ts";
import { buildOpenraftAdapter } from "#test/tools/real-code/openraft.ts";
import { plantedBugs } from "#test/tools/real-code/planted-bugs.ts";
import { modelCommand, searchCommand } from "#test/tools/real-code/search.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { listBrokenVariants } from "./detection.ts";
import { startTable } from "./table.ts";

export interface AdapterBenchmarkOptions {
  readonly seeds: readonly number[];
  readonly steps: number;
}

export const listAdapterBenchmarks = (): string[] => [
  "speed",
  ...Object.keys(plantedBugs).map((bug) => `planted/${bug}`),
  ...Object.keys(openraftBugs).map((bug) => `openraft/${bug}`),
  ...Object.keys(neededBy).map((ingredient) => `without/${ingredient}`),
  ...listBrokenVariants().map(({ name }) => `model/${name}`),
];

export async function measureAdapters(
  names: readonly string[],
  options: AdapterBenchmarkOptions,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  try {
    if (names.includes("speed")) measureSpeed(buildEtcdAdapter(directory), options.steps);

    const buildEtcd = once(() => buildPlantedAdapter(directory));
    const buildOpenraft = once(() => buildOpenraftAdapter(mkdtempSync(join(directory, "rust-"))));
    const plant = (bug: string): string[] => {
      if (bug in plantedBugs) return ["env", `BUG=${bug}`, buildEtcd()];
      if (bug in openraftBugs) return ["env", `BUG=${bug}`, buildOpenraft()];
      return textbookCommand("plain", bug);
    };

    for (const [group, table] of Object.entries({ planted: plantedBugs, openraft: openraftBugs })) {
      const bugs = Object.keys(table).filter((bug) => names.includes(`${group}/${bug}`));
      if (bugs.length > 0)
        await measureFinds(
          bugs.map((bug) => [bug, plant(bug)]),
          options,
        );
    }

    const ingredients = (Object.keys(neededBy) as SearchFeature[]).filter((ingredient) =>
      names.includes(`without/${ingredient}`),
    );
    if (ingredients.length > 0) await measureNeeds(ingredients, plant, options);

    const variants = listBrokenVariants().filter(({ name }) => names.includes(`model/${name}`));
    if (variants.length > 0)
      await measureFinds(
        variants.map(({ name, argument }) => [name, modelCommand(argument)]),
        options,
      );
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The shell's `time` includes the adapter's processes. A known failure is only counted, so nothing is shrunk. */
function measureSpeed(adapter: string, steps: number): void {
  const options = ["--quiet", "--no-out", "--json", "--steps", `${steps}`, "--known", knownFolder];
  const command = [...bundledCliCommand, "test", ...options, "--", adapter];
  const script = 'TIMEFORMAT="%R %U %S"; time "$@"';
  const { status, stdout, stderr } = spawnSync("bash", ["-c", script, "bash", ...command], {
    encoding: "utf8",
  });
  if (status !== 0)
    throw new Error(`the search has not passed, so its time is not that of its steps:\n${stderr}`);

  const taken = (JSON.parse(stdout) as TestReport).steps;
  const [wall, user, system] = stderr.trim().split(" ").map(Number);
  const cpu = user! + system!;
  const printRow = startTable({ steps: 9, "wall s": 6, "CPU s": 6, "steps per CPU s": 15 });
  printRow([taken, wall!.toFixed(1), cpu.toFixed(1), Math.round(taken / cpu)]);
}

async function measureFinds(
  commands: readonly (readonly [name: string, command: string[]])[],
  { seeds, steps }: AdapterBenchmarkOptions,
): Promise<void> {
  const printRow = startTable({
    bug: 52,
    seed: 4,
    "found after": 11,
    property: 24,
    "found by": 40,
  });
  let finds = 0;
  for (const seed of seeds) {
    for (const [name, command] of commands) {
      const find = await findFirstFailure(command, seed, steps);
      if (find.foundAfter !== null) finds += 1;
      printRow([name, seed, find.foundAfter ?? "", find.detail, find.foundBy.join(", ")]);
    }
  }
  console.log(
    `\n${finds} of ${seeds.length * commands.length} searches found a failure within ${steps} steps.`,
  );
}

/** Counts the runs that fail. The steps until the first one vary tenfold with the seed, and would hide the difference. */
async function measureNeeds(
  ingredients: readonly SearchFeature[],
  plant: (bug: string) => string[],
  { seeds, steps }: AdapterBenchmarkOptions,
): Promise<void> {
  const printRow = startTable({
    "move or fault": 29,
    bug: 38,
    seed: 4,
    "runs with": 9,
    without: 7,
  });
  for (const ingredient of ingredients) {
    const bug = neededBy[ingredient]!;
    const otherHalf = ingredient.startsWith("sweep/") ? "random" : "sweep";
    for (const seed of seeds) {
      const countRuns = async (...without: SearchFeature[]): Promise<number> => {
        const options = { seed, steps, without, stopsAtFirst: false };
        return sumBy((await searchCommand(plant(bug), options)).failures, ({ runs }) => runs);
      };
      printRow([
        ingredient,
        bug,
        seed,
        await countRuns(otherHalf),
        await countRuns(otherHalf, ingredient),
      ]);
    }
  }
}

/** Both adapters are deterministic, so this spares the time that confirming and shrinking would take. */
async function findFirstFailure(command: readonly string[], seed: number, steps: number) {
  const origins = new Map<string | undefined, readonly SearchFeature[]>();
  const onRun = ({ violation }: Run, ingredients: readonly SearchFeature[]) =>
    origins.getOrInsert(violation?.key, ingredients);
  let isFound = false;
  const limits = new Limits({ hasEnded: () => isFound });
  try {
    const onFailure = () => void (isFound = true);
    // A bug can make its library loop without end.
    const options = { seed, steps, limits, onFailure, onRun, maxCallMs: 60_000 };
    const [failure] = (await searchCommand(command, options)).failures;
    return {
      foundAfter: failure?.foundAfter ?? null,
      detail: failure?.run.violation!.property ?? "",
      foundBy: uniq((failure && origins.get(failure.run.violation!.key)) ?? []),
    };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { foundAfter: null, detail: error.message.split("\n")[0]!, foundBy: [] };
  }
}
