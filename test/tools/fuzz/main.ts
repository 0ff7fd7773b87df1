/**
 * Runs fuzz cases in child processes, which are killed if they hang.
 *
 * Usage: `npx tsx test/tools/fuzz/main.ts --cases 100000 --seed 7 --jobs 2`. To repeat one case and keep its input,
 * use `--seed 7 --case 4711`. With `--verdicts`, the cases are generated modules and scenarios, on
 * which `check` must agree with the reference checker.
 */

import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { range } from "es-toolkit";

import { isDecided } from "#test/reference/compare.support.ts";
import { createFuzzRootDirectory, runFuzzCase, type FuzzFailure } from "./run.ts";
import { runVerdictCase } from "./verdicts.ts";

interface Shard {
  readonly seed: number;
  readonly from: number;
  readonly cases: number;
  /** The total number of shards. This shard runs the cases `from`, `from + jobs`, and so on. */
  readonly jobs: number;
}

interface Tally {
  started: number;
  readonly failures: string[];
  /** With `--verdicts`, the number of properties, and of those that both checkers decided. */
  asked: number;
  decided: number;
}

type WorkerMessage =
  | { readonly kind: "started"; readonly number: number }
  | { readonly kind: "compared"; readonly asked: number; readonly decided: number }
  | { readonly kind: "failed"; readonly failure: FuzzFailure }
  /** Reports the heap usage in bytes, measured after garbage collection. */
  | { readonly kind: "heap"; readonly used: number };

const casesPerHeapSample = 2000;
/**
 * The heap growth, in bytes, above which a leak is reported. Growth is measured from the first
 * sample, by which time the caches have filled.
 */
const maxHeapGrowth = 48 * 2 ** 20;
/** A process never frees a module that it has loaded, so each runs only this many `--verdicts`. */
const verdictCasesPerProcess = 250;
const hangMs = 180_000;
const maxFailures = 20;

const { values } = parseArgs({
  options: {
    verdicts: { type: "boolean", default: false },
    cases: { type: "string" },
    seed: { type: "string" },
    case: { type: "string" },
    jobs: { type: "string", default: "2" },
    shard: { type: "string" },
  },
});

async function main(): Promise<number> {
  const seed = Number(values.seed ?? Date.now() % 2 ** 31);
  process.stdout.write(`seed ${seed}\n`);
  if (values.case !== undefined) return runSingleCase(seed, Number(values.case));
  const [cases, jobs] = [
    Number(values.cases ?? (values.verdicts ? 3000 : 100_000)),
    Number(values.jobs),
  ];
  const tally: Tally = { started: 0, failures: [], asked: 0, decided: 0 };
  const startMs = Date.now();
  const progressTimer = setInterval(() => {
    const rate = ((1000 * tally.started) / (Date.now() - startMs)).toFixed(1);
    process.stdout.write(
      `${tally.started} of ${cases} cases, ${rate}/s, ${tally.failures.length} failed\n`,
    );
  }, 10_000);
  const batch = values.verdicts ? verdictCasesPerProcess * jobs : cases;
  for (let first = 0; first < cases && tally.failures.length < maxFailures; first += batch) {
    const end = Math.min(first + batch, cases);
    const shards = range(first, first + jobs).map((from) => ({ seed, from, cases: end, jobs }));
    await Promise.all(shards.map((shard) => superviseShard(shard, tally)));
  }
  clearInterval(progressTimer);
  if (values.verdicts)
    process.stdout.write(`both checkers decided ${tally.decided} of ${tally.asked} properties\n`);
  const minutes = ((Date.now() - startMs) / 60_000).toFixed(1);
  process.stdout.write(
    `${tally.started} cases, seed ${seed}: ${tally.failures.length} failed, ${minutes} min\n`,
  );
  return tally.failures.length === 0 && tally.started === cases ? 0 : 1;
}

const send = (message: WorkerMessage): void => void process.send?.(message);

async function runCase(seed: number, number: number, root: string): Promise<FuzzFailure | null> {
  if (!values.verdicts) return runFuzzCase(seed, number, root);
  const { comparisons, failure } = await runVerdictCase(seed, number, root);
  send({
    kind: "compared",
    asked: comparisons.length,
    decided: comparisons.filter(isDecided).length,
  });
  return failure;
}

async function runSingleCase(seed: number, number: number): Promise<number> {
  const root = createFuzzRootDirectory();
  const failure = await runCase(seed, number, root);
  process.stdout.write(
    `${failure === null ? "passed" : `${failure.target}: ${failure.violation}\ninput: ${root}`}\n`,
  );
  return failure === null ? 0 : 1;
}

/** Runs one shard in a child process and records its failures. */
async function superviseShard(shard: Shard, tally: Tally): Promise<void> {
  const child = startWorker(shard);
  const report = (description: string): void => {
    tally.failures.push(description);
    process.stdout.write(`FAIL ${description}\n`);
    if (tally.failures.length >= maxFailures) child.kill("SIGKILL");
  };
  let number = -1;
  const heapSamples: number[] = [];
  const onHang = (): void => {
    report(`case ${number}: timed out after ${hangMs / 1000} s`);
    child.kill("SIGKILL");
  };
  let hangTimer = setTimeout(onHang, hangMs);
  child.on("message", (message: WorkerMessage) => {
    clearTimeout(hangTimer);
    hangTimer = setTimeout(onHang, hangMs);
    if (message.kind === "heap") heapSamples.push(message.used);
    if (message.kind === "compared") {
      tally.asked += message.asked;
      tally.decided += message.decided;
    }
    if (message.kind === "failed")
      report(
        `case ${message.failure.number}, ${message.failure.target}: ${message.failure.violation}`,
      );
    if (message.kind !== "started") return;
    number = message.number;
    tally.started += 1;
  });
  const [code] = (await once(child, "exit")) as [number | null];
  clearTimeout(hangTimer);
  if (code !== 0) report(`case ${number}: the process exited with code ${code}`);
  if (heapSamples.length === 0) return;
  const growth = heapSamples.at(-1)! - heapSamples[0]!;
  process.stdout.write(
    `heap: ${heapSamples.map((used) => `${Math.round(used / 2 ** 20)}`).join(" ")} MiB\n`,
  );
  if (growth > maxHeapGrowth) report(`the heap grew by ${Math.round(growth / 2 ** 20)} MiB`);
}

const startWorker = (shard: Shard): ChildProcess =>
  fork(
    fileURLToPath(import.meta.url),
    [...process.argv.slice(2), "--shard", JSON.stringify(shard)],
    {
      execArgv: [...process.execArgv, "--expose-gc"],
      env: { ...process.env, NO_COLOR: "1" },
    },
  );

async function runShard({ seed, from, cases, jobs }: Shard): Promise<void> {
  let root = createFuzzRootDirectory();
  for (let number = from, done = 0; number < cases; number += jobs, done += 1) {
    send({ kind: "started", number });
    const failure = await runCase(seed, number, root);
    if (failure !== null) {
      send({
        kind: "failed",
        failure: { ...failure, violation: `${failure.violation}\n  input: ${root}` },
      });
      root = createFuzzRootDirectory();
    }
    if (done % casesPerHeapSample === casesPerHeapSample - 1) {
      globalThis.gc?.();
      send({ kind: "heap", used: process.memoryUsage().heapUsed });
    }
  }
  rmSync(root, { recursive: true });
  process.disconnect?.();
}

if (values.shard !== undefined) await runShard(JSON.parse(values.shard) as Shard);
else process.exitCode = await main();
