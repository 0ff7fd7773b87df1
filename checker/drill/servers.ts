/**
 * The three servers that a drill starts. It cannot touch any others: it stops servers only through its own
 * process handles, and data and Unix sockets are in a folder that it made.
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

import { authorIdOf } from "../../traces/logs/etcd/raft-lines.ts";
import type { ParsedRaftLine } from "../../traces/logs/etcd/raft-lines.ts";
import type { ServerEvent } from "../../traces/logs/history/history.ts";
import { extractMessages } from "../../traces/logs/ingest/extract-message.ts";
import { parseLineOrigin } from "../../traces/logs/ingest/origin.ts";
import { createNamespaceNetwork } from "./netns.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName, DrillNetwork } from "./network.ts";
import { createProxyNetwork } from "./proxy.ts";
import type { TrafficInterceptor } from "./proxy.ts";

/** The program that is started. */
export interface EtcdBinary {
  readonly path: string;
  readonly version: string;
}

/** Up to 3.3 a server has neither pre-vote nor zap, and its timer at a restart is left as it is. */
export const isOlderThanEtcd34 = ({ version }: EtcdBinary): boolean => /^3\.[0-3]\./.test(version);

/** The servers' settings. */
export interface ServerSettings {
  /** The model's rules for this version and these settings. */
  readonly variant: string;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  readonly tickAdvance: boolean;
  readonly logger: "zap" | "capnslog";
}

/** The election timeout in ticks: raft counts heartbeats. */
export const electionTickOf = ({ electionMs, heartbeatMs }: ServerSettings): number =>
  Math.floor(electionMs / heartbeatMs);

/** A line of raft that a member has printed. */
export interface ObservedRaftLine {
  /** Since 1970, by the member's stamp, as the line may arrive late. */
  readonly atMs: number;
  readonly member: DrillMemberName;
  readonly line: ParsedRaftLine;
}

/** Another event of a member. */
export interface ObservedServerEvent extends Omit<ObservedRaftLine, "line"> {
  readonly kind: ServerEvent["kind"];
}

export interface DrillCluster {
  readonly logFiles: readonly string[];
  readonly network: DrillNetwork;
  /** All members' lines so far, in the order in which they arrived. */
  readonly heard: readonly ObservedRaftLine[];
  readonly told: readonly ObservedServerEvent[];
  readonly start: (member: DrillMemberName) => void;
  /** Sends SIGKILL and waits for the end. */
  readonly kill: (member: DrillMemberName) => Promise<void>;
  /** Stops a member's process, or continues it (SIGSTOP, SIGCONT). */
  readonly setPaused: (member: DrillMemberName, isPaused: boolean) => void;
  /** As etcd prints it; null before it has. */
  readonly idOf: (member: DrillMemberName) => string | null;
  /** For clients of a member. */
  readonly socketOf: (member: DrillMemberName) => string;
  /** Writes a key through a member's own socket; false: it was refused. */
  readonly put: (member: DrillMemberName) => Promise<boolean>;
  /** Why a member that should run does not, with its last line; or null. */
  readonly failure: () => string | null;
  /** Stops every server; their logs are complete afterwards. */
  readonly stop: () => Promise<void>;
  /** Stops every server and its network at once, as after a signal; removes the folder. */
  readonly close: () => void;
}

/**
 * `hasMachines`: each member has a machine of its own (netns.ts); otherwise relays stand between them, and
 * `gate` decides when messages go on.
 */
export async function createDrillCluster(
  program: EtcdBinary,
  setting: ServerSettings,
  hasMachines: boolean,
  gate: TrafficInterceptor | null = null,
): Promise<DrillCluster> {
  const folder = join(tmpdir(), `quorate-drill-${randomUUID().slice(0, 8)}`);
  const logFile = (name: DrillMemberName): string => join(folder, "logs", `${name}.log`);
  const { heard, told, hear } = listener(logFile);
  const network = hasMachines
    ? await createNamespaceNetwork()
    : await createProxyNetwork(
        (member) => idIn(heard, member),
        (member) => join(folder, peerSocket(member)),
        gate,
      );
  // From here on nothing is awaited, so that the caller can clean up, whatever happens.
  const removeFolder = createSelfCleaningFolder(folder);
  const token = `quorate-drill-${randomUUID()}`;
  let isClosed = false;
  const running = new Map<DrillMemberName, ServerProcess>();
  const kill = async (member: DrillMemberName): Promise<void> => {
    const server = running.get(member);
    running.delete(member);
    if (server === undefined || server.ended() !== null) return;
    server.process.kill("SIGKILL");
    await once(server.process, "close");
  };
  return {
    heard,
    told,
    network,
    kill,
    logFiles: drillMemberNames.map(logFile),
    start: (member) => {
      // A killed server leaves its sockets behind, and etcd refuses to listen on them again.
      for (const socket of [peerSocket, clientSocket])
        rmSync(join(folder, socket(member)), { force: true });
      const args = argumentsFor(member, join(folder, member), network, token, program, setting);
      const command = network.commandOn(member, [program.path, ...args]);
      running.set(
        member,
        spawnServer(command, folder, (text) => {
          // A killed server's last lines can arrive after its log directory has been removed.
          if (!isClosed) hear(member, text);
        }),
      );
    },
    setPaused: (member, isPaused) =>
      running.get(member)?.process.kill(isPaused ? "SIGSTOP" : "SIGCONT"),
    idOf: (member) => idIn(heard, member),
    socketOf: (member) => join(folder, clientSocket(member)),
    put: (member) => put(join(folder, clientSocket(member)), program, setting.electionMs),
    failure: () => {
      const found = [...running].find(([, server]) => server.ended() !== null);
      return found === undefined ? null : `${found[0]} ended by itself: ${found[1].ended() ?? ""}`;
    },
    stop: async () => {
      await Promise.all([...running.keys()].map(kill));
    },
    close: () => {
      isClosed = true;
      for (const server of running.values()) server.process.kill("SIGKILL");
      network.close();
      removeFolder();
    },
  };
}

/**
 * Makes the folder; the result removes it. If the drill is killed, a guard does so once the servers are gone.
 * The guard starts first, so that the folder is never without one.
 */
export function createSelfCleaningFolder(folder: string): () => void {
  const guard = spawn("/bin/sh", ["-c", 'read -r over; sleep 1; rm -rf -- "$FOLDER"'], {
    env: { ...process.env, FOLDER: folder },
    stdio: ["pipe", "ignore", "ignore"],
  });
  // Without a shell no server starts either, and that is reported.
  guard.on("error", () => undefined).unref();
  mkdirSync(join(folder, "logs"), { recursive: true, mode: 0o700 });
  return () => {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    guard.kill("SIGKILL");
  };
}

/** Keeps what members print: in files, and what it means. */
function listener(logFile: (name: DrillMemberName) => string): Pick<
  DrillCluster,
  "heard" | "told"
> & {
  readonly hear: (member: DrillMemberName, text: string) => void;
} {
  const heard: ObservedRaftLine[] = [];
  const told: ObservedServerEvent[] = [];
  const hear = (member: DrillMemberName, text: string): void => {
    appendFileSync(logFile(member), `${text}\n`);
    for (const { parsed, events, around } of extractMessages(text)) {
      const atMs = parseLineOrigin(around).timestamp?.ms ?? Date.now();
      if (parsed !== null) heard.push({ atMs, member, line: parsed });
      for (const { kind } of events) told.push({ atMs, member, kind });
    }
  };
  return { heard, told, hear };
}

function idIn(heard: readonly ObservedRaftLine[], member: DrillMemberName): string | null {
  const found = heard.find((said) => said.member === member && said.line.kind === "newRaft");
  return found === undefined ? null : authorIdOf(found.line);
}

const peerSocket = (name: DrillMemberName): string => `${name}:1`;
const clientSocket = (name: DrillMemberName): string => `${name}:2`;

function argumentsFor(
  member: DrillMemberName,
  dataFolder: string,
  { urlsOf }: DrillNetwork,
  token: string,
  program: EtcdBinary,
  { heartbeatMs, electionMs, preVote, tickAdvance, logger }: ServerSettings,
): readonly string[] {
  const { listen, peer } = urlsOf(member);
  const client = `unix://${clientSocket(member)}`;
  const options: Readonly<Record<string, string>> = {
    name: member,
    "data-dir": dataFolder,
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
  /** Why it ended, with the line that explains it best; null while it runs. */
  readonly ended: () => string | null;
}

/**
 * Runs the server, and a guard beside it. The guard waits on a pipe that the system closes when the drill
 * has ended, in whatever way (a SIGKILL cannot be caught). Then it stops the server.
 * It also learns when the server has ended by itself, as another process may get its number.
 */
const guarded = `
( read -r over <&3 || kill -9 $$ ) >/dev/null 2>&1 &
exec "$@" 3<&-
`;

/** The line that says why a server ended; what it prints after that is its usage. */
const isReason = /"level":"(fatal|panic)"|not defined|invalid value|\b(fatal|panic)\b/i;

/** `command`: the program and its arguments, run in the folder. `hear` gets each line that it prints. */
export function spawnServer(
  command: readonly string[],
  folder: string,
  hear: (text: string) => void,
): ServerProcess {
  // A setting in the environment would reach the server in addition to the drill's flags.
  const environment = Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD"));
  const child = spawn("/bin/sh", ["-c", guarded, folder, ...command], {
    cwd: folder,
    env: { ...Object.fromEntries(environment), TZ: "UTC" },
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  let [ended, last]: [string | null, string] = [null, ""];
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface({ input: stream }).on("line", (text) => {
      hear(text);
      if (text.trim() !== "" && (!isReason.test(last) || isReason.test(text))) last = text;
    });
  }
  const guard = child.stdio[3] as Writable;
  guard.on("error", () => undefined);
  child.on("error", (error) => (ended ??= error.message));
  child.on("exit", (code, signal) => {
    guard.end("over\n");
    ended ??= signal ?? `exit code ${code ?? "unknown"}`;
  });
  return {
    process: child,
    ended: () => (ended === null ? null : `${ended}. Its last line: ${last}`),
  };
}

/** Up to 3.3, etcd cannot write with version 3 of its interface through a Unix socket. */
function put(socketPath: string, program: EtcdBinary, timeoutMs: number): Promise<boolean> {
  const base64 = (text: string): string => Buffer.from(text).toString("base64");
  const isOld = isOlderThanEtcd34(program);
  const [method, path, body] = isOld
    ? ["PUT", "/v2/keys/drill", "value=drill"]
    : ["POST", "/v3/kv/put", JSON.stringify({ key: base64("drill"), value: base64("drill") })];
  const headers = isOld ? { "Content-Type": "application/x-www-form-urlencoded" } : {};
  return new Promise((done) => {
    const asked = request({ socketPath, path, method, headers, timeout: timeoutMs }, (answer) => {
      answer.resume();
      answer.on("end", () => done(answer.statusCode === 200 || answer.statusCode === 201));
    });
    asked.on("timeout", () => asked.destroy());
    asked.on("error", () => done(false));
    asked.end(body);
  });
}
