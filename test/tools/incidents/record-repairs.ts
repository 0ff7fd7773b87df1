/**
 * Records real etcd servers on the loopback interface while an operator repairs them, or makes a mistake.
 * Usage: `tsx record-repairs.ts DIRECTORY "ETCD [FLAG…]" ETCDUTL [REPAIR…]`. ETCDUTL restores
 * snapshots; before etcd 3.5, that is etcdctl. Each repair gets a subdirectory with the members' logs.
 */

import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import {
  createSelfCleaningDirectory,
  spawnServerWithWatchdog,
  type ServerProcess,
} from "#test/tools/drill/processes.ts";
import { pollUntilReady } from "./cluster.ts";

const [output = "", command = "", restorer = "", ...selected] = process.argv.slice(2);
const all = ["m1", "m2", "m3"];

function createCluster() {
  const firstPort = 20_000 + 10 * randomInt(1000);
  const directory = join(tmpdir(), `quorate-repair-${firstPort}`);
  const removeDirectory = createSelfCleaningDirectory(directory);
  const running = new Map<string, ServerProcess>();
  const logs = new Map<string, string[]>();
  const urlOf = (name: string, offset: number) =>
    `http://127.0.0.1:${firstPort + 2 * (Number(name.slice(1)) - 1) + offset}`;
  const identify = (name: string, founders: readonly string[], token: string) => [
    `--name=${name}`,
    `--data-dir=${join(directory, name)}`,
    `--initial-advertise-peer-urls=${urlOf(name, 1)}`,
    `--initial-cluster=${founders.map((peer) => `${peer}=${urlOf(peer, 1)}`).join()}`,
    `--initial-cluster-token=${token}`,
  ];
  const wipe = (names: readonly string[]): void => {
    for (const name of names) rmSync(join(directory, name), { recursive: true });
  };
  /** Calls the v3 gateway, whose path depends on the release. */
  async function call(name: string, path: string, body: object): Promise<unknown> {
    for (const prefix of ["v3", "v3alpha"]) {
      const request = {
        method: "POST",
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(15_000),
      };
      const response = await fetch(`${urlOf(name, 0)}/${prefix}/${path}`, request);
      if (response.ok) return response.json();
    }
    return null;
  }
  return {
    wipe,
    call,
    urlOf,
    pathOf: (name: string, path = "") => join(directory, name, path),
    start(
      names: readonly string[],
      { flags = [] as string[], founders = all, token = "a", wrapper = [] as string[] } = {},
    ) {
      for (const name of names) {
        logs.set(name, logs.get(name) ?? []);
        const args = [
          ...identify(name, founders, token),
          `--listen-peer-urls=${urlOf(name, 1)}`,
          `--listen-client-urls=${urlOf(name, 0)}`,
          `--advertise-client-urls=${urlOf(name, 0)}`,
          ...flags,
        ];
        const append = (line: string) => logs.get(name)!.push(line);
        running.set(
          name,
          spawnServerWithWatchdog([...wrapper, ...command.split(" "), ...args], directory, append),
        );
      }
    },
    async stop(names: readonly string[], signal: NodeJS.Signals = "SIGKILL") {
      for (const name of names) running.get(name)!.process.kill(signal);
      await pollUntilReady("they exit", () =>
        names.every((name) => running.get(name)!.exitStatus()),
      );
    },
    /** Starts the members twice, as a supervisor does after a failure. */
    async failToStart(names: readonly string[], options = {}) {
      for (let attempt = 0; attempt < 2; attempt += 1) {
        this.start(names, options);
        await pollUntilReady("they fail", () =>
          names.every((name) => running.get(name)!.exitStatus()),
        );
        await sleep(4000);
      }
    },
    /** Returns the leader, and then the other founders. */
    async listLeaderFirst() {
      for (const name of all) {
        const status = (await call(name, "maintenance/status", {})) as {
          leader: string;
          header: { member_id: string };
        };
        if (status.leader === status.header.member_id)
          return [name, ...all.filter((other) => other !== name)];
      }
      throw new Error("no member leads");
    },
    /** Waits until each of the members has acknowledged a few writes. */
    async write(names: readonly string[]) {
      for (const name of [...names, ...names, ...names])
        await pollUntilReady(`${name} accepts a write`, () =>
          call(name, "kv/put", { key: "cA==" }),
        );
      await sleep(2500);
    },
    /** Replaces the members' data with a snapshot, which is the database of m1. */
    restore(names: readonly string[], { founders = all, token = "a" } = {}) {
      const snapshot = join(directory, "snapshot.db");
      cpSync(join(directory, "m1/member/snap/db"), snapshot, { force: false });
      wipe(names);
      for (const name of names) {
        const args = [
          "snapshot",
          "restore",
          snapshot,
          "--skip-hash-check",
          ...identify(name, founders, token),
        ];
        execFileSync(restorer, args, { env: { ETCDCTL_API: "3" }, stdio: "pipe" });
      }
    },
    save(target: string) {
      for (const server of running.values()) server.process.kill("SIGKILL");
      mkdirSync(target, { recursive: true });
      for (const [name, lines] of logs)
        writeFileSync(
          join(target, `${name}.log`),
          `${lines.join("\n")}\n`.replaceAll(directory, "/var/lib/etcd"),
        );
      removeDirectory();
    },
  };
}

const forced = { flags: ["--force-new-cluster"] };

type Cluster = ReturnType<typeof createCluster>;

/** Stops the members, and starts them with options that keep them from running. */
const restartWith =
  (names: readonly string[], ...flags: string[]) =>
  async (cluster: Cluster) => {
    for (const name of names) await cluster.stop([name], "SIGTERM");
    await cluster.failToStart(names, { flags });
  };

/** Adds the learner m4, and kills the first `count` of the leader and the other voters. */
const killBesideLearner = (count: number) => async (cluster: Cluster) => {
  const learner = { peerURLs: [cluster.urlOf("m4", 1)], isLearner: true };
  await pollUntilReady("m4 is added", () => cluster.call("m1", "cluster/member/add", learner));
  cluster.start(["m4"], { founders: [...all, "m4"], flags: ["--initial-cluster-state=existing"] });
  await cluster.write(all);
  await cluster.stop((await cluster.listLeaderFirst()).slice(0, count));
  await sleep(15_000);
};

/** Each repair begins with a healthy cluster. */
const repairs: Record<string, (cluster: Cluster) => Promise<unknown>> = {
  async "all-restored"(cluster) {
    await cluster.stop(all, "SIGTERM");
    cluster.restore(all);
    cluster.start(all);
    await cluster.write(all);
  },
  async "all-restored-with-new-ids"(cluster) {
    await cluster.stop(all);
    cluster.restore(all, { token: "b" });
    cluster.start(all, { token: "b" });
    await cluster.write(all);
  },
  async "one-restored"(cluster) {
    await cluster.stop(["m3"]);
    cluster.restore(["m3"]);
    cluster.start(["m3"]);
    await sleep(6000);
    await cluster.write(["m1"]);
  },
  async "one-restored-alone"(cluster) {
    await cluster.stop(["m3"]);
    cluster.restore(["m3"], { founders: ["m3"], token: "b" });
    cluster.start(["m3"], { founders: ["m3"], token: "b" });
    await cluster.write(all);
  },
  async "forced-beside-quorum"(cluster) {
    await cluster.stop(["m3"]);
    await cluster.write(["m1"]);
    await cluster.stop(["m1", "m2"]);
    // Without their old peer's URL, the others cannot learn that it has removed them.
    cluster.start(["m3"], {
      flags: [...forced.flags, `--listen-peer-urls=${cluster.urlOf("m3", 3)}`],
    });
    cluster.start(["m1", "m2"]);
    await cluster.write(all);
  },
  async "forced-while-running"(cluster) {
    await cluster.stop(["m3"]);
    await cluster.write(["m1"]);
    cluster.start(["m3"], forced);
    await cluster.write(["m3"]);
    await sleep(6000);
  },
  async "forced-and-regrown"(cluster) {
    await cluster.stop(["m1", "m2"]);
    await sleep(5000);
    await cluster.stop(["m3"]);
    cluster.start(["m3"], forced);
    await cluster.write(["m3"]);
    cluster.wipe(["m1"]);
    await cluster.call("m3", "cluster/member/add", { peerURLs: [cluster.urlOf("m1", 1)] });
    cluster.start(["m1"], { founders: ["m1", "m3"], flags: ["--initial-cluster-state=existing"] });
    await cluster.write(["m1", "m3"]);
  },
  async "one-wiped"(cluster) {
    await cluster.stop(["m2"]);
    cluster.wipe(["m2"]);
    cluster.start(["m2"], { flags: ["--initial-cluster-state=existing"] });
    await sleep(5000);
    await cluster.stop(["m3"]);
    await sleep(8000);
  },
  async "two-wiped"(cluster) {
    await cluster.stop(all);
    cluster.wipe(["m1", "m2"]);
    cluster.start(["m1", "m2"]);
    await cluster.write(["m1", "m2"]);
  },
  async "two-wiped-and-third-back"(cluster) {
    await repairs["two-wiped"]!(cluster);
    cluster.start(["m3"]);
    await sleep(8000);
  },
  async "restored-twice"(cluster) {
    await repairs["all-restored"]!(cluster);
    await repairs["all-restored"]!(cluster);
  },
  async "forced-after-power-cut"(cluster) {
    await cluster.stop(all);
    cluster.start(["m3"], forced);
    await cluster.write(["m3"]);
  },
  async "alarm-disarmed"(cluster) {
    const alarm = { memberID: "1", alarm: "NOSPACE" };
    await cluster.call("m1", "maintenance/alarm", { ...alarm, action: "ACTIVATE" });
    await cluster.call("m1", "kv/put", { key: "cA==" });
    await sleep(2000);
    await cluster.call("m1", "maintenance/alarm", { ...alarm, action: "DEACTIVATE" });
    await cluster.write(all);
  },
  async "corrupt-alarm"(cluster) {
    await cluster.call("m1", "maintenance/alarm", {
      memberID: "1",
      alarm: "CORRUPT",
      action: "ACTIVATE",
    });
    await cluster.call("m1", "kv/put", { key: "cA==" });
    await sleep(2000);
  },
  async "full-quota"(cluster) {
    const flags = ["--quota-backend-bytes=1000000"];
    for (const name of all) {
      await cluster.stop([name], "SIGTERM");
      cluster.start([name], { flags });
      await cluster.write([name]);
    }
    const put = { key: "cA==", value: Buffer.alloc(100_000).toString("base64") };
    while ((await cluster.call("m1", "kv/put", put)) !== null) await sleep(200);
    // The operator tries a restart of the leader, which first hands over.
    const leader = (await cluster.listLeaderFirst()).slice(0, 1);
    await cluster.stop(leader, "SIGTERM");
    cluster.start(leader, { flags });
    await sleep(5000);
    // Since 3.6, a full quota leaves no line until a health check fails.
    await fetch(`${cluster.urlOf("m1", 0)}/health`);
    await sleep(500);
  },
  "unknown-flag": restartWith(["m1", "m3"], "--quota-backend-byes=1"),
  "invalid-value": restartWith(["m1", "m3"], "--auto-compaction-retention=1d"),
  "invalid-timers": restartWith(["m1"], "--election-timeout=100"),
  "missing-certificate": restartWith(
    ["m1", "m3"],
    "--listen-peer-urls=https://127.0.0.1:0",
    "--peer-cert-file=/etc/etcd/peer.crt",
    "--peer-key-file=/etc/etcd/peer.key",
  ),
  "foreign-address": restartWith(["m2"], "--listen-peer-urls=http://192.0.2.1:2380"),
  "port-in-use": (cluster) =>
    restartWith(["m1", "m3"], `--listen-peer-urls=${cluster.urlOf("m2", 1)}`)(cluster),
  async "no-permission"(cluster) {
    await cluster.stop(["m2"], "SIGTERM");
    chmodSync(cluster.pathOf("m2"), 0);
    // In a user namespace of its own, even root is bound by permissions.
    await cluster.failToStart(["m2"], { wrapper: ["unshare", "--user"] });
    chmodSync(cluster.pathOf("m2"), 0o700);
  },
  async "damaged-wal"(cluster) {
    await cluster.stop(["m2", "m3"]);
    const directory = cluster.pathOf("m2", "member/wal");
    const file = join(
      directory,
      readdirSync(directory).find((name) => name.endsWith(".wal"))!,
    );
    const bytes = readFileSync(file);
    writeFileSync(file, bytes.fill("x", bytes.indexOf("peerURLs"), bytes.indexOf("peerURLs") + 4));
    await cluster.failToStart(["m2"]);
  },
  async "already-bootstrapped"(cluster) {
    await cluster.stop(["m2"], "SIGTERM");
    await cluster.failToStart(["m2"], { flags: [`--data-dir=${cluster.pathOf("typo")}`] });
  },
  "learner-leader-killed": killBesideLearner(1),
  "learner-quorum-lost": killBesideLearner(2),
};

await Promise.all(
  (selected.length > 0 ? selected : Object.keys(repairs)).map(async (name) => {
    const cluster = createCluster();
    cluster.start(all);
    await cluster.write(all);
    await repairs[name]!(cluster);
    cluster.save(join(output, name));
  }),
);
