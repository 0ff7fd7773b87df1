/**
 * Detects a change to the protocol that the term-by-term search misses because it bounds the length of
 * the logs.
 *
 * For example, a module handles an append differently only if the log has more than five entries. With
 * a bound of two, the search would verify just the built-in behavior, and wrongly suggest that the
 * change is safe. So we compare each tested step with the built-in one, and report the kinds of step
 * that differ only beyond the bound.
 */

import type { StepFunctionCall } from "#model/raft/inputs.ts";
import { lastIndex, lastIndexOfEntries } from "#model/raft/log.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { kindOf } from "./abstract-protocol.ts";
import { eraseHiddenState, isAssumedAlwaysInFlight, isPossibleAppend } from "./term-model.ts";

export class BoundCoverage {
  /** The kinds of step that have differed from the built-in step, on each side of the bound. */
  readonly #changedKinds = { within: new Set<string>(), beyond: new Set<string>() };

  constructor(readonly maxEntries: number) {}

  /** Compares a step with the built-in one. A generated step counts only within the bound. */
  record(call: StepFunctionCall, origin: "real" | "generated"): void {
    const isWithin = countEntries(call) <= this.maxEntries;
    if (origin === "generated" && !isWithin) return;
    const kinds = isWithin ? this.#changedKinds.within : this.#changedKinds.beyond;
    const kind = kindOf(call.input);
    if (!kinds.has(kind) && differsFromBuiltIn(call)) kinds.add(kind);
  }

  /** Lists the message types and other kinds of input that have differed only beyond the bound. */
  listUnsearchedChanges(): string[] {
    const { within, beyond } = this.#changedKinds;
    return [...beyond].filter((kind) => !within.has(kind));
  }
}

/** Returns the smallest bound on log length with which the search can take a step. */
export function countEntries({ node, input, result }: StepFunctionCall): number {
  // The search also checks the election of a member whose log is full, so the new leader's first entry
  // does not count.
  const isElection = result.node.role === "leader" && node.role !== "leader";
  return Math.max(
    lastIndex(node.log),
    isElection ? 0 : lastIndex(result.node.log),
    input.kind === "deliver" ? lastIndexOfEntries(input.message.entries, input.message.index) : 0,
  );
}

/**
 * Tests whether a step differs from the built-in one in a way that the search can observe. It does
 * not compare the messages that the search sends regardless of the step function.
 */
function differsFromBuiltIn({ node, input, rules, result }: StepFunctionCall): boolean {
  const [actual, builtIn] = [result, stepNodeUnfrozen(node, input, rules)].map((outcome) => ({
    node: eraseHiddenState(outcome.node, rules),
    sent: outcome.sent.filter(
      (message) => !isAssumedAlwaysInFlight(message) && !isPossibleAppend(outcome.node, message),
    ),
  }));
  return !isJsonEqual(actual, builtIn);
}
