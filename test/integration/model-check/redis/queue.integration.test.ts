/** Tests `check --queue` and `worker` with a real Redis server. */

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect as connectTcp, type AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";

import { noop } from "es-toolkit";
import { Redis } from "ioredis";
import { expect, test, vi, type TestContext } from "vitest";

import { parseTrace, replay } from "#checker/api.ts";
import { runCheck } from "#checker/model-check/check/run-plan.ts";
import { connectToRedis, nameJob } from "#checker/model-check/check/executors/queue-connection.ts";
import { TaskQueue } from "#checker/model-check/check/executors/queue.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { decideOverallVerdict } from "#checker/model-check/check/primary-failure.ts";
import { writeModule } from "#test/checker/model-check/modules/modules.support.ts";
import { planFor, scaleSamples, selectTasks } from "#test/support/plan.ts";
import {
  findFreePort,
  pollUntil,
  spawnQuorate,
  startRedisServer,
} from "#test/support/processes.ts";
import { requireProgram } from "#test/support/programs.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

requireProgram("redis-server", "redis-server");
requireProgram("openssl", "openssl");

const small = "--scenario rejoin --election-tick 3 --max-seconds 1h --quiet".split(" ");
const options = { scenario: "rejoin", electionTick: 3, maxSeconds: 3600 };
const planTask = (variant: string, property = "ElectionRounds") =>
  planFor(variant, { ...options, properties: [property] }).tasks[0]!;

/** A random search that would take hours. */
const endless = scaleSamples(selectTasks(planFor("etcd-3.6"), "randomFaults"), 1e4).tasks[0]!;

const awaitText = (read: () => string, text: string) =>
  pollUntil(text, 600, () => read().includes(text));

/** Starts Redis. All that is started through the result ends with the test. */
async function startFleet(context: TestContext) {
  const directory = createTempDirectory(context);
  const server = await startRedisServer(directory, ["--requirepass", "sesame"]);
  context.onTestFinished(server.kill);
  const url = server.url.replace("//", "//:sesame@");
  const redis = new Redis(url).on("error", noop);
  context.onTestFinished(() => redis.disconnect());

  function spawn(...args: string[]) {
    const started = spawnQuorate(args.includes("--queue") ? args : [...args, "--queue", url]);
    context.onTestFinished(() => void started.child.kill("SIGKILL"));
    return started;
  }

  /** Does in this process what a command does. */
  async function connect() {
    const notes: string[] = [];
    const log = (text: string) => void notes.push(text);
    const interruption = new AbortController();
    const queue = new TaskQueue(await connectToRedis(url, log), {
      log,
      signal: interruption.signal,
    });
    context.onTestFinished(() => queue.close());
    const ask = (task: Task) => queue.execute(task, new AbortController().signal);
    return { queue, ask, interruption, err: () => notes.join("\n") };
  }

  const startWorker = (...args: string[]) => spawn("worker", "--jobs", "2", ...args);
  const findKey = async (ending: string) => (await redis.keys(`*:${ending}`))[0]!;
  async function addUser(...rules: string[]): Promise<string> {
    await redis.call("ACL", "SETUSER", "ci", "on", ">hunter2", ...rules);
    return server.url.replace("//", "//ci:hunter2@");
  }
  return { addUser, directory, server, redis, spawn, connect, startWorker, findKey };
}

test("a check prints and saves what it does on threads, and a second one reuses its tasks", async (context) => {
  const { directory, spawn, startWorker } = await startFleet(context);
  const args = ["check", "etcd-3.4", "etcd-3.6", ...small, "--out", join(directory, "trace.json")];
  const finish = async ({ ended, out }: ReturnType<typeof spawn>) => ({
    code: await ended,
    screen: out().replace(/\bin\s+[\d.]+\s+m?s\b/, ""),
    trace: readFileSync(join(directory, "trace.json"), "utf8"),
  });

  const first = spawn(...args);
  await awaitText(first.err, "no worker runs this version");
  const worker = startWorker();
  const queued = await finish(first);
  expect([queued.code, replay(parseTrace(queued.trace)).ok]).toEqual([1, true]);
  expect(await finish(spawnQuorate(args))).toEqual(queued);

  worker.child.kill("SIGTERM");
  expect(await worker.ended).toBe(0);
  const second = spawn(...args);
  expect(await finish(second)).toEqual(queued);
  expect(second.err()).toMatch(/^quorate: reused \d+ tasks/);
  expect(first.err() + worker.err()).not.toContain("sesame");
});

extendedTest("a module's task waits for a worker that was started with it", async (context) => {
  const { connect, startWorker } = await startFleet(context);
  const module = writeModule("");
  const [without, command] = [startWorker(), await connect()];
  const answer = command.ask(planTask(module));
  await awaitText(command.err, "no worker has the module");
  startWorker("--variant", module);
  expect(await answer).toMatchObject([{ verdict: "violated" }]);
  expect(without.err()).not.toContain("started");
});

extendedTest(
  "a violation cancels a running task, which stops once no command waits for it",
  async (context) => {
    const { connect, startWorker, redis, findKey } = await startFleet(context);
    const [worker, patient, failing] = [startWorker(), await connect(), await connect()];
    const answer = patient.ask(endless);
    await awaitText(worker.err, "started");

    const plan = { ...planFor("etcd-3.4", options), tasks: [planTask("etcd-3.4"), endless] };
    expect(decideOverallVerdict(await runCheck(plan, failing.queue.execute))).toBe("fail");
    const waiting = await findKey(`waiting:${nameJob(endless)}`);
    await pollUntil("one command to wait", 600, async () => (await redis.scard(waiting)) === 1);
    expect(worker.err().match(/\w+(?=: etcd-3\.6)/g)).toEqual(["started"]);

    patient.interruption.abort();
    expect((await answer)[0]).toMatchObject({ verdict: "unknown", cause: "interrupted" });
    await awaitText(worker.err, "stopped: etcd-3.6");

    void failing.ask(endless);
    await awaitText(() => worker.err().split("stopped")[1]!, "started: etcd-3.6");
  },
);

extendedTest(
  "a task runs again if it ran out of time, or if its result is invalid",
  async (context) => {
    const { connect, startWorker, redis, findKey } = await startFleet(context);
    const [worker, { ask }] = [startWorker(), await connect()];
    const late = { ...endless, properties: ["ElectionSafety"], maxSeconds: 0.001 };
    expect([await ask(late), await ask(late)]).toMatchObject([
      [{ cause: "time" }],
      [{ cause: "time" }],
    ]);

    const task = planTask("etcd-3.6");
    const real = await ask(task);
    await redis.hset(await findKey(`built-in:${nameJob(task)}`), "returnvalue", "[]");
    expect(await ask(task)).toEqual(real);
    await pollUntil("four runs", 600, () => worker.err().match(/finished/g)?.length === 4);
  },
);

extendedTest(
  "a malformed task fails, loads no code, and leaves the worker running",
  async (context) => {
    const { connect, startWorker, directory } = await startFleet(context);
    const [worker, { ask }] = [startWorker(), await connect()];
    const task = planTask("etcd-3.6");
    const path = join(directory, "property.mjs");
    writeFileSync(path, 'console.log("loaded");');

    for (const change of [{ properties: [path] }, { scope: null as never }])
      expect(await ask({ ...task, ...change })).toMatchObject([
        { verdict: "unknown", cause: "error" },
      ]);
    expect(await ask(task)).toMatchObject([{ verdict: "holds" }]);
    expect(worker.err()).not.toContain("loaded");
  },
);

extendedTest.for(["SIGKILL", "SIGTERM"] as const)(
  "after %s, another worker repeats the task",
  async (signal, context) => {
    const { connect, startWorker } = await startFleet(context);
    const [victim, command] = [startWorker(), await connect()];
    void command.ask(endless);
    await awaitText(victim.err, "started");
    victim.child.kill(signal);

    await awaitText(startWorker().err, "started");
    await awaitText(command.err, "its task is repeated: etcd-3.6");
    expect(await victim.ended).toBe(signal === "SIGTERM" ? 0 : null);
  },
);

extendedTest("Ctrl-C keeps a counterexample of a task that is still running", async (context) => {
  const { connect, startWorker, redis, findKey } = await startFleet(context);
  const module = writeModule('while (input.kind === "propose" && node.term > 0);');
  writeFileSync(module, readFileSync(module, "utf8").replace("etcd-3.4", "etcd-3.6"));
  const [worker, command] = [startWorker("--variant", module), await connect()];
  const task = { ...planTask(module), properties: ["ElectionRounds:0", "EventuallyCommitted"] };
  const answer = command.ask(task);
  await awaitText(worker.err, "started");

  const key = await findKey(`${task.setup.variant.rules.module}:${nameJob(task)}`);
  await pollUntil("a violation", 600, async () =>
    /"violated"/.test(`${await redis.hget(key, "progress")}`),
  );
  // The command has read that after a few more polls, each of which sets an expiry.
  const waiting = await findKey(`waiting:${nameJob(task)}`);
  for (let polls = 0; polls < 3; polls++)
    await pollUntil("a poll", 600, async () => (await redis.persist(waiting)) === 1);
  command.interruption.abort();
  expect(await answer).toMatchObject([{ verdict: "violated" }, { cause: "interrupted" }]);
});

extendedTest(
  "a check outlasts a Redis that loses its data, and obeys Ctrl-C without one",
  async (context) => {
    const { server, redis, spawn, startWorker } = await startFleet(context);
    const check = () =>
      spawn("check", "etcd-3.6", ...small, "--property", "ElectionRounds", "--no-out");
    const [patient, impatient] = [check(), check()];
    for (const { err } of [patient, impatient]) await awaitText(err, "no worker");
    await server.kill();
    for (const { err } of [patient, impatient]) await awaitText(err, "is unreachable");
    impatient.child.kill("SIGINT");
    expect(await impatient.ended).toBe(3);

    await server.start();
    await redis.flushall();
    const worker = startWorker();
    expect(await patient.ended).toBe(0);

    await server.kill();
    await awaitText(worker.err, "is unreachable");
    worker.child.kill("SIGTERM");
    expect(await worker.ended).toBe(0);
  },
);

const smallCheck = ["check", "etcd-3.6", ...small, "--property", "ElectionRounds", "--no-out"];

test.for(["-@admin", "-@dangerous"])(
  "a user with %s gets a verdict, and every key expires",
  async (rule, context) => {
    const { addUser, redis, spawn, startWorker } = await startFleet(context);
    const url = await addUser("~quorate-*", "+@all", rule);
    const worker = startWorker("--queue", url);
    await awaitText(worker.err, "takes tasks");
    const check = spawn(...smallCheck, "--queue", url);
    expect(await check.ended, check.err()).toBe(0);
    expect(check.err()).not.toContain("no worker");

    const listLasting = async () => {
      const keys = await redis.keys("*");
      const ttls = await Promise.all(keys.map((key) => redis.ttl(key)));
      return keys.filter((_, i) => ttls[i] === -1);
    };
    await pollUntil("all keys to expire", 60, async () => (await listLasting()).length === 0);
    expect(await redis.keys("*:built-in:task-*")).not.toEqual([]);
  },
);

test.for(["~* +@all -@scripting", "~other-* +@all", "~* +@all -bzpopmin", "~* +@all -rpoplpush"])(
  "a worker whose user has %s says why it cannot work",
  async (rules, context) => {
    const { addUser, startWorker } = await startFleet(context);
    const worker = startWorker("--queue", await addUser(...rules.split(" ")));
    expect(await worker.ended).toBe(2);
    expect(worker.err()).toContain("refuses a command");
    expect(worker.err()).not.toContain("hunter2");
  },
);

test("a check gets through a TLS proxy that needs the server's name", async (context) => {
  const { directory, server, spawn, startWorker } = await startFleet(context);
  const [key, cert] = [join(directory, "key.pem"), join(directory, "cert.pem")];
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost".split(" ");
  execFileSync("openssl", [...request, "-keyout", key, "-out", cert], { stdio: "ignore" });
  const proxy = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (client) => {
    client.on("error", noop);
    if (client.servername !== "localhost") return void client.destroy();
    const upstream = connectTcp(Number(new URL(server.url).port), "127.0.0.1").on("error", noop);
    client.pipe(upstream).pipe(client);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  context.onTestFinished(() => void proxy.close());
  vi.stubEnv("NODE_EXTRA_CA_CERTS", cert);
  context.onTestFinished(() => void vi.unstubAllEnvs());

  const url = `rediss://:sesame@localhost:${(proxy.address() as AddressInfo).port}`;
  startWorker("--queue", url);
  const check = spawn(...smallCheck, "--queue", url);
  expect(await check.ended, check.err()).toBe(0);
});

test("a full Redis gives an error", async (context) => {
  const { connect, redis } = await startFleet(context);
  await redis.config("SET", "maxmemory", "1");
  const [result] = await (await connect()).ask(endless);
  expect(`${result!.cause} ${result!.reason}`).toMatch(/^error .*maxmemory/);
});

test("a failure to connect is explained without the password", async (context) => {
  const { server } = await startFleet(context);
  for (const [url, problem] of [
    [server.url.replace("//", "//:secret@"), "WRONGPASS"],
    [server.url, "NOAUTH"],
    [`redis://:secret@127.0.0.1:${await findFreePort()}`, "ECONNREFUSED"],
    ["redis://secret:1/2@host", "expected a URL"],
    ["http://:secret@host", "expected a URL"],
  ] as const) {
    const message = await connectToRedis(url, noop).then(() => "connected", String);
    expect(message).toContain(problem);
    expect(message).not.toContain("secret");
  }
});

test.for([
  ["check --jobs 2", "--jobs has no effect"],
  ["check --max-memory 1GB", "--max-memory has no effect"],
  ["check --property mine.ts", "carries no code"],
  ["check --queue redis://other", "--queue URL conflicts with --queue URL"],
  ["worker --variant etcd-3.6", "expected a .ts or .mjs module"],
] as const)("%s is an error with a queue", async ([command, problem]) => {
  const { ended, err } = spawnQuorate([...command.split(" "), "--queue", "redis://:secret@host"]);
  expect([await ended, err()]).toEqual([2, expect.stringContaining(problem)]);
});
