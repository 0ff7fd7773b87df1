/** Real processes for tests: quorate itself, scripts, and a redis-server of one's own. */

import { spawn } from "node:child_process";
import type { ChildProcess, ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { join } from "node:path";

import { build } from "esbuild";

import { bundle } from "../../../.ci/build.ts";
import { root } from "../../support/figures.ts";

/** Where the packages are that no bundle has. */
const folder = mkdtempSync(join(root, "node_modules", ".quorate-"));
process.once("exit", () => rmSync(folder, { recursive: true }));
await bundle(folder);

/** The command line: from its sources each start would take ten times as long. */
export const cli = [process.execPath, join(folder, "cli.js")] as const;

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return port;
}

export interface RedisServer {
  readonly url: string;
  /** As a power cut does: SIGKILL. */
  readonly kill: () => Promise<void>;
  /** On the same port, with what its append-only file holds. */
  readonly start: () => Promise<void>;
}

/** Keeps an append-only file in `folder`; what else it is told is `more`. */
export async function redisServer(
  folder: string,
  more: readonly string[] = [],
): Promise<RedisServer> {
  const port = await freePort();
  let server: ChildProcess | null = null;
  const start = async (): Promise<void> => {
    const bound = ["--port", String(port), "--bind", "127.0.0.1", "--dir", folder, "--save", ""];
    server = spawn("redis-server", [...bound, "--appendonly", "yes", ...more], { stdio: "ignore" });
    await until("Redis listens", 30, () => isListening(port));
  };
  await start();
  return {
    url: `redis://127.0.0.1:${port}`,
    start,
    kill: async () => {
      const ended =
        server === null || server.exitCode !== null || server.signalCode !== null
          ? null
          : once(server, "exit");
      server?.kill("SIGKILL");
      await ended;
    },
  };
}

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });

export interface Quorate {
  readonly child: ChildProcess;
  /** The exit code, or null where a signal ended it. */
  readonly ended: Promise<number | null>;
  readonly out: () => string;
  readonly err: () => string;
}

export function quorate(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Quorate {
  const [node, program] = cli;
  const child = spawn(node, [program, ...args], {
    cwd: root,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, NO_COLOR: "1", ...env },
  });
  const texts = { out: "", err: "" };
  child.stdout.on("data", (chunk: Buffer) => (texts.out += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => (texts.err += chunk.toString()));
  const ended = new Promise<number | null>((resolve) => {
    child.on("close", (code) => resolve(code));
  });
  return { child, ended, out: () => texts.out, err: () => texts.err };
}

/** A process that runs this TypeScript, which imports by paths from the root. */
export async function running(contents: string): Promise<ChildProcessWithoutNullStreams> {
  const outfile = join(folder, "script.mjs");
  const stdin = { contents, resolveDir: root, loader: "ts" } as const;
  await build({
    stdin,
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    logLevel: "warning",
  });
  return spawn(process.execPath, [outfile]);
}

/** Looks every 50 ms, at most for `seconds`. */
export async function until(
  what: string,
  seconds: number,
  isSo: () => Promise<boolean> | boolean,
): Promise<void> {
  const deadline = Date.now() + seconds * 1000;
  while (!(await isSo())) {
    if (Date.now() > deadline) throw new Error(`not within ${seconds} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
