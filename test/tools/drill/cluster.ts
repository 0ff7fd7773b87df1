/**
 * Starts and controls a cluster of etcd servers, by default of three. Other etcd servers on the machine are
 * unaffected, because the cluster signals only its child processes and keeps data and sockets in a
 * private temporary directory.
 */

import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, rmSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import { extractLogMessages } from "#checker/analysis/logs/parse/extract-message.ts";
import { parseLogLineMetadata } from "#checker/analysis/logs/parse/origin.ts";
import {
  createSelfCleaningDirectory,
  spawnServerWithWatchdog,
  type ServerProcess,
} from "./processes.ts";

/** The names of the three members, which are the same as in the model's built-in scenarios. */
export const memberNames = ["mn-0", "mn-1", "sn-2"] as const;
export type MemberName = (typeof memberNames)[number];

/** An etcd executable and the version that it reports. */
interface EtcdBinary {
  readonly path: string;
  readonly version: string;
}

/** Runs an etcd executable with `--version`, and returns its path and version. */
export function inspectEtcdBinary(path: string): EtcdBinary {
  const output = execFileSync(path, ["--version"], { encoding: "utf8" });
  const version = /^etcd Version: (3\.\S+)/m.exec(output)?.[1];
  if (version === undefined) throw new Error(`${path}: expected an executable of etcd 3.`);
  // Make a relative path absolute, because each server runs in its own directory. Leave a bare name
  // to be looked up in PATH.
  return { path: path.includes("/") ? resolve(path) : path, version };
}

export const isOlderThanEtcd34 = ({ version }: EtcdBinary): boolean => /^3\.[0-3]\./.test(version);

/** The configuration that all servers of a cluster share. */
export interface EtcdServerSettings {
  readonly binary: EtcdBinary;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** etcd's --pre-vote. This and the following settings need etcd 3.4 or later. */
  readonly preVote: boolean;
  /**
   * Whether a member lacks PreVote while it is cut off. It then returns one term ahead, as in the
   * scenario `rejoin`.
   */
  readonly isPreVoteLate?: boolean;
  /** etcd's --initial-election-tick-advance. */
  readonly tickAdvance: boolean;
  readonly logger: "zap" | "capnslog";
}

/** The network that connects the members. */
export interface PeerNetwork<Name extends string = MemberName> {
  /** Returns the URL on which a member listens for peers, and the URL at which they reach it. */
  readonly urlsOf: (member: Name) => { readonly listen: string; readonly peer: string };
  /** Wraps `command` so that it runs on the member's host. */
  readonly commandOn: (member: Name, command: readonly string[]) => readonly string[];
}

/** A line that a running server has logged. */
export interface ObservedLine<Name extends string = MemberName> {
  /** The time in Unix milliseconds, as printed in the line or else when it was received. */
  readonly atMs: number;
  readonly member: Name;
  readonly text: string;
  /** The parsed line, or null if the Raft library did not log it. */
  readonly raft: ParsedRaftLine | null;
}

/** The names of a member's Unix sockets in the cluster's directory. etcd requires a port in them. */
export const peerSocketName = (member: string): string => `${member}:1`;
const clientSocketName = (member: string): string => `${member}:2`;

/**
 * A leader counts as stable once no election has been logged for this many election timeouts. A
 * member without a leader would campaign within that time.
 */
const quietTimeouts = 2;
/** The maximum time to wait for a condition, in election timeouts. */
const maxWaitTimeouts = 100;
const pollIntervalMs = 10;

const electionLineKinds: ReadonlySet<string> = new Set([
  "startingElection",
  "becameCandidate",
  "becamePreCandidate",
  "becameLeader",
  "becameFollower",
  "newRaft",
]);

const isElectionLine = ({ raft }: ObservedLine<string>): boolean =>
  raft !== null && electionLineKinds.has(raft.kind);

/** The key that clients read and write, in the base64 encoding of etcd's JSON gateway. */
const key = btoa("drill");

export class EtcdCluster<Name extends string = MemberName> {
  readonly directory = join(tmpdir(), `quorate-drill-${randomUUID().slice(0, 8)}`);
  /** The lines that the members have logged so far, in order of arrival. */
  readonly lines: ObservedLine<Name>[] = [];
  readonly settings: EtcdServerSettings;
  readonly members: readonly Name[];
  private readonly network: PeerNetwork<Name>;
  private readonly running = new Map<Name, ServerProcess>();
  private readonly removeDirectory = createSelfCleaningDirectory(this.directory);

  /** Creates the cluster's directory, without starting a server. */
  constructor(
    settings: EtcdServerSettings,
    network: PeerNetwork<NoInfer<Name>>,
    members: readonly string[] = memberNames,
  ) {
    this.members = members as readonly Name[];
    this.settings = settings;
    this.network = network;
  }

  logFileOf(member: Name): string {
    return join(this.directory, "logs", `${member}.log`);
  }

  /** Starts a server, with the cluster's settings unless `preVote` overrides that one. */
  start(member: Name, preVote = this.settings.preVote): void {
    // A killed server leaves its sockets behind, and etcd refuses to listen on them again.
    for (const socket of [peerSocketName(member), clientSocketName(member)])
      rmSync(join(this.directory, socket), { force: true });
    const command = [this.settings.binary.path, ...this.buildServerArguments(member, preVote)];
    const server = spawnServerWithWatchdog(
      this.network.commandOn(member, command),
      this.directory,
      (text) => this.recordLine(member, text),
    );
    this.running.set(member, server);
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(member: Name): Promise<void> {
    const server = this.running.get(member);
    this.running.delete(member);
    if (server === undefined || server.exitStatus() !== null) return;
    server.process.kill("SIGKILL");
    await once(server.process, "close");
  }

  pidOf(member: Name): number {
    return this.running.get(member)!.process.pid!;
  }

  /** Pauses or resumes a member with SIGSTOP or SIGCONT. */
  setPaused(member: Name, isPaused: boolean): void {
    this.running.get(member)?.process.kill(isPaused ? "SIGSTOP" : "SIGCONT");
  }

  /** Kills every server. The log files are complete afterward. */
  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => this.kill(member)));
  }

  /** Kills every server and removes the directory. */
  async close(): Promise<void> {
    await this.stop();
    this.removeDirectory();
  }

  /** Writes the key through a member. Returns whether the write was acknowledged in time. */
  async write(member: Name, value: string, timeoutMs: number): Promise<boolean> {
    // Before 3.4, the v3 gateway fails on a Unix socket.
    const [method, path, body] = isOlderThanEtcd34(this.settings.binary)
      ? ["PUT", `/v2/keys/drill?value=${value}`, ""]
      : ["POST", "/v3/kv/put", JSON.stringify({ key, value: btoa(value) })];
    return (await this.sendRequest(member, { method, path, body }, timeoutMs)) !== null;
  }

  /**
   * Performs a linearizable read of the key through a member of etcd 3.4 or later.
   *
   * @returns The value, "" if the key does not exist, or null if the read fails or times out.
   */
  async read(member: Name, timeoutMs: number): Promise<string | null> {
    const range = { method: "POST", path: "/v3/kv/range", body: JSON.stringify({ key }) };
    const response = await this.sendRequest(member, range, timeoutMs);
    if (response === null) return null;
    const { kvs } = JSON.parse(response) as { kvs?: [{ value: string }] };
    return kvs === undefined ? "" : atob(kvs[0].value);
  }

  /**
   * Polls until `find` returns something other than undefined, and returns it.
   *
   * @throws Error if a server exits or the wait times out.
   */
  async waitFor<Found>(description: string, find: () => Found | undefined): Promise<Found> {
    const deadlineMs = performance.now() + maxWaitTimeouts * this.settings.electionMs;
    while (performance.now() < deadlineMs) {
      const found = find();
      if (found !== undefined) return found;
      for (const [member, server] of this.running) {
        if (server.exitStatus() !== null)
          throw new Error(
            `${member} exited while waiting for ${description}: ${server.exitStatus()}`,
          );
      }
      await sleep(pollIntervalMs);
    }
    throw new Error(`timed out waiting for ${description}`);
  }

  /** Waits until there is a leader and no election has been logged for two election timeouts. */
  waitForStableLeader(): Promise<Name> {
    const isLeader = (name: Name): boolean =>
      this.lines.findLast((line) => line.member === name && isElectionLine(line))?.raft?.kind ===
      "becameLeader";
    return this.waitFor("a stable leader", () => {
      const latest = this.lines.findLast(isElectionLine);
      const isQuiet =
        latest !== undefined && Date.now() - latest.atMs > quietTimeouts * this.settings.electionMs;
      return isQuiet ? this.members.find(isLeader) : undefined;
    });
  }

  private recordLine(member: Name, text: string): void {
    appendFileSync(this.logFileOf(member), `${text}\n`);
    for (const message of extractLogMessages(text)) {
      const wrappers = "wrappers" in message ? message.wrappers : [];
      const parsed = message.kind === "raft" ? message.parsed : null;
      const printedMs = parseLogLineMetadata(wrappers).timestamp?.ms;
      // With capnslog, etcd 3.4 prints Raft's lines with whole seconds, which is too coarse.
      const isPrecise = printedMs !== undefined && printedMs % 1000 !== 0;
      const atMs = isPrecise ? printedMs : Date.now();
      this.lines.push({ atMs, member, text, raft: parsed });
    }
  }

  private buildServerArguments(member: Name, preVote: boolean): readonly string[] {
    const { binary, heartbeatMs, electionMs, tickAdvance, logger } = this.settings;
    const { urlsOf } = this.network;
    const clientUrl = `unix://${clientSocketName(member)}`;
    const args = [
      `--name=${member}`,
      `--data-dir=${join(this.directory, member)}`,
      `--listen-peer-urls=${urlsOf(member).listen}`,
      `--initial-advertise-peer-urls=${urlsOf(member).peer}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--initial-cluster=${this.members.map((name) => `${name}=${urlsOf(name).peer}`).join()}`,
      `--initial-cluster-token=${this.directory}`,
      `--heartbeat-interval=${heartbeatMs}`,
      `--election-timeout=${electionMs}`,
    ];
    if (isOlderThanEtcd34(binary)) return args;
    args.push(
      `--pre-vote=${preVote}`,
      `--initial-election-tick-advance=${tickAdvance}`,
      `--logger=${logger}`,
    );
    if (logger === "zap") args.push("--log-outputs=stderr");
    return args;
  }

  /** Sends a client request. Returns the response's body, or null if it fails or times out. */
  private sendRequest(
    member: Name,
    { method, path, body }: { method: string; path: string; body: string },
    timeoutMs: number,
  ): Promise<string | null> {
    const socketPath = join(this.directory, clientSocketName(member));
    const signal = AbortSignal.timeout(timeoutMs);
    return new Promise((resolve) => {
      const outgoing = request({ socketPath, method, path, signal }, (response) => {
        const isSuccess = response.statusCode === 200 || response.statusCode === 201;
        let text = "";
        response.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
        response.on("error", () => resolve(null));
        response.on("end", () => resolve(isSuccess ? text : null));
      });
      outgoing.on("error", () => resolve(null));
      outgoing.end(body);
    });
  }
}
