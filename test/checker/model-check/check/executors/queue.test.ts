/** Tests both ends of the queue against a made-up Redis. test/integration/model-check/redis has a real one. */

import { EventEmitter } from "node:events";

import { noop } from "es-toolkit";
import { beforeEach, describe, expect, test, vi } from "vitest";

import { afterCrash, afterLimit } from "#checker/verdict/decide-verdict.ts";
import type { StopConditions } from "#checker/core/default-limits.ts";
import {
  abandoned,
  closeTimeoutMs,
  connectToRedis,
  nameJob,
  pollMs,
  type Connection,
  type QueueJob,
} from "#checker/model-check/check/executors/queue-connection.ts";
import * as reading from "#checker/model-check/check/executors/queue-results.ts";
import { serveQueue } from "#checker/model-check/check/executors/queue-worker.ts";
import { TaskQueue } from "#checker/model-check/check/executors/queue.ts";
import * as threads from "#checker/model-check/check/executors/threads.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { reportUnfinishedTask } from "#checker/model-check/check/task.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import { buildResult, buildTask } from "#test/support/results.ts";
import { elapse, useFakeMachine } from "./support.ts";

beforeEach(useFakeMachine);

const task = buildTask({ properties: ["NoPanic", "LogMatching"] });
const ofModule = buildTask({ setup: buildFixtureSetup({}, {}, { module: "abc" }) });
const jobId = nameJob(task);
const waitingSet = `prefix:waiting:${jobId}`;
const safe = buildResult("NoPanic", "holds");
const results = [safe, buildResult("LogMatching", "holds")];
const hang = () => new Promise<never>(noop);

const connect = (bullMq: object, redis: object) =>
  ({ bullMq, redis, options: { prefix: "prefix" }, host: "host", version: "v1" }) as Connection;

test.for([
  "host:6379",
  "http://host",
  "xredis://host",
  "redis://",
  "redis://host/db",
  "redis://host:port",
  "redis://user:1/2@host",
  "redis://user:1?2@host",
  "redis://user:1#2@host",
  "redis://:5%a@host",
  "redis://:100%beef@host",
])("rejects the URL %s", async (url) => {
  await expect(connectToRedis(url, noop)).rejects.toThrow("--queue: expected a URL");
});

describe("a command", () => {
  /** @param served - The queues that have a worker. */
  function openQueue(stop: StopConditions = {}, served = ["built-in"]) {
    const jobs = new Map<string, Partial<QueueJob>>();
    const added: object[] = [];
    const getJob = vi.fn(async (id: string) => jobs.get(id));
    class Queue extends EventEmitter {
      constructor(
        readonly name: string,
        readonly options: object,
      ) {
        super();
      }
      getJob = getJob;
      remove = async (id: string) => jobs.delete(id);
      async add(_: string, data: unknown, options: { jobId: string }) {
        added.push({ queue: this.name, data, ...this.options, ...options });
        jobs.set(options.jobId, { progress: 0, stalledCounter: 0 });
      }
    }
    const redis = {
      exists: async (key: string) => Number(served.includes(key.replace("prefix:served:", ""))),
      sadd: vi.fn(),
      expire: vi.fn(),
      srem: vi.fn(async () => 1),
      quit: vi.fn(async () => "OK"),
      disconnect: vi.fn(),
    };
    const log: string[] = [];
    const queue = new TaskQueue(connect({ Queue }, redis), {
      ...stop,
      log: (text) => log.push(text),
    });

    const answer: Result[] = [];
    async function submit(asked = task, cancellation = new AbortController().signal) {
      void queue.execute(asked, cancellation).then((all) => answer.push(...all));
      await elapse(0);
    }
    /** Changes the job as a worker would, and lets the command see that. */
    async function update(job: Partial<QueueJob>) {
      jobs.set(jobId, job);
      await elapse(pollMs);
    }
    return { queue, jobs, getJob, added, redis, log, answer, submit, update };
  }
  const finished = (returnvalue: unknown) => ({ finishedOn: 1, returnvalue });
  const failed = { finishedOn: 1, failedReason: "a\nbug" };

  test("submits a task once, to be kept for a day, and returns its results", async () => {
    const { queue, added, log, answer, submit, update } = openQueue();
    await submit();
    await elapse(pollMs);
    await update(finished(results));
    await queue.close();
    const day = { age: 86_400 };
    expect(added).toMatchObject([
      {
        queue: "built-in",
        prefix: "prefix",
        data: task,
        jobId,
        removeOnComplete: day,
        removeOnFail: day,
      },
    ]);
    expect([answer, log]).toEqual([results, []]);
  });

  test("waits for another command's job under a token of its own, until that is finished", async () => {
    const { added, redis, submit, update } = openQueue();
    await update({});
    await Promise.all([submit(), submit()]);
    expect(redis.expire).toHaveBeenCalledWith(waitingSet, 30);
    expect(redis.sadd.mock.calls[0]).not.toEqual(redis.sadd.mock.calls[1]);
    await update(finished(results));
    expect(new Set(redis.srem.mock.calls)).toEqual(new Set(redis.sadd.mock.calls));
    await elapse(pollMs);
    expect([added, vi.getTimerCount()]).toEqual([[], 0]);
  });

  test("submits a task again if Redis has lost it", async () => {
    const { jobs, added, submit } = openQueue();
    await submit();
    jobs.clear();
    await elapse(pollMs);
    expect(added).toHaveLength(2);
  });

  test("reuses an earlier answer, and says so", async () => {
    const { queue, added, log, answer, submit, update } = openQueue();
    await update({ ...finished(results), stalledCounter: 1 });
    await submit();
    await queue.close();
    expect([answer, added, log]).toEqual([results, [], ["reused 1 task that Redis had finished."]]);
  });

  const late = [safe, buildResult("LogMatching", "unknown", afterLimit("time"))];

  test.for<[string, Partial<QueueJob>]>([
    ["failed", failed],
    ["was abandoned", finished(abandoned)],
    ["lacks a result", finished([safe])],
    ["ran out of time for one property", finished(late)],
  ])("silently repeats an earlier job that %s", async ([, job]) => {
    const { added, log, answer, submit, update } = openQueue();
    await update(job);
    await submit();
    expect([added.length, answer, log]).toEqual([1, [], []]);
  });

  test("accepts that its own job has run out of time", async () => {
    const { answer, submit, update } = openQueue();
    await submit();
    await update(finished(late));
    expect(answer).toEqual(late);
  });

  test.for<[string, Partial<QueueJob>]>([
    ["killed", { stalledCounter: 1 }],
    ["shut down", finished(abandoned)],
  ])("waits on if its worker is %s, and says so once", async ([, job]) => {
    const { log, answer, submit, update } = openQueue();
    await submit();
    await update(job);
    await update(job);
    expect([answer, log]).toEqual([
      [],
      ["a worker has stopped, so its task is repeated: test in scenario."],
    ]);
  });

  test.for<[string, Partial<QueueJob>]>([
    ["its worker failed (a bug).", failed],
    ["Redis has an invalid result: LogMatching is missing", finished([safe])],
  ])("keeps an early counterexample, and reports that %s", async ([problem, job]) => {
    const violation = buildResult("NoPanic", "violated");
    vi.spyOn(reading, "readSomeResults").mockImplementation((value) => value as Result[]);
    const { answer, submit, update } = openQueue();
    await submit();
    await update({ ...job, progress: [violation] });
    expect(answer).toMatchObject([
      violation,
      { cause: "error", reason: `--queue: test in scenario: ${problem}` },
    ]);
  });

  test.for<[string, object, object]>([
    ["keeps valid results", safe, safe],
    ["drops invalid ones", { ...safe, verdict: "fine" }, { cause: "time" }],
  ])("stops at its deadline although Redis hangs, and %s", async ([, early, expected]) => {
    const { getJob, answer, submit, update } = openQueue({ deadlineMs: 3 * pollMs });
    await submit();
    await update({ progress: [early] });
    await update({ progress: 0 });
    expect(answer).toEqual([]);
    getJob.mockImplementation(hang);
    await elapse(pollMs);
    expect(answer).toMatchObject([expected, { cause: "time" }]);
  });

  test.for([
    ["ctrlC", "holds"],
    ["cancellation", "unknown"],
  ] as const)(
    "stops polling after %s, and gives an early result as %s",
    async ([kind, verdict]) => {
      const stops = { ctrlC: new AbortController(), cancellation: new AbortController() };
      const { answer, submit, update } = openQueue({ signal: stops.ctrlC.signal });
      await submit(task, stops.cancellation.signal);
      await update({ progress: [safe] });
      stops[kind].abort();
      await elapse(2 * pollMs);
      expect(answer).toMatchObject([{ verdict }, { cause: "interrupted" }]);
      expect(vi.getTimerCount()).toBe(0);
    },
  );

  test("withdraws its tasks when it closes, and disconnects although Redis hangs", async () => {
    const { queue, redis, answer, submit } = openQueue();
    await submit();
    redis.quit.mockImplementation(hang);
    void queue.close();
    await elapse(0);
    expect(redis.srem).toHaveBeenCalledBefore(redis.quit);
    expect(redis.disconnect).not.toHaveBeenCalled();
    await elapse(closeTimeoutMs);
    expect(redis.disconnect).toHaveBeenCalledOnce();
    expect(answer).toEqual(reportUnfinishedTask(task, afterLimit("interrupted")));
  });

  test.for<[string[], string[]]>([
    [
      [],
      ['no worker runs this version of quorate (v1). Waiting for "quorate worker --queue URL".'],
    ],
    [
      ["built-in"],
      [
        'no worker has the module test (abc). Waiting for "quorate worker --queue URL --variant FILE".',
      ],
    ],
    [["built-in", "abc"], []],
  ])("names the missing worker, if any, when %j are served", async ([served, expected]) => {
    const { log, submit } = openQueue({}, served);
    await Promise.all([submit(), submit(ofModule)]);
    await elapse(pollMs);
    expect(log).toEqual(expected);
  });
});

describe("a worker", () => {
  async function serve(shutdown = new AbortController()) {
    const pool = { size: 2, execute: vi.fn<threads.ThreadPool["execute"]>(), close: vi.fn() };
    vi.spyOn(threads, "ThreadPool").mockImplementation(function () {
      return pool as unknown as threads.ThreadPool;
    });
    const workers: Worker[] = [];
    class Worker extends EventEmitter {
      close = vi.fn(hang);
      constructor(
        readonly name: string,
        readonly run: (job: object) => Promise<unknown>,
        readonly settings: object,
      ) {
        super();
        workers.push(this);
      }
    }
    const waitingSets = new Set([waitingSet]);
    const redis = {
      exists: async (key: string) => Number(waitingSets.has(key)),
      set: vi.fn(),
      expire: vi.fn(),
      disconnect: vi.fn(),
    };
    const log: string[] = [];
    const served = serveQueue(connect({ Worker }, redis), {
      modules: [ofModule.setup.variant],
      threads: 3,
      signal: shutdown.signal,
      log: (text) => log.push(text),
    });
    await elapse(0);

    const run = (fields = {}) => workers[0]!.run({ id: jobId, data: task, ...fields });
    const stop = { shutdown: () => shutdown.abort(), withdrawal: () => waitingSets.clear() };
    return { served, pool, workers, redis, greeting: log.shift(), log, run, stop };
  }

  test("takes as many tasks as its pool can run, for built-in variants and its modules", async () => {
    const shutdown = new AbortController();
    const { workers, greeting } = await serve(shutdown);
    const settings = { prefix: "prefix", concurrency: 2, maxStalledCount: 5 };
    expect(workers).toMatchObject([
      { name: "built-in", settings },
      { name: "abc", settings },
    ]);
    expect(threads.ThreadPool).toHaveBeenCalledWith(expect.objectContaining({ threads: 3 }));
    expect(greeting).toBe("version v1 takes tasks from host for built-in variants and test (abc).");
  });

  test("publishes early results, and returns all", async () => {
    const { pool, log, run } = await serve();
    pool.execute.mockImplementation(async (_task, _cancellation, onDecided) => {
      onDecided?.([safe]);
      return results;
    });
    const updateProgress = vi.fn(hang);
    expect(await run({ updateProgress })).toBe(results);
    expect(updateProgress).toHaveBeenCalledWith([safe]);
    expect(log).toEqual(["started: test in scenario", "finished: test in scenario"]);
    // Only its announcements go on.
    expect(vi.getTimerCount()).toBe(1);
  });

  test("says once why Redis keeps it from working, and ends if it lacks a permission", async () => {
    const { served, workers, log } = await serve();
    const reply = (text: string) =>
      workers[0]!.emit("error", Object.assign(new Error(text), { name: "ReplyError" }));
    for (const text of ["OOM", "OOM", "NOPERM for bzpopmin"]) reply(text);
    expect(log).toEqual(["cannot work, because Redis answers: OOM"]);
    await Promise.all([
      expect(served).rejects.toThrow("NOPERM for bzpopmin"),
      elapse(closeTimeoutMs),
    ]);
  });

  test("refuses a task that does not match its job's ID", async () => {
    await expect((await serve()).run({ data: { ...task, maxStates: 1 } })).rejects.toThrow(
      "the task was changed in Redis",
    );
  });

  test("fails a job that has crashed, unless that has a counterexample", async () => {
    const { pool, run } = await serve();
    const crash = afterCrash(new Error("a bug"));
    const refuted = reportUnfinishedTask(task, crash, [buildResult("NoPanic", "violated")]);
    pool.execute
      .mockResolvedValueOnce(reportUnfinishedTask(task, crash))
      .mockResolvedValueOnce(refuted);
    await expect(run()).rejects.toThrow("a bug");
    expect(await run()).toBe(refuted);
  });

  test("logs a failed job in one line, and survives a lost connection", async () => {
    const { workers, log } = await serve();
    workers[0]!.emit("error", new Error("lost"));
    workers[0]!.emit("failed", {}, new Error("a\nbug"));
    expect(log).toEqual(["failed: a bug"]);
  });

  test.for(["shutdown", "withdrawal"] as const)(
    "abandons its task after a %s, and begins no other",
    async (kind) => {
      const { pool, log, run, stop } = await serve();
      pool.execute.mockImplementation(async () => {
        stop[kind]();
        await elapse(pollMs);
        return results;
      });
      expect([await run(), await run()]).toEqual([abandoned, abandoned]);
      expect(pool.execute.mock.lastCall?.[1].aborted).toBe(kind === "withdrawal");
      expect(log).toEqual(["started: test in scenario", "stopped: test in scenario"]);
    },
  );

  test.for(["before", "after"])(
    "closes everything if it is stopped %s its start, although Redis hangs",
    async (when) => {
      const shutdown = new AbortController();
      if (when === "before") shutdown.abort();
      const { pool, workers, redis } = await serve(shutdown);
      expect(pool.close).toHaveBeenCalledTimes(Number(shutdown.signal.aborted));
      shutdown.abort();
      await elapse(closeTimeoutMs - 1);
      for (const { close } of [pool, ...workers]) expect(close).toHaveBeenCalledOnce();
      expect(redis.disconnect).not.toHaveBeenCalled();
      await elapse(1);
      expect(redis.disconnect).toHaveBeenCalledOnce();
    },
  );
});
