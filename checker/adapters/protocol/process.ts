/** Runs one process of an adapter: sends it batches of lines, collects its answers, and ends it. */

import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";

import { attempt, noop } from "es-toolkit";

import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { readLastWords, type LastWords } from "./last-words.ts";
import { quoteLine } from "./lines.ts";

/** The process has ended or hangs. The library may be to blame, so this is a finding and no usage error. */
export class AdapterDeath extends Error {
  /** @param how - A predicate, such as "exited with code 2". */
  constructor(
    readonly how: string,
    readonly isHang: boolean,
    readonly lastWords: LastWords,
  ) {
    super(`the adapter ${how}`);
  }
}

interface Batch {
  readonly size: number;
  readonly answers: string[];
  readonly finish: (answers: string[]) => void;
}

const maxAnswerMb = 16;
/** A stack of a thousand frames fits. Earlier output is dropped, however much a library logs. */
const keptErrorCharacters = 128 * 1024;
/** The time for a process to end by itself once its input is closed, or for its pipes to empty after it has. */
const graceMs = 500;

const isWindows = process.platform === "win32";

export class AdapterProcess {
  /** Why the process can answer no more commands, or null while it can. */
  end: Error | null = null;
  /** The number of answers so far. */
  answered = 0;

  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  readonly #batches: Batch[] = [];
  #partialLine = "";
  #errorOutput = "";

  /** @param onErrorOutput - Gets what the adapter writes to standard error. */
  constructor([program, ...args]: readonly string[], onErrorOutput: (text: string) => void = noop) {
    // In a process group of its own, it can be ended with its children, and a Ctrl-C reaches only us.
    const child = spawn(program!, args, { detached: !isWindows });
    this.#child = child;
    this.#closed = new Promise((resolve) => child.on("close", resolve));

    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#receive(text));
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#errorOutput += text;
      if (this.#errorOutput.length > 2 * keptErrorCharacters)
        this.#errorOutput = this.#errorOutput.slice(-keptErrorCharacters);
      onErrorOutput(text);
    });
    // A write fails if the process has ended, which "exit" reports with its cause.
    child.stdin.on("error", noop);
    child.on("error", (error) => this.abort(describeSpawnError(program!, error)));
    child.on("exit", (code, signal) => void this.#reportExit(code, signal));
  }

  get isAwaited(): boolean {
    return this.#batches.length > 0;
  }

  /** Sends `size` lines in one write. If fewer answers come back, `end` says why. */
  exchange(lines: string, size: number): Promise<string[]> {
    if (this.end !== null) return Promise.resolve([]);
    this.#child.stdin.write(lines);
    return new Promise((finish) => this.#batches.push({ size, answers: [], finish }));
  }

  abortAsHung(waitedMs: number): void {
    const how = `gave no answer for ${waitedMs / 1000} s`;
    this.abort(new AdapterDeath(how, true, readLastWords(this.#errorOutput)));
  }

  /** Ends the process and its children at once. */
  abort(reason: Error): void {
    if (this.end !== null) return;
    this.end = reason;
    this.#kill();
    const { stdin, stdout, stderr } = this.#child;
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
    for (const { answers, finish } of this.#batches.splice(0)) finish(answers);
  }

  /** Lets the process end by itself, so that it can write a profile or its coverage. */
  async stop(): Promise<void> {
    if (this.end === null) {
      this.#child.stdin.end();
      await this.#awaitPipes();
    }
    this.abort(new Error("the adapter was stopped"));
  }

  #receive(text: string): void {
    let start = 0;
    for (let end = text.indexOf("\n"); end !== -1; end = text.indexOf("\n", start)) {
      this.#receiveLine(this.#partialLine + text.slice(start, end));
      this.#partialLine = "";
      start = end + 1;
    }
    this.#partialLine += text.slice(start);

    if (this.#partialLine.length > maxAnswerMb * 2 ** 20)
      this.abort(
        new UsageError(
          `the adapter wrote more than ${maxAnswerMb} MB without ending its line, which begins ${quoteLine(this.#partialLine)}. Each answer must be one line.`,
        ),
      );
  }

  #receiveLine(line: string): void {
    const batch = this.#batches[0];
    if (batch === undefined) {
      this.abort(
        new UsageError(
          `the adapter wrote ${quoteLine(line)} when no command awaited an answer. Write one line for each command, and all other output to standard error.`,
        ),
      );
      return;
    }
    this.answered += 1;
    if (batch.answers.push(line) === batch.size) this.#batches.shift()!.finish(batch.answers);
  }

  async #reportExit(code: number | null, signal: string | null): Promise<void> {
    if (this.end !== null) return;
    // A child that is left behind would keep the pipes open, which may still hold the cause.
    this.#kill();
    await this.#awaitPipes();
    const how = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
    this.abort(new AdapterDeath(how, false, readLastWords(this.#errorOutput)));
  }

  async #awaitPipes(): Promise<void> {
    await Promise.race([this.#closed, sleep(graceMs, undefined, { ref: false })]);
  }

  #kill(): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    if (isWindows) {
      spawnSync("taskkill", ["/pid", String(pid), "/t", "/f"]);
      this.#child.kill();
    } else {
      // This fails if the whole group has already ended.
      attempt(() => process.kill(-pid, "SIGKILL"));
    }
  }
}

function describeSpawnError(program: string, error: NodeJS.ErrnoException): UsageError {
  const reasons: Record<string, string> = {
    ENOENT: "no such program. For a file in this folder, begin its name with ./",
    EACCES: "it is not executable. For a script, name its interpreter first, as in: node FILE",
  };
  const reason = reasons[error.code ?? ""] ?? describeSystemError(error);
  return new UsageError(`cannot start the adapter ${program}: ${reason}`);
}
