/**
 * One execution of a cluster in an adapter. A run turns each step into commands, puts what the members send
 * into its network, checks every answer, and records it. Others choose the steps: the nemesis, a recovery, or
 * a schedule that is being repeated.
 */

import { range } from "es-toolkit";

import {
  createResponseError,
  parseResponse,
  parseMemberResponse,
} from "#checker/real-code/protocol/lines.ts";
import type { ClusterSlot } from "#checker/real-code/protocol/pool.ts";
import { AdapterCrash } from "#checker/real-code/protocol/process.ts";
import {
  responseSchema,
  type MemberReport,
  type ReportedMessage,
  type Command,
  type Hello,
  type ResetResponse,
} from "#checker/real-code/protocol/schema.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { findResponseError, membershipOps } from "./response-errors.ts";
import { ClientChecks, type ClientEvents } from "./client-checks.ts";
import { readMemberState, unstartedState, type Job, type MemberState } from "./member-state.ts";
import { Network, type Matching, type RunMessage } from "./network.ts";
import {
  createStepCommand,
  createDeliveryCommand,
  createStartCommand,
  createTickCommand,
  type StepCommand,
} from "./step-commands.ts";
import { describeCrash, describePanic } from "./panics.ts";
import { RunViolation, type Fail, type PropertyName } from "./properties.ts";
import { RaftChecks } from "./raft-checks.ts";
import {
  isRestartOp,
  type RecoveryPlan,
  type Schedule,
  type Setup,
  type Step,
  type StepOp,
} from "./schedule.ts";
import { VoterChecks } from "./voter-checks.ts";

export interface RunOptions {
  readonly hello: Hello;
  readonly skip: readonly PropertyName[];
  /** The most elections that a recovery may take. */
  readonly maxRounds?: number | undefined;
  /** How many of the longest election timeouts each part of a recovery may take. */
  readonly livenessTimeouts: number;
  /** The number of commands that are left, for all runs that share this object. */
  readonly budget: { left: number };
  /** Whether commands that are known in advance leave together, which saves their round trips. */
  readonly sendsAhead?: boolean;
}

/** The answer to one command. */
export interface Observation {
  readonly command: StepCommand;
  /** The ID of the step that gave the command. */
  readonly step: number;
  readonly member: number;
  /** Whether the member was stalled when it got the command. */
  readonly wasStalled: boolean;
  readonly before: MemberState;
  readonly after: MemberState;
  readonly delivered: RunMessage | undefined;
  readonly sent: readonly RunMessage[];
  readonly clientEvents: ClientEvents;
}

/** What it took to get a leader whose write all voters have applied. */
export interface RecoveryCost {
  readonly elections: number;
  /** Until that leader was elected. */
  readonly ticks: number;
}

export interface RecoveryRecord {
  readonly plan: RecoveryPlan;
  /** The number of steps before it. */
  readonly start: number;
  /** What has happened that is no step, such as the loss of a request. Each comes before the step with this ID. */
  readonly marks: { readonly step: number; readonly text: string }[];
  cost?: RecoveryCost;
  /** Set if the cluster is stuck, and that is no violation because of `--skip` or the adapter's `limits`. */
  isExcused?: true;
  /** Set if nothing more was demanded, since a change of members may have made those that are down indispensable. */
  isAbandoned?: true;
  /** What the return of a follower that was cut off has caused. */
  incident?: RecoveryCost & {
    readonly kind: "partition" | "followerReboot" | "leaderReboot";
    readonly hasDeposed: boolean;
  };
}

/** An answer, and what it was found to say. */
interface ReadAnswer {
  readonly line: string;
  readonly sent: readonly ReportedMessage[];
  readonly state: MemberState;
  readonly clientEvents: ClientEvents;
}

const answerFields = new Set(Object.keys(responseSchema.properties));
const noClientEvents: ClientEvents = {};
const noMessages: readonly RunMessage[] = [];

export class Run {
  /** The IDs of the members. */
  readonly members: readonly number[];
  /** The latest state of each member, by its ID. */
  readonly states: MemberState[];
  readonly network: Network;
  readonly raft: RaftChecks;
  readonly clients: ClientChecks;
  readonly #voters: VoterChecks;

  /** The steps that were taken. Those whose commands have no answer are the last of these. */
  readonly steps: Step[] = [];
  readonly observations: Observation[] = [];
  /** The fields of its answers that the protocol does not have. */
  readonly unknownFields = new Set<string>();
  /** The open bugs that the adapter has seen at work. */
  readonly triggered = new Set<string>();
  readonly stalled = new Set<number>();
  /** The members whose removal or demotion was ever requested. */
  readonly removed = new Set<number>();
  /** The members that were ever asked to join, as voters or as learners. */
  readonly invited = new Set<number>();
  /** The errors that the library has logged. `first` has the lines of the first one, and is safe to print. */
  readonly loggedErrors: { count: number; first?: readonly string[] } = { count: 0 };
  hasMembershipChanges = false;
  recovery: RecoveryRecord | undefined;
  violation: RunViolation | undefined;
  #resetNote: string | undefined;
  /** The highest number of a write or a read so far. */
  #lastRequest = 0;
  /** By the member's ID. */
  readonly #lastAnswers: (ReadAnswer | undefined)[] = [];

  constructor(
    private readonly lane: ClusterSlot,
    readonly setup: Setup,
    readonly options: RunOptions,
  ) {
    this.members = range(1, setup.members + 1);
    this.states = Array<MemberState>(setup.members + 1).fill(unstartedState);
    this.network = new Network(options.hello.network);
    this.raft = new RaftChecks(this.fail);
    this.clients = new ClientChecks(this.fail);
    this.#voters = new VoterChecks(this.fail);
  }

  readonly fail: Fail = (property, reason, variety) => {
    if (!this.options.skip.includes(property)) throw new RunViolation(property, reason, variety);
  };

  get nextStepId(): number {
    return (this.steps.at(-1)?.id ?? 0) + 1;
  }

  /** The adapter's note on the options that it has chosen. */
  get optionsNote(): string | undefined {
    return this.#resetNote && toPlainLine(this.#resetNote);
  }

  /** The `arg` for the next write or read. */
  get nextRequest(): number {
    return this.#lastRequest + 1;
  }

  /** The schedule that repeats this run. It has a recovery only if the violation is about one. */
  get schedule(): Schedule {
    const { setup, steps, recovery, violation } = this;
    const needsRecovery = violation?.isStuck || violation?.property === "ElectionRounds";
    if (!needsRecovery) return { setup, steps };
    return { setup, steps: steps.slice(0, recovery!.start), recovery: recovery!.plan };
  }

  /** Returns the voters as a member sees them. */
  votersOf(member: number): readonly number[] {
    const { voters } = this.states[member]!;
    if (voters === undefined) return this.members;
    const isMember = (id: number): boolean => id >= 1 && id <= this.setup.members;
    return voters.every(isMember) ? voters : voters.filter(isMember);
  }

  /**
   * Starts the members, and lets `drive` take steps. A violation ends that, and is then in `violation`.
   *
   * @throws LimitReachedError, or UsageError if an answer is wrong.
   */
  async execute(drive: () => Promise<void>): Promise<void> {
    try {
      await this.#reset();
      await this.#give(this.members.map((id) => createStartCommand(this.setup, id)));
      await drive();
    } catch (error) {
      if (error instanceof RunViolation) this.violation = error;
      else if (error instanceof AdapterCrash) this.violation = describeCrash(error);
      else throw error;
    }
  }

  /** Takes a step of a schedule, unless it is impossible now. */
  async take(step: Step, matching: Matching = "exact"): Promise<void> {
    const { op, member, seed, id } = step;
    if (step.job !== undefined) return this.#takeJobStep(step, matching);
    if (op !== "deliver") return this.#takeAction(step);
    const message = this.network.find(member, step.message!, matching);
    if (message) await this.deliver(message, seed, id);
  }

  /** Takes a new step that is no delivery. */
  takeNewStep(op: StepOp, member: number, seed: number, arg = 0): Promise<void> {
    return this.#takeAction({ id: this.nextStepId, op, member, seed, arg, message: undefined });
  }

  /** Takes a new step that ends one of a member's `jobs`. */
  endJob(member: number, job: Job, op: "finish" | "fail", seed: number): Promise<void> {
    const { kind, cause, nth } = job;
    return this.take({ id: this.nextStepId, op, member, seed, arg: 0, job: { kind, cause, nth } });
  }

  deliver(message: RunMessage, seed: number, id = this.nextStepId): Promise<void> {
    return this.#give([createDeliveryCommand(message, seed, id)]);
  }

  /** Takes a step for each of these messages. */
  deliverEach(messages: readonly RunMessage[], drawSeed: () => number): Promise<void> {
    const id = this.nextStepId;
    return this.#give(
      messages.map((message, i) => createDeliveryCommand(message, drawSeed(), id + i)),
    );
  }

  /** Takes a step of one tick at each of these members. */
  tickEach(members: readonly number[], drawSeed: () => number): Promise<void> {
    const id = this.nextStepId;
    return this.#give(members.map((member, i) => createTickCommand(member, drawSeed(), id + i)));
  }

  #takeAction(step: Step): Promise<void> {
    const { op, member, arg } = step;
    switch (op) {
      case "timeout":
        return this.#timeOut(step);
      case "tick":
        return this.#give(Array<StepCommand>(arg).fill(createStepCommand(step, op, member)));
      case "disconnect":
        return this.#disconnect(step);
      case "restart":
      case "crash":
      case "tornRestart":
        return this.#restart(step);
      case "sync":
        return this.#give(this.stalled.has(member) ? [createStepCommand(step, op, member)] : []);
      default:
        return this.#give([createStepCommand(step, op, member, arg)]);
    }
  }

  async #takeJobStep(step: Step, matching: Matching): Promise<void> {
    const { op, member } = step;
    const { kind, cause, nth } = step.job!;
    const similar = this.states[member]!.jobs.filter(
      (job) => job.kind === kind && (op === "finish" || job.canFail),
    );
    const named = similar.find((job) => job.cause === cause && job.nth === nth);
    const job = named ?? (matching === "similar" ? similar[0] : undefined);
    if (job === undefined) return;

    // The step is noted with the name of the job that it has ended, so that an exact replay repeats it.
    const taken = named ? step : { ...step, job: { kind, cause: job.cause, nth: job.nth } };
    await this.#give([createStepCommand(taken, op as "finish" | "fail", member, job.id)]);
  }

  /** Notes a step, unless an earlier command of it has. */
  #begin(step: Step | undefined): void {
    if (step === undefined || step === this.steps.at(-1)) return;
    const { op, member, arg } = step;
    this.steps.push(step);
    if (op === "propose" || op === "read") this.#lastRequest = Math.max(this.#lastRequest, arg);
    if (membershipOps.includes(op)) this.hasMembershipChanges = true;
    if (op === "remove" || op === "demote") this.removed.add(arg);
    if (op === "add" || op === "addLearner") this.invited.add(arg);
    if (op === "stall") this.stalled.add(member);
    if (op === "sync" || isRestartOp(op)) this.stalled.delete(member);
    if (op === "disconnect") this.network.breakLink(member, arg);
    // A member's connections end with its process.
    if (isRestartOp(op) && this.network.kind === "stream")
      for (const peer of this.#listPeers(member)) this.network.breakLink(member, peer);
  }

  async #reset(): Promise<void> {
    const { members, voters, seed } = this.setup;
    const reset: Command = { op: "reset", member: members, seed, arg: voters };
    const [line] = await this.#ask([reset]);
    if (line === undefined) throw this.lane.process!.end!;
    const { note, panic } = parseResponse(line, reset) as ResetResponse;
    if (panic) throw describePanic("the adapter", panic, this.lane.hideArguments(panic));
    if (note) this.#resetNote = this.lane.hideArguments(note);
  }

  async #timeOut(step: Step): Promise<void> {
    const { member } = step;
    const { isLeader, jobs } = this.states[member]!;
    const sentBefore = this.network.sent.length;
    const tick = [createStepCommand(step, "tick", member)];
    for (let i = 0; i <= this.options.hello.electionTicks; i += 1) {
      await this.#give(tick);
      if (this.network.sent.length > sentBefore) return;
      const after = this.states[member]!;
      if (after.isLeader !== isLeader || after.jobs !== jobs) return;
    }
  }

  #restart(step: Step): Promise<void> {
    const { op, member, arg } = step;
    const peers =
      this.network.kind === "stream" && this.#reportsDisconnects ? this.#listPeers(member) : [];
    const reports = peers.map((peer) => createStepCommand(step, "disconnect", peer, member));
    return this.#give([
      ...reports,
      createStepCommand(step, op as Command["op"], member, op === "tornRestart" ? arg : 0),
    ]);
  }

  async #disconnect(step: Step): Promise<void> {
    const { member, arg: peer } = step;
    if (!this.#reportsDisconnects) return this.#begin(step);
    await this.#give([
      createStepCommand(step, "disconnect", member, peer),
      createStepCommand(step, "disconnect", peer, member),
    ]);
  }

  get #reportsDisconnects(): boolean {
    return this.options.hello.ops?.includes("disconnect") ?? false;
  }

  #listPeers(member: number): number[] {
    return this.members.filter((id) => id !== member);
  }

  /** Gives commands, and checks their answers one by one. */
  async #give(orders: readonly StepCommand[]): Promise<void> {
    const { sendsAhead, budget } = this.options;
    for (let done = 0; done < orders.length;) {
      const size = sendsAhead ? Math.max(1, budget.left) : 1;
      const batch = orders.length === 1 ? orders : orders.slice(done, done + size);
      const lines = await this.#ask(batch);

      if (lines.length < batch.length) {
        // An adapter that dies may lose the answers to earlier commands, so any of these can be the cause.
        for (const { step } of batch) this.#begin(step);
        throw this.lane.process!.end!;
      }
      for (const line of lines) {
        this.#observe(orders[done]!, line);
        done += 1;
      }
    }
  }

  #ask(commands: readonly Command[]): Promise<readonly string[]> {
    const { budget } = this.options;
    if (budget.left <= 0) throw new LimitReachedError("states");
    budget.left -= commands.length;
    return this.lane.ask(commands);
  }

  #observe(order: StepCommand, line: string): void {
    const { member, message: delivered } = order;
    const wasStalled = this.stalled.has(member);
    this.#begin(order.step);
    if (delivered !== undefined) this.network.markDelivered(delivered);
    if (delivered !== undefined && delivered.deliveries > 1) this.clients.hasDuplicates = true;

    const step = order.step?.id ?? 0;
    const before = this.states[member]!;
    const { state: after, sent: outgoing, clientEvents } = this.#readAnswer(order, line);
    this.states[member] = after;
    const sent = this.#collectMessages(order, outgoing, before, after);

    const observation = {
      command: order,
      step,
      member,
      wasStalled,
      before,
      after,
      delivered,
      sent,
      clientEvents,
    };
    this.observations.push(observation);

    this.#check(order, observation);
  }

  /** A member that has nothing to do repeats its last answer. */
  #readAnswer(order: StepCommand, line: string): ReadAnswer {
    const { member } = order;
    // Only a stalled member may have jobs, so the same report must be checked again once it is not.
    const endsStall = order.op === "sync" || isRestartOp(order.op);
    const last = endsStall ? undefined : this.#lastAnswers[member];
    if (line === last?.line) return last;

    const answer = parseMemberResponse(line, order);
    return (this.#lastAnswers[member] = {
      line,
      sent: answer.sent ?? [],
      state: this.#readState(order, answer),
      clientEvents: selectClientEvents(answer),
    });
  }

  #readState(order: StepCommand, report: MemberReport): MemberState {
    const { member } = order;
    if (report.panic)
      throw describePanic(`member ${member}`, report.panic, this.lane.hideArguments(report.panic));
    const problem = findResponseError(report, this.options.hello, this.stalled.has(member));
    if (problem !== null) throw createResponseError(order, problem);
    for (const name of report.triggered ?? []) this.triggered.add(name);
    for (const name in report) if (!answerFields.has(name)) this.unknownFields.add(name);
    return readMemberState(report, this.states[member]!, order.step?.id ?? 0);
  }

  #collectMessages(
    command: StepCommand,
    outgoing: readonly ReportedMessage[],
    before: MemberState,
    { term }: MemberState,
  ): readonly RunMessage[] {
    if (outgoing.length === 0) return noMessages;
    const { member: from, message: answers } = command;
    const cause = command.step?.id ?? 0;
    const answersStale = answers !== undefined && answers.term < (before.term ?? 0);

    // A library's threads may send to the members in any order, which must not change the run.
    const sent = isSortedByReceiver(outgoing) ? outgoing : outgoing.toSorted((a, b) => a.to - b.to);
    return sent.map(({ to, type, body, note }) => {
      if (to > this.setup.members)
        throw createResponseError(
          command,
          `sent: expected a "to" from 1 to ${this.setup.members}, the size of this cluster, got ${to}.`,
        );
      const nth = this.network.countSent(cause, from, to, type);
      const message: RunMessage = {
        from,
        to,
        type,
        cause,
        nth,
        body,
        note: note ?? undefined,
        term: term ?? 0,
        answers,
        answersStale,
        origin: answers?.origin ?? (command.op as StepOp),
        deliveries: 0,
        label: -1,
      };
      this.network.add(message);
      return message;
    });
  }

  /** What a client would notice is checked first, since that says more than the broken rule behind it. */
  #check(command: Command, observation: Observation): void {
    const { member, wasStalled, before, after, delivered, sent, clientEvents } = observation;
    const isStalled = this.stalled.has(member);
    this.clients.check(command, before, after, clientEvents);
    const hasAnnounced = sent.length > 0 && !isStalled;
    this.raft.check(command.op as StepOp, member, before, after, hasAnnounced);
    if (delivered !== undefined && after.isLeader && !before.isLeader) {
      const sending = this.observations.findLast((each) => each.sent.includes(delivered))!;
      this.raft.bindCountedVote(observation, sending, this.states[sending.member]!);
    }
    // A member that is blocked in a job may have updated its log, and not yet its voters.
    const judged = wasStalled ? unstartedState : before;
    if (!isStalled && after !== judged) this.#voters.check(member, judged, after);

    const hasNewLog = after.log !== before.log || after.commit !== before.commit;
    if (hasNewLog && this.needsOnlyMajority)
      this.raft.checkMajority(this.states.slice(1, this.setup.voters + 1));
  }

  /** Whether each quorum is known to be a majority of the first voters. */
  get needsOnlyMajority(): boolean {
    return !this.hasMembershipChanges && !this.options.hello.limits?.includes("own-quorums");
  }
}

/** Keeping every answer would cost the garbage collector more than all else in a run. */
function selectClientEvents(report: MemberReport): ClientEvents {
  const { acked, refused, unknown, reads } = report;
  const hasEvents = acked?.length || refused?.length || unknown?.length || reads?.length;
  return hasEvents ? report : noClientEvents;
}

const isSortedByReceiver = (messages: readonly { to: number }[]): boolean =>
  messages.every(({ to }, i) => i === 0 || messages[i - 1]!.to <= to);
