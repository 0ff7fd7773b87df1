/**
 * Lets a random search run etcd's library in batches. A request for a single step costs about five
 * times as much, because the two processes take turns on a cold CPU.
 *
 * Most steps of a checkout have the result that the model predicts. The search goes on with that
 * prediction, and the library confirms it later. If it does not, the search starts again, and gets
 * the true result this time. So the outcome is that of a search that waits for every step.
 */

import { messageKey, nodeStateKey } from "../../../model/cluster/member.ts";
import { createNumbering, memoizeByObject } from "../../../model/memoize.ts";
import type { RaftStepResult } from "../../../model/raft/inputs.ts";
import { isPromotable } from "../../../model/raft/membership.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import type { ConcreteTimeoutStepFunction, Speculation, StepFunctionCall } from "../step-call.ts";

/** The arguments of a step, and possibly a prediction of its result. */
export type StepArguments = Omit<StepFunctionCall, "result"> & Partial<StepFunctionCall>;

/**
 * Computes several steps at once, and returns the prediction itself if that is right. A step adds to
 * the coverage when its result is taken.
 */
export type BatchStepFunction = (calls: readonly StepArguments[]) => Iterable<RaftStepResult>;

const batchSize = 256;

/** A kind of step is predicted once it has agreed with the model this often, until it first differs. */
const minAgreements = 40;

const numberText = createNumbering();
const numberRules = memoizeByObject((rules: RaftRules) => numberText(JSON.stringify(rules)));

export function createSpeculation(
  stepAll: BatchStepFunction,
  predict: ConcreteTimeoutStepFunction,
): Speculation {
  /** The result of each step so far, or null if that is the prediction. */
  const results = new Map<string, RaftStepResult | null>();
  const agreements = new Map<string, number>();
  const pending: (StepFunctionCall & { readonly key: string; readonly kind: string })[] = [];
  let last: StepFunctionCall | undefined;
  let isMistaken = false;

  /** Runs the pending steps up to the first one that differs from its prediction. */
  function runPending(calls: typeof pending): boolean {
    let i = 0;
    for (const actual of stepAll(calls)) {
      const { key, kind, result } = calls[i++]!;
      const agrees = actual === result;
      agreements.set(kind, agrees ? (agreements.get(kind) ?? 0) + 1 : -Infinity);
      results.set(key, agrees ? null : actual);
      if (agrees) continue;
      for (const later of calls.slice(i)) results.delete(later.key);
      return false;
    }
    return true;
  }

  const unchecked: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const result = predict(node, input, rules);
    last = { node, input, rules, result };
    const key = createKey(last);
    if (results.has(key)) return results.get(key) ?? result;
    const call = { node, input, rules, result, key, kind: classify(last) };
    if ((agreements.get(call.kind) ?? 0) < minAgreements)
      return runPending([call]) ? result : results.get(key)!;
    results.set(key, null);
    isMistaken = pending.push(call) === batchSize && !runPending(pending.splice(0));
    if (isMistaken) throw new Error("a step differed from its prediction");
    return result;
  };

  return {
    unchecked,
    base: (node, input, rules) =>
      last?.node === node && last.input === input ? last.result : predict(node, input, rules),
    confirm() {
      const isConfirmed = !isMistaken && runPending(pending.splice(0));
      isMistaken = false;
      return isConfirmed;
    },
  };
}

function createKey({ node, input, rules }: StepArguments): string {
  const inputKey =
    input.kind === "deliver"
      ? `${messageKey(input.message)}|${input.draws.join()}`
      : JSON.stringify(input);
  return `${numberRules(rules)}|${nodeStateKey(node)}|${inputKey}`;
}

/** Tells apart the steps that are likely to take different paths through the library. */
function classify({ node, input, rules, result }: StepFunctionCall): string {
  const cause =
    input.kind === "deliver"
      ? [input.message.type, input.message.reject, Math.sign(input.message.term - node.term)]
      : [input.kind, "change" in input];
  const effect = [result.node.role, result.node.commit > node.commit, result.sent[0]?.type];
  const situation = [node.role, isPromotable(node, rules), result.events.at(-1)?.kind];
  return [cause, situation, effect, Object.values(node.own ?? {}).map(Boolean)].join();
}
