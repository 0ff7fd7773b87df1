/**
 * Runs a variant module in the untimed model, and checks that it uses its timeout as etcd does.
 *
 * An untimed node has no timeout, so a step must be the same for every timeout from T to 2T - 1,
 * except that a tick depends on whether the timeout has expired. It must also leave a timeout in
 * that range. Then, by induction, a real member has no other timeout, and takes no other step.
 * steps.ts runs each step at every value of the timer, and this file with every timeout.
 *
 * Along the way, the members are renamed, so that each takes the step at every timer value, and
 * with each other member as the sender. If that changes a result, the proof is repeated without
 * symmetry. Each distinct result is also audited as in the exact search: with every value of the
 * draws that it reads, for determinism and, if terms are normalized, with other terms and indexes.
 *
 * Not every combination of these values is run. A rule can be missed if it needs two of them at
 * once, such as a particular term and a particular timer value.
 */

import { range } from "es-toolkit";

import { maxDraws } from "../../../../model/cluster/step-cache.ts";
import type { RaftVariant } from "../../../../model/cluster/variants.ts";
import { getVariantModuleTransitions } from "../../../../model/cluster/variant-modules.ts";
import {
  withTimeoutDraws,
  type InputWithoutTimeoutDraws,
  type RaftStepResult,
} from "../../../../model/raft/inputs.ts";
import type { NodeState } from "../../../../model/raft/node.ts";
import type { RaftRules } from "../../../../model/raft/rules.ts";
import { copyNode, copyWith } from "../../../../model/raft/update.ts";
import type { MemberPermutation } from "../../../../model/reductions/relabel.ts";
import { reconcileEvents } from "../../../variants/audited-transitions.ts";
import { loadStepFunction } from "../../../variants/load.ts";
import { isSameStepResult } from "../../../variants/step-call.ts";
import { ProofFailure } from "../../method.ts";
import { assertTimerInRange, stepRenamed, SymmetryBroken, type UntimedRules } from "./steps.ts";

/**
 * Adapts a loaded module. Its functions throw {@link ProofFailure} or a `VariantModuleContractError`.
 *
 * @param normalizedFromTerm - The initial term if terms are normalized, otherwise null.
 */
export function adaptModule(
  variant: RaftVariant,
  normalizedFromTerm: number | null,
  isSymmetric: boolean,
): UntimedRules {
  const moduleStep = loadStepFunction(variant);
  const { branches } = getVariantModuleTransitions(variant.rules)!;

  const stepWithTimeout: UntimedRules["step"] = (node, input, rules) => {
    const { electionTick } = rules;
    const draws = range(maxDraws).map(
      (i) => electionTick + ((node.timeout + i * node.electionElapsed) % electionTick),
    );
    const chosen = withTimeoutDraws(
      input.kind === "tick" ? { kind: "tick", fires: false } : input,
      draws,
    );
    return reconcileEvents(node, chosen, moduleStep(node, chosen, rules));
  };

  return {
    step(node, input, rules) {
      const results = listTimeouts(node, input, rules).flatMap((timeout, i) => {
        const before = copyNode(node, { timeout, timeoutOpen: false });
        if (!isSymmetric) return [stepWithTimeout(before, input, rules)];
        return listRenamings(node, input, rules, i).map((renaming) =>
          stepRenamed(stepWithTimeout, renaming, before, input, rules),
        );
      });
      const merged = mergeResults(results, node, rules);
      if (merged !== null) return merged;
      if (isSymmetric) throw new SymmetryBroken("a step may depend on member IDs");
      throw new ProofFailure("a step depends on the random timeout");
    },

    audit(node, input, rules) {
      const before = { ...node, timeout: listTimeouts(node, input, rules)[0]!, timeoutOpen: false };
      const outcomes = branches(before, input, rules, { timeouts: "eager", normalizedFromTerm });
      const results = outcomes.map(({ step }) => step);
      if (mergeResults(results, node, rules) === null)
        throw new ProofFailure("a step depends on its draws");
    },
  };
}

/** Lists the timeouts with which a step can occur. A crash sets the timeout to 0. */
function listTimeouts(
  { role, electionElapsed }: NodeState,
  input: InputWithoutTimeoutDraws,
  { electionTick }: RaftRules,
): number[] {
  const timeouts = range(electionTick, 2 * electionTick);
  if (input.kind === "restart") return [0, ...timeouts];
  if (input.kind !== "tick" || role === "leader") return timeouts;
  return timeouts.filter((timeout) => input.fires === electionElapsed + 1 >= timeout);
}

/**
 * Lists the renamings for the `i`th timeout. Each rotates the node's peers, and then all members.
 * The rotations of the peers are divided among the timer values, and the others among the timeouts.
 * A non-leader's tick gets all of the latter, because a member may have its own rule for timing out.
 */
function listRenamings(
  { id, role, electionElapsed }: NodeState,
  { kind }: InputWithoutTimeoutDraws,
  { members: { length: size }, electionTick }: RaftRules,
  i: number,
): MemberPermutation[] {
  const selectShare = (count: number, part: number): number[] =>
    range(part % Math.min(count, electionTick), count, electionTick);
  const isElectionTick = kind === "tick" && role !== "leader";
  const rotations = isElectionTick ? range(size) : selectShare(size, i + electionElapsed);
  const peers = range(size).filter((peer) => peer !== id - 1);
  return selectShare(peers.length, electionElapsed).flatMap((shift) => {
    const moved = [...peers.slice(shift), ...peers.slice(0, shift)].toSpliced(id - 1, 0, id - 1);
    return rotations.map((by) => moved.map((member) => (member + by) % size));
  });
}

/** Returns the common result with the timeout of `node`, or null if the results differ in more than their timeouts. */
function mergeResults(
  results: readonly RaftStepResult[],
  { timeout, timeoutOpen }: NodeState,
  rules: RaftRules,
): RaftStepResult | null {
  const timer = { timeout, timeoutOpen };
  const merged = results.map((result) => {
    assertTimerInRange(result.node, rules);
    return copyWith(result, { node: copyNode(result.node, timer) });
  });
  return merged.every((result) => isSameStepResult(result, merged[0]!)) ? merged[0]! : null;
}
