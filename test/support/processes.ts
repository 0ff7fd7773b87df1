/** Helpers that start the quorate CLI, scripts and Redis as child processes in tests. */

import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { join } from "node:path";

import { build } from "esbuild";
import { setTimeout as sleep } from "node:timers/promises";

import { repositoryRoot } from "./repository.ts";

/**
 * The command that runs the bundled CLI, which starts much faster than running the TypeScript
 * sources.
 */
export const bundledCliCommand = [process.execPath, join(repositoryRoot, "dist/cli.js")] as const;

export async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return port;
}

interface RedisServer {
  readonly url: string;
  /** Kills the server with SIGKILL and waits for it to exit. */
  readonly kill: () => Promise<void>;
  /** Restarts the server on the same port. It recovers its data from the append-only file. */
  readonly start: () => Promise<void>;
}

/** Starts Redis with an append-only file in `directory` and any additional arguments. */
export async function startRedisServer(
  directory: string,
  extraArgs: readonly string[] = [],
): Promise<RedisServer> {
  const port = await findFreePort();
  let server: ChildProcess | null = null;
  const start = async (): Promise<void> => {
    const baseArgs = [
      "--port",
      String(port),
      "--bind",
      "127.0.0.1",
      "--dir",
      directory,
      "--save",
      "",
    ];
    server = spawn("redis-server", [...baseArgs, "--appendonly", "yes", ...extraArgs], {
      stdio: "ignore",
    });
    await pollUntil("Redis to listen", 30, () => isListening(port));
  };
  await start();
  return {
    url: `redis://127.0.0.1:${port}`,
    start,
    kill: async () => {
      const exited =
        server === null || server.exitCode !== null || server.signalCode !== null
          ? null
          : once(server, "exit");
      server?.kill("SIGKILL");
      await exited;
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

interface QuorateProcess {
  readonly child: ChildProcess;
  /** The exit code, or null if the process was killed by a signal. */
  readonly ended: Promise<number | null>;
  readonly out: () => string;
  readonly err: () => string;
}

/** Starts the bundled CLI in the repository root, and captures its output. */
export function spawnQuorate(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  cwd = repositoryRoot,
): QuorateProcess {
  const [node, program] = bundledCliCommand;
  const child = spawn(node, [program, ...args], {
    cwd,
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

/** Runs TypeScript source in a new process. Imports are relative to the repository root. */
export async function spawnTypeScriptSnippet(
  contents: string,
): Promise<ChildProcessWithoutNullStreams> {
  const stdin = { contents, resolveDir: repositoryRoot, loader: "ts" } as const;
  const { outputFiles } = await build({
    stdin,
    write: false,
    bundle: true,
    format: "esm",
    platform: "node",
    logLevel: "warning",
  });
  return spawn(process.execPath, ["--input-type=module", "--eval", outputFiles[0]!.text]);
}

/** Polls a condition, and throws if it is not true within `seconds`. */
export async function pollUntil(
  description: string,
  seconds: number,
  condition: () => Promise<boolean> | boolean,
): Promise<void> {
  const deadline = Date.now() + seconds * 1000;
  while (!(await condition())) {
    if (Date.now() > deadline)
      throw new Error(`timed out after ${seconds} s waiting for ${description}`);
    await sleep(50);
  }
}
