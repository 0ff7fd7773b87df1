/** Tests sweeps that are distributed through a real Redis server. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { Redis } from "ioredis";
import { test } from "vitest";

import { runQuorate } from "#test/checker/cli/in-process.ts";
import {
  findFreePort,
  spawnQuorate,
  startRedisServer,
  pollUntil,
} from "#test/checker/cli/sweep/processes.ts";
import { requireProgram } from "#test/support/programs.ts";

requireProgram("redis-server", "redis-server");

test("survives a Redis restart, and stops a disconnected worker on SIGTERM", async (context) => {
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
  assert.equal(await sweep.ended, 0, sweep.err());
  assert.match(sweep.out(), /^electionTick,mean s.*\n3,.*\n4,.*\n$/);

  await redis.kill();
  await pollUntil("the worker to lose Redis", 60, () =>
    worker.err().includes("Redis is unreachable"),
  );
  await sleep(2_500);
  worker.child.kill("SIGTERM");
  assert.equal(await worker.ended, 0);
  assert.equal(worker.err().match(/Redis/g)?.length, 1, worker.err());
  assert.doesNotMatch(worker.err() + sweep.err(), /sesame|\n {4}at /);
});

test("omits the password from the error message when the connection to Redis fails", async () => {
  const port = await findFreePort();
  const { code, err } = await runQuorate(
    "sweep",
    "--worker",
    "--queue",
    `redis://:secret@127.0.0.1:${port}`,
  );
  assert.equal(code, 2);
  const expected =
    /^quorate: --queue redis:\/\/127\.0\.0\.1:\d+: cannot connect to Redis \(.*ECONNREFUSED.*\n$/;
  assert.match(err, expected);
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
  assert.equal(await startSweep().ended, 3);
  worker.child.kill("SIGTERM");
  await worker.ended;

  const second = startSweep();
  context.onTestFinished(() => void second.child.kill("SIGKILL"));
  await pollUntil("the second sweep to request a worker", 120, () =>
    second.err().includes("waiting for a worker"),
  );
});

test("reassigns the job of a worker that is killed", async (context) => {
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
  assert.equal(await sweep.ended, 3, sweep.err());
  assert.match(sweep.out(), /^TimeToStableLeader,states\nunknown,\d+ \(incomplete\)\n$/);
});
