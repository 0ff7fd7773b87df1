/**
 * Runs server processes in the network namespaces that `npx tsx test/tools/drill/drill.ts` uses, collects their logs,
 * and sends them HTTP requests.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { createNamespaceNetwork, type NamespaceNetwork } from "#test/tools/drill/netns.ts";
import {
  createSelfCleaningDirectory,
  spawnServerWithWatchdog,
  type ServerProcess,
} from "#test/tools/drill/processes.ts";
import { findInstalledEtcd } from "#test/support/programs.ts";
import type { RecordedLogFile } from "./recording.ts";
import type { FaultInjectionSchedule } from "./schedule.ts";

/**
 * Thrown when the servers deviate from the fault schedule. The schedule is then no longer a
 * reliable description of what happened during the run.
 */
export class UnreliableRecordingError extends Error {}

export interface RealServerCluster {
  readonly schedule: FaultInjectionSchedule;
  readonly network: NamespaceNetwork;
  /** The names of the initial members. */
  readonly founders: readonly string[];
  /** The unused names that are reserved for members that the schedule adds. */
  readonly spares: string[];
  readonly journal: readonly string[];
  /** Appends a timestamped entry to `journal`. */
  readonly note: (action: string) => void;
  readonly dataDirectoryOf: (member: string) => string;
  readonly spawn: (member: string, args: readonly string[]) => void;
  readonly signal: (member: string, signal: NodeJS.Signals) => void;
  /** Delays each fdatasync of a member with strace, until the returned function is called. */
  readonly slowDownDisk: (member: string, delayMs: number) => () => void;
  readonly waitForExit: (member: string) => Promise<void>;
  readonly terminate: (member: string, signal: NodeJS.Signals) => Promise<void>;
  readonly listRunning: () => string[];
  /** Throws {@link UnreliableRecordingError} if a server has exited unexpectedly. */
  readonly assertNoCrash: () => void;
  /** Sends JSON to a member's HTTP API, and rejects unless the status is 2xx. */
  readonly call: <Reply>(
    member: string,
    method: string,
    path: string,
    body?: object,
  ) => Promise<Reply>;
  /** Returns the logs so far, with the temporary directory replaced by /var/lib/etcd. */
  readonly collectLogs: () => RecordedLogFile[];
  readonly close: () => void;
}

const clientPort = 2379;

/**
 * A proxy that runs in the bridge's network namespace and exposes each member's HTTP port as a Unix
 * socket. Unlike those ports, the sockets are reachable from the test's namespace.
 */
const forwarderScript = `
const { connect, createServer } = require("node:net");
const [port, ...hosts] = process.argv.slice(1);
for (const host of hosts) {
  createServer((client) => {
    const server = connect({ port, host, noDelay: true });
    client.on("error", () => {}).on("close", () => server.destroy());
    server.on("error", () => client.destroy());
    client.pipe(server).pipe(client);
  }).listen(host + ".sock");
}`;

/**
 * Repeats `attempt` until it returns something other than false or null.
 *
 * @throws UnreliableRecordingError if no attempt succeeds within `timeoutMs`.
 */
export async function pollUntilReady<Value>(
  goal: string,
  attempt: () => Promise<Value | false | null> | Value | false | null,
  timeoutMs = 90_000,
): Promise<Value> {
  let lastError = "";
  for (const deadline = Date.now() + timeoutMs; Date.now() < deadline; await sleep(250)) {
    try {
      const value = await attempt();
      if (value !== false && value !== null) return value;
    } catch (error) {
      lastError = ` (${String(error)})`;
    }
  }
  throw new UnreliableRecordingError(`timed out waiting until ${goal}${lastError}`);
}

/** Creates the network and the data directories. It does not start any server. */
export async function createRealServerCluster(
  schedule: FaultInjectionSchedule,
): Promise<RealServerCluster> {
  const { size, faults } = schedule;
  const program = findInstalledEtcd(schedule.version);
  const length = size + faults.filter(({ kind }) => kind === "addMember").length;
  const names = Array.from({ length }, (_, i) => `kv${i + 1}`);
  const network = await createNamespaceNetwork(names);
  const directory = join(tmpdir(), `quorate-incident-${randomUUID().slice(0, 8)}`);
  const removeDirectory = createSelfCleaningDirectory(directory);
  for (const name of names) mkdirSync(join(directory, name), { mode: 0o700 });
  const forward = [
    process.execPath,
    "-e",
    forwarderScript,
    String(clientPort),
    ...names.map(network.addressOf),
  ];
  const forwarder = spawnServerWithWatchdog(
    network.commandOnBridge(forward),
    directory,
    () => undefined,
  );
  const running = new Map<string, ServerProcess>();
  const logs = new Map<string, string[]>();
  const journal: string[] = [];

  const cluster: RealServerCluster = {
    schedule,
    network,
    journal,
    founders: names.slice(0, size),
    spares: names.slice(size),
    note: (action) => journal.push(`${new Date().toISOString()} ${action}`),
    dataDirectoryOf: (member) => join(directory, member),
    spawn(member, args) {
      cluster.note(`start ${member}`);
      const lines = logs.get(member) ?? [];
      logs.set(member, lines);
      // Start from an empty environment, because etcd takes settings from environment variables.
      const command = [
        "env",
        "-i",
        "TZ=UTC",
        "GOMAXPROCS=1",
        "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
        `HOME=${directory}`,
        program,
        ...args,
      ];
      running.set(
        member,
        spawnServerWithWatchdog(network.commandOn(member, command), directory, (line) =>
          lines.push(line),
        ),
      );
    },
    signal(member, signal) {
      cluster.note(`${signal} ${member}`);
      running.get(member)?.process.kill(signal);
    },
    slowDownDisk(member, delayMs) {
      cluster.note(`each fdatasync of ${member} takes ${delayMs} ms`);
      const inject = `inject=fdatasync:delay_enter=${1000 * delayMs}`;
      const pid = String(running.get(member)!.process.pid);
      const options = ["-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync", "-e", inject];
      const tracer = spawnServerWithWatchdog(
        ["strace", ...options, "-p", pid],
        directory,
        () => undefined,
      );
      return () => {
        cluster.note(`the disk of ${member} is fast again`);
        if (tracer.exitStatus() !== null) throw new Error(`strace failed: ${tracer.exitStatus()}`);
        tracer.process.kill();
      };
    },
    async waitForExit(member) {
      await pollUntilReady(`${member} exits`, () => running.get(member)?.exitStatus() !== null);
      running.delete(member);
    },
    async terminate(member, signal) {
      cluster.signal(member, signal);
      await cluster.waitForExit(member);
    },
    listRunning: () => [...running.keys()].sort(),
    assertNoCrash() {
      for (const [member, server] of running) {
        if (server.exitStatus() !== null)
          throw new UnreliableRecordingError(
            `${member} exited unexpectedly: ${server.exitStatus()}`,
          );
      }
    },
    async call<Reply>(member: string, method: string, path: string, body?: object) {
      const response = await new Promise<IncomingMessage>((done, fail) => {
        const outgoing = request({
          method,
          path,
          socketPath: join(directory, `${network.addressOf(member)}.sock`),
          headers: { "Content-Type": "application/json" },
          // Requests with a body include slow administrative ones, such as a leadership transfer.
          timeout: body === undefined ? 5000 : 30_000,
        });
        outgoing.on("response", done).on("timeout", () => outgoing.destroy());
        outgoing.on("error", (error) =>
          fail(new UnreliableRecordingError(`${member}: ${path}: ${error.message}`)),
        );
        outgoing.end(JSON.stringify(body));
      });
      const text = await readText(response);
      if (response.statusCode! >= 300)
        throw new UnreliableRecordingError(
          `${member}: ${path}: status ${response.statusCode}: ${text.trim()}`,
        );
      return JSON.parse(text || "null") as Reply;
    },
    collectLogs: () =>
      [...logs].map(([member, lines]) => ({
        name: `${member}.log`,
        text: `${lines.join("\n")}\n`.replaceAll(directory, "/var/lib/etcd"),
      })),
    close() {
      for (const server of [forwarder, ...running.values()]) server.process.kill("SIGKILL");
      network.close();
      removeDirectory();
    },
  };
  return cluster;
}
