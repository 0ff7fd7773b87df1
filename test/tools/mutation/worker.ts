/** The worker thread that runs bundled tests with a chosen set of mutants enabled. */

import childProcess from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import workerThreads, { parentPort, workerData } from "node:worker_threads";

export interface MutantTestRunRequest {
  readonly bundleUrl: string;
  /** The indexes of the mutants to enable. */
  readonly active: readonly number[];
  /** The range of test indexes to run, excluding `to`. The run stops at the first failure. */
  readonly from: number;
  readonly to: number;
}

export type MutantTestWorkerMessage =
  | { readonly kind: "started"; readonly index: number; readonly title: string }
  | { readonly kind: "passed" | "failed" };

type Hook = () => unknown;
type TestBody = (context: object) => unknown;

/**
 * Flags the mutants whose code ran. The memory is shared, so that the parent can read the flags
 * even if a test never returns.
 */
const reached = workerData as Uint8Array;
const enabled = new Uint8Array(reached.length);
const post = (message: MutantTestWorkerMessage) => parentPort!.postMessage(message);
let runCount = 0;

function isMutantActive(index: number): boolean {
  reached[index] = 1;
  return enabled[index] === 1;
}

async function runTests({ bundleUrl, active, from, to }: MutantTestRunRequest): Promise<void> {
  enabled.fill(0);
  for (const index of active) enabled[index] = 1;
  const tests: { title: string; body: TestBody }[] = [];
  const setups: Hook[] = [];
  const cleanups: Hook[] = [];
  const testRegistry = {
    test: (title: string, ...rest: unknown[]) =>
      tests.push({ title, body: rest.at(-1) as TestBody }),
    describe: (_title: string, body: Hook) => body(),
    before: (hook: Hook) => setups.push(hook),
    after: (hook: Hook) => cleanups.push(hook),
  };
  Object.assign(globalThis, { testRegistry, isMutantActive });
  try {
    // Import the bundle under a unique URL to bypass the module cache. Otherwise, memoized results
    // would leak from one mutant to the next.
    await import(`${bundleUrl}?run=${runCount++}`);
    for (const hook of setups) await hook();
    for (const [index, { title, body }] of tests.entries()) {
      if (index < from || index >= to) continue;
      post({ kind: "started", index, title });
      await body({ diagnostic() {}, after: testRegistry.after });
    }
  } finally {
    for (const hook of cleanups) await hook();
  }
}

// A child process would load the original sources, so make tests that start one fail. The runner
// then excludes those tests.
for (const name of ["spawn", "spawnSync", "execFile", "execFileSync", "fork"] as const) {
  childProcess[name] = (() => {
    throw new Error("Tests cannot start child processes during mutation testing.");
  }) as never;
}
// A new thread would also load the original sources. A test could then fail only because that
// thread and the mutated code disagree, and the mutant would be counted as killed.
workerThreads.Worker = function () {
  throw new Error("Tests cannot start threads during mutation testing.");
} as never;
syncBuiltinESMExports();

parentPort!.on("message", (request: MutantTestRunRequest) => {
  runTests(request).then(
    () => post({ kind: "passed" }),
    () => post({ kind: "failed" }),
  );
});
