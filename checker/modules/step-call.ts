/** Defines calls of a module's step function, their comparison, and the error for a faulty call. */

import { messageKey, nodeStateKey } from "../../model/cluster/member.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "../../model/raft/inputs.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { RaftRules } from "../../model/raft/rules.ts";
import { findJsonDifference } from "../../traces/util/json-diff.ts";
import { UsageError } from "../usage-error.ts";

/** An input whose random election timeouts have been chosen. */
export type InputWithChosenTimeouts = InputWithoutTimeoutDraws & {
  readonly draws: readonly number[];
};

/** A step function whose election timeouts are single values, never ranges of undrawn values. */
export type ConcreteTimeoutStepFunction = (
  node: NodeState,
  input: InputWithChosenTimeouts,
  rules: RaftRules,
) => RaftStepResult;

/** One call of a `ConcreteTimeoutStepFunction` and its result. */
export interface StepFunctionCall {
  readonly node: NodeState;
  readonly input: InputWithChosenTimeouts;
  readonly rules: RaftRules;
  readonly result: RaftStepResult;
}

/**
 * Thrown when a module breaks its contract. The message gives the module's file, the input and the
 * member's state.
 */
export class VariantModuleError extends UsageError {
  constructor(
    file: string,
    problem: string,
    { node, input }: Pick<StepFunctionCall, "node" | "input">,
  ) {
    super(`${file}: ${problem}`);
    this.message += `\n  input: ${JSON.stringify(input)}\n  node:  ${JSON.stringify(node)}`;
  }
}

/**
 * Returns a key that two results share if and only if no search can tell them apart. The texts of
 * log lines and panics are left out.
 */
export function stepResultKey({ node, sent, events, panic, readStates }: RaftStepResult): string {
  if (panic !== null) return "panic";
  const kinds = events.map(({ kind }) => kind).join();
  return `${nodeStateKey(node)}|${sent.map(messageKey).join()}|${kinds}|${JSON.stringify(readStates)}`;
}

/** Names the first field in which two values differ, such as "node.term is 3 instead of 2". */
export function describeFirstDifference(actual: object, expected: object): string {
  const difference = findJsonDifference(actual, expected);
  if (difference === null) return "the results differ";
  const [left, right] = [difference.left, difference.right].map(
    (value) => JSON.stringify(value) ?? "absent",
  );
  return `${difference.path.replace(/^\./, "")} is ${left} instead of ${right}`;
}
