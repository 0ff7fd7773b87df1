/**
 * An *order* is a command together with the step that gives it. Most steps give one. A timeout gives several ticks,
 * and a restart may first tell the other members that their connections have broken.
 */

import type { Command } from "#checker/real-code/protocol/schema.ts";
import type { RunMessage } from "./network.ts";
import type { Setup, Step } from "./schedule.ts";

export interface StepCommand extends Command {
  /** The first starts of the members belong to no step. */
  readonly step: Step | undefined;
  readonly message: RunMessage | undefined;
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
  // Members with equal seeds would draw equal timeouts.
  const seed = (setup.seed + member * 7919) % 2 ** 31;
  return { op: "restart", member, seed, arg: 0, message: undefined, step: undefined };
}

/** Orders a new step of one tick. */
export function createTickCommand(member: number, seed: number, id: number): StepCommand {
  return createStepCommand(
    { id, op: "tick", member, seed, arg: 1, message: undefined },
    "tick",
    member,
  );
}

/** Orders a new step that delivers a message. */
export function createDeliveryCommand(message: RunMessage, seed: number, id: number): StepCommand {
  const { to: member, from, type, cause, nth } = message;
  const name = { from, type, cause, nth };
  const step: Step = { id, op: "deliver", member, seed, arg: 0, message: name };
  return { op: "deliver", member, seed, arg: 0, message, step };
}
