/**
 * quorate's kit for TypeScript and JavaScript: the part of an adapter that is the same for every library.
 *
 * `quorate test` must decide when each message arrives, each timer fires and each write reaches the disk.
 * So the kit replaces Node's timers, clocks and `Math.random`. Each member gets a clock that moves only in
 * a tick, and a command ends once all of its promises have settled. Real I/O is reported as an error.
 *
 * An adapter implements {@link Member}, and calls {@link serve}:
 *
 *     await serve({
 *       hello: { electionTicks: 8, network: "any", ops: ["stall", "finish"] },
 *       tickMs: 50,
 *       reset: (setup) => (host) => new Server(host, setup.voters),
 *     });
 *
 * Import the kit before the library, which may keep a reference to `setTimeout`. Throughout, the type
 * parameter M is the library's type of message. The guide's page kits.md is the reference.
 */

import { createHook } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import timerPromises from "node:timers/promises";
import { format, parseArgs } from "node:util";

import type { Hello, JobKind, ListedJob, Op, Output, RawCommand, State } from "./kit-protocol.mts";

export type { Hello, Op, State };

export interface Adapter<M> {
  readonly hello: Hello;
  /** How far the command `tick` moves a member's clock. */
  readonly tickMs: number;
  /** Each option is on in half of the runs, unless a flag such as --pre-vote or --no-pre-vote fixes it. */
  readonly options?: readonly string[];
  /**
   * The number of ticks after which a client gives up on its request. Set it only if the library leaves
   * timeouts to its user, since it would hide a library that forgets a client.
   */
  readonly requestTicks?: number;
  /** Prepares a new cluster, and returns the function that starts or restarts one of its members. */
  readonly reset: (setup: Setup) => Start<M>;
}

/** A new cluster. Its members are numbered from 1. */
export interface Setup {
  readonly members: readonly number[];
  readonly voters: readonly number[];
  /** The options that are on in this run. */
  readonly options: ReadonlySet<string>;
}

/** Starts a member from its storage. No timer or job of the previous start will ever run again. */
export type Start<M> = (host: Host<M>) => Member<M> | Promise<Member<M>>;

/** One start of a member. An uncaught exception or an unhandled rejection is a panic. */
export interface Member<M> {
  /** Handles a message, and returns the reply to a {@link Host.call}. It must not change `body`. */
  receive(sender: number, body: M): Message<M> | void | Promise<Message<M> | void>;
  /** Handles `propose`, and the optional commands that the kit leaves to the library. */
  perform(op: Op, arg: number): void | Promise<void>;
  describe(): State;
  /** For a library that counts ticks instead of setting timers. */
  tick?(): void | Promise<void>;
  /**
   * For a library that keeps its own list of background jobs, instead of calling {@link Host.job}.
   * `perform` then also gets the commands `stall`, `sync`, `finish` and `fail`.
   */
  listJobs?(): ListedJob[];
}

/** What a member sends. `type` and `note` only appear in reports. */
export interface Message<M> {
  readonly type: string;
  readonly note?: string;
  readonly body: M;
}

/** Background work. While its member is stalled, quorate decides when it ends, and a crash loses it. */
export interface Job {
  readonly kind: JobKind;
  readonly note?: string;
  /** The jobs of one queue end in the order in which they began. */
  readonly queue?: string;
  /** Lets quorate end the job with an I/O error. */
  readonly canFail?: boolean;
}

/**
 * A list of records on a simulated disk, which grows at its end like a write-ahead log.
 *
 * A power loss keeps only the records that were synced. A torn one may keep further records, but never
 * one that follows a lost record of the same file.
 */
export interface SimulatedFile<R> {
  /** Returns the records, whether or not they are synced. */
  read(): R[];
  /** Adds a record, without syncing it. The kit makes no copy, so never change the record. */
  append(record: R): void;
  /** Makes the records so far durable, like fsync. This is a job of the kind "write". */
  sync(job?: Pick<Job, "note" | "canFail">): Promise<void>;
}

/** The outside world of one start of a member: its network, its clients and its disk. */
export interface Host<M> {
  readonly id: number;
  /** The member's first role. It is "standby" only if `hello` does not list `join`. */
  readonly role: Role;
  /** `restart`, `crash` or `tornRestart`, for an adapter that simulates a disk by itself. */
  readonly startedBy: RawCommand;

  /** Puts a message on the network. */
  send(to: number, message: Message<M>): void;
  /** Sends a request. Returns its reply, or undefined if none arrives in time. */
  call(to: number, request: Message<M>, timeoutMs: number): Promise<M | undefined>;

  /** Opens a file on the member's disk. It is empty at first. */
  openFile<R>(name: string): SimulatedFile<R>;
  /** Waits until background work, such as applying entries, may take effect. */
  job(job: Job): Promise<void>;

  /**
   * Tells the client of a write that it succeeded. Like the next three methods, it does nothing unless
   * that client is waiting at this member. So a state machine may call it for every write that it applies.
   */
  ack(write: number): void;
  /** Tells the client of a write that it will never be applied. */
  refuse(write: number): void;
  /** Tells the client of a write or a read that its outcome is unknown. */
  giveUp(request: number): void;
  /** Tells the client of a read how many writes it saw. */
  answerRead(read: number, length: number): void;

  /** Marks this step as the one in which a known bug triggers. */
  tag(bug: string): void;
  /** Reports an error that the library has logged. The kit does this by itself for `console.error`. */
  logError(...details: unknown[]): void;
}

type Role = "voter" | "learner" | "standby";

/** Returns the seed of the current command, for a library with a random generator of its own. */
export const getSeed = (): number => step.seed;

/** Responds to the commands on standard input, and ends the process when that is closed. */
export async function serve<M>(adapter: Adapter<M>): Promise<void> {
  const server = new Server(adapter);
  process.on("uncaughtException", reportPanic).on("unhandledRejection", reportPanic);
  detectRealIo();

  // Commands arrive in batches, and one write for all of their responses is faster.
  let partialLine = "";
  for await (const chunk of process.stdin.setEncoding("utf8")) {
    const lines = (partialLine + (chunk as string)).split("\n");
    partialLine = lines.pop()!;

    let responses = "";
    for (const line of lines)
      responses += `${JSON.stringify(await server.respond(JSON.parse(line) as RawCommand))}\n`;
    writeToQuorate(responses);
  }
  writeToQuorate("", () => process.exit());
}

// An adapter needs nothing below this line.

// Clusters

class Server<M> {
  readonly #adapter: Adapter<M>;
  readonly #flags: Readonly<Record<string, unknown>>;
  readonly #clusters = new Map<number, Cluster<M>>();

  constructor(adapter: Adapter<M>) {
    const options = Object.fromEntries(
      (adapter.options ?? []).map((name) => [name, { type: "boolean" } as const]),
    );
    this.#adapter = adapter;
    this.#flags = parseArgs({ options, allowNegative: true, allowPositionals: true }).values;
  }

  async respond(command: RawCommand): Promise<object | void> {
    step.seed = step.randomState = command.seed;
    step.panic = undefined;
    step.isRunning = true;
    const response = await this.#dispatch(command).catch(reportPanic);
    step.isRunning = false;
    step.host = undefined;

    if (step.escape !== undefined) return { escaped: step.escape };
    return step.panic === undefined ? response : { panic: step.panic };
  }

  async #dispatch(command: RawCommand): Promise<object> {
    if (command.op === "hello") return { ...this.#adapter.hello, version: 1, clusters: true };
    if (command.op !== "reset") return this.#clusters.get(command.cluster)!.respond(command);

    const isOn = (option: string): boolean => {
      const isDrawn = Math.random() < 0.5;
      return (this.#flags[option] ?? isDrawn) === true;
    };
    const options = this.#adapter.options?.filter(isOn) ?? [];
    const members = Array.from({ length: command.member }, (_, i) => i + 1);
    const setup = { members, voters: members.slice(0, command.arg), options: new Set(options) };
    this.#clusters.set(command.cluster, new Cluster(this.#adapter, setup));
    return { note: options.join(", ") };
  }
}

/** All of a member that survives a restart. */
interface Machine {
  role: Role;
  readonly clock: Clock;
  disk: { readonly file: string; readonly record: unknown; isSynced: boolean }[];
}

class Cluster<M> {
  readonly adapter: Adapter<M>;
  readonly start: Start<M>;
  /** A message never leaves the process. quorate gets its position in this list as its body. */
  readonly messages: { readonly body: M; readonly replyTo: number | undefined }[] = [];
  readonly #machines = new Map<number, Machine>();
  readonly #hosts = new Map<number, MemberHost<M>>();

  constructor(adapter: Adapter<M>, setup: Setup) {
    this.adapter = adapter;
    this.start = adapter.reset(setup);
    for (const id of setup.members) {
      const role = setup.voters.includes(id) ? "voter" : "standby";
      this.#machines.set(id, { role, clock: new Clock(), disk: [] });
    }
  }

  respond(command: RawCommand): Promise<object> {
    const { op, member, arg } = command;
    const machine = this.#machines.get(member)!;

    if (op === "join") machine.role = arg === 0 ? "voter" : "learner";
    if (op === "restart") losePower(machine, 0);
    if (op === "tornRestart") losePower(machine, arg);
    if (op === "restart" || op === "tornRestart" || op === "crash") {
      machine.clock.timers.clear();
      this.#hosts.set(member, new MemberHost(this, machine, command));
    }

    return this.#hosts.get(member)!.respond(command);
  }
}

/** Keeps the unsynced write number i only if bit i of `keptWrites` is set. */
function losePower(machine: Machine, keptWrites: number): void {
  const tornFiles = new Set<string>();
  for (const write of machine.disk.filter(({ isSynced }) => !isSynced)) {
    if (keptWrites % 2 === 0) tornFiles.add(write.file);
    write.isSynced = !tornFiles.has(write.file);
    keptWrites >>= 1;
  }
  machine.disk = machine.disk.filter(({ isSynced }) => isSynced);
}

// Members

interface PendingJob extends Job {
  readonly id: number;
  readonly ended: PromiseWithResolvers<void>;
}

class MemberHost<M> implements Host<M> {
  readonly id: number;
  readonly startedBy: RawCommand;
  readonly clock: Clock;

  readonly #cluster: Cluster<M>;
  readonly #machine: Machine;
  readonly #callsByPosition = new Map<number, (reply: M | undefined) => void>();
  readonly #arrivalTicksByRequest = new Map<number, number>();
  /** In the order in which they began. */
  readonly #jobsById = new Map<number, PendingJob>();
  #member: Member<M> | undefined;
  #output: Output = { sent: [] };
  #ticks = 0;
  #lastJobId = 0;
  #isStalled = false;

  constructor(cluster: Cluster<M>, machine: Machine, command: RawCommand) {
    this.id = command.member;
    this.startedBy = command;
    this.clock = machine.clock;
    this.#cluster = cluster;
    this.#machine = machine;
  }

  get role(): Role {
    return this.#machine.role;
  }

  send(to: number, message: Message<M>): void {
    this.#post(to, message);
  }

  async call(to: number, request: Message<M>, timeoutMs: number): Promise<M | undefined> {
    const position = this.#post(to, request);
    const { promise, resolve } = Promise.withResolvers<M | undefined>();
    const timer = new Timer(this.clock, () => resolve(undefined), timeoutMs);
    this.#callsByPosition.set(position, resolve);

    const reply = await promise;
    timer.close();
    this.#callsByPosition.delete(position);
    return reply;
  }

  openFile<R>(file: string): SimulatedFile<R> {
    const listWrites = () => this.#machine.disk.filter((write) => write.file === file);
    return {
      read: () => listWrites().map(({ record }) => record as R),
      append: (record) => {
        this.#checkCaller();
        this.#machine.disk.push({ file, record, isSynced: false });
      },
      sync: async (job) => {
        const writes = listWrites();
        await this.job({ ...job, kind: "write", queue: `file ${file}` });
        for (const write of writes) write.isSynced = true;
      },
    };
  }

  job(job: Job): Promise<void> {
    this.#checkCaller();
    const pending = { ...job, id: ++this.#lastJobId, ended: Promise.withResolvers<void>() };
    this.#jobsById.set(pending.id, pending);
    return pending.ended.promise;
  }

  ack(write: number): void {
    if (this.#removeClient(write)) (this.#output.acked ??= []).push(write);
  }

  refuse(write: number): void {
    if (this.#removeClient(write)) (this.#output.refused ??= []).push(write);
  }

  giveUp(request: number): void {
    if (this.#removeClient(request)) (this.#output.unknown ??= []).push(request);
  }

  answerRead(read: number, length: number): void {
    if (this.#removeClient(read)) (this.#output.reads ??= []).push([read, length]);
  }

  tag(bug: string): void {
    (this.#output.triggered ??= []).push(bug);
  }

  logError(...details: unknown[]): void {
    const hasStack = details.some((detail) => detail instanceof Error);
    const text = format(...details);
    (this.#output.errors ??= []).push(hasStack ? cleanStack(text) : addCurrentStack(text));
  }

  /** Runs a command until the member is idle, and returns the response. */
  async respond(command: RawCommand): Promise<object> {
    step.host = this;
    this.#output = { sent: [] };
    if (command.op === "tick") await this.#tick();
    else this.#begin(command);
    await this.#runUntilIdle();

    const state = this.#member?.describe() ?? { applied: [], leader: false, voters: [] };
    this.#output.jobs = this.#member?.listJobs?.() ?? this.#listNextJobs();
    return Object.assign(this.#output, state);
  }

  /** Awaits nothing, since a request may take many commands. A rejection is a panic all the same. */
  #begin({ op, arg, from, body }: RawCommand): void {
    switch (op) {
      case "restart":
      case "crash":
      case "tornRestart":
      case "join":
        return void this.#start();
      case "deliver":
        return void this.#deliver(from!, body!);
      case "stall":
      case "sync":
      case "finish":
      case "fail":
        if (this.#member?.listJobs) return void this.#perform(op, arg);
        return this.#controlJobs(op, arg);
      default:
        return void this.#perform(op, arg);
    }
  }

  async #start(): Promise<void> {
    const mustJoin = this.role === "standby" && this.#cluster.adapter.hello.ops.includes("join");
    if (!mustJoin) this.#member = await this.#cluster.start(this);
  }

  async #tick(): Promise<void> {
    const { tickMs, requestTicks = Infinity } = this.#cluster.adapter;
    const endMs = this.clock.nowMs + tickMs;
    this.#ticks += 1;
    while (this.clock.fireNextTimer(endMs)) await this.#runUntilIdle();
    this.clock.nowMs = endMs;

    for (const [request, arrival] of this.#arrivalTicksByRequest)
      if (this.#ticks - arrival >= requestTicks) this.giveUp(request);
    attempt(() => this.#member?.tick?.());
  }

  async #deliver(sender: number, position: number): Promise<void> {
    const { body, replyTo } = this.#cluster.messages[position]!;
    if (replyTo !== undefined) return this.#callsByPosition.get(replyTo)?.(body);

    const reply = await this.#member?.receive(sender, body);
    if (reply) this.#post(sender, reply, position);
  }

  async #perform(op: Op, arg: number): Promise<void> {
    if (op === "propose" || op === "read") this.#arrivalTicksByRequest.set(arg, this.#ticks);

    if (this.#member) await this.#member.perform(op, arg);
    else if (op === "propose") this.refuse(arg);
    else if (op === "read") this.giveUp(arg);
  }

  #controlJobs(op: "stall" | "sync" | "finish" | "fail", jobId: number): void {
    if (op === "finish") this.#endJob(jobId);
    else if (op === "fail") this.#endJob(jobId, new Error("input/output error"));
    else this.#isStalled = op === "stall";
  }

  async #runUntilIdle(): Promise<void> {
    do await settlePromises();
    while (this.clock.fireNextTimer(this.clock.nowMs) || this.#endOldestJob());
  }

  #endOldestJob(): boolean {
    const [jobId] = this.#jobsById.keys();
    if (this.#isStalled || jobId === undefined) return false;
    this.#endJob(jobId);
    return true;
  }

  #endJob(jobId: number, error?: Error): void {
    const ended = this.#jobsById.get(jobId)?.ended;
    this.#jobsById.delete(jobId);
    if (error) ended?.reject(error);
    else ended?.resolve();
  }

  #listNextJobs(): ListedJob[] {
    const oldestByQueue = new Map<string, ListedJob>();
    for (const { id, kind, note, canFail, queue = "" } of this.#jobsById.values())
      oldestByQueue.getOrInsert(queue, { id, kind, note, canFail });
    return [...oldestByQueue.values()];
  }

  /** Returns the message's position. `replyTo` is the position of the request, if this is a reply. */
  #post(to: number, { type, note, body }: Message<M>, replyTo?: number): number {
    this.#checkCaller();
    const position = this.#cluster.messages.push({ body, replyTo }) - 1;
    this.#output.sent.push({ to, type, note, body: position });
    return position;
  }

  /** Returns whether the client was waiting. */
  #removeClient(request: number): boolean {
    this.#checkCaller();
    return this.#arrivalTicksByRequest.delete(request);
  }

  #checkCaller(): void {
    if (step.host !== this)
      reportEscape(`n${this.id} ran outside its commands, as from a global timer or real I/O`);
  }
}

// Simulated time

class Clock {
  nowMs = 0;
  /** In the order in which they were set, which decides between timers that are due together. */
  readonly timers = new Set<Timer>();
  #immediateCount = 0;

  /** Moves the clock to the next timer and fires it. Returns false if none is due by `limitMs`. */
  fireNextTimer(limitMs: number): boolean {
    let next: Timer | undefined;
    for (const timer of this.timers) if (timer.dueMs < (next?.dueMs ?? Infinity)) next = timer;
    if (next === undefined || next.dueMs > limitMs) return false;

    if (next.dueMs > this.nowMs) this.#immediateCount = 0;
    this.nowMs = next.dueMs;
    // The command must go on after an exception, or its promises would settle in the next one.
    attempt(() => next.fire());
    return true;
  }

  /** An immediate takes no time. But a loop that polls with it must let the clock move in the end. */
  chooseImmediateDelayMs(): number {
    return ++this.#immediateCount > 1000 ? 1 : 0;
  }
}

/** Has the methods of Node's `Timeout` and `Immediate`. */
class Timer {
  dueMs = 0;
  readonly #clock: Clock;
  readonly #callback: () => void;
  readonly #delayMs: number;
  readonly #repeats: boolean;

  constructor(clock: Clock, callback: () => void, delayMs: number, repeats = false) {
    this.#clock = clock;
    this.#callback = callback;
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.refresh();
  }

  fire(): void {
    if (this.#repeats) this.refresh();
    else this.close();
    this.#callback();
  }

  refresh(): this {
    this.dueMs = this.#clock.nowMs + this.#delayMs;
    this.close().#clock.timers.add(this);
    return this;
  }

  close(): this {
    this.#clock.timers.delete(this);
    return this;
  }

  [Symbol.dispose] = (): void => void this.close();
  ref = (): this => this;
  unref = (): this => this;
  hasRef = (): boolean => true;
}

const realSetImmediate = setImmediate;

/** Node runs all promise callbacks, and reports unhandled rejections, before the next immediate. */
const settlePromises = (): Promise<void> => new Promise((resolve) => realSetImmediate(resolve));

type Callback = (...args: unknown[]) => void;

/** Replaces a function. Outside a member's command, as while a module loads, the real one still runs. */
function simulate<Args extends unknown[]>(
  owner: object,
  name: string,
  replacement: (clock: Clock, ...args: Args) => unknown,
): void {
  const real = Reflect.get(owner, name) as (...args: Args) => unknown;
  const simulated = (...args: Args): unknown =>
    step.host ? replacement(step.host.clock, ...args) : real.apply(owner, args);
  // This keeps properties such as `hrtime.bigint`, and the hook that `promisify` looks for.
  Reflect.set(owner, name, Object.setPrototypeOf(simulated, real));
}

/** Like Node, this rounds down, and turns a delay that is out of range into 1 ms. */
const normalizeDelayMs = (ms: number): number => (ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1);

function simulateTimers(): void {
  const setTimer =
    (repeats: boolean) =>
    (clock: Clock, callback: Callback, ms: number, ...args: unknown[]) =>
      new Timer(clock, () => callback(...args), normalizeDelayMs(ms), repeats);
  const setImmediate = (clock: Clock, callback: Callback, ...args: unknown[]) =>
    new Timer(clock, () => callback(...args), clock.chooseImmediateDelayMs());
  const clear = (_: Clock, timer?: Disposable | null) => timer?.[Symbol.dispose]?.();

  for (const owner of [globalThis, timers]) {
    simulate(owner, "setTimeout", setTimer(false));
    simulate(owner, "setInterval", setTimer(true));
    simulate(owner, "setImmediate", setImmediate);
    for (const name of ["clearTimeout", "clearInterval", "clearImmediate"])
      simulate(owner, name, clear);
  }

  simulate(timerPromises, "setTimeout", sleep);
  simulate(
    timerPromises,
    "setImmediate",
    (clock, value: unknown) => new Promise((resolve) => setImmediate(clock, resolve, value)),
  );
  simulate(AbortSignal, "timeout", (clock, ms: number) => {
    const controller = new AbortController();
    const abort = () => controller.abort(new DOMException("timed out", "TimeoutError"));
    new Timer(clock, abort, normalizeDelayMs(ms));
    return controller.signal;
  });
}

function sleep(clock: Clock, ms: number, value: unknown, options?: { signal?: AbortSignal }) {
  return new Promise((resolve, reject) => {
    const timer = new Timer(clock, () => resolve(value), normalizeDelayMs(ms));
    const abort = (): void => {
      timer.close();
      reject(Object.assign(new Error("aborted"), { name: "AbortError", code: "ABORT_ERR" }));
    };
    if (options?.signal?.aborted) abort();
    else options?.signal?.addEventListener("abort", abort, { once: true });
  });
}

function simulateClocks(): void {
  const startMs = Date.UTC(2020, 0, 1);
  simulate(Date, "now", ({ nowMs }) => startMs + Math.floor(nowMs));
  simulate(performance, "now", ({ nowMs }) => nowMs);
  simulate(process.hrtime, "bigint", ({ nowMs }) => BigInt(Math.round(nowMs * 1e6)));
  simulate(process, "hrtime", ({ nowMs }, [seconds, nanos]: [number, number] = [0, 0]) => {
    const elapsedNs = Math.round(nowMs * 1e6) - seconds * 1e9 - nanos;
    return [Math.floor(elapsedNs / 1e9), elapsedNs % 1e9];
  });
  globalThis.Date = new Proxy(Date, {
    construct: (target, args, newTarget) =>
      Reflect.construct(target, args.length > 0 ? args : [Date.now()], newTarget) as Date,
  });
}

/** Returns a number from 0 up to 1. It steps a counter, and scrambles that with MurmurHash3's finalizer. */
function drawSeededNumber(): number {
  let bits = (step.randomState = (step.randomState + 0x9e3779b9) | 0);
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
}

// Panics, logged errors, and code that escapes the kit

/** What is known about the command that is running. Only one member runs at a time. */
const step: {
  host?: (Pick<Host<unknown>, "id" | "logError"> & { readonly clock: Clock }) | undefined;
  isRunning: boolean;
  seed: number;
  randomState: number;
  panic?: string | undefined;
  escape?: string;
} = { isRunning: false, seed: 0, randomState: 0 };

function reportPanic(error: unknown): void {
  const text = error instanceof Error ? (error.stack ?? String(error)) : format("%O", error);
  // Between commands, no member is running that could be to blame.
  if (!step.isRunning) step.escape ??= `code failed between two commands: ${cleanStack(text)}`;
  else step.panic ??= cleanStack(text);
}

function attempt(action: () => unknown): void {
  try {
    action();
  } catch (error) {
    reportPanic(error);
  }
}

function reportEscape(problem: string): void {
  step.escape ??= addCurrentStack(problem);
}

/** The kinds of asynchronous resource that would call the library back at a time of their own. */
const escapesByResourceType: Readonly<Record<string, string>> = {
  Timeout: "set a real timer. Import the kit before the library",
  WORKER: "started a worker thread",
  PROCESSWRAP: "started a process",
  FSREQCALLBACK: "began asynchronous file I/O",
  FSREQPROMISE: "began asynchronous file I/O",
  GETADDRINFOREQWRAP: "looked up a host name",
  TCPWRAP: "opened a socket",
  TCPSERVERWRAP: "opened a socket",
  UDPWRAP: "opened a socket",
};

function detectRealIo(): void {
  const init = (_id: number, type: string): void => {
    const action = escapesByResourceType[type];
    if (action && step.host) reportEscape(`n${step.host.id} ${action}`);
  };
  const options = { init, trackPromises: false };
  createHook(options).enable();
}

function refuseBlocking(): void {
  simulate(Atomics, "wait", () => {
    reportEscape("a member blocks in Atomics.wait, and no other code could wake it");
    throw new Error("quorate's kit cannot simulate Atomics.wait");
  });
}

function collectLoggedErrors(): void {
  const print = console.error;
  console.error = (...details: unknown[]) => {
    step.host?.logError(...details);
    print(...details);
  };
}

function addCurrentStack(message: string): string {
  const frames = new Error().stack!.slice("Error".length);
  return cleanStack(message + frames);
}

/** Removes the frames of Node and the kit. Also removes directories, since other people get the text. */
const cleanStack = (text: string): string =>
  text
    .replaceAll(/\n +at .*(\bnode:|[/\\]kit\.mts:).*/g, "")
    .replaceAll(/^( +at (?:[^(\n]*\(|async )?).*[/\\]/gm, "$1");

// These take effect when the kit is imported, before the library can keep one of the real functions.

/** Whatever else is printed goes to standard error, so that quorate does not take it for a response. */
const writeToQuorate = process.stdout.write.bind(process.stdout);
process.stdout.write = process.stderr.write.bind(process.stderr);

Error.stackTraceLimit = 50;
Math.random = drawSeededNumber;
simulateTimers();
simulateClocks();
refuseBlocking();
collectLoggedErrors();
syncBuiltinESMExports();
