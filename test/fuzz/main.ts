/**
 * Runs fuzz cases in child processes, which are killed if they hang.
 *
 * Usage: `npm run fuzz -- --cases 100000 --seed 7 --jobs 2`. To repeat one case and keep its input,
 * use `--seed 7 --case 4711`.
 */

import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { createFuzzFolder, runFuzzCase } from "./run.ts";
import type { FuzzFailure } from "./run.ts";

interface Shard {
  readonly seed: number;
  readonly from: number;
  readonly cases: number;
  /** The stride between the cases of this process. */
  readonly jobs: number;
}

type WorkerMessage =
  | { readonly kind: "begun"; readonly number: number }
  | { readonly kind: "found"; readonly found: FuzzFailure }
  /** Heap usage in bytes, after garbage collection. */
  | { readonly kind: "heap"; readonly used: number };

const casesBetweenHeaps = 2000;
/** Caches fill during the first cases. Later growth beyond this is reported as a leak. */
const maxHeapGrowth = 48 * 2 ** 20;
const hangMs = 180_000;
const maxFailures = 20;

const { values } = parseArgs({
  options: {
    cases: { type: "string", default: "100000" },
    seed: { type: "string" },
    case: { type: "string" },
    jobs: { type: "string", default: "2" },
    share: { type: "string" },
  },
});

async function main(): Promise<number> {
  const seed = Number(values.seed ?? Date.now() % 2 ** 31);
  process.stdout.write(`seed ${seed}\n`);
  if (values.case !== undefined) return runOne(seed, Number(values.case));
  const [cases, jobs] = [Number(values.cases), Number(values.jobs)];
  const tally = { begun: 0, found: [] as string[] };
  const beganMs = Date.now();
  const line = setInterval(() => {
    const rate = Math.round((1000 * tally.begun) / (Date.now() - beganMs));
    process.stdout.write(
      `${tally.begun} of ${cases} cases, ${rate}/s, ${tally.found.length} found\n`,
    );
  }, 10_000);
  const shares = Array.from({ length: jobs }, (_, from) => ({ seed, from, cases, jobs }));
  await Promise.all(shares.map((share) => superviseShard(share, tally)));
  clearInterval(line);
  const minutes = ((Date.now() - beganMs) / 60_000).toFixed(1);
  process.stdout.write(
    `${tally.begun} cases, seed ${seed}: ${tally.found.length} found, ${minutes} min\n`,
  );
  return tally.found.length === 0 && tally.begun === cases ? 0 : 1;
}

async function runOne(seed: number, number: number): Promise<number> {
  const top = createFuzzFolder();
  const found = await runFuzzCase(seed, number, top);
  process.stdout.write(
    `${found === null ? "all is well" : `${found.kind}: ${found.violation}\nits input: ${top}`}\n`,
  );
  return found === null ? 0 : 1;
}

/** Runs one shard in a child process and records its failures. */
async function superviseShard(
  share: Shard,
  tally: { begun: number; found: string[] },
): Promise<void> {
  const child = startWorker(share);
  const report = (what: string): void => {
    tally.found.push(what);
    process.stdout.write(`FOUND ${what}\n`);
    if (tally.found.length >= maxFailures) child.kill("SIGKILL");
  };
  let number = -1;
  const heaps: number[] = [];
  const isHung = (): void => {
    report(`case ${number}: no end after ${hangMs / 1000} s`);
    child.kill("SIGKILL");
  };
  let alarm = setTimeout(isHung, hangMs);
  child.on("message", (message: WorkerMessage) => {
    clearTimeout(alarm);
    alarm = setTimeout(isHung, hangMs);
    if (message.kind === "heap") heaps.push(message.used);
    if (message.kind === "found")
      report(`case ${message.found.number}, ${message.found.kind}: ${message.found.violation}`);
    if (message.kind !== "begun") return;
    number = message.number;
    tally.begun += 1;
  });
  const [code] = (await once(child, "exit")) as [number | null];
  clearTimeout(alarm);
  if (code !== 0) report(`case ${number}: the process ended with ${code}`);
  const grown = (heaps.at(-1) ?? 0) - (heaps[0] ?? 0);
  process.stdout.write(
    `heap: ${heaps.map((used) => `${Math.round(used / 2 ** 20)}`).join(" ")} MiB\n`,
  );
  if (grown > maxHeapGrowth) report(`the heap grew by ${Math.round(grown / 2 ** 20)} MiB`);
}

const startWorker = (share: Shard): ChildProcess =>
  fork(fileURLToPath(import.meta.url), ["--share", JSON.stringify(share)], {
    execArgv: [...process.execArgv, "--expose-gc"],
    env: { ...process.env, NO_COLOR: "1" },
  });

async function work({ seed, from, cases, jobs }: Shard): Promise<void> {
  const send = (message: WorkerMessage): void => void process.send?.(message);
  let top = createFuzzFolder();
  for (let number = from, done = 0; number < cases; number += jobs, done += 1) {
    send({ kind: "begun", number });
    const found = await runFuzzCase(seed, number, top);
    if (found !== null) {
      send({
        kind: "found",
        found: { ...found, violation: `${found.violation}\n  its input: ${top}` },
      });
      top = createFuzzFolder();
    }
    if (done % casesBetweenHeaps === casesBetweenHeaps - 1) {
      globalThis.gc?.();
      send({ kind: "heap", used: process.memoryUsage().heapUsed });
    }
  }
  rmSync(top, { recursive: true });
  process.disconnect();
}

if (values.share !== undefined) await work(JSON.parse(values.share) as Shard);
else process.exitCode = await main();
