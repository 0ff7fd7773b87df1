/**
 * Breaks real clusters, asks `incident` what to do, and follows the procedure as the report prints it.
 * Each test ends with one cluster, which still has a key that was written before the fault.
 */

import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

import { maxBy } from "es-toolkit";
import { describe, expect, test, type TestContext } from "vitest";

import type { IncidentReport } from "#checker/reports/incident.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createRealServerCluster, pollUntilReady } from "#test/tools/incidents/cluster.ts";
import { createEtcdDriver } from "#test/tools/incidents/operations.ts";
import { Operator, preciousKey, type Command, type OpenProcedure } from "./operator.ts";

const all = ["kv1", "kv2", "kv3"];

/** Starts the founders of a cluster that has room for three members, and writes the precious key. */
async function startCluster(
  context: TestContext,
  version: string,
  size: number,
  ...flags: string[]
) {
  const cluster = await createRealServerCluster({
    seed: 1,
    version,
    size,
    logFormat: "json",
    electionMs: 3000,
    preVote: true,
    faults: all.slice(size).map(() => ({ kind: "addMember", target: "leader" })),
  });
  context.onTestFinished(cluster.close);
  const driver = createEtcdDriver(cluster);
  const operator = new Operator(cluster, context);
  const awaitWrite = (member: string) =>
    pollUntilReady(`${member} serves`, () => driver.write(member));
  for (const member of cluster.founders) driver.start(member, ...flags);
  for (const member of cluster.founders) await awaitWrite(member);
  await operator.run('etcdctl --endpoints "$ENDPOINT" put "$KEY" 1', "kv1");
  return { cluster, driver, operator, awaitWrite };
}

type Site = Awaited<ReturnType<typeof startCluster>>;

function wipe({ cluster }: Site, member: string): void {
  rmSync(join(cluster.dataDirectoryOf(member), "member"), { recursive: true });
}

const printsKey = (output: string): boolean => output.trim() === preciousKey;

/** Repeats a command that etcd may refuse for a while. */
const retry = (command: Command, ...args: Parameters<Command>) =>
  pollUntilReady(`${args[0]} accepts a command`, () => command(...args));

/** Returns the ID in the line of "member list" that has a member's name. */
const findId = (list: string, member: string): string =>
  new RegExp(`^(\\w+), \\w+, ${member},`, "m").exec(list)![1]!;

/** Follows the last step of a procedure. Then it checks by other means that there is one cluster. */
async function verify({ operator }: Site, procedure: OpenProcedure, members = all): Promise<void> {
  const [readKey, listMembers] = procedure.nextStep(/Each must print the key, and the same list/);
  procedure.expectEnd();
  for (const member of members) expect(await retry(readKey!, member), member).toSatisfy(printsKey);
  await pollUntilReady("all list the same members", async () => {
    const lists = await Promise.all(members.map((member) => listMembers!(member)));
    return new Set(lists).size === 1;
  });

  for (const writer of members) {
    await operator.run('etcdctl --endpoints "$ENDPOINT" put witness "$NAME"', writer);
    for (const reader of members) {
      const read = 'etcdctl --endpoints "$ENDPOINT" get witness --print-value-only';
      expect(await operator.run(read, reader)).toBe(`${writer}\n`);
    }
  }
}

/** Follows the first two steps of "Start a member that is down", and returns what they found. */
async function checkBeforeStart(site: Site, report: IncidentReport, member: string) {
  const procedure = site.operator.open(report, "startMember");
  const [copy] = procedure.nextStep(/copy its data/);
  await copy!(member, { COPY: join(site.operator.directory, `${member}-before-start`) });

  const check = procedure.nextStep(/Ask each of the other running members.*may time out/);
  const [readKey, listMembers] = check;
  const running = site.cluster.listRunning();
  const answers = await Promise.all(running.map((other) => retry(readKey!, other)));
  const hasQuorum = running.length > 1;
  const list = hasQuorum
    ? await retry(listMembers!, running[0]!)
    : await listMembers!(running[0]!, { TIMEOUT: "3s" }).catch(() => "");
  return { procedure, instructions: check.text, haveKey: answers.map(printsKey), list };
}

/**
 * Follows "Recover without a quorum" from its second step.
 *
 * @param survivors - The members that neither came back empty nor answered without the key.
 * @param members - The members of the new cluster.
 */
async function restore(
  site: Site,
  procedure: OpenProcedure,
  survivors: string[],
  members: string[],
) {
  const { cluster, driver, operator } = site;
  const copyOf = (member: string) => ({ COPY: join(operator.directory, `${member}-copy`) });

  const [copy] = procedure.nextStep(/Stop every member.*copy the data/);
  for (const member of cluster.listRunning()) await cluster.terminate(member, "SIGTERM");
  for (const member of members) await copy!(member, copyOf(member));

  const [readStatus] = procedure.nextStep(/snap\/db in each copy.*highest revision/);
  const candidates = [];
  for (const member of survivors) {
    const path = join(copyOf(member).COPY, "snap", "db");
    const status = JSON.parse(await readStatus!(member, { SNAPSHOT: path })) as {
      revision: number;
    };
    candidates.push({ path, ...status });
  }
  const chosen = maxBy(candidates, ({ revision }) => revision)!.path;

  const [restoreFile] = procedure.nextStep(/same file to every member/);
  const list = members.map((member) => `${member}=${operator.peerUrlOf(member)}`).join();
  for (const member of members)
    await restoreFile!(member, {
      ...copyOf(member),
      SNAPSHOT: chosen,
      MEMBERS: list,
      TOKEN: "restored",
    });

  const moves = procedure.nextStep(/move the old data away/);
  for (const member of members) for (const move of moves) await move(member, copyOf(member));

  procedure.nextStep(/Start those members with their usual options/);
  for (const member of members) driver.start(member);
  await verify(site, procedure, members);
}

// The clusters mostly wait, so they run at the same time. Only the extended suite has the releases
// from 3.5 on, because they must be compiled.
describe("an operator who follows a procedure", { concurrent: true }, () => {
  extendedTest(
    "replaces a wiped member whose options name only itself, as kubeadm's first does",
    async (context) => {
      const site = await startCluster(context, "3.6.17", 1);
      const { cluster, driver, operator, awaitWrite } = site;
      for (const member of ["kv2", "kv3"]) {
        await pollUntilReady(`${member} is added`, () => driver.announce("kv1", member));
        driver.start(member);
        await awaitWrite(member);
      }
      await cluster.terminate("kv1", "SIGTERM");
      await awaitWrite("kv2");
      wipe(site, "kv1");
      const ownOptions = `--initial-cluster=kv1=${operator.peerUrlOf("kv1")}`;
      driver.start("kv1", ownOptions);
      await cluster.waitForExit("kv1");

      const report = await operator.awaitAdvice("replaceMember", /the data of kv1 is really gone/);
      const procedure = operator.open(report, "replaceMember");
      const [readKey, listMembers] = procedure.nextStep(/members that you want to keep/);
      for (const member of ["kv2", "kv3"])
        expect(await retry(readKey!, member)).toSatisfy(printsKey);
      const oldId = findId(await listMembers!("kv2"), "kv1");

      const [saveSnapshot] = procedure.nextStep(/Save a snapshot/);
      await saveSnapshot!("kv2");

      // With this directory left in place, kv1 would lead an empty cluster of its own.
      const [moveAway] = procedure.nextStep(/Stop the member.*Move its data away/);
      expect(readdirSync(cluster.dataDirectoryOf("kv1"))).toContain("member");
      await moveAway!("kv1", { COPY: join(operator.directory, "kv1-copy") });

      const [remove] = procedure.nextStep(/Remove the member/);
      await retry(remove!, "kv2", { ID: oldId });

      const [add] = procedure.nextStep(/Add it again.*try again/);
      const added = await retry(add!, "kv2", { NAME: "kv1", PEER_URL: operator.peerUrlOf("kv1") });
      const printed = (name: string) => new RegExp(`^${name}="(.*)"`, "m").exec(added)![1]!;

      procedure.nextStep(
        /--initial-cluster and --initial-cluster-state that the last command printed/,
      );
      driver.start(
        "kv1",
        `--initial-cluster=${printed("ETCD_INITIAL_CLUSTER")}`,
        `--initial-cluster-state=${printed("ETCD_INITIAL_CLUSTER_STATE")}`,
      );

      const [promote] = procedure.nextStep(/Make the learner a voter.*try again/);
      await retry(promote!, "kv2", { NEW_ID: /^Member +(\w+) added/.exec(added)![1]! });
      await verify(site, procedure);
    },
  );

  extendedTest(
    "keeps the last copy of the data from two members that came back empty",
    async (context) => {
      const site = await startCluster(context, "3.6.17", 3);
      const { cluster, driver, operator, awaitWrite } = site;
      await awaitWrite("kv3");
      await cluster.terminate("kv3", "SIGTERM");
      for (const member of ["kv1", "kv2"]) await cluster.terminate(member, "SIGKILL");
      const earlier = cluster.collectLogs();
      for (const member of ["kv1", "kv2"]) wipe(site, member);
      for (const member of ["kv1", "kv2"]) driver.start(member);
      await awaitWrite("kv1");

      // With only the running processes, as kubectl gives them, the logs show no loss of data. The log
      // of kv3 might show it, depending on who won each election.
      const collectLastProcesses = () =>
        cluster
          .collectLogs()
          .map(({ name, text }, i) => ({ name, text: text.slice(earlier[i]!.text.length) }))
          .filter(({ name }) => name !== "kv3.log");
      const report = await operator.awaitAdvice(
        "startMember",
        /kv3 is still/,
        collectLastProcesses,
      );
      const { haveKey, instructions } = await checkBeforeStart(site, report, "kv3");
      expect(haveKey).toEqual([false, false]);
      expect(instructions).toMatch(/answers without the key.*follow "Recover without a quorum"/);

      const procedure = operator.open(report, "recoverWithoutQuorum");
      const [readKey] = procedure.nextStep(/Ask each running member/);
      for (const member of ["kv1", "kv2"])
        expect(await retry(readKey!, member)).not.toSatisfy(printsKey);
      await restore(site, procedure, ["kv3"], all);
    },
  );

  test("recovers a single member whose new peer never joins", async (context) => {
    const site = await startCluster(context, "3.4.16", 1);
    await site.driver.announce("kv1", "kv2");

    const report = await site.operator.awaitAdvice("recoverWithoutQuorum", /If it cannot join/);
    const procedure = site.operator.open(report, "recoverWithoutQuorum");
    const [readKey] = procedure.nextStep(/Ask each running member/);
    await expect(readKey!("kv1", { TIMEOUT: "3s" })).rejects.toThrow();
    await restore(site, procedure, ["kv1"], ["kv1"]);
  });

  extendedTest(
    "starts two members that were stopped together, one at a new address",
    async (context) => {
      const site = await startCluster(context, "3.6.17", 3);
      const { cluster, driver, operator, awaitWrite } = site;
      await Promise.all(["kv2", "kv3"].map((member) => cluster.terminate(member, "SIGTERM")));
      // If the quorum returned within an election timeout, no log would show an outage.
      await pollUntilReady("kv1 has no leader", async () => {
        const status = await cluster.call<{ leader?: string }>(
          "kv1",
          "POST",
          "/v3/maintenance/status",
        );
        return status.leader === undefined;
      });

      const withoutQuorum = await operator.awaitAdvice(
        "startMember",
        /the cluster needs kv2 or kv3/,
      );
      const first = await checkBeforeStart(site, withoutQuorum, "kv2");
      expect(first.haveKey).toEqual([true]);
      first.procedure.nextStep(/Only if the member's address has changed/);
      first.procedure.nextStep(/Start the member with its usual options/);
      driver.start("kv2");
      await awaitWrite("kv1");
      await verify(site, first.procedure, ["kv1", "kv2"]);

      const atRisk = /one member at a time.*kv3 is still down.*One more failure/;
      const withQuorum = await operator.awaitAdvice("startMember", atRisk);
      const healthCommand = /"(etcdctl [^"]+)"/.exec(withQuorum.remedy!)![1]!;
      const checkHealth: Command = (member) =>
        operator.run(`${healthCommand} --endpoints "$ENDPOINT" --command-timeout=3s`, member);
      await expect(checkHealth("kv1")).rejects.toThrow("unhealthy");

      const second = await checkBeforeStart(site, withQuorum, "kv3");
      expect(second.haveKey).toEqual([true, true]);
      const [update] = second.procedure.nextStep(
        /put the new address in its --listen and --advertise/,
      );
      const newUrl = operator.peerUrlOf("kv3", 2390);
      await update!("kv1", { ID: findId(second.list, "kv3"), PEER_URL: newUrl });
      second.procedure.nextStep(/Start the member with its usual options/);
      driver.start(
        "kv3",
        `--listen-peer-urls=${newUrl}`,
        `--initial-advertise-peer-urls=${newUrl}`,
      );
      await verify(site, second.procedure);
      await retry(checkHealth, "kv1");
    },
  );

  extendedTest.for(["3.5.36", "3.6.17"])("frees the quota of etcd %s", async (version, context) => {
    const site = await startCluster(context, version, 3, `--quota-backend-bytes=${8 << 20}`);
    const { cluster, operator } = site;
    const value = "x".repeat(100_000);
    const write = () =>
      cluster.call("kv1", "POST", "/v3/kv/put", { key: btoa("k"), value: btoa(value) });
    await expect(async () => {
      for (;;) await write();
    }).rejects.toThrow("database space exceeded");
    // If 3.6 refuses a write before it proposes it, only a health check makes it log the alarm.
    await cluster.call("kv1", "GET", "/health").catch(() => null);

    const procedure = operator.open(await operator.awaitAdvice("freeQuota", /quota/), "freeQuota");
    const [listAlarms] = procedure.nextStep(/only if NOSPACE is the only kind/);
    expect(await listAlarms!("kv1")).toMatch(/^(memberID:\d+ alarm:NOSPACE *\n)+$/);

    const [saveSnapshot] = procedure.nextStep(/Save a snapshot/);
    await saveSnapshot!("kv1");
    expect(existsSync(join(operator.directory, "snapshot.db"))).toBe(true);

    const [readStatus, compact] = procedure.nextStep(/discard the history/);
    await compact!("kv1", { REVISION: /"revision":(\d+)/.exec(await readStatus!("kv1"))![1]! });

    const [defragment] = procedure.nextStep(/every member, one at a time/);
    for (const member of all) await defragment!(member);

    const [disarm] = procedure.nextStep(/Disarm the alarm/);
    await disarm!("kv1");
    await verify(site, procedure);

    expect(await operator.run('etcdctl --endpoints "$ENDPOINT" get k', "kv1")).toBe(
      `k\n${value}\n`,
    );
    for (let i = 0; i < 30; i += 1) await write();
    expect(await listAlarms!("kv1")).toBe("");
  });
});
