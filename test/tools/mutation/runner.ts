/**
 * Runs tests in a worker thread with a timeout. The timeout is measured in CPU time so that it does
 * not depend on system load.
 */

import { Worker } from "node:worker_threads";

import type { MutantTestRunRequest, MutantTestWorkerMessage } from "./worker.ts";

interface TestRunResult {
  readonly outcome: "passed" | "failed" | "timeout";
  /** The last test that started. Its index is -1 if no test started. */
  readonly test: { readonly index: number; readonly title: string };
  /** The indexes of the mutants whose code was reached, whether or not they were enabled. */
  readonly reached: ReadonlySet<number>;
  readonly cpuSeconds: number;
}

/**
 * The process size at which the worker is replaced. A worker's memory use keeps growing, because
 * Node never unloads modules.
 */
const maxResidentBytes = 1.5e9;
const pollMs = 100;

/** Returns the CPU time of this process, including its threads. */
export function readCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Runs tests in a reusable worker thread, and replaces the worker after a timeout or crash. */
export class MutantTestRunner {
  private worker: Worker | undefined;
  private readonly reached: Uint8Array;

  constructor(
    private readonly workerPath: string,
    mutantCount: number,
  ) {
    this.reached = new Uint8Array(new SharedArrayBuffer(mutantCount));
  }

  /** Runs the requested tests, allowing `maxCpuSeconds` for each. */
  async run(request: MutantTestRunRequest, maxCpuSeconds: number): Promise<TestRunResult> {
    const worker = (this.worker ??= this.start());
    this.reached.fill(0);
    const startedAt = readCpuSeconds();
    // Allow two extra seconds, because a new worker has to load packages first.
    let deadline = startedAt + maxCpuSeconds + 2;
    let test = { index: -1, title: "loading the file" };
    let timer: NodeJS.Timeout | undefined;
    let onExit = () => {};
    const outcome = await new Promise<TestRunResult["outcome"]>((resolve) => {
      timer = setInterval(() => {
        if (readCpuSeconds() > deadline) resolve("timeout");
      }, pollMs);
      onExit = () => resolve("failed");
      worker.on("exit", onExit).on("message", (message: MutantTestWorkerMessage) => {
        if (message.kind !== "started") return resolve(message.kind);
        test = message;
        deadline = readCpuSeconds() + maxCpuSeconds;
      });
      worker.postMessage(request);
    });
    clearInterval(timer);
    worker.off("exit", onExit).removeAllListeners("message");
    if (outcome === "timeout" || process.memoryUsage.rss() > maxResidentBytes) await this.stop();
    const reached = new Set([...this.reached.keys()].filter((index) => this.reached[index] === 1));
    return { outcome, test, reached, cpuSeconds: readCpuSeconds() - startedAt };
  }

  async stop(): Promise<void> {
    await this.worker?.terminate();
  }

  private start(): Worker {
    const worker = new Worker(this.workerPath, {
      workerData: this.reached,
      execArgv: [],
      stdout: true,
      stderr: true,
    });
    worker.stdout.resume();
    worker.stderr.resume();
    // An uncaught error ends the worker, which fails the current run.
    return worker.on("error", () => {}).on("exit", () => (this.worker = undefined));
  }
}
