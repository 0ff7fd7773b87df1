/**
 * Runs a user's module in the untimed model (model.ts), and checks that it uses its random timeout as
 * etcd does.
 *
 * An untimed node has no timeout. That would hide a rule such as "refuse to vote if my timeout is
 * short". So each step is run with every timeout from T to 2T - 1, where T is `electionTick`.
 *
 * ## Soundness
 *
 * All these runs must give the same result, except that a tick depends on whether the timeout has
 * expired. Each must also leave a timeout in that range. Then, by induction, a real member has no
 * other timeout, and takes no other step. (step-runner.ts repeats all this at every value of the timer.)
 *
 * Three other things could make a real step differ, and are tested too:
 * - **Member IDs.** The step is run under every renaming that gives another node or another input.
 *   If that changes a result, the proof is repeated without symmetry.
 * - **Draws,** the random numbers from which a step takes its next timeout. Each distinct result is
 *   audited as in the exact search: with every value of the draws that it reads, and for determinism.
 * - **Terms and indexes.** If the proof renumbers those, the audit also tries other values of them.
 *
 * Running every combination would be too slow. So a rule can be missed if it needs two of these at
 * once, such as a particular term and a particular timer value. The report names that assumption.
 */

import { memoize, range } from "es-toolkit";

import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { isSameStepResult } from "#checker/core/variant-steps/step-call.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { maxDraws } from "#model/cluster/keys/step-cache.ts";
import { getVariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import {
  withTimeoutDraws,
  type InputWithoutTimeoutDraws,
  type RaftStepResult,
} from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode, copyWith } from "#model/raft/update.ts";
import type { MemberPermutation } from "#model/reductions/relabel.ts";
import { listOrderings } from "#model/reductions/symmetry.ts";
import { describeRelation } from "./interner.ts";
import {
  assertTimerInRange,
  stepRenamed,
  SymmetryBroken,
  type UntimedStepFunction,
} from "./step-assumptions.ts";
import type { UntimedProtocol } from "./step-auditor.ts";

/**
 * Wraps a loaded module as the protocol of the untimed model. The returned functions throw {@link
 * ProofFailure} or a `VariantModuleContractError`.
 *
 * @param normalizedFromTerm - The initial term if terms are renumbered, otherwise null.
 * @param maxSteps - After this many calls of the module, they throw {@link LimitReachedError}.
 */
export function adaptModule(
  variant: RaftVariant,
  normalizedFromTerm: number | null,
  isSymmetric: boolean,
  maxSteps = Infinity,
): UntimedProtocol {
  const moduleStep = loadVariantSteps(variant).checked;
  const { branches } = getVariantModuleTransitions(variant.rules)!;

  let steps = 0;
  // The node has a concrete timeout here, which decides whether a tick expires. So `fires` is not
  // needed.
  const stepWithTimeout: UntimedStepFunction = (node, input, rules) => {
    steps += 1;
    if (steps > maxSteps) throw new LimitReachedError("states");
    const plain = input.kind === "tick" ? ({ kind: "tick", fires: false } as const) : input;
    return moduleStep(node, withTimeoutDraws(plain, chooseDraws(node, rules)), rules);
  };

  return {
    step(node, input, rules) {
      const run = isSymmetric ? runWithEachTimeoutAndRenaming : runWithEachTimeout;
      const common = findCommonResult(run(stepWithTimeout, node, input, rules), node, rules);
      if (common !== null) return common;
      if (isSymmetric) throw new SymmetryBroken("a step may depend on member IDs");
      throw new ProofFailure("it does not cover a step that depends on the value of node.timeout");
    },

    audit(node, input, rules) {
      const before = withTimeout(node, listTimeouts(node, input, rules)[0]!);
      const outcomes = branches(before, input, rules, { timeouts: "eager", normalizedFromTerm });
      const results = outcomes.map(({ step }) => step);
      if (findCommonResult(results, node, rules) === null)
        throw new ProofFailure(
          "it does not cover a step that uses input.draws for more than the next election timeout",
        );
    },
  };
}

const withTimeout = (node: NodeState, timeout: number): NodeState =>
  copyNode(node, { timeout, timeoutOpen: false });

/**
 * Chooses the random timeouts (draws) that a step may use. We derive them from the timer and the
 * timeout, which vary between runs anyway, so that they cost no extra runs. Each draw takes every value
 * as the timeout does, and the distance between two draws takes every value as the timer does. For
 * example, with T = 10, a timeout of 13 and a timer of 2 give 13, 15, 17 and 19.
 */
const chooseDraws = ({ timeout, electionElapsed }: NodeState, { electionTick }: RaftRules) =>
  range(maxDraws).map((i) => electionTick + ((timeout + i * electionElapsed) % electionTick));

/** Lists the timeouts with which a step can occur. */
function listTimeouts(
  { role, electionElapsed }: NodeState,
  input: InputWithoutTimeoutDraws,
  { electionTick }: RaftRules,
): number[] {
  const timeouts = range(electionTick, 2 * electionTick);
  // A crash sets the timeout to 0.
  if (input.kind === "restart") return [0, ...timeouts];
  if (input.kind !== "tick" || role === "leader") return timeouts;

  const expiresOnTick = (timeout: number): boolean => electionElapsed + 1 >= timeout;
  return timeouts.filter((timeout) => expiresOnTick(timeout) === input.fires);
}

function runWithEachTimeout(
  step: UntimedStepFunction,
  ...[node, input, rules]: Parameters<UntimedStepFunction>
): RaftStepResult[] {
  const timeouts = listTimeouts(node, input, rules);
  return timeouts.map((timeout) => step(withTimeout(node, timeout), input, rules));
}

/**
 * Runs a step with each timeout and with each renaming of the members, but not with each pair of them,
 * which would be too slow. The renamings are assigned to the timeouts round-robin. For example, three
 * timeouts get the renamings {0, 3}, {1, 4} and {2}. The assignment shifts by one at each value of the
 * timer, so the pairs vary.
 */
function runWithEachTimeoutAndRenaming(
  step: UntimedStepFunction,
  ...[node, input, rules]: Parameters<UntimedStepFunction>
): RaftStepResult[] {
  const timeouts = listTimeouts(node, input, rules);
  const renamings = listRenamings(classifyMembers(node, input, rules));
  const groupCount = Math.min(timeouts.length, renamings.length);
  // Each member may have its own rule for timing out, so each takes this tick with every timeout.
  const isElectionTick = input.kind === "tick" && node.role !== "leader";
  const rotations = isElectionTick ? listRotations(rules) : [];

  return timeouts.flatMap((timeout, i) => {
    const group = (i + node.electionElapsed) % groupCount;
    const assigned = renamings.filter((_, j) => j % groupCount === group);
    const before = withTimeout(node, timeout);
    return [...rotations, ...assigned].map((ids) => stepRenamed(step, ids, before, input, rules));
  });
}

const listRotations = ({ members }: RaftRules): MemberPermutation[] =>
  members.map((by) => members.map((id) => (id + by) % members.length));

/**
 * Groups the members that neither the node nor the input tells apart. For example, member 1 of five
 * gets a heartbeat from member 2. The classes are then [0, 1, 2, 2, 2].
 *
 * @returns For each member, the index of the first one in its class.
 */
function classifyMembers(
  node: NodeState,
  input: InputWithoutTimeoutDraws,
  { members }: RaftRules,
): number[] {
  const sender = input.kind === "deliver" ? input.message.from : null;
  const relations = members.map((id) => `${id === sender} ${describeRelation(node, id)}`);
  return relations.map((relation) => relations.indexOf(relation));
}

/**
 * Lists enough renamings to show that a step commutes with all of them. Every renaming consists of
 * swaps within classes, which leave the step's arguments as they are, followed by a renaming that
 * keeps each class in order. In the example above, that is 2 swaps and 20 renamings instead of 120.
 */
const listRenamings = memoize(
  (classes: readonly number[]): MemberPermutation[] => {
    const identity = range(classes.length);
    const swaps = classes.flatMap((first, i) =>
      first === i ? [] : [identity.with(i, first).with(first, i)],
    );
    const keepsClassesInOrder = (renaming: MemberPermutation): boolean =>
      identity.every((j) =>
        range(j).every((i) => classes[i] !== classes[j] || renaming[i]! < renaming[j]!),
      );
    return [...listOrderings(identity).filter(keepsClassesInOrder), ...swaps];
  },
  { getCacheKey: String },
);

/**
 * Returns the result that all runs of a step share, with the open timeout of the untimed `node`.
 * Returns null if they differ in more than their timeouts.
 */
function findCommonResult(
  results: readonly RaftStepResult[],
  { timeout, timeoutOpen }: NodeState,
  rules: RaftRules,
): RaftStepResult | null {
  const untimed = results.map((result) => {
    assertTimerInRange(result.node, rules);
    return copyWith(result, { node: copyNode(result.node, { timeout, timeoutOpen }) });
  });
  const first = untimed[0]!;
  return untimed.every((result) => isSameStepResult(result, first)) ? first : null;
}
