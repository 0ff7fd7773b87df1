/**
 * Hosts many runs at once in a few processes of an adapter. Each run has a *lane*: one cluster in one process.
 *
 * A round trip through a pipe takes several times as long as a step of Raft. So the lanes form two *shifts*.
 * The next commands of all lanes of a shift leave together, and while the adapter works on those, we handle
 * the answers of the other shift. Answers are handled in the order of the lanes, whichever process was
 * faster. So a seed repeats a search, although its runs learn from each other.
 */

import { setImmediate as nextTurn } from "node:timers/promises";

import { range } from "es-toolkit";

import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { hideArguments } from "./hide-arguments.ts";
import { formatCommand, helloCommand, isPanicLine, parseResponse } from "./lines.ts";
import { AdapterProcess, ExitAfterPanic } from "./process.ts";
import type { Command, Hello } from "./schema.ts";

export interface AdapterOptions {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** An adapter that gives no answer for this long hangs. */
  readonly maxCallMs: number;
  /** If set, such an adapter is taken to be paused on a breakpoint instead. */
  readonly waitsForDebugger?: boolean;
  readonly limits: Limits;
  /** Gets each line of the protocol, and the adapter's standard error. */
  readonly onTraffic?:
    ((text: string, stream: "command" | "answer" | "stderr") => void) | undefined;
}

/** Before its first answer, a command such as `go run` may have to compile the adapter. */
const startFactor = 6;
const watchIntervalMs = 50;

/** More lanes save no time, and delay what one run learns from another. */
export const maxClusterSlots = 64;

interface Request {
  readonly commands: readonly Command[];
  readonly resolve: (lines: readonly string[]) => void;
}

export class ClusterSlot {
  /** The process that hosts the current run, or null if the lane is idle. */
  process: AdapterProcess | null = null;
  request: Request | null = null;
  /** The answers to that request, once they have arrived. */
  lines: readonly string[] = [];

  /** @param slot - The position of its process in the pool. */
  constructor(
    readonly slot: number,
    readonly cluster: number,
  ) {}

  /** Returns the line that answers each command. If some are missing, the `end` of the process says why. */
  ask(commands: readonly Command[]): Promise<readonly string[]> {
    return new Promise((resolve) => (this.request = { commands, resolve }));
  }

  /** Makes a text of the adapter fit to be saved. */
  hideArguments(text: string): string {
    return hideArguments(text, this.process!.command);
  }
}

/** The commands that one process has got from one shift. */
interface Exchange {
  readonly process: AdapterProcess;
  readonly lanes: readonly ClusterSlot[];
  readonly answers: Promise<string[]>;
}

interface Shift {
  readonly lanes: readonly ClusterSlot[];
  exchanges: readonly Exchange[];
}

/** Begins a run in an idle lane, or returns null if there is none to begin now. */
export type RunStarter = (lane: ClusterSlot, busyLanes: number) => Promise<void> | null;

export class AdapterPool {
  /** Whether it has waited for a debugger. */
  hasWaited = false;

  readonly #processes: AdapterProcess[] = [];
  readonly #silences = new WeakMap<AdapterProcess, { answered: number; ms: number }>();
  #watch: NodeJS.Timeout | undefined;
  #busyLanes = 0;
  #errors: unknown[] = [];

  /** The caller must `stop` the pool. */
  constructor(private readonly options: AdapterOptions) {}

  /** @throws UsageError if the adapter cannot say what it supports. */
  async greet(): Promise<Hello> {
    const process = this.#startProcess(0);
    const [line] = await process.greeting;
    if (line === undefined) throw process.end!;
    return parseResponse(line, helloCommand) as Hello;
  }

  /**
   * Calls `start` for idle lanes, until all are idle and it returns null.
   *
   * @param laneCount - If it exceeds `processCount`, the adapter must keep `clusters` apart.
   * @throws The first error of any run, once the others have been ended.
   */
  async serve(laneCount: number, processCount: number, start: RunStarter): Promise<void> {
    const lanes = range(laneCount).map(
      (i) => new ClusterSlot(i % processCount, Math.floor(i / processCount)),
    );
    // With an even number of processes, each then serves one shift, and gets batches of twice the size.
    const shifts = [0, 1].map((parity): Shift => ({
      lanes: lanes.filter((_, i) => i % 2 === parity),
      exchanges: [],
    }));

    let isActive;
    do {
      isActive = false;
      for (const shift of shifts) if (await this.#takeTurn(shift, start)) isActive = true;
    } while (isActive);
    if (this.#errors.length > 0) throw this.#errors.splice(0)[0];
  }

  [Symbol.asyncDispose] = () => this.stop();

  /** Ends all processes. Later runs get new ones. */
  async stop(): Promise<void> {
    clearInterval(this.#watch);
    this.#watch = undefined;
    await Promise.all(this.#processes.splice(0).flatMap((process) => process.stop()));
  }

  /** Hands a shift its answers, and sends its next commands. Returns false if it had nothing to do. */
  async #takeTurn(shift: Shift, start: RunStarter): Promise<boolean> {
    for (const { lanes, answers } of shift.exchanges) {
      const lines = await answers;
      let start = 0;
      for (const lane of lanes)
        lane.lines = lines.slice(start, (start += lane.request!.commands.length));
    }

    // What the library has logged during a command is in another pipe, and must be shown before the answer.
    if (this.options.onTraffic) await nextTurn();

    let isActive = shift.exchanges.length > 0;
    let mayStart = this.#errors.length === 0;
    for (const lane of shift.lanes) {
      if (lane.process !== null) this.#settle(lane);
      else if (mayStart) mayStart = this.#startRun(lane, start);
      isActive ||= lane.process !== null;
    }

    // Each run now goes on until it has its next command.
    if (isActive) await nextTurn();
    shift.exchanges = this.#send(shift.lanes);
    return isActive;
  }

  #settle(lane: ClusterSlot): void {
    const { lines, request, process } = lane;
    for (const line of lines) this.options.onTraffic?.(line, "answer");

    // A run reads its answers only if it has all of them, and it must get as far as its own panic.
    const hasCausedExit = process!.end instanceof ExitAfterPanic && isPanicLine(lines.at(-1) ?? "");
    request!.resolve(
      hasCausedExit ? request!.commands.map((_, i) => lines[i] ?? lines.at(-1)!) : lines,
    );
    lane.request = null;
  }

  #startRun(lane: ClusterSlot, start: RunStarter): boolean {
    const run = start(lane, this.#busyLanes);
    if (run === null) return false;

    const last = this.#processes[lane.slot];
    // A wrong line can arrive between two runs, and must not be forgotten with its process.
    const isFinal = last?.end instanceof UsageError || last?.end instanceof LimitReachedError;
    lane.process = last && (last.end === null || isFinal) ? last : this.#startProcess(lane.slot);
    this.#busyLanes += 1;
    void run
      .catch((error: Error) => {
        this.#errors.push(error);
        for (const process of this.#processes) process?.abort(error);
      })
      .finally(() => {
        lane.process = null;
        this.#busyLanes -= 1;
      });
    return true;
  }

  #send(lanes: readonly ClusterSlot[]): Exchange[] {
    const lanesByProcess = new Map<AdapterProcess, ClusterSlot[]>();
    for (const lane of lanes) {
      if (lane.process === null) continue;
      lanesByProcess.getOrInsert(lane.process, []).push(lane);
    }

    return Array.from(lanesByProcess, ([process, own]) => {
      let lines = "";
      let count = 0;
      for (const { request, cluster } of own) {
        for (const command of request!.commands) lines += formatCommand(command, cluster);
        count += request!.commands.length;
      }
      this.options.onTraffic?.(lines, "command");
      return { process, lanes: own, answers: process.exchange(lines, count) };
    });
  }

  #startProcess(slot: number): AdapterProcess {
    const { command, onTraffic } = this.options;
    const process = new AdapterProcess(command, {
      hasSibling: this.#processes.some(({ end }) => end === null),
      onErrorOutput: (text) => onTraffic?.(text, "stderr"),
    });
    this.#processes[slot] = process;
    this.#watch ??= setInterval(() => this.#checkProcesses(), watchIntervalMs);
    return process;
  }

  /** Ends the processes that hang, and all of them once a limit is reached. */
  #checkProcesses(): void {
    const { limits, maxCallMs, waitsForDebugger } = this.options;
    const stopReason = limits.findStopReason();
    this.#processes.forEach((process) => {
      if (stopReason !== null) return void process.stop(new LimitReachedError(stopReason));

      // Unlike a clock, counting the checks leaves out the time for which we were suspended.
      const { answered, isAwaited } = process;
      const last = this.#silences.get(process);
      const ms = isAwaited && last?.answered === answered ? last.ms + watchIntervalMs : 0;
      this.#silences.set(process, { answered, ms });
      const allowedMs = answered === 0 ? startFactor * maxCallMs : maxCallMs;
      if (ms < allowedMs || this.hasWaited) return;
      if (!waitsForDebugger) return process.abortAsHung(allowedMs);

      this.hasWaited = true;
      limits.progress.print(
        `The adapter has given no answer for ${allowedMs / 1000} s. Waiting, since a debugger may have paused it.`,
      );
    });
  }
}
