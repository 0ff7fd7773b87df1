/**
 * Validates the arguments with which a module calls the helpers of helpers.ts. Nothing type-checks
 * a module, so passing a node where a result belongs would fail somewhere inside the checker. The
 * author gets this instead:
 *
 *     update(result, fields): result must be the result of a step
 */

import { isMessageType } from "#model/raft/message.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** The parameters of each helper, for error messages and lint rules. A "?" marks an optional one. */
export const helperParameters = {
  andThen: ["result", "step"],
  appendEntries: ["node", "index", "entries"],
  appliedMembership: ["node", "rules"],
  campaign: ["result", "input", "rules"],
  commitTo: ["result", "index", "input", "rules"],
  deliverToSelf: ["result", "message", "input", "rules", "base"],
  entriesAfter: ["node", "index"],
  ignore: ["node"],
  isMessage: ["input", "type", "type?"],
  lastEntry: ["node"],
  membershipAt: ["node", "index", "rules"],
  send: ["result", "to", "type", "fields?"],
  stepDown: ["result", "input", "rules"],
  termAt: ["node", "index"],
  truncateLog: ["node", "index"],
  update: ["result", "fields"],
  updateProgress: ["result", "id", "fields"],
};
export type HelperName = keyof typeof helperParameters;

export const describeHelperCall = (name: HelperName, problem: string): string =>
  `${name}(${helperParameters[name].join(", ")}): ${problem}`;

export class HelperCallError extends TypeError {}

type Parameter = "node" | "result" | "input" | "rules";

/**
 * Recognizes each kind of argument by one of its fields. The names are spelled out, because a
 * computed name would be a slow lookup in every call.
 */
function looksLike(parameter: Parameter, value: object): boolean {
  if (parameter === "node") return "log" in value;
  if (parameter === "result") return "node" in value;
  return parameter === "input" ? "kind" in value : "members" in value;
}

/** @throws HelperCallError unless `value` is what the parameter expects. */
export function assertArgument(name: HelperName, parameter: Parameter, value: unknown): void {
  if (typeof value === "object" && value !== null && looksLike(parameter, value)) return;
  rejectCall(name, `${parameter} must be the ${parameter} of a step`);
}

/**
 * The error for a call that would lead to a wrong verdict if it were allowed. It is reported even
 * if the step catches it.
 */
export class RefusedCallError extends HelperCallError {}

/**
 * What the helpers know about the step that is calling them. complete-module.ts sets it around each
 * step. The fields are null if a script calls a helper directly.
 */
export const runningModule: {
  /** The messages that the module declares. */
  messages: object | null;
  /** The rules that the step was given. */
  rules: RaftRules | null;
  /** The `draws` of its input. */
  draws: unknown;
  /** The first call of the step that was refused. */
  refusal: RefusedCallError | null;
} = { messages: null, rules: null, draws: null, refusal: null };

/** Throws a `RefusedCallError`, and notes it so that complete-module.ts can throw it again after the step. */
export function refuseCall(problem: string): never {
  const refusal = new RefusedCallError(problem);
  if (runningModule.rules !== null) runningModule.refusal ??= refusal;
  throw refusal;
}

/**
 * Tests whether the running module declares a message type. Outside a step, any name that begins
 * with "Msg" is accepted.
 */
function isOwnType(type: string): boolean {
  const { messages } = runningModule;
  return type.startsWith("Msg") && (messages === null || type in messages);
}

export function assertMessageType(name: HelperName, type: unknown): void {
  if (typeof type !== "string" || !(isMessageType(type) || isOwnType(type)))
    rejectCall(name, `there is no message type ${JSON.stringify(type)}`);
}

export function rejectCall(name: HelperName, problem: string): never {
  throw new HelperCallError(describeHelperCall(name, problem));
}
