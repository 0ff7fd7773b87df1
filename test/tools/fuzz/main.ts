/**
 * Runs fuzz cases in child processes, which are killed if they hang.
 *
 * Usage: `npm run fuzz -- --cases 100000 --seed 7 --jobs 2`. To repeat one case and keep its input,
 * use `--seed 7 --case 4711`.
 */

import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { createFuzzRootDirectory, runFuzzCase, type FuzzFailure } from "./run.ts";

interface Shard {
  readonly seed: number;
  readonly from: number;
  readonly cases: number;
  /** The total number of shards. This shard runs the cases `from`, `from + jobs`, and so on. */
  readonly jobs: number;
}

type WorkerMessage =
  | { readonly kind: "started"; readonly number: number }
  | { readonly kind: "failed"; readonly failure: FuzzFailure }
  /** Reports the heap usage in bytes, measured after garbage collection. */
  | { readonly kind: "heap"; readonly used: number };

const casesPerHeapSample = 2000;
/**
 * The heap growth, in bytes, above which a leak is reported. Growth is measured from the first
 * sample, by which time the caches have filled.
 */
const maxHeapGrowth = 48 * 2 ** 20;
const hangMs = 180_000;
const maxFailures = 20;

const { values } = parseArgs({
  options: {
    cases: { type: "string", default: "100000" },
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
  const [cases, jobs] = [Number(values.cases), Number(values.jobs)];
  const tally = { started: 0, failures: [] as string[] };
  const startMs = Date.now();
  const progressTimer = setInterval(() => {
    const rate = Math.round((1000 * tally.started) / (Date.now() - startMs));
    process.stdout.write(
      `${tally.started} of ${cases} cases, ${rate}/s, ${tally.failures.length} failed\n`,
    );
  }, 10_000);
  const shards = Array.from({ length: jobs }, (_, from) => ({ seed, from, cases, jobs }));
  await Promise.all(shards.map((shard) => superviseShard(shard, tally)));
  clearInterval(progressTimer);
  const minutes = ((Date.now() - startMs) / 60_000).toFixed(1);
  process.stdout.write(
    `${tally.started} cases, seed ${seed}: ${tally.failures.length} failed, ${minutes} min\n`,
  );
  return tally.failures.length === 0 && tally.started === cases ? 0 : 1;
}

async function runSingleCase(seed: number, number: number): Promise<number> {
  const root = createFuzzRootDirectory();
  const failure = await runFuzzCase(seed, number, root);
  process.stdout.write(
    `${failure === null ? "passed" : `${failure.target}: ${failure.violation}\ninput: ${root}`}\n`,
  );
  return failure === null ? 0 : 1;
}

/** Runs one shard in a child process and records its failures. */
async function superviseShard(
  shard: Shard,
  tally: { started: number; failures: string[] },
): Promise<void> {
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
  const growth = (heapSamples.at(-1) ?? 0) - (heapSamples[0] ?? 0);
  process.stdout.write(
    `heap: ${heapSamples.map((used) => `${Math.round(used / 2 ** 20)}`).join(" ")} MiB\n`,
  );
  if (growth > maxHeapGrowth) report(`the heap grew by ${Math.round(growth / 2 ** 20)} MiB`);
}

const startWorker = (shard: Shard): ChildProcess =>
  fork(fileURLToPath(import.meta.url), ["--shard", JSON.stringify(shard)], {
    execArgv: [...process.execArgv, "--expose-gc"],
    env: { ...process.env, NO_COLOR: "1" },
  });

async function runShard({ seed, from, cases, jobs }: Shard): Promise<void> {
  const send = (message: WorkerMessage): void => void process.send?.(message);
  let root = createFuzzRootDirectory();
  for (let number = from, done = 0; number < cases; number += jobs, done += 1) {
    send({ kind: "started", number });
    const failure = await runFuzzCase(seed, number, root);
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
  process.disconnect();
}

if (values.shard !== undefined) await runShard(JSON.parse(values.shard) as Shard);
else process.exitCode = await main();
