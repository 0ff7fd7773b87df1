/**
 * Starts and controls the three etcd servers into which `quorate drill` injects faults. Other etcd
 * servers on the machine are unaffected, because the drill signals only its child processes and
 * keeps data and sockets in a private temporary directory.
 */

import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, mkdirSync, rmSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Writable } from "node:stream";

import { loggingMemberIdOf } from "../../traces/logs/etcd/raft-lines.ts";
import type { ParsedRaftLine } from "../../traces/logs/etcd/raft-lines.ts";
import type { ServerLogEvent } from "../../traces/logs/history/history.ts";
import { extractLogMessages } from "../../traces/logs/ingest/extract-message.ts";
import { parseLogLineMetadata } from "../../traces/logs/ingest/origin.ts";
import { createNamespaceNetwork } from "./netns.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName, DrillNetwork } from "./network.ts";
import { createProxyNetwork } from "./proxy.ts";
import type { TrafficInterceptor } from "./proxy.ts";

/** An etcd executable and the version that it reports. */
export interface EtcdBinary {
  readonly path: string;
  readonly version: string;
}

/**
 * Returns whether the binary predates etcd 3.4. For such versions, the drill cannot configure
 * PreVote, the logger or the initial tick advance.
 */
export const isOlderThanEtcd34 = ({ version }: EtcdBinary): boolean => /^3\.[0-3]\./.test(version);

/** The configuration that all servers of a cluster share. */
export interface EtcdServerSettings {
  /** The name of the model variant for this version and these settings. */
  readonly variant: string;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  readonly tickAdvance: boolean;
  readonly logger: "zap" | "capnslog";
}

/** Returns the election timeout in ticks. One tick is one heartbeat interval. */
export const electionTickOf = ({ electionMs, heartbeatMs }: EtcdServerSettings): number =>
  Math.floor(electionMs / heartbeatMs);

/** A line that the Raft library of a running server has logged. */
export interface ObservedRaftLine {
  /** The timestamp printed in the line, in Unix milliseconds. The line may be received later. */
  readonly atMs: number;
  readonly member: DrillMemberName;
  readonly line: ParsedRaftLine;
}

/** An event that a server logged outside Raft. */
interface ObservedServerEvent extends Omit<ObservedRaftLine, "line"> {
  readonly kind: ServerLogEvent["kind"];
}

/** A cluster of three etcd processes, with its network and its logs. */
export interface DrillCluster {
  readonly logFiles: readonly string[];
  readonly network: DrillNetwork;
  /** The lines that the members' Raft libraries have logged so far, in order of arrival. */
  readonly raftLines: readonly ObservedRaftLine[];
  readonly serverEvents: readonly ObservedServerEvent[];
  readonly start: (member: DrillMemberName) => void;
  /** Sends SIGKILL and waits for the process to exit. */
  readonly kill: (member: DrillMemberName) => Promise<void>;
  /** Pauses or resumes a member with SIGSTOP or SIGCONT. */
  readonly setPaused: (member: DrillMemberName, isPaused: boolean) => void;
  /** Returns a member's hexadecimal ID, or null if it has not logged one yet. */
  readonly idOf: (member: DrillMemberName) => string | null;
  /** Returns the path of a member's client socket. */
  readonly socketOf: (member: DrillMemberName) => string;
  /** Writes a key through a member. Returns whether the write succeeded. */
  readonly put: (member: DrillMemberName) => Promise<boolean>;
  /** Describes a server that exited unexpectedly, or returns null if none did. */
  readonly failure: () => string | null;
  /** Stops every server. The log files are complete afterward. */
  readonly stop: () => Promise<void>;
  /** Synchronously kills every server, closes the network and removes the directory. */
  readonly close: () => void;
}

/**
 * Creates the network and the directory of a cluster, without starting its servers.
 *
 * @param usesNamespaces - Whether to use network namespaces (netns.ts) instead of proxies
 *   (proxy.ts).
 * @param intercept - Intercepts peer traffic. It is ignored if `usesNamespaces` is true.
 */
export async function createDrillCluster(
  program: EtcdBinary,
  settings: EtcdServerSettings,
  usesNamespaces: boolean,
  intercept: TrafficInterceptor | null = null,
): Promise<DrillCluster> {
  const directory = join(tmpdir(), `quorate-drill-${randomUUID().slice(0, 8)}`);
  const logFile = (name: DrillMemberName): string => join(directory, "logs", `${name}.log`);
  const { raftLines, serverEvents, onLine } = createLogCollector(logFile);
  const network = usesNamespaces
    ? await createNamespaceNetwork()
    : await createProxyNetwork(
        (member) => findMemberId(raftLines, member),
        (member) => join(directory, peerSocket(member)),
        intercept,
      );
  // The rest of this function must not await. Otherwise a signal handler could run before the
  // caller has received the cluster, and would be unable to close the cluster.
  const removeDirectory = createSelfCleaningDirectory(directory);
  const token = `quorate-drill-${randomUUID()}`;
  let isClosed = false;
  const running = new Map<DrillMemberName, ServerProcess>();
  const kill = async (member: DrillMemberName): Promise<void> => {
    const server = running.get(member);
    running.delete(member);
    if (server === undefined || server.exitStatus() !== null) return;
    server.process.kill("SIGKILL");
    await once(server.process, "close");
  };
  return {
    raftLines,
    serverEvents,
    network,
    kill,
    logFiles: drillMemberNames.map(logFile),
    start: (member) => {
      // A killed server leaves its sockets behind, and etcd refuses to listen on them again.
      for (const socket of [peerSocket, clientSocket])
        rmSync(join(directory, socket(member)), { force: true });
      const args = buildServerArguments(
        member,
        join(directory, member),
        network,
        token,
        program,
        settings,
      );
      const command = network.commandOn(member, [program.path, ...args]);
      running.set(
        member,
        spawnServerWithWatchdog(command, directory, (text) => {
          // A killed server's last lines can arrive after its log directory has been removed.
          if (!isClosed) onLine(member, text);
        }),
      );
    },
    setPaused: (member, isPaused) =>
      running.get(member)?.process.kill(isPaused ? "SIGSTOP" : "SIGCONT"),
    idOf: (member) => findMemberId(raftLines, member),
    socketOf: (member) => join(directory, clientSocket(member)),
    put: (member) => put(join(directory, clientSocket(member)), program, settings.electionMs),
    failure: () => {
      const exited = [...running].find(([, server]) => server.exitStatus() !== null);
      return exited === undefined
        ? null
        : `${exited[0]} exited unexpectedly: ${exited[1].exitStatus()}`;
    },
    stop: async () => {
      await Promise.all([...running.keys()].map(kill));
    },
    close: () => {
      isClosed = true;
      for (const server of running.values()) server.process.kill("SIGKILL");
      network.close();
      removeDirectory();
    },
  };
}

/**
 * Creates a directory and returns a function that removes it. A watchdog process is started before
 * the directory is created, and removes the directory if the current process is killed.
 */
export function createSelfCleaningDirectory(directory: string): () => void {
  const watchdog = spawn("/bin/sh", ["-c", 'read -r over; sleep 1; rm -rf -- "$DIRECTORY"'], {
    env: { ...process.env, DIRECTORY: directory },
    stdio: ["pipe", "ignore", "ignore"],
  });
  // Ignore a missing shell here; the error is reported when a server is started.
  watchdog.on("error", () => undefined).unref();
  mkdirSync(join(directory, "logs"), { recursive: true, mode: 0o700 });
  return () => {
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    watchdog.kill("SIGKILL");
  };
}

/** Creates a collector that appends the servers' output to log files and parses it. */
function createLogCollector(logFile: (name: DrillMemberName) => string): Pick<
  DrillCluster,
  "raftLines" | "serverEvents"
> & {
  readonly onLine: (member: DrillMemberName, text: string) => void;
} {
  const raftLines: ObservedRaftLine[] = [];
  const serverEvents: ObservedServerEvent[] = [];
  const onLine = (member: DrillMemberName, text: string): void => {
    appendFileSync(logFile(member), `${text}\n`);
    for (const { parsed, events, wrappers } of extractLogMessages(text)) {
      const atMs = parseLogLineMetadata(wrappers).timestamp?.ms ?? Date.now();
      if (parsed !== null) raftLines.push({ atMs, member, line: parsed });
      for (const { kind } of events) serverEvents.push({ atMs, member, kind });
    }
  };
  return { raftLines, serverEvents, onLine };
}

function findMemberId(
  raftLines: readonly ObservedRaftLine[],
  member: DrillMemberName,
): string | null {
  const startLine = raftLines.find(
    (observed) => observed.member === member && observed.line.kind === "newRaft",
  );
  return startLine === undefined ? null : loggingMemberIdOf(startLine.line);
}

const peerSocket = (name: DrillMemberName): string => `${name}:1`;
const clientSocket = (name: DrillMemberName): string => `${name}:2`;

function buildServerArguments(
  member: DrillMemberName,
  dataDirectory: string,
  { urlsOf }: DrillNetwork,
  token: string,
  program: EtcdBinary,
  { heartbeatMs, electionMs, preVote, tickAdvance, logger }: EtcdServerSettings,
): readonly string[] {
  const { listen, peer } = urlsOf(member);
  const client = `unix://${clientSocket(member)}`;
  const options: Readonly<Record<string, string>> = {
    name: member,
    "data-dir": dataDirectory,
    "listen-peer-urls": listen,
    "initial-advertise-peer-urls": peer,
    "listen-client-urls": client,
    "advertise-client-urls": client,
    "initial-cluster": drillMemberNames.map((name) => `${name}=${urlsOf(name).peer}`).join(),
    "initial-cluster-token": token,
    "initial-cluster-state": "new",
    "heartbeat-interval": String(heartbeatMs),
    "election-timeout": String(electionMs),
    ...(!isOlderThanEtcd34(program) && {
      "pre-vote": String(preVote),
      "initial-election-tick-advance": String(tickAdvance),
      logger,
    }),
    ...(logger === "zap" && { "log-outputs": "stderr" }),
  };
  return Object.entries(options).map(([name, value]) => `--${name}=${value}`);
}

export interface ServerProcess {
  readonly process: ChildProcess;
  /** Returns the exit status and the most relevant log line, or null while the server runs. */
  readonly exitStatus: () => string | null;
}

/**
 * A shell script that runs the server with a watchdog. The watchdog kills the server when its pipe
 * closes, which happens even if the drill gets SIGKILL. If the server exits first, the watchdog
 * exits without sending a signal, because the PID may have been reused.
 */
const watchdogScript = `
( read -r over <&3 || kill -9 $$ ) >/dev/null 2>&1 &
exec "$@" 3<&-
`;

/**
 * Matches a line that reports a fatal error. `exitStatus` prefers such a line to the last line of
 * output, because etcd may print its usage text after the error.
 */
const fatalLinePattern = /"level":"(fatal|panic)"|not defined|invalid value|\b(fatal|panic)\b/i;

/** Runs `command` in `directory`, and passes each line of its output to the callback. */
export function spawnServerWithWatchdog(
  command: readonly string[],
  directory: string,
  onLine: (text: string) => void,
): ServerProcess {
  // ETCD_* environment variables would change the server's configuration.
  const environment = Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD"));
  const child = spawn("/bin/sh", ["-c", watchdogScript, directory, ...command], {
    cwd: directory,
    env: { ...Object.fromEntries(environment), TZ: "UTC" },
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  let [exitStatus, lastLine]: [string | null, string] = [null, ""];
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface({ input: stream }).on("line", (text) => {
      onLine(text);
      if (text.trim() !== "" && (!fatalLinePattern.test(lastLine) || fatalLinePattern.test(text)))
        lastLine = text;
    });
  }
  const watchdog = child.stdio[3] as Writable;
  watchdog.on("error", () => undefined);
  child.on("error", (error) => (exitStatus ??= error.message));
  child.on("exit", (code, signal) => {
    watchdog.end("over\n");
    exitStatus ??= signal ?? `exit code ${code ?? "unknown"}`;
  });
  return {
    process: child,
    exitStatus: () => (exitStatus === null ? null : `${exitStatus}. Last log line: ${lastLine}`),
  };
}

/** Writes a key. Before 3.4 this uses the v2 API, as the v3 gateway fails on a Unix socket. */
function put(socketPath: string, program: EtcdBinary, timeoutMs: number): Promise<boolean> {
  const base64 = (text: string): string => Buffer.from(text).toString("base64");
  const usesV2Api = isOlderThanEtcd34(program);
  const [method, path, body] = usesV2Api
    ? ["PUT", "/v2/keys/drill", "value=drill"]
    : ["POST", "/v3/kv/put", JSON.stringify({ key: base64("drill"), value: base64("drill") })];
  const headers = usesV2Api ? { "Content-Type": "application/x-www-form-urlencoded" } : {};
  return new Promise((resolve) => {
    const outgoing = request(
      { socketPath, path, method, headers, timeout: timeoutMs },
      (response) => {
        response.resume();
        response.on("end", () =>
          resolve(response.statusCode === 200 || response.statusCode === 201),
        );
      },
    );
    outgoing.on("timeout", () => outgoing.destroy());
    outgoing.on("error", () => resolve(false));
    outgoing.end(body);
  });
}
