/** Runs one process of an adapter: sends it batches of lines, collects its answers, and ends it. */

import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";

import { attempt, noop } from "es-toolkit";

import { UsageError } from "#traces/util/usage-error.ts";
import { hideArguments } from "./hide-arguments.ts";
import { excerptLines, parseErrorOutput, type CrashReport } from "./error-output.ts";
import { formatCommand, helloCommand, isPanicLine, quoteLine } from "./lines.ts";
import { spawnGroup } from "./process-group.ts";

/** The process has ended or hangs. The library may be to blame, so this is a finding and no usage error. */
export class AdapterCrash extends Error {
  /** @param how - A predicate, such as "exited with code 2". */
  constructor(
    how: string,
    readonly isHang: boolean,
    readonly report: CrashReport,
    /** The same before the command's arguments were hidden in them. They must not be saved. */
    readonly rawReport: CrashReport,
  ) {
    super(`the adapter ${how}`);
  }
}

/** The process has reported a panic, and then ended. That is one failure, and its other runs are merely cut short. */
export class ExitAfterPanic extends Error {}

export interface ProcessOptions {
  /** Whether another process of the adapter is running. */
  readonly hasSibling: boolean;
  readonly onErrorOutput: (text: string) => void;
}

interface Batch {
  readonly size: number;
  readonly answers: string[];
  readonly finish: (answers: string[]) => void;
}

const maxAnswerMb = 16;
/** A stack of a thousand frames fits. Earlier output is dropped, however much a library logs. */
const keptErrorCharacters = 128 * 1024;
const maxLinesInError = 30;
/** The time for a process to answer its last commands, or for its pipes to empty after it has ended. */
const graceMs = 500;
/** The time for a process that has answered everything to write a profile or its coverage, and end. */
const exitMs = 10_000;

/** The commands whose processes do not end with their input. Nobody waits for those a second time. */
const lingeringCommands = new WeakSet<readonly string[]>();

export class AdapterProcess {
  /** Why the process can answer no more commands, or null while it can. */
  end: Error | null = null;
  /** The number of answers so far. */
  answered = 0;
  /** The answer to "hello", unless the process ends first. */
  readonly greeting: Promise<string[]>;

  readonly #child: ChildProcessWithoutNullStreams;
  readonly #kill: () => void;
  readonly #closed: Promise<boolean>;
  readonly #decoder = new TextDecoder("utf-8", { fatal: true });
  readonly #batches: Batch[] = [];
  /** Settles once the process is gone, and with it any lock or port that the next one needs. */
  #gone: Promise<void> | undefined;
  #partialLine = "";
  #lastLine = "";
  #errorOutput = "";

  /** @throws UsageError if the command cannot be started. */
  constructor(
    readonly command: readonly string[],
    private readonly options: ProcessOptions,
  ) {
    const { child, kill } = spawnGroup(command, (error) => this.abort(error));
    this.#child = child;
    this.#kill = kill;
    this.#closed = new Promise((resolve) => child.on("close", () => resolve(true)));

    child.stdout.on("data", (bytes: Buffer) => this.#receive(bytes));
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#errorOutput += text;
      if (this.#errorOutput.length > 2 * keptErrorCharacters)
        this.#errorOutput = this.#errorOutput.slice(-keptErrorCharacters);
      options.onErrorOutput(text);
    });
    // A write fails if the process has ended, which "exit" reports with its cause.
    child.stdin.on("error", noop);
    child.on("exit", (code, signal) => void this.#reportExit(code, signal));

    child.stdin.write(formatCommand(helloCommand, 0));
    this.greeting = this.#expect(1);
  }

  get isAwaited(): boolean {
    return this.#batches.length > 0;
  }

  /** Sends `size` lines in one write. If fewer answers come back, `end` says why. */
  async exchange(lines: string, size: number): Promise<string[]> {
    // A process that died of these commands could lose its greeting too, and would seem not to have started.
    if (this.answered === 0) await this.greeting;
    if (this.end !== null) return this.#gone!.then(() => []);
    this.#child.stdin.write(lines);
    return this.#expect(size);
  }

  abortAsHung(waitedMs: number): void {
    this.abort(this.#explainEnd(`gave no answer for ${waitedMs / 1000} s`, true));
  }

  /** Ends the process and its children at once. */
  abort(reason: Error): void {
    this.end ??= reason;
    this.#gone ??= this.#destroy();
  }

  /** Lets the process end by itself, and ends it if it does not. */
  stop(reason = new Error("the adapter was stopped")): Promise<void> {
    this.end ??= reason;
    return (this.#gone ??= this.#awaitExit().then(() => this.#destroy()));
  }

  #expect(size: number): Promise<string[]> {
    return new Promise((finish) => this.#batches.push({ size, answers: [], finish }));
  }

  #receive(bytes: Buffer): void {
    const [, text] = attempt(() => this.#decoder.decode(bytes, { stream: true }));
    if (text === null)
      return this.abort(
        new UsageError(
          "the adapter wrote bytes that are not UTF-8. Set the encoding of its output, and write a binary body in Base64.",
        ),
      );

    let start = 0;
    for (let end = text.indexOf("\n"); end !== -1; end = text.indexOf("\n", start)) {
      this.#receiveLine(this.#partialLine + text.slice(start, end));
      this.#partialLine = "";
      start = end + 1;
    }
    this.#partialLine += text.slice(start);

    if (this.#partialLine.length > maxAnswerMb * 2 ** 20) {
      this.abort(
        new UsageError(
          `the adapter wrote more than ${maxAnswerMb} MB without ending its line, which begins ${quoteLine(this.#partialLine)}. Each answer must be one line.`,
        ),
      );
      this.#partialLine = "";
    }
  }

  #receiveLine(line: string): void {
    const batch = this.#batches[0];
    if (batch === undefined)
      return this.abort(
        new UsageError(
          `the adapter wrote ${quoteLine(line)} when no command awaited an answer. Write one line for each command, and all other output to standard error.`,
        ),
      );
    this.answered += 1;
    this.#lastLine = line;
    if (batch.answers.push(line) === batch.size) this.#batches.shift()!.finish(batch.answers);
  }

  async #reportExit(code: number | null, signal: string | null): Promise<void> {
    if (this.end !== null) return;
    // A child that is left behind would keep the pipes open, which may still hold the cause.
    this.#kill();
    await this.#closesWithin(graceMs);
    const how = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
    this.abort(isPanicLine(this.#lastLine) ? new ExitAfterPanic() : this.#explainEnd(how, false));
  }

  #explainEnd(how: string, isHang: boolean): Error {
    if (this.answered > 0) {
      const shown = hideArguments(this.#errorOutput, this.command);
      return new AdapterCrash(
        how,
        isHang,
        parseErrorOutput(shown),
        parseErrorOutput(this.#errorOutput),
      );
    }

    const { hasSibling } = this.options;
    const subject = hasSibling ? "a second process of the adapter" : "the adapter";
    const sentences = [
      isHang ? `${subject} ${how} to "hello".` : `${subject} ${how} before it answered "hello".`,
    ];
    if (hasSibling) sentences.push("If it holds a lock or a port, use --jobs 1.");
    else if (isHang) sentences.push("It must end each answer with a newline, and flush it.");

    const { cause, lines } = parseErrorOutput(this.#errorOutput);
    if (cause === null) return new UsageError(sentences.join(" "));
    const excerpt = excerptLines(lines, cause, maxLinesInError).map((line) => `  ${line}`);
    return new UsageError(`${sentences.join(" ")} It wrote:`, ...excerpt);
  }

  async #awaitExit(): Promise<void> {
    this.#child.stdin.end();
    if (await this.#closesWithin(graceMs)) return;
    if (this.isAwaited || lingeringCommands.has(this.command)) return;
    if (!(await this.#closesWithin(exitMs))) lingeringCommands.add(this.command);
  }

  async #destroy(): Promise<void> {
    this.#kill();
    await this.#closesWithin(graceMs);
    const { stdin, stdout, stderr } = this.#child;
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
    for (const { answers, finish } of this.#batches.splice(0)) finish(answers);
  }

  async #closesWithin(ms: number): Promise<boolean> {
    const timer = new AbortController();
    const hasClosed = await Promise.race([this.#closed, sleep(ms, false, timer)]);
    timer.abort();
    return hasClosed;
  }
}
