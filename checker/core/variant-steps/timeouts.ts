/**
 * Lets a search choose randomized election timeouts lazily, even though a variant module must be given
 * a concrete timeout.
 *
 * A search represents a timeout whose value has not yet affected the execution as a range of equally
 * likely values, such as "10 to 19 ticks". That is one state instead of ten. The module is run for
 * every value in that range, and for every possible value of each new timeout that it chooses. Results
 * that differ only in the timeout are then merged back into ranges. Nothing is assumed about how the
 * module uses the timeout, so the set of executions and their probabilities are exact.
 */

import { maxDraws } from "#model/cluster/keys/step-cache.ts";
import { listDrawnNodes, mergeDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import type { TimeoutDrawOutcome } from "#model/cluster/variants/variant-modules.ts";
import {
  withTimeoutDraws,
  withNode,
  type InputWithoutTimeoutDraws,
  type ConcreteTimeoutStepFunction,
  type StepFunctionCall,
} from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode, copyWith, withTimeout } from "#model/raft/update.ts";
import { stepResultKey } from "./step-call.ts";

interface StepCallWithProbability extends StepFunctionCall {
  readonly probability: number;
}

/** Calls `step` for every value of the node's timeout and of each timeout that it draws. */
export function callStepForAllTimeouts(
  step: ConcreteTimeoutStepFunction,
  openNode: NodeState,
  openInput: InputWithoutTimeoutDraws,
  rules: RaftRules,
): StepCallWithProbability[] {
  const { electionTick } = rules;
  const calls: StepCallWithProbability[] = [];

  function run(node: NodeState, draws: readonly number[]): StepFunctionCall {
    const input = withTimeoutDraws(openInput, draws);
    return { node, input, rules, result: step(node, input, rules) };
  }

  /**
   * Repeats `call` for every value of each draw that it reads, keeping the first `fixed` draws
   * unchanged. The remaining draws of `call` must have their lowest value.
   */
  function varyDraws(call: StepFunctionCall, fixed: number, probability: number): void {
    if (fixed >= Math.min(call.result.drawn, maxDraws)) {
      const { node, input, result } = call;
      calls.push({ node, input, rules, result, probability });
      return;
    }
    for (let draw = electionTick; draw < 2 * electionTick; draw++) {
      const next =
        draw === electionTick ? call : run(call.node, call.input.draws.with(fixed, draw));
      varyDraws(next, fixed + 1, probability / electionTick);
    }
  }

  const nodes = listDrawnNodes(openNode, electionTick);
  const lowestDraws = new Array<number>(maxDraws).fill(electionTick);
  for (const node of nodes) varyDraws(run(node, lowestDraws), 0, 1 / nodes.length);
  return calls;
}

/** Groups the calls whose results differ at most in the election timeout. No group is empty. */
export function groupStepResultsIgnoringTimeout(
  calls: readonly StepCallWithProbability[],
): (readonly StepCallWithProbability[])[] {
  if (calls.length === 1) return [calls];
  const groups = Map.groupBy(calls, ({ result }) =>
    stepResultKey(withNode(result, withTimeout(result.node, 0))),
  );
  return [...groups.values()];
}

/** Converts the calls for one input to the model's outcomes. With "lazy", timeouts stay ranges. */
export function listOutcomes(
  calls: readonly StepCallWithProbability[],
  timeouts: "lazy" | "eager",
  groups = groupStepResultsIgnoringTimeout(calls),
): TimeoutDrawOutcome[] {
  if (timeouts === "lazy") return groups.flatMap(mergeOutcomesByTimeoutRange);
  return calls.map(({ input: { draws }, result, probability }) => ({
    step: result,
    draws: draws.slice(0, result.drawn),
    probability,
  }));
}

/** Consecutive timeouts that are equally likely. */
interface TimeoutRange {
  readonly min: number;
  max: number;
  readonly probabilityEach: number;
}

/** Merges calls whose results differ only in the timeout into outcomes in which that timeout is open. */
function mergeOutcomesByTimeoutRange(
  group: readonly StepCallWithProbability[],
): TimeoutDrawOutcome[] {
  const { result, rules } = group[0]!;
  const toOutcome = (node: NodeState, probability: number): TimeoutDrawOutcome => ({
    step: copyWith(result, { node, drawn: 0 }),
    draws: "open",
    probability,
  });
  const ranges = listTimeoutRanges(group);

  // A module that doubles its random timeout has the values 10, 12, 14 and so on, which form no range.
  // One outcome for each would give far too many states, so a single node lists them all.
  const firstProbability = ranges[0]!.probabilityEach;
  const areEquallyLikelyValues = ranges.every(
    ({ min, max, probabilityEach }) => min === max && probabilityEach === firstProbability,
  );
  if (ranges.length > 1 && areEquallyLikelyValues) {
    const nodes = ranges.map(({ min }) => copyNode(result.node, { timeout: min }));
    return [
      toOutcome(mergeDrawnNodes(nodes, rules.electionTick), firstProbability * ranges.length),
    ];
  }

  return ranges.map(({ min, max, probabilityEach }) => {
    const node = copyNode(result.node, { timeout: min, timeoutOpen: min < max });
    // An open timeout without `maxTimeout` ends where etcd's range does.
    if (min < max && max !== 2 * rules.electionTick - 1) node.maxTimeout = max;
    return toOutcome(node, probabilityEach * (max - min + 1));
  });
}

/** Divides the resulting timeouts of some calls into ranges, in ascending order. */
function listTimeoutRanges(calls: readonly StepCallWithProbability[]): TimeoutRange[] {
  const probabilities = new Map<number, number>();
  for (const { result, probability } of calls) {
    const { timeout } = result.node;
    probabilities.set(timeout, (probabilities.get(timeout) ?? 0) + probability);
  }

  const ranges: TimeoutRange[] = [];
  for (const [timeout, probabilityEach] of [...probabilities].sort(([a], [b]) => a - b)) {
    const last = ranges.at(-1);
    if (last?.max === timeout - 1 && isEqualUpToRounding(last.probabilityEach, probabilityEach))
      last.max = timeout;
    else ranges.push({ min: timeout, max: timeout, probabilityEach });
  }
  return ranges;
}

const isEqualUpToRounding = (a: number, b: number): boolean => Math.abs(a / b - 1) < 1e-9;
