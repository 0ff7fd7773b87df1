/**
 * Translates the steps of a schedule into commands of the protocol.
 *
 * Most steps need one command, but some involve several members. For example, on a `stream` network the
 * step "restart n1" first tells n2 and n3 that their connections to n1 broke, and then restarts n1.
 */

import { range } from "es-toolkit";

import type { Command, Hello } from "#checker/real-code/protocol/schema.ts";
import type { Job } from "./member-state.ts";
import type { Matching, RunMessage } from "./network.ts";
import type { Setup, Step } from "./schedule.ts";

export interface StepCommand extends Command {
  /** The step that sends the command. A member's first start belongs to no step. */
  readonly step: Step | undefined;
  readonly message: RunMessage | undefined;
}

/** The `arg` of the command "join", by the step that adds the member. */
const joinArgs = { add: 0, addLearner: 1 } as const;

export class StepTranslator {
  /** The standby members that have received "join", each with the step that determined its role. */
  readonly #joinedBy = new Map<number, keyof typeof joinArgs>();

  constructor(
    private readonly hello: Hello,
    private readonly setup: Setup,
  ) {}

  /**
   * Lists the commands for a step that is not a delivery, a timeout or the end of a job. The list is empty
   * if the adapter has nothing to do. The caller must send them, since a member receives "join" only once.
   */
  listCommands(step: Step, isStalled: boolean): StepCommand[] {
    const { op, member, arg } = step;
    switch (op) {
      case "tick":
        return Array<StepCommand>(arg).fill(createStepCommand(step, op, member));
      case "sync":
        return isStalled ? [createStepCommand(step, op, member)] : [];
      case "restart":
      case "crash":
        return [...this.#listClosedConnections(step), createStepCommand(step, op, member)];
      case "tornRestart":
        return [...this.#listClosedConnections(step), createStepCommand(step, op, member, arg)];
      case "disconnect":
        if (!this.#supports(op)) return [];
        return [createStepCommand(step, op, member, arg), createStepCommand(step, op, arg, member)];
      case "add":
      case "addLearner":
        return this.#listAddCommands(step, op);
      default:
        return [createStepCommand(step, op as Command["op"], member, arg)];
    }
  }

  /** Tells each peer of a restarting member that their connection broke. */
  #listClosedConnections(step: Step): StepCommand[] {
    if (this.hello.network !== "stream" || !this.#supports("disconnect")) return [];
    return range(1, this.setup.members + 1)
      .filter((peer) => peer !== step.member)
      .map((peer) => createStepCommand(step, "disconnect", peer, step.member));
  }

  /** Like an operator, we start a new server in its role just before we first ask the cluster to add it. */
  #listAddCommands(step: Step, op: keyof typeof joinArgs): StepCommand[] {
    const { member, arg: newMember } = step;
    const request = createStepCommand(step, op, member, newMember);
    const isStandby = newMember > this.setup.voters;
    if (!isStandby || !this.#supports("join")) return [request];

    const joinedBy = this.#joinedBy.get(newMember);
    if (joinedBy === undefined) {
      this.#joinedBy.set(newMember, op);
      return [createStepCommand(step, "join", newMember, joinArgs[op]), request];
    }
    const contradictsRole = joinedBy === "add" && op === "addLearner";
    return contradictsRole ? [] : [request];
  }

  #supports(op: "disconnect" | "join"): boolean {
    return this.hello.ops?.includes(op) ?? false;
  }
}

/** Returns the command for a step that ends a job, or undefined if no pending job matches the step. */
export function findJobCommand(
  step: Step,
  pending: readonly Job[],
  matching: Matching,
): StepCommand | undefined {
  const op = step.op as "finish" | "fail";
  const { kind, cause, nth } = step.job!;
  const similar = pending.filter((job) => job.kind === kind && (op === "finish" || job.canFail));

  const named = similar.find((job) => job.cause === cause && job.nth === nth);
  if (named) return createStepCommand(step, op, step.member, named.id);

  const [oldest] = similar;
  if (matching === "exact" || oldest === undefined) return undefined;
  // The recorded step must name the job that it really ended, or an exact replay would skip it.
  const renamed = { ...step, job: { kind, cause: oldest.cause, nth: oldest.nth } };
  return createStepCommand(renamed, op, step.member, oldest.id);
}

export function createStepCommand(
  step: Step,
  op: Command["op"],
  member: number,
  arg = 0,
): StepCommand {
  return { op, member, seed: step.seed, arg, message: undefined, step };
}

export function createStartCommand(setup: Setup, member: number): StepCommand {
  // Members with equal seeds would choose equal election timeouts.
  const seed = (setup.seed + member * 7919) % 2 ** 31;
  return { op: "restart", member, seed, arg: 0, message: undefined, step: undefined };
}

/** Creates a step of a single tick, together with its command. */
export function createTickCommand(member: number, seed: number, id: number): StepCommand {
  const step: Step = { id, op: "tick", member, seed, arg: 1, message: undefined };
  return createStepCommand(step, "tick", member);
}

/** Creates a step that delivers a message, together with its command. */
export function createDeliveryCommand(message: RunMessage, seed: number, id: number): StepCommand {
  const { to: member, from, type, cause, nth } = message;
  const name = { from, type, cause, nth };
  const step: Step = { id, op: "deliver", member, seed, arg: 0, message: name };
  return { op: "deliver", member, seed, arg: 0, message, step };
}
