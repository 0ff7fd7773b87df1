/**
 * Records real etcd servers while m2 and m3 become unreachable from m1, once for each reason.
 * Usage: `unshare -rnm tsx record-unreachable.ts DIRECTORY ETCD [FAULT…]`. It needs openssl and
 * iproute2. The namespaces give it addresses and host names of its own.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import {
  createSelfCleaningDirectory,
  spawnServerWithWatchdog,
  type ServerProcess,
} from "#test/tools/drill/processes.ts";
import { pollUntilReady } from "./cluster.ts";

assert.deepEqual(networkInterfaces(), {}, "run this under `unshare -rnm`");
const [output = "", program = "", ...selected] = process.argv.slice(2);
const all = ["m1", "m2", "m3"];
const peers = all.slice(1);
const directory = join(tmpdir(), `quorate-unreachable-${process.pid}`);
const removeDirectory = createSelfCleaningDirectory(directory);
const running = new Map<string, ServerProcess>();
const logs = new Map<string, string[]>();

const run = (command: string) =>
  execFileSync("sh", ["-c", command], { cwd: directory, stdio: "pipe" });
const addressOf = (name: string) => `10.9.0.${all.indexOf(name) + 1}`;
const urlOf = (name: string) => `https://${name}.test:2380`;

function publishNames(names: readonly string[]): void {
  const lines = names.map((name) => `${addressOf(name)} ${name}.test\n`);
  writeFileSync(join(directory, "hosts"), `127.0.0.1 localhost\n${lines.join("")}`);
}

function createCertificates(): void {
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
  const hosts = all.map((name) => `DNS:${name}.test,IP:${addressOf(name)}`);
  writeFileSync(join(directory, "extensions"), `subjectAltName=${hosts.join()}`);
  for (const ca of ["ca", "other"])
    run(`openssl req -x509 ${key} -subj /CN=${ca} -keyout ${ca}.key -out ${ca}.crt`);
  run(`openssl req ${key} -subj /CN=peer -keyout peer.key -out peer.csr`);
  const sign = (name: string, ca: string, days: number) =>
    run(
      `openssl x509 -req -in peer.csr -CA ${ca}.crt -CAkey ${ca}.key -days ${days} -extfile extensions -out ${name}.crt`,
    );
  sign("valid", "ca", 1);
  sign("expired", "ca", -1);
  sign("untrusted", "other", 1);
}

function start(names: readonly string[], { certificate = "valid", token = "a" } = {}): void {
  for (const name of names) {
    const args = [
      `--name=${name}`,
      `--data-dir=${join(directory, "data", token, name)}`,
      `--initial-advertise-peer-urls=${urlOf(name)}`,
      `--initial-cluster=${all.map((peer) => `${peer}=${urlOf(peer)}`).join()}`,
      `--initial-cluster-token=${token}`,
      `--listen-peer-urls=https://${addressOf(name)}:2380`,
      `--listen-client-urls=http://${addressOf(name)}:2379`,
      `--advertise-client-urls=http://${addressOf(name)}:2379`,
      `--peer-cert-file=${join(directory, certificate)}.crt`,
      `--peer-key-file=${join(directory, "peer.key")}`,
      `--peer-trusted-ca-file=${join(directory, "ca.crt")}`,
      "--peer-client-cert-auth",
    ];
    const append = (line: string) => logs.get(name)!.push(line);
    running.set(name, spawnServerWithWatchdog([program, ...args], directory, append));
  }
}

async function kill(names: readonly string[]): Promise<void> {
  for (const name of names) running.get(name)!.process.kill("SIGKILL");
  await pollUntilReady("they exit", () => names.every((name) => running.get(name)!.exitStatus()));
}

async function restartPeers(options: Parameters<typeof start>[1]): Promise<void> {
  await kill(peers);
  start(peers, options);
}

/** Each fault has the name of the reason that `incident` should give. */
const faults: Record<string, () => unknown> = {
  expiredCertificate: () => restartPeers({ certificate: "expired" }),
  rejectedCertificate: () => restartPeers({ certificate: "untrusted" }),
  otherCluster: () => restartPeers({ token: "b" }),
  unresolvedName() {
    publishNames(["m1"]);
    return kill(peers);
  },
  noRoute() {
    for (const name of peers) run(`ip address del ${addressOf(name)}/32 dev lo`);
  },
  refused: () => kill(peers),
  timeout() {
    for (const name of peers) running.get(name)!.process.kill("SIGSTOP");
  },
};

createCertificates();
publishNames(all);
writeFileSync(join(directory, "nsswitch.conf"), "hosts: files\n");
for (const file of ["hosts", "nsswitch.conf"]) run(`mount --bind ${file} /etc/${file}`);
run("ip link set lo up && ip route add unreachable 10.9.0.0/24");
for (const fault of selected.length > 0 ? selected : Object.keys(faults)) {
  publishNames(all);
  for (const name of all) {
    run(`ip address replace ${addressOf(name)}/32 dev lo`);
    logs.set(name, []);
  }
  start(all);
  await pollUntilReady("all have a leader", () =>
    all.every((name) => logs.get(name)!.some((line) => line.includes("published"))),
  );
  await sleep(4000);
  await faults[fault]!();
  // While a peer is healthy, its prober reports only every 30 s.
  await sleep(42_000);
  mkdirSync(join(output, fault), { recursive: true });
  for (const [name, lines] of logs)
    writeFileSync(join(output, fault, `${name}.log`), `${lines.join("\n")}\n`);
  await kill(all);
  rmSync(join(directory, "data"), { recursive: true });
}
removeDirectory();
