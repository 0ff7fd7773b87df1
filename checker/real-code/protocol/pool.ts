/**
 * Runs many clusters at once in a few processes of an adapter. Each run occupies a slot, which is one
 * cluster in one process.
 *
 * A round trip through a pipe takes several times as long as a step of Raft, so we pipeline. The slots are
 * divided into two groups. For example, with 64 slots, we send the next commands of 32 runs in one write.
 * While the adapter executes those, we check the responses of the other 32.
 *
 * We always handle responses in the order of their slots, no matter which process was faster. Runs share
 * their coverage, so any other order would keep a seed from reproducing a search.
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
  /** An adapter that does not respond for this long counts as hung. */
  readonly maxCallMs: number;
  /** If set, we assume instead that a debugger has paused it, and keep waiting. */
  readonly waitsForDebugger?: boolean;
  readonly limits: Limits;
  /** Receives every line of the protocol, and the adapter's standard error. */
  readonly onTraffic?:
    ((text: string, stream: "command" | "answer" | "stderr") => void) | undefined;
}

/** The first response may take this many times `maxCallMs`, because a command such as `go run` must compile first. */
const startupTimeFactor = 6;
const watchIntervalMs = 50;

/** More slots would save no time, and runs would benefit later from each other's coverage. */
export const maxClusterSlots = 64;

/** The commands that a run is waiting to have executed. */
interface PendingRequest {
  readonly commands: readonly Command[];
  readonly resolve: (lines: readonly string[]) => void;
}

export class ClusterSlot {
  /** The process that hosts the current run, or null if the slot is idle. */
  process: AdapterProcess | null = null;
  request: PendingRequest | null = null;
  /** The responses to `request`, once they have arrived. */
  lines: readonly string[] = [];

  /** @param cluster - The value of `cluster` in this slot's commands. */
  constructor(
    readonly processIndex: number,
    readonly cluster: number,
  ) {}

  /** Returns one response line per command. If some are missing, the process has ended, and its `end` says why. */
  ask(commands: readonly Command[]): Promise<readonly string[]> {
    return new Promise((resolve) => (this.request = { commands, resolve }));
  }

  /** Removes the adapter's arguments, which may be secret, from a text that it wrote. */
  hideArguments(text: string): string {
    return hideArguments(text, this.process!.command);
  }
}

/** One write to a process, with the commands of all slots that it hosts in one group. */
interface Exchange {
  readonly process: AdapterProcess;
  readonly slots: readonly ClusterSlot[];
  readonly responses: Promise<string[]>;
}

interface SlotGroup {
  readonly slots: readonly ClusterSlot[];
  exchanges: readonly Exchange[];
}

/** Starts a run in an idle slot, or returns null if no run should start now. */
export type RunStarter = (slot: ClusterSlot, busySlots: number) => Promise<void> | null;

export class AdapterPool {
  /** Whether the pool has waited for a debugger at least once. */
  hasWaited = false;

  readonly #processes: AdapterProcess[] = [];
  /** For each process, how long we have been waiting since it gave its latest response. */
  readonly #waits = new WeakMap<AdapterProcess, { responseCount: number; ms: number }>();
  #watch: NodeJS.Timeout | undefined;
  #busySlots = 0;
  #errors: unknown[] = [];

  /** The caller must `stop` the pool. */
  constructor(private readonly options: AdapterOptions) {}

  /**
   * Starts the first process, and returns its response to "hello".
   *
   * @throws UsageError if the adapter does not start, or its response is invalid.
   */
  async greet(): Promise<Hello> {
    const process = this.#startProcess(0);
    const [line] = await process.helloResponse;
    if (line === undefined) throw process.end!;
    return parseResponse(line, helloCommand) as Hello;
  }

  /**
   * Executes runs until all slots are idle and `start` returns null.
   *
   * @param slotCount - If it exceeds `processCount`, the adapter must support `clusters`.
   * @throws The first error of any run, after the other runs have been aborted.
   */
  async serve(slotCount: number, processCount: number, start: RunStarter): Promise<void> {
    const slots = range(slotCount).map(
      (i) => new ClusterSlot(i % processCount, Math.floor(i / processCount)),
    );
    // With an even number of processes, splitting by parity puts each process in one group, which doubles its batches.
    const groups = [0, 1].map((parity): SlotGroup => ({
      slots: slots.filter((_, i) => i % 2 === parity),
      exchanges: [],
    }));

    let isActive;
    do {
      isActive = false;
      for (const group of groups) if (await this.#takeTurn(group, start)) isActive = true;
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

  /** Passes a group's responses to its runs, and sends their next commands. Returns false if the group was idle. */
  async #takeTurn(group: SlotGroup, start: RunStarter): Promise<boolean> {
    for (const { slots, responses } of group.exchanges) {
      const lines = await responses;
      let offset = 0;
      for (const slot of slots) {
        const count = slot.request!.commands.length;
        slot.lines = lines.slice(offset, offset + count);
        offset += count;
      }
    }

    // The library's log arrives through another pipe. Wait for it, so that it is printed before the response.
    if (this.options.onTraffic) await nextTurn();

    let isActive = group.exchanges.length > 0;
    let mayStart = this.#errors.length === 0;
    for (const slot of group.slots) {
      if (slot.process !== null) this.#resumeRun(slot);
      else if (mayStart) mayStart = this.#startRun(slot, start);
      isActive ||= slot.process !== null;
    }

    // Let every run continue until it asks for its next commands.
    if (isActive) await nextTurn();
    group.exchanges = this.#send(group.slots);
    return isActive;
  }

  #resumeRun(slot: ClusterSlot): void {
    const { lines, request, process } = slot;
    for (const line of lines) this.options.onTraffic?.(line, "answer");

    // An adapter may exit after it reports a panic, without responding to the rest of the batch. A run treats
    // an incomplete batch as a crash, so we pad this one with the panic, at which the run will stop.
    const hasCausedExit = process!.end instanceof ExitAfterPanic && isPanicLine(lines.at(-1) ?? "");
    request!.resolve(
      hasCausedExit ? request!.commands.map((_, i) => lines[i] ?? lines.at(-1)!) : lines,
    );
    slot.request = null;
  }

  #startRun(slot: ClusterSlot, start: RunStarter): boolean {
    const run = start(slot, this.#busySlots);
    if (run === null) return false;

    const previous = this.#processes[slot.processIndex];
    // We replace a process that has crashed. But an invalid line or a limit can also end a process between two
    // runs, and that error must not get lost, so the next run gets the ended process and throws it.
    const isFatal =
      previous?.end instanceof UsageError || previous?.end instanceof LimitReachedError;
    const isReused = previous !== undefined && (previous.end === null || isFatal);
    slot.process = isReused ? previous : this.#startProcess(slot.processIndex);
    this.#busySlots += 1;
    void run
      .catch((error: Error) => {
        this.#errors.push(error);
        for (const process of this.#processes) process?.abort(error);
      })
      .finally(() => {
        slot.process = null;
        this.#busySlots -= 1;
      });
    return true;
  }

  #send(slots: readonly ClusterSlot[]): Exchange[] {
    const slotsByProcess = new Map<AdapterProcess, ClusterSlot[]>();
    for (const slot of slots) {
      if (slot.process === null) continue;
      slotsByProcess.getOrInsert(slot.process, []).push(slot);
    }

    return Array.from(slotsByProcess, ([process, hosted]) => {
      let lines = "";
      let count = 0;
      for (const { request, cluster } of hosted) {
        for (const command of request!.commands) lines += formatCommand(command, cluster);
        count += request!.commands.length;
      }
      this.options.onTraffic?.(lines, "command");
      return { process, slots: hosted, responses: process.exchange(lines, count) };
    });
  }

  #startProcess(index: number): AdapterProcess {
    const { command, onTraffic } = this.options;
    const process = new AdapterProcess(command, {
      hasSibling: this.#processes.some(({ end }) => end === null),
      onErrorOutput: (text) => onTraffic?.(text, "stderr"),
    });
    this.#processes[index] = process;
    this.#watch ??= setInterval(() => this.#checkProcesses(), watchIntervalMs);
    return process;
  }

  /** Ends any process that hangs, and all processes once a limit is reached. */
  #checkProcesses(): void {
    const { limits, maxCallMs, waitsForDebugger } = this.options;
    const stopReason = limits.findStopReason();
    this.#processes.forEach((process) => {
      if (stopReason !== null) return void process.stop(new LimitReachedError(stopReason));

      // We count these checks instead of reading a clock, so that a suspended laptop does not look like a hang.
      const { responseCount, isAwaited } = process;
      const last = this.#waits.get(process);
      const ms = isAwaited && last?.responseCount === responseCount ? last.ms + watchIntervalMs : 0;
      this.#waits.set(process, { responseCount, ms });
      const allowedMs = responseCount === 0 ? startupTimeFactor * maxCallMs : maxCallMs;
      if (ms < allowedMs || this.hasWaited) return;
      if (!waitsForDebugger) return process.abortAsHung(allowedMs);

      this.hasWaited = true;
      limits.progress.print(
        `The adapter has not responded for ${allowedMs / 1000} s. Waiting, since a debugger may have paused it.`,
      );
    });
  }
}
