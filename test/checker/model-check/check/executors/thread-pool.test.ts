/** Tests how a pool hands out tasks, and what remains of those that do not finish. Its threads are made up. */

import type { Worker } from "node:worker_threads";

import { beforeEach, expect, test, vi } from "vitest";

import type * as threads from "#checker/model-check/check/executors/threads.ts";
import * as entry from "#checker/model-check/check/executors/worker-entry.ts";
import { buildResult, buildTask } from "#test/support/results.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { elapse, FakeWorker, importWithDefaultTimeouts, useFakeMachine } from "./support.ts";

const { ThreadPool } = await importWithDefaultTimeouts<typeof threads>("threads.ts");

beforeEach(useFakeMachine);

const task = buildTask({ properties: ["NoPanic", "LogMatching"] });
const violation = buildResult("NoPanic", "violated");
const decided: threads.Response = { kind: "decided", results: [violation] };
const results = [violation, buildResult("LogMatching", "holds")];
const done: threads.Response = { kind: "done", results };

function createPool(options: ConstructorParameters<typeof ThreadPool>[0] = {}) {
  const workers: FakeWorker[] = [];
  vi.spyOn(entry, "startWorker").mockImplementation(() => {
    workers.push(new FakeWorker());
    return workers.at(-1) as unknown as Worker;
  });
  const pool = new ThreadPool({ threads: 2, ...options });

  async function submit(asked = task) {
    const [cancellation, onDecided, onAnswer] = [new AbortController(), vi.fn(), vi.fn()];
    const answer = pool.execute(asked, cancellation.signal, onDecided).then(onAnswer);
    await elapse(0);
    const readAnswer = async (): Promise<unknown> => {
      await elapse(0);
      return onAnswer.mock.lastCall?.[0];
    };
    return { answer, readAnswer, cancellation, onDecided, worker: workers.at(-1)! };
  }
  return {
    pool,
    workers,
    submit,
    countTasks: () => workers.map(({ requests }) => requests.length),
  };
}

test("a thread gets the property files, its task and that task's deadline", async () => {
  const timed = { ...task, maxSeconds: 2 };
  const { worker } = await createPool({ propertyFiles: ["mine.ts"] }).submit(timed);
  expect(entry.startWorker).toHaveBeenCalledWith(["mine.ts"]);
  expect(worker.requests).toMatchObject([{ task: timed, deadlineMs: 2000 }]);
});

test("early results are passed on, and the last ones are the answer", async () => {
  const { worker, readAnswer, onDecided } = await createPool().submit();
  await worker.respond(decided);
  await worker.respond({ kind: "progress", text: "9 states", states: 9 });
  await worker.respond(done);
  expect(await readAnswer()).toEqual(results);
  expect(onDecided.mock.calls).toEqual([[[violation]]]);
  expect(vi.getTimerCount()).toBe(0);
});

test("a task waits for the first thread that becomes free", async () => {
  const { submit, countTasks } = createPool();
  await submit();
  const { worker } = await submit();
  await submit();
  expect(countTasks()).toEqual([1, 1]);
  await worker.respond(done);
  expect(countTasks()).toEqual([1, 2]);
});

test("an answer can cancel the next task before that begins", async () => {
  const { submit, countTasks } = createPool({ threads: 1 });
  const [first, next] = [await submit(), await submit()];
  void first.answer.then(() => next.cancellation.abort());
  await first.worker.respond(done);
  expect(countTasks()).toEqual([1]);
});

test("only the oldest running task shows its progress", async () => {
  const onProgress = vi.fn();
  const { submit } = createPool({ onProgress });
  const [first, second] = [await submit(), await submit()];
  await second.worker.respond({ kind: "progress", text: "hidden", states: 7 });
  await first.worker.respond({ kind: "progress", text: "first", states: 7 });
  await first.worker.respond(done);
  await second.worker.respond({ kind: "progress", text: "second", states: 7 });
  expect(onProgress.mock.calls).toEqual([["first"], ["second"]]);
});

test("threads are started ahead up to the pool's size, and each then gets a task", async () => {
  const { pool, submit, countTasks } = createPool();
  pool.warmUp(1);
  expect(countTasks()).toEqual([0]);
  pool.warmUp(5);
  await Promise.all([submit(), submit()]);
  expect(countTasks()).toEqual([1, 1]);
});

test("a dead thread neither counts nor gets a task", async () => {
  const { pool, workers, submit, countTasks } = createPool();
  pool.warmUp(1);
  workers[0]!.emit("error", new Error("oh"));
  workers[0]!.emit("exit");
  pool.warmUp(1);
  expect(workers).toHaveLength(2);
  await submit();
  expect(countTasks()).toEqual([0, 1]);
});

test("closing ends both busy and idle threads", async () => {
  const { pool, workers, submit } = createPool();
  pool.warmUp(2);
  await submit();
  await pool.close();
  expect(workers.map(({ isTerminated }) => isTerminated)).toEqual([true, true]);
});

test.for([
  ["time", 0],
  ["interrupted", 1],
] as const)(
  "a thread that ignores the limit %s for 1.3 s is ended, and what it has decided stands",
  async ([cause, stopFlag]) => {
    const { worker, cancellation, readAnswer } = await createPool({ deadlineMs: 120 }).submit();
    await worker.respond(decided);
    await worker.respond({ kind: "progress", text: "9 states", states: 9 });
    vi.advanceTimersByTime(100);
    if (cause === "interrupted") cancellation.abort();
    vi.advanceTimersByTime(1299);
    expect([worker.requests[0]!.stopFlag[0], worker.isTerminated]).toEqual([stopFlag, false]);
    vi.advanceTimersByTime(1);
    expect(worker.isTerminated).toBe(true);
    worker.emit("exit");
    expect(await readAnswer()).toMatchObject([
      violation,
      { property: "LogMatching", cause, states: 9 },
    ]);
  },
);

test.for([
  [1299, [2]],
  [1300, [1, 1]],
] as const)(
  "after an answer that is %i ms late, the threads get %j tasks",
  async ([lateMs, counts]) => {
    const { submit, countTasks } = createPool();
    const { worker, cancellation } = await submit();
    cancellation.abort();
    vi.advanceTimersByTime(lateMs);
    await worker.respond(done);
    await submit();
    expect(countTasks()).toEqual(counts);
  },
);

test.for<[string, string, unknown]>([
  ["crash", "exit", 1],
  ["error", "error", new UsageError("an endless loop")],
  ["memory", "error", Object.assign(new Error(), { code: "ERR_WORKER_OUT_OF_MEMORY" })],
])("a counterexample survives a thread that dies (%s)", async ([cause, event, detail]) => {
  const { worker, readAnswer } = await createPool().submit();
  await worker.respond(decided);
  worker.emit(event, detail);
  expect(await readAnswer()).toMatchObject([violation, { property: "LogMatching", cause }]);
});

test("with a time limit, a long task pauses for those that wait, and then resumes", async () => {
  const { submit, countTasks } = createPool({ threads: 1, deadlineMs: 20_000 });
  const long = await submit();
  const short = await submit();
  const isPaused = () => long.worker.requests[0]!.pauseFlag[0] === 1;

  await elapse(9900);
  expect([isPaused(), countTasks()]).toEqual([false, [1]]);
  await elapse(200);
  expect([isPaused(), countTasks()]).toEqual([true, [2]]);

  await long.worker.respond(done);
  expect([await short.readAnswer(), await long.readAnswer()]).toEqual([results, undefined]);
  await elapse(5000);
  expect(isPaused()).toBe(false);
});

test("with several threads, no task shares that of a paused one", async () => {
  const { submit, countTasks } = createPool({ deadlineMs: 20_000 });
  for (let i = 0; i < 3; i += 1) await submit();
  await elapse(10_100);
  expect(countTasks()).toEqual([1, 1, 1]);
});

test("a paused task begins again if its thread is ended because of another", async () => {
  const { submit, workers } = createPool({ threads: 1, deadlineMs: 20_000 });
  const long = await submit();
  const stuck = await submit();
  await elapse(10_100);

  stuck.cancellation.abort();
  await elapse(1400);
  expect(long.worker.isTerminated).toBe(true);
  long.worker.emit("exit");
  expect(await long.readAnswer()).toBeUndefined();
  await workers[1]!.respond(done);
  expect(await long.readAnswer()).toEqual(results);
});

test.for(["paused", "running"])(
  "an endless loop in the %s task costs the other task on its thread nothing",
  async (looping) => {
    const { submit, workers } = createPool({ threads: 1, deadlineMs: 20_000 });
    const tasks = [await submit(), await submit()];
    await elapse(10_100);

    const i = looping === "paused" ? 0 : 1;
    const { id, activeRequest } = workers[0]!.requests[i]!;
    activeRequest[0] = id;
    workers[0]!.emit("error", new UsageError("an endless loop"));
    expect(await tasks[i]!.readAnswer()).toMatchObject([{ cause: "error" }, { cause: "error" }]);
    await workers[1]!.respond(done);
    expect(await tasks[1 - i]!.readAnswer()).toEqual(results);
  },
);

test("a paused task wakes up to be cancelled, and leaves no thread taken", async () => {
  const { submit, countTasks } = createPool({ threads: 1, deadlineMs: 20_000 });
  const long = await submit();
  await submit();
  await elapse(10_100);

  long.cancellation.abort();
  await elapse(20);
  const [{ pauseFlag, stopFlag }] = long.worker.requests as [threads.Request];
  expect([pauseFlag[0], stopFlag[0]]).toEqual([0, 1]);

  for (const request of long.worker.requests) await long.worker.respond(done, request);
  await submit();
  await submit();
  await elapse(20);
  expect(countTasks()).toEqual([3]);
});

test("without a time limit, no task pauses", async () => {
  const { submit, countTasks } = createPool({ threads: 1 });
  await submit();
  await submit();
  await elapse(100_000);
  expect(countTasks()).toEqual([1]);
});
