/**
 * Caches a member's Raft steps by node state and input.
 *
 * The same follower state receives the same heartbeat in thousands of cluster states. We run the Raft
 * code once for that pair, and keep all of its outcomes, one for each choice of random election
 * timeouts.
 */

import { cartesianProduct, range } from "es-toolkit";

import { extractRaftStepEffects, type RaftStepEffects } from "#model/cluster/member-transition.ts";
import {
  getVariantModuleTransitions,
  filterTickOutcomesByTimeoutExpiry,
  computeElectionStartProbability,
  type BranchOptions,
  type TimeoutDrawOutcome,
} from "#model/cluster/variants/variant-modules.ts";
import {
  withTimeoutDraws,
  withNode,
  type TimeoutDraws,
  type InputWithoutTimeoutDraws,
  type RaftStepResult,
} from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import type { StateInterners } from "./interning.ts";

/** The result of a step for one choice of random election timeouts. */
export interface StepOutcomeWithProbability extends TimeoutDrawOutcome {
  /** What `step` means to the cluster, such as a campaign or a step-down. */
  readonly result: RaftStepEffects;
}

export interface StepCache {
  /** Returns every possible outcome of applying an input to a node. */
  readonly outcomes: (
    node: NodeState,
    input: InputWithoutTimeoutDraws,
  ) => readonly StepOutcomeWithProbability[];
  /**
   * If the rules come from a user-supplied variant module, returns the probability that the node's
   * election timeout expires on the next tick, or 0 if the tick has no random outcome. Returns null
   * for built-in rules.
   */
  readonly expiryProbability: (node: NodeState) => number | null;
}

export interface StepCacheOptions extends BranchOptions {
  /** Computes the steps of built-in rules. Default: `stepNodeUnfrozen`. */
  readonly stepNode?: typeof stepNodeUnfrozen | undefined;
}

/** Creates a cache of the steps of all members, whose rules are given in the order of their IDs. */
export function createStepCache(
  memberRules: readonly RaftRules[],
  { nodes, messages }: StateInterners,
  { stepNode = stepNodeUnfrozen, ...options }: StepCacheOptions,
): StepCache {
  const { timeouts } = options;
  /** The cached outcomes, indexed by interned node ID and then by input. */
  const outcomesByNode: Map<number | string, readonly StepOutcomeWithProbability[]>[] = [];
  const rulesOf = ({ id }: NodeState): RaftRules => memberRules[id - 1]!;
  const module = getVariantModuleTransitions(memberRules[0]!);
  const expiryByNode: number[] = [];
  function branchesOf(
    node: NodeState,
    input: InputWithoutTimeoutDraws,
  ): readonly TimeoutDrawOutcome[] {
    if (module === null) {
      const rules = rulesOf(node);
      const run = (draws: TimeoutDraws) => stepNode(node, withTimeoutDraws(input, draws), rules);
      const choices = timeouts === "lazy" ? openDraws : listAllDraws(run, rules);
      return choices.map((draws) => ({ draws, step: run(draws), probability: 1 / choices.length }));
    }
    const branches = module.branches(node, input, rulesOf(node), options);
    return input.kind === "tick"
      ? filterTickOutcomesByTimeoutExpiry(node, branches, input.fires)
      : branches;
  }
  return {
    expiryProbability: (node) => {
      if (module === null) return null;
      return (expiryByNode[nodes.idOf(node)] ??= computeElectionStartProbability(
        node,
        module.branches(node, { kind: "tick", fires: false }, rulesOf(node), options),
      ));
    },
    outcomes: (node, input) => {
      const outcomesByInput = (outcomesByNode[nodes.idOf(node)] ??= new Map());
      const key = input.kind === "deliver" ? messages.idOf(input.message) : inputKey(input);
      const cached = outcomesByInput.get(key);
      if (cached !== undefined) return cached;
      const computed = branchesOf(node, input).map((branch) => {
        const step = withNode(branch.step, nodes.share(branch.step.node));
        step.sent = branch.step.sent.map(messages.share);
        return {
          draws: branch.draws,
          probability: branch.probability,
          step,
          result: extractRaftStepEffects(node, input, step, rulesOf(node)),
        };
      });
      outcomesByInput.set(key, computed);
      return computed;
    },
  };
}

const openDraws: readonly TimeoutDraws[] = ["open"];

/**
 * An upper bound on the timeouts that one step chooses. Each role change chooses one, and a step
 * changes role at most three times.
 */
export const maxDraws = 4;

function listAllDraws(
  run: (draws: TimeoutDraws) => RaftStepResult,
  { electionTick }: RaftRules,
): readonly TimeoutDraws[] {
  const { drawn } = run(range(maxDraws).map(() => electionTick));
  return cartesianProduct(...range(drawn).map(() => range(electionTick, 2 * electionTick)));
}

/** Returns the cache key of an input other than a message. */
const inputKey = (input: InputWithoutTimeoutDraws): string =>
  input.kind === "tick" ? String(input.fires) : JSON.stringify(input);

/** Computes the steps of built-in rules anew each time, for a caller that seldom repeats one. */
export const createUncachedSteps = (memberRules: readonly RaftRules[]): StepCache => ({
  outcomes: (node, input) => {
    const rules = memberRules[node.id - 1]!;
    const step = stepNodeUnfrozen(node, withTimeoutDraws(input, "open"), rules);
    const result = extractRaftStepEffects(node, input, step, rules);
    return [{ draws: "open", step, result, probability: 1 }];
  },
  expiryProbability: () => null,
});
