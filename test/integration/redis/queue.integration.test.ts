/** Tests sweeps that are distributed through a real Redis server. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { Redis } from "ioredis";
import { expect, test, type TestContext } from "vitest";

import { runQuorate } from "#test/checker/cli/in-process.ts";
import {
  findFreePort,
  spawnQuorate,
  startRedisServer,
  pollUntil,
} from "#test/support/processes.ts";
import { requireProgram } from "#test/support/programs.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { repositoryRoot } from "#test/support/repository.ts";

requireProgram("redis-server", "redis-server");

extendedTest(
  "survives a Redis restart, and stops a disconnected worker on SIGTERM",
  async (context) => {
    const directory = mkdtempSync(join(tmpdir(), "quorate-"));
    context.onTestFinished(() => rmSync(directory, { recursive: true }));
    const redis = await startRedisServer(directory, ["--requirepass", "sesame"]);
    context.onTestFinished(redis.kill);
    const plan = join(directory, "plan.json");
    const matrix = { variant: ["etcd-3.4"], electionTick: ["3..4"], property: ["RecoveryTime"] };
    writeFileSync(
      plan,
      JSON.stringify({ format: "quorate-sweep-plan", version: 2, name: "tiny", matrix }),
    );
    const env = { QUORATE_QUEUE: redis.url.replace("//", "//:sesame@") };

    const sweep = spawnQuorate(
      ["sweep", plan, "--store", join(directory, "store"), "--format", "csv"],
      env,
    );
    await pollUntil("the sweep to request a worker", 60, () =>
      sweep.err().includes("waiting for a worker"),
    );
    await redis.kill();
    await pollUntil("the sweep to lose Redis", 60, () =>
      sweep.err().includes("Redis is unreachable"),
    );
    await redis.start();
    const worker = spawnQuorate(["sweep", "--worker", "--jobs", "1"], env);
    context.onTestFinished(() => void worker.child.kill("SIGKILL"));
    expect(await sweep.ended, sweep.err()).toBe(0);
    expect(sweep.out()).toMatch(/^electionTick,mean s.*\n3,.*\n4,.*\n$/);
    await pollUntil(
      "the worker to log both jobs",
      60,
      () => worker.err().split("finished").length === 3,
    );
    expect(worker.err()).toMatch(
      /^quorate: connected to 127\.0\.0\.1:\d+; .*\nquorate: started: (check etcd-3\.4 .*)\nquorate: finished \(pass\): \1\n/,
    );

    await redis.kill();
    await pollUntil("the worker to lose Redis", 60, () =>
      worker.err().includes("Redis is unreachable"),
    );
    await sleep(2_500);
    worker.child.kill("SIGTERM");
    expect(await worker.ended).toBe(0);
    expect(worker.err().match(/Redis/g)?.length, worker.err()).toBe(1);
    expect(worker.err() + sweep.err()).not.toMatch(/sesame|\n {4}at /);
  },
);

test("omits the password from the error message when the connection to Redis fails", async () => {
  const port = await findFreePort();
  const { code, err } = await runQuorate(
    "sweep",
    "--worker",
    "--queue",
    `redis://:secret@127.0.0.1:${port}`,
  );
  expect(code).toBe(2);
  const expected =
    /^quorate: --queue redis:\/\/127\.0\.0\.1:\d+: cannot connect to Redis \(.*ECONNREFUSED.*\n$/;
  expect(err).toMatch(expected);
});

test("does not reuse a timed-out result in the next sweep", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const redis = await startRedisServer(directory, []);
  context.onTestFinished(redis.kill);
  const plan = join(directory, "plan.json");
  const matrix = {
    variant: ["etcd-3.4+prevote"],
    members: [5],
    delay: [1],
    property: ["TimeToStableLeader"],
  };
  writeFileSync(
    plan,
    JSON.stringify({
      format: "quorate-sweep-plan",
      version: 2,
      name: "large",
      matrix,
      limits: { maxSeconds: 1 },
    }),
  );
  const env = { QUORATE_QUEUE: redis.url };
  const startSweep = () => spawnQuorate(["sweep", plan, "--store", join(directory, "store")], env);

  const worker = spawnQuorate(["sweep", "--worker", "--jobs", "1"], env);
  context.onTestFinished(() => void worker.child.kill("SIGKILL"));
  expect(await startSweep().ended).toBe(3);
  worker.child.kill("SIGTERM");
  await worker.ended;

  const second = startSweep();
  context.onTestFinished(() => void second.child.kill("SIGKILL"));
  await pollUntil("the second sweep to request a worker", 120, () =>
    second.err().includes("waiting for a worker"),
  );
});

extendedTest("reassigns the job of a worker that is killed", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const redis = await startRedisServer(directory, []);
  const client = new Redis(redis.url);
  context.onTestFinished(() => client.disconnect());
  context.onTestFinished(redis.kill);
  const plan = join(directory, "plan.json");
  // This search is too large to finish, so the job runs until its time limit.
  const matrix = {
    variant: ["etcd-3.4+prevote"],
    members: [5],
    delay: [1],
    property: ["TimeToStableLeader"],
  };
  const limits = { maxSeconds: 3 };
  writeFileSync(
    plan,
    JSON.stringify({ format: "quorate-sweep-plan", version: 2, name: "large", matrix, limits }),
  );
  const env = { QUORATE_QUEUE: redis.url };
  const start = (...args: readonly string[]) => {
    const process = spawnQuorate(["sweep", ...args], env);
    context.onTestFinished(() => void process.child.kill("SIGKILL"));
    return process;
  };

  const sweep = start(plan, "--store", join(directory, "store"), "--format", "csv");
  const first = start("--worker", "--jobs", "1");
  await pollUntil(
    "the job to start",
    60,
    async () => (await client.keys("quorate:*:active")).length > 0,
  );
  first.child.kill("SIGKILL");
  start("--worker", "--jobs", "1");
  expect(await sweep.ended, sweep.err()).toBe(3);
  expect(sweep.out()).toMatch(
    /^TimeToStableLeader,states,quorateVersion\nunknown,\d+ \(incomplete\),\S+\n$/,
  );
});

/** Starts Redis, and returns functions that start workers and sweeps of small jobs. */
async function startQueue(context: TestContext) {
  const directory = createTempDirectory(context);
  const redis = await startRedisServer(directory, []);
  const client = new Redis(redis.url);
  context.onTestFinished(redis.kill);
  context.onTestFinished(() => client.disconnect());
  function start(...args: readonly string[]) {
    const process = spawnQuorate(["sweep", ...args], { QUORATE_QUEUE: redis.url });
    context.onTestFinished(() => void process.child.kill("SIGKILL"));
    return process;
  }
  function startSweep(variant: string, ticks: string) {
    const store = createTempDirectory(context);
    const matrix = { variant: [variant], electionTick: [ticks], property: ["ElectionRounds"] };
    writeFileSync(join(store, "plan.json"), JSON.stringify({ matrix, limits: { maxStates: 200 } }));
    return start(join(store, "plan.json"), "--store", store);
  }
  const startWorker = (...args: string[]) => start("--worker", "--jobs", "1", ...args);
  return { client, startSweep, startWorker };
}

extendedTest(
  "a full Redis gets one message, and hands over the jobs that have finished",
  async (context) => {
    const { client, startSweep, startWorker } = await startQueue(context);
    startWorker();
    await startSweep("etcd-3.6", "2..3").ended;
    await client.config("SET", "maxmemory", "1");
    const { ended, out, err } = startSweep("etcd-3.6", "2..5");
    expect(await ended, err()).toBe(2);
    expect((out() + err()).match(/Redis is out of memory/g)?.length).toBe(1);
    expect(out().match(/\d(?=;$|: the job failed)/gm)).toStrictEqual(["4", "5"]);
  },
);

extendedTest(
  "a sweep does not wait forever if Redis fills up after its jobs were queued",
  async (context) => {
    const { client, startSweep } = await startQueue(context);
    const { ended, out, err } = startSweep("etcd-3.6", "2..3");
    await pollUntil("the jobs to be queued", 120, () => err().includes("waiting for a worker"));
    await client.config("SET", "maxmemory", "1");
    expect(await ended).toBe(2);
    expect(out()).toMatch(/Redis is out of memory/);
  },
);

extendedTest(
  "a module's jobs go to the worker that has it, and fail only if none does",
  async (context) => {
    const { client, startSweep, startWorker } = await startQueue(context);
    const module = join(repositoryRoot, "checker/examples/variants/keep-timer.variant.ts");
    startWorker();
    const unserved = startSweep(module, "2..3");
    expect(await unserved.ended).toBe(2);
    expect(unserved.out()).toMatch(/is not loaded/);
    startWorker("--variant", module);
    await pollUntil(
      "both workers",
      120,
      async () => String(await client.client("LIST")).split(":w:").length > 2,
    );
    const { ended, out } = startSweep(module, "3..8");
    expect(await ended).toBe(3);
    expect(out()).not.toMatch(/failed/);
  },
);
