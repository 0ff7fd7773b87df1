/**
 * One execution of a cluster in an adapter. A run turns each step into commands, puts what the members send
 * into its network, checks every answer, and records it. Others choose the steps: the nemesis, a recovery, or
 * a schedule that is being repeated.
 */

import { range } from "es-toolkit";

import { createAnswerError } from "#checker/adapters/protocol/lines.ts";
import type { Lane } from "#checker/adapters/protocol/pool.ts";
import { AdapterDeath } from "#checker/adapters/protocol/process.ts";
import {
  answerSchema,
  type Answer,
  type Command,
  type Hello,
  type ResetAnswer,
} from "#checker/adapters/protocol/schema.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { ClientChecks, type ClientEvents } from "./client-checks.ts";
import { readMemberState, unstartedState, type MemberState } from "./member-state.ts";
import { Network, type Matching, type Message } from "./network.ts";
import { classifyPanic, Violation, type Fail, type PropertyName } from "./properties.ts";
import { RaftChecks } from "./raft-checks.ts";
import type { RecoveryPlan, Schedule, Setup, Step, StepOp } from "./schedule.ts";

export interface RunOptions {
  readonly hello: Hello;
  readonly skip: readonly PropertyName[];
  /** The most elections that a recovery may take. */
  readonly maxRounds?: number | undefined;
  /** How many of the longest election timeouts each part of a recovery may take. */
  readonly patience: number;
  /** The number of commands that are left, for all runs that share this object. */
  readonly budget: { left: number };
}

/** The answer to one command. */
export interface Observation {
  /** The ID of the step that gave the command. */
  readonly step: number;
  readonly member: number;
  readonly before: MemberState;
  readonly after: MemberState;
  readonly delivered: Message | undefined;
  readonly sent: readonly Message[];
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
  /** What the return of a follower that was cut off has caused. */
  incident?: RecoveryCost & { readonly hasDeposed: boolean };
}

const answerFields = new Set(Object.keys(answerSchema.properties));
const noClientEvents: ClientEvents = {};
const noMessages: readonly Message[] = [];

export class Run {
  /** The IDs of the members. */
  readonly members: readonly number[];
  /** The latest state of each member, by its ID. */
  readonly states: MemberState[];
  readonly network: Network;
  readonly raft: RaftChecks;
  readonly clients: ClientChecks;

  /** The steps that were taken. If a command has no answer, its step is the last of these. */
  readonly steps: Step[] = [];
  readonly observations: Observation[] = [];
  /** The fields of its answers that the protocol does not have. */
  readonly unknownFields = new Set<string>();
  readonly stalled = new Set<number>();
  /** The members whose removal was ever requested. */
  readonly removed = new Set<number>();
  hasMembershipChanges = false;
  /** The number of times that any member has raised its term by itself. */
  campaigns = 0;
  /** The adapter's note on the options that it has chosen. */
  optionsNote: string | undefined;
  recovery: RecoveryRecord | undefined;
  violation: Violation | undefined;
  /** The highest number of a write or a read so far. */
  #lastRequest = 0;

  constructor(
    private readonly lane: Lane,
    readonly setup: Setup,
    readonly options: RunOptions,
  ) {
    this.members = range(1, setup.members + 1);
    this.states = Array<MemberState>(setup.members + 1).fill(unstartedState);
    this.network = new Network(options.hello.network ?? "any");
    this.raft = new RaftChecks(this.fail);
    this.clients = new ClientChecks(this.fail);
  }

  readonly fail: Fail = (property, reason, variety) => {
    if (!this.options.skip.includes(property)) throw new Violation(property, reason, variety);
  };

  get nextStepId(): number {
    return (this.steps.at(-1)?.id ?? 0) + 1;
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
      await this.#startMembers();
      await drive();
    } catch (error) {
      if (error instanceof Violation) this.violation = error;
      else if (error instanceof AdapterDeath) this.violation = describeDeath(error);
      else throw error;
    }
  }

  /** Takes a step of a schedule, unless it is impossible now. */
  async take(step: Step, matching: Matching = "exact"): Promise<void> {
    const { op, member, seed, arg } = step;
    if (op === "deliver") {
      const message = this.network.find(member, step.message!, matching);
      if (message) await this.deliver(message, seed, step.id);
      return;
    }
    if (op === "sync" && !this.stalled.has(member)) return;

    this.#begin(step);
    if (op === "tick") await this.#tick(member, seed, arg);
    else if (op === "timeout") await this.#timeOut(member, seed);
    else if (op === "disconnect") await this.#disconnect(member, arg, seed);
    else if (op === "restart") await this.#restart(member, seed);
    else await this.#send({ op, member, seed, arg, message: undefined });
  }

  /** Takes a new step that is no delivery. */
  act(op: StepOp, member: number, seed: number, arg = 0): Promise<void> {
    return this.take({ id: this.nextStepId, op, member, seed, arg, message: undefined });
  }

  deliver(message: Message, seed: number, id = this.nextStepId): Promise<void> {
    const { to: member, from, type, cause, nth } = message;
    this.#begin({ id, op: "deliver", member, seed, arg: 0, message: { from, type, cause, nth } });
    this.network.markDelivered(message);
    return this.#send({ op: "deliver", member, seed, arg: 0, message }, message);
  }

  #begin(step: Step): void {
    const { op, member, arg } = step;
    this.steps.push(step);
    if (op === "propose" || op === "read") this.#lastRequest = Math.max(this.#lastRequest, arg);
    if (op === "add" || op === "remove") this.hasMembershipChanges = true;
    if (op === "remove") this.removed.add(arg);
    if (op === "stall") this.stalled.add(member);
    if (op === "sync" || op === "restart") this.stalled.delete(member);
  }

  async #startMembers(): Promise<void> {
    const { members, voters, seed } = this.setup;
    const reset = { op: "reset", member: members, seed, arg: voters, message: undefined } as const;
    const { note, panic } = (await this.#ask(reset)) as ResetAnswer;
    if (panic) throw describePanic("the adapter", panic);
    this.optionsNote = note ? toPlainLine(note) : undefined;

    for (const member of this.members) {
      // Members with equal seeds would draw equal timeouts.
      const ownSeed = (seed + member * 7919) % 2 ** 31;
      await this.#send({ op: "restart", member, seed: ownSeed, arg: 0, message: undefined });
    }
  }

  async #tick(member: number, seed: number, count: number): Promise<void> {
    for (let i = 0; i < count; i += 1)
      await this.#send({ op: "tick", member, seed, arg: 0, message: undefined });
  }

  async #timeOut(member: number, seed: number): Promise<void> {
    const { isLeader } = this.states[member]!;
    const sentBefore = this.network.sent.length;
    for (let i = 0; i <= this.options.hello.electionTicks; i += 1) {
      await this.#send({ op: "tick", member, seed, arg: 0, message: undefined });
      if (this.network.sent.length > sentBefore) return;
      if (this.states[member]!.isLeader !== isLeader) return;
    }
  }

  /** A member's connections end with its process. */
  async #restart(member: number, seed: number): Promise<void> {
    if (this.network.kind === "stream") {
      for (const peer of this.members.filter((id) => id !== member)) {
        this.network.breakLink(member, peer);
        await this.#reportDisconnect(peer, member, seed);
      }
    }
    await this.#send({ op: "restart", member, seed, arg: 0, message: undefined });
  }

  async #disconnect(member: number, peer: number, seed: number): Promise<void> {
    this.network.breakLink(member, peer);
    await this.#reportDisconnect(member, peer, seed);
    await this.#reportDisconnect(peer, member, seed);
  }

  async #reportDisconnect(member: number, peer: number, seed: number): Promise<void> {
    if (this.options.hello.ops?.includes("disconnect"))
      await this.#send({ op: "disconnect", member, seed, arg: peer, message: undefined });
  }

  #ask(command: Command): Promise<object> {
    const { budget } = this.options;
    if (budget.left <= 0) throw new LimitReachedError("states");
    budget.left -= 1;
    return this.lane.ask(command);
  }

  async #send(command: Command, delivered?: Message): Promise<void> {
    const answer = (await this.#ask(command)) as Answer;
    const { member } = command;
    if (answer.panic) throw describePanic(`member ${member}`, answer.panic);

    const step = this.steps.at(-1)?.id ?? 0;
    const before = this.states[member]!;
    const after = readMemberState(answer, before);
    this.states[member] = after;
    const sent = this.#collectMessages(command, answer, delivered, before);
    // Keeping every answer would cost the garbage collector more than all else in a run.
    const hasEvents = answer.acked?.length || answer.refused?.length || answer.reads?.length;
    const clientEvents = hasEvents ? answer : noClientEvents;
    for (const name in answer) if (!answerFields.has(name)) this.unknownFields.add(name);

    const observation = { step, member, before, after, delivered, sent, clientEvents };
    this.observations.push(observation);
    if (startsCampaign(command, observation)) this.campaigns += 1;

    this.#check(command, observation);
  }

  #collectMessages(
    command: Command,
    answer: Answer,
    answers: Message | undefined,
    before: MemberState,
  ): readonly Message[] {
    if (!answer.sent?.length) return noMessages;
    const from = command.member;
    const cause = this.steps.at(-1)?.id ?? 0;
    const term = answer.term ?? 0;
    const answersStale = answers !== undefined && answers.term < (before.term ?? 0);

    // A library's threads may send to the members in any order, which must not change the run.
    const sent = answer.sent.length > 1 ? answer.sent.toSorted((a, b) => a.to - b.to) : answer.sent;
    return sent.map(({ to, type, body, note }) => {
      if (to > this.setup.members)
        throw createAnswerError(
          command,
          `sent: expected a "to" from 1 to ${this.setup.members}, the size of this cluster, got ${to}.`,
        );
      const nth = this.network.countSent(cause, from, to, type);
      const message: Message = {
        from,
        to,
        type,
        cause,
        nth,
        body,
        note: note ?? undefined,
        term,
        answers,
        answersStale,
        deliveries: 0,
        label: -1,
      };
      this.network.add(message);
      return message;
    });
  }

  /** What a client would notice is checked first, since that says more than the broken rule behind it. */
  #check(command: Command, { member, before, after, sent, clientEvents }: Observation): void {
    this.clients.check(command, before.applied, after.applied, clientEvents);
    const hasAnnounced = sent.length > 0 && !this.stalled.has(member);
    this.raft.check(command.op as StepOp, member, before, after, hasAnnounced);

    const hasNewLog = after.log !== before.log || after.commit !== before.commit;
    if (hasNewLog && this.needsOnlyMajority)
      this.raft.checkMajority(this.states.slice(1, this.setup.voters + 1));
  }

  /** Whether each quorum is known to be a majority of the first voters. */
  get needsOnlyMajority(): boolean {
    return !this.hasMembershipChanges && !this.options.hello.limits?.includes("own-quorums");
  }
}

/** A member that adopts another's term stays at or below the term of that sender. */
function startsCampaign({ op }: Command, { before, after, delivered }: Observation): boolean {
  if (op !== "tick" && op !== "deliver") return false;
  return after.term! > before.term! && after.term! > (delivered?.term ?? 0);
}

function describePanic(subject: string, text: string): Violation {
  const firstLine = toPlainLine(text.trim().split("\n")[0]!);
  const reason = `${subject} panicked: ${toPlainLine(text)}`;
  return new Violation("NoPanic", reason, classifyPanic(firstLine));
}

function describeDeath({ message, isHang, lastWords }: AdapterDeath): Violation {
  // What a process has logged before it hangs need have nothing to do with that.
  const cause = isHang ? null : lastWords.cause;
  const reason = cause === null ? message : `${message}: ${cause}`;
  const violation = new Violation("NoPanic", reason, isHang ? "hang" : classifyPanic(reason));
  violation.death = { isHang, lastWords };
  return violation;
}
