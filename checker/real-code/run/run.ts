/**
 * Executes one run: a cluster in an adapter, from its first start to a violation or its last step.
 *
 * A run does not choose its steps. The caller does, which may be the nemesis, the liveness check or a
 * replay. For example, if the caller takes the step "deliver this vote request to n2", the run:
 *
 * 1. turns the step into commands (step-commands.ts), and sends them to the adapter;
 * 2. parses n2's response (response-reader.ts);
 * 3. puts the messages that n2 sent into the network (network.ts);
 * 4. records all that as an observation, and checks it (safety-checks.ts).
 *
 * Every command of a search passes through here, so avoid needless allocations and awaits.
 */

import { range } from "es-toolkit";

import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { rejectEscape } from "#checker/real-code/protocol/lines.ts";
import type { ClusterSlot } from "#checker/real-code/protocol/pool.ts";
import { AdapterCrash } from "#checker/real-code/protocol/process.ts";
import type { Command, Hello } from "#checker/real-code/protocol/schema.ts";
import type { ClientChecks } from "./client-checks.ts";
import type { RecoveryRecord } from "./liveness-record.ts";
import { unstartedState, type Job, type MemberState } from "./member-state.ts";
import { Network, type Matching, type RunMessage } from "./network.ts";
import type { Observation } from "./observation.ts";
import { describeCrash } from "./panics.ts";
import { RunViolation, type Fail, type PropertyName } from "./properties.ts";
import type { RaftChecks } from "./raft-checks.ts";
import { membershipOps } from "./response-errors.ts";
import { ResponseReader, type LoggedErrors } from "./response-reader.ts";
import { SafetyChecks } from "./safety-checks.ts";
import { isRestartOp, type Schedule, type Setup, type Step, type StepOp } from "./schedule.ts";
import {
  createDeliveryCommand,
  createStartCommand,
  createStepCommand,
  createTickCommand,
  findJobCommand,
  StepTranslator,
  type StepCommand,
} from "./step-commands.ts";

export interface RunOptions {
  readonly hello: Hello;
  /** The properties whose violations do not end the run. */
  readonly skip: readonly PropertyName[];
  /** The most elections that the cluster may need to recover. */
  readonly maxRounds?: number | undefined;
  /** The time for each goal of the liveness check, as a multiple of the longest election timeout. */
  readonly livenessTimeouts: number;
  /** The number of commands that may still be sent, by all runs that share this object. */
  readonly budget: { left: number };
  /** Whether to send commands that are known in advance as one batch, which saves round trips. */
  readonly sendsAhead?: boolean;
}

export class Run {
  /** The IDs of all members, including the standby members. */
  readonly members: readonly number[];
  /** The latest state of each member, indexed by ID. */
  readonly states: MemberState[];
  readonly network: Network;
  readonly raft: RaftChecks;
  readonly clients: ClientChecks;

  /** The steps so far. If the adapter crashed, the last ones may have no observations. */
  readonly steps: Step[] = [];
  readonly observations: Observation[] = [];
  readonly unknownFields: ReadonlySet<string>;
  readonly triggered: ReadonlySet<string>;
  readonly loggedErrors: Readonly<LoggedErrors>;
  /** The adapter's note about the options that it chose for this run. */
  optionsNote: string | undefined;
  recovery: RecoveryRecord | undefined;
  violation: RunViolation | undefined;

  /** The members whose disks are stalled now. */
  readonly stalled = new Set<number>();
  /** The members that some step asked to remove or demote, whether or not that succeeded. */
  readonly removed = new Set<number>();
  /** The members that some step asked to add, as voters or as learners. */
  readonly invited = new Set<number>();
  hasMembershipChanges = false;
  /** The highest ID of a write or a read so far. */
  #lastRequest = 0;

  readonly #translator: StepTranslator;
  readonly #reader: ResponseReader;
  readonly #checks: SafetyChecks;

  constructor(
    private readonly slot: ClusterSlot,
    readonly setup: Setup,
    readonly options: RunOptions,
  ) {
    const { hello } = options;
    this.members = range(1, setup.members + 1);
    this.states = Array<MemberState>(setup.members + 1).fill(unstartedState);
    this.network = new Network(hello.network, setup.members);
    this.#translator = new StepTranslator(hello, setup);

    this.#reader = new ResponseReader(hello, (text) => slot.hideArguments(text));
    this.unknownFields = this.#reader.unknownFields;
    this.triggered = this.#reader.triggered;
    this.loggedErrors = this.#reader.loggedErrors;

    this.#checks = new SafetyChecks(this, hello);
    this.raft = this.#checks.raft;
    this.clients = this.#checks.clients;
  }

  /**
   * Starts the members, and calls `drive` to take the steps. A violation ends the run early, and is
   * stored in `violation`.
   *
   * @throws LimitReachedError, or UsageError if a response is invalid.
   */
  async execute(drive: () => Promise<void>): Promise<void> {
    try {
      await this.#reset();
      await this.#send(this.members.map((id) => createStartCommand(this.setup, id)));
      await drive();
    } catch (error) {
      if (error instanceof RunViolation) this.violation = error;
      else if (error instanceof AdapterCrash) this.violation = describeCrash(error);
      else throw error;
    }
  }

  /** Takes a step of a schedule. The step is skipped if its message or job does not exist in this run. */
  async take(step: Step, matching: Matching = "exact"): Promise<void> {
    const { op, member, seed, id } = step;
    if (op === "deliver") {
      const message = this.network.find(member, step.message!, matching);
      if (message) await this.deliver(message, seed, id);
    } else if (step.job !== undefined) {
      const command = findJobCommand(step, this.states[member]!.jobs, matching);
      if (command) await this.#send([command]);
    } else {
      await this.#takeAction(step);
    }
  }

  /** Takes a new step that needs neither a message nor a job. */
  takeNewStep(op: StepOp, member: number, seed: number, arg = 0): Promise<void> {
    return this.#takeAction({ id: this.nextStepId, op, member, seed, arg, message: undefined });
  }

  endJob(member: number, job: Job, op: "finish" | "fail", seed: number): Promise<void> {
    const { kind, cause, nth } = job;
    return this.take({ id: this.nextStepId, op, member, seed, arg: 0, job: { kind, cause, nth } });
  }

  deliver(message: RunMessage, seed: number, id = this.nextStepId): Promise<void> {
    return this.#send([createDeliveryCommand(message, seed, id)]);
  }

  /** Takes one step per message, in a single batch if the adapter allows that. */
  deliverEach(messages: readonly RunMessage[], drawSeed: () => number): Promise<void> {
    const id = this.nextStepId;
    return this.#send(
      messages.map((message, i) => createDeliveryCommand(message, drawSeed(), id + i)),
    );
  }

  /** Takes one step of a single tick per member, in a single batch if the adapter allows that. */
  tickEach(members: readonly number[], drawSeed: () => number): Promise<void> {
    const id = this.nextStepId;
    return this.#send(members.map((member, i) => createTickCommand(member, drawSeed(), id + i)));
  }

  readonly fail: Fail = (property, reason, variety) => {
    if (!this.options.skip.includes(property)) throw new RunViolation(property, reason, variety);
  };

  get nextStepId(): number {
    return (this.steps.at(-1)?.id ?? 0) + 1;
  }

  /** An unused ID for a write or a read. */
  get nextRequest(): number {
    return this.#lastRequest + 1;
  }

  /**
   * The schedule that reproduces this run. If the liveness check found a safety violation, its steps
   * become ordinary steps, which can be shrunk. Only a liveness violation needs the check itself.
   */
  get schedule(): Schedule {
    const { setup, steps, recovery, violation } = this;
    const needsLivenessCheck = violation?.isStuck || violation?.property === "ElectionRounds";
    if (!needsLivenessCheck) return { setup, steps };
    return { setup, steps: steps.slice(0, recovery!.start), recovery: recovery!.plan };
  }

  /** Whether every quorum is known to be a majority of the initial voters. */
  get needsOnlyMajority(): boolean {
    return !this.hasMembershipChanges && !this.options.hello.limits?.includes("own-quorums");
  }

  /** Returns the voters in a member's configuration, or all members if it reports none. */
  votersOf(member: number): readonly number[] {
    const { voters } = this.states[member]!;
    if (voters === undefined) return this.members;
    const isMember = (id: number): boolean => id >= 1 && id <= this.setup.members;
    return voters.every(isMember) ? voters : voters.filter(isMember);
  }

  async #reset(): Promise<void> {
    const { members, voters, seed } = this.setup;
    const reset: Command = { op: "reset", member: members, seed, arg: voters };
    const [line] = await this.#ask([reset]);
    if (line === undefined) throw this.slot.process!.end!;
    this.optionsNote = this.#reader.readReset(reset, line);
  }

  #takeAction(step: Step): Promise<void> {
    if (step.op === "timeout") return this.#tickUntilTimeout(step);

    const commands = this.#translator.listCommands(step, this.stalled.has(step.member));
    // A connection breaks even if the adapter does not want to be told.
    if (step.op === "disconnect" && commands.length === 0) this.#recordStep(step);
    return this.#send(commands);
  }

  /** Ticks a member until it sends a message, changes its role or starts a job, for at most one election timeout. */
  async #tickUntilTimeout(step: Step): Promise<void> {
    const { member } = step;
    const { isLeader, jobs } = this.states[member]!;
    const sentBefore = this.network.sent.length;
    const tick = [createStepCommand(step, "tick", member)];
    for (let i = 0; i <= this.options.hello.electionTicks; i += 1) {
      await this.#send(tick);
      if (this.network.sent.length > sentBefore) return;
      const after = this.states[member]!;
      if (after.isLeader !== isLeader || after.jobs !== jobs) return;
    }
  }

  /** Sends commands, and observes their responses in order. */
  async #send(commands: readonly StepCommand[]): Promise<void> {
    const { sendsAhead, budget } = this.options;
    for (let done = 0; done < commands.length;) {
      const size = sendsAhead ? Math.max(1, budget.left) : 1;
      const batch = commands.length === 1 ? commands : commands.slice(done, done + size);
      const lines = await this.#ask(batch);
      if (lines.length < batch.length) this.#reportMissingResponses(batch, lines);

      for (const line of lines) {
        this.#observe(commands[done]!, line);
        done += 1;
      }
    }
  }

  #ask(commands: readonly Command[]): Promise<readonly string[]> {
    const { budget } = this.options;
    if (budget.left <= 0) throw new LimitReachedError("states");
    budget.left -= commands.length;
    return this.slot.ask(commands);
  }

  /** Throws the reason why the adapter's process ended in the middle of a batch. */
  #reportMissingResponses(batch: readonly StepCommand[], lines: readonly string[]): never {
    // An adapter that has lost control of a thread may exit or hang afterwards, which is not the library's fault.
    for (const [i, line] of lines.entries()) rejectEscape(line, batch[i]!);

    // A process that crashes can lose responses that it had buffered, so any command may be the cause.
    for (const { step } of batch) this.#recordStep(step);
    throw this.slot.process!.end!;
  }

  #observe(command: StepCommand, line: string): void {
    const { member, message: delivered } = command;
    const wasStalled = this.stalled.has(member);
    this.#recordStep(command.step);
    if (delivered !== undefined) this.network.markDelivered(delivered);
    const isStalled = this.stalled.has(member);

    const before = this.states[member]!;
    const response = this.#reader.read(command, line, before, isStalled);
    const { state: after, clientEvents } = response;
    this.states[member] = after;
    const sent = this.network.addSent(command, response.sent, before.term, after.term);

    const observation: Observation = {
      command,
      step: command.step?.id ?? 0,
      member,
      wasStalled,
      before,
      after,
      delivered,
      sent,
      clientEvents,
    };
    this.observations.push(observation);
    this.#checks.check(observation, isStalled);
  }

  /** Appends a step to `steps`, and tracks its effects. Of a step's several commands, only the first does that. */
  #recordStep(step: Step | undefined): void {
    if (step === undefined || step === this.steps.at(-1)) return;
    const { op, member, arg } = step;
    this.steps.push(step);
    if (op === "deliver" || op === "tick") return;

    if (op === "propose" || op === "read") this.#lastRequest = Math.max(this.#lastRequest, arg);
    if (membershipOps.includes(op)) this.hasMembershipChanges = true;
    if (op === "remove" || op === "demote") this.removed.add(arg);
    if (op === "add" || op === "addLearner") this.invited.add(arg);
    if (op === "stall") this.stalled.add(member);
    if (op === "sync" || isRestartOp(op)) this.stalled.delete(member);
    if (op === "disconnect") this.network.breakLink(member, arg);
    if (isRestartOp(op)) this.network.closeConnections(member);
  }
}
