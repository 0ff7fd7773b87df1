/**
 * Manages one process of an adapter: writes batches of commands to it, collects the responses, and ends it.
 *
 * A process can end at any time, and who is to blame depends on when. For example, one that exits before it
 * responds to "hello" has a wrong command line, which is a usage error. One that exits later may have hit a
 * failed assertion in the library, which is a finding. `end` holds the error that says which it was.
 */

import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";

import { attempt, noop } from "es-toolkit";

import { UsageError } from "#traces/util/usage-error.ts";
import { hideArguments } from "./hide-arguments.ts";
import { excerptLines, parseErrorOutput, type CrashReport } from "./error-output.ts";
import { formatCommand, helloCommand, isPanicLine, quoteLine } from "./lines.ts";
import { spawnGroup } from "./process-group.ts";

/** The process exited or hung during a run. The library may be to blame, so this becomes a violation of NoPanic. */
export class AdapterCrash extends Error {
  /** @param how - For example, "exited with code 2". It is part of the signature that saved runs store, so keep its words. */
  constructor(
    how: string,
    readonly isHang: boolean,
    readonly report: CrashReport,
    /** The report before the adapter's arguments were hidden. It may contain a secret, so never save it. */
    readonly rawReport: CrashReport,
  ) {
    super(`the adapter ${how}`);
  }
}

/** The process reported a panic and then exited. Only that run has failed. The process's other runs are just interrupted. */
export class ExitAfterPanic extends Error {}

export interface ProcessOptions {
  /** Whether another process of the adapter is running. */
  readonly hasSibling: boolean;
  readonly onErrorOutput: (text: string) => void;
}

interface Batch {
  readonly size: number;
  readonly responses: string[];
  readonly finish: (responses: string[]) => void;
}

const maxResponseMb = 16;
/** We keep only the end of the standard error, since a library may log a lot. This fits a stack of a thousand frames. */
const keptErrorCharacters = 128 * 1024;
const maxLinesInError = 30;
/** How long a process gets to respond to its last commands, or its pipes get to drain after it has exited. */
const graceMs = 500;
/** How long an idle process gets to exit. It may have to write a profile or its code coverage first. */
const exitMs = 10_000;

/** The command lines whose processes did not exit when their input was closed. We do not wait for those again. */
const lingeringCommands = new WeakSet<readonly string[]>();

export class AdapterProcess {
  /** Why the process accepts no more commands, or null while it does. */
  end: Error | null = null;
  responseCount = 0;
  /** Resolves to the response to "hello" as its only line, or to no lines if the process ends first. */
  readonly helloResponse: Promise<string[]>;

  readonly #child: ChildProcessWithoutNullStreams;
  readonly #kill: () => void;
  readonly #closed: Promise<boolean>;
  readonly #decoder = new TextDecoder("utf-8", { fatal: true });
  readonly #batches: Batch[] = [];
  /** Resolves once the process has exited, and has thus released any lock or port that the next one needs. */
  #terminated: Promise<void> | undefined;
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
    // A write fails if the process has exited. We ignore that, because the "exit" event reports it with the cause.
    child.stdin.on("error", noop);
    child.on("exit", (code, signal) => void this.#reportExit(code, signal));

    child.stdin.write(formatCommand(helloCommand, 0));
    this.helloResponse = this.#expect(1);
  }

  get isAwaited(): boolean {
    return this.#batches.length > 0;
  }

  /** Sends `size` lines in one write. If fewer responses arrive, `end` says why. */
  async exchange(lines: string, size: number): Promise<string[]> {
    // If these commands crashed the process, it could lose a buffered response to "hello", and would seem never
    // to have started. So wait for that response first.
    if (this.responseCount === 0) await this.helloResponse;
    if (this.end !== null) return this.#terminated!.then(() => []);
    this.#child.stdin.write(lines);
    return this.#expect(size);
  }

  abortAsHung(waitedMs: number): void {
    this.abort(this.#explainEnd(`did not respond for ${waitedMs / 1000} s`, true));
  }

  /** Kills the process and its children at once. */
  abort(reason: Error): void {
    this.end ??= reason;
    this.#terminated ??= this.#destroy();
  }

  /** Closes the process's input, and kills the process if it does not then exit by itself. */
  stop(reason = new Error("the adapter was stopped")): Promise<void> {
    this.end ??= reason;
    return (this.#terminated ??= this.#awaitExit().then(() => this.#destroy()));
  }

  #expect(size: number): Promise<string[]> {
    return new Promise((finish) => this.#batches.push({ size, responses: [], finish }));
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

    if (this.#partialLine.length > maxResponseMb * 2 ** 20) {
      this.abort(
        new UsageError(
          `the adapter wrote more than ${maxResponseMb} MB without ending its line, which begins ${quoteLine(this.#partialLine)}. Each response must be one line.`,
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
          `the adapter wrote ${quoteLine(line)} when no command was waiting for a response. Write one line for each command, and all other output to standard error.`,
        ),
      );
    this.responseCount += 1;
    this.#lastLine = line;
    if (batch.responses.push(line) === batch.size) this.#batches.shift()!.finish(batch.responses);
  }

  async #reportExit(code: number | null, signal: string | null): Promise<void> {
    if (this.end !== null) return;
    // The pipes may still hold the cause, so wait until they close. A surviving child would keep them open.
    this.#kill();
    await this.#closesWithin(graceMs);
    const how = signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
    this.abort(isPanicLine(this.#lastLine) ? new ExitAfterPanic() : this.#explainEnd(how, false));
  }

  #explainEnd(how: string, isHang: boolean): Error {
    if (this.responseCount === 0) return this.#explainFailedStart(how, isHang);
    const report = parseErrorOutput(hideArguments(this.#errorOutput, this.command));
    return new AdapterCrash(how, isHang, report, parseErrorOutput(this.#errorOutput));
  }

  #explainFailedStart(how: string, isHang: boolean): UsageError {
    const { hasSibling } = this.options;
    const subject = hasSibling ? "a second process of the adapter" : "the adapter";
    const sentences = [
      isHang
        ? `${subject} ${how} after "hello".`
        : `${subject} ${how} before it responded to "hello".`,
    ];
    if (hasSibling) sentences.push("If it holds a lock or a port, use --jobs 1.");
    else if (isHang) sentences.push("It must end each response with a newline, and flush it.");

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
    for (const { responses, finish } of this.#batches.splice(0)) finish(responses);
  }

  async #closesWithin(ms: number): Promise<boolean> {
    const timer = new AbortController();
    const hasClosed = await Promise.race([this.#closed, sleep(ms, false, timer)]);
    timer.abort();
    return hasClosed;
  }
}
