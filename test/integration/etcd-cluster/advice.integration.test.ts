/** Breaks a real cluster, runs the commands that `incident` advises, and sees writes resume. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { expect, test, type TestContext } from "vitest";

import { describeIncident } from "#checker/incident/render/findings.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { findInstalledEtcd } from "#test/support/programs.ts";
import { createRealServerCluster, pollUntilReady } from "#test/tools/incidents/cluster.ts";
import { createEtcdDriver } from "#test/tools/incidents/operations.ts";

async function startCluster(context: TestContext, version: string, ...flags: string[]) {
  const cluster = await createRealServerCluster({
    seed: 1,
    version,
    size: 3,
    logFormat: "json",
    electionMs: 2000,
    preVote: true,
    faults: [],
  });
  context.onTestFinished(cluster.close);
  const { network, founders } = cluster;
  const driver = createEtcdDriver(cluster);
  for (const member of founders) driver.start(member, ...flags);
  for (const member of founders) await pollUntilReady("it serves", () => driver.write(member));

  async function run(command: string, member = "kv1"): Promise<string> {
    // Of the releases that are installed, this is the latest that comes with its client.
    const client = `${findInstalledEtcd("3.4.16")}ctl`;
    const options = [`--endpoints=${network.addressOf(member)}:2379`, "--command-timeout=60s"];
    const [program, ...args] = network.commandOnBridge([
      client,
      ...options,
      ...command.split(" ").slice(1),
    ]);
    return (await promisify(execFile)(program!, args)).stdout;
  }
  const awaitAdvice = (pattern: RegExp) =>
    pollUntilReady(`the advice matches ${pattern}`, async () => {
      const history = await readLogHistoryOrThrow(...cluster.collectLogs());
      const { remedy } = describeIncident(history).findings;
      return pattern.test(remedy ?? "") && remedy;
    });
  return { cluster, driver, run, awaitAdvice };
}

const listCommands = (advice: string): string[] => advice.match(/(?<=")etcdctl [^"]+/g) ?? [];

test.for(["3.5.36", "3.6.17"])(
  "the advice on a full quota works on %s",
  async (version, context) => {
    const quota = `--quota-backend-bytes=${8 << 20}`;
    const { cluster, run, awaitAdvice } = await startCluster(context, version, quota);
    const value = "x".repeat(100_000);
    const write = () =>
      cluster.call("kv1", "POST", "/v3/kv/put", { key: btoa("k"), value: btoa(value) });
    await expect(async () => {
      for (;;) await write();
    }).rejects.toThrow("database space exceeded");
    // If 3.6 refuses a write before it proposes it, only a health check makes it log the alarm.
    await cluster.call("kv1", "GET", "/health").catch(() => null);

    const commands = listCommands(await awaitAdvice(/quota/));
    const status = await run(commands.find((command) => command.includes("endpoint status"))!);
    const [, revision] = /"revision":(\d+)/.exec(status)!;
    for (const command of commands)
      for (const member of command.includes("defrag") ? cluster.founders : ["kv1"])
        await run(command.replace("REVISION", revision!), member);

    expect(await run("etcdctl get k")).toBe(`k\n${value}\n`);
    for (let i = 0; i < 30; i += 1) await write();
    expect(await run("etcdctl alarm list")).toBe("");
  },
);

test("the advice on a hasty restart brings writes back, and keeps them", async (context) => {
  const { cluster, driver, run, awaitAdvice } = await startCluster(context, "3.6.17");
  const awaitWrite = () => pollUntilReady("a write succeeds", () => driver.write("kv1"));
  for (const member of ["kv2", "kv3"]) await cluster.terminate(member, "SIGTERM");
  await pollUntilReady("kv1 does not lead", async () => !(await driver.claimsLeadership("kv1")));
  await awaitAdvice(/Bring back kv2 or kv3/);
  driver.start("kv2");
  await awaitWrite();

  const advice = await awaitAdvice(/one member at a time.*kv3 is still down.*One more failure/);
  const checkHealth = () => run(`${listCommands(advice)[0]} --command-timeout=3s`);
  await expect(checkHealth()).rejects.toThrow("unhealthy");
  driver.start("kv3");
  await pollUntilReady("all members are healthy", checkHealth);
  await cluster.terminate("kv2", "SIGTERM");
  await awaitWrite();
});
