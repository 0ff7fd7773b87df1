/**
 * Decides the initial state of a scenario's members when they run a module.
 *
 * A scenario describes only Raft's state, such as "b follows a in term 2". It says nothing about
 * b's election timeout, or about the custom state that the module keeps in `node.own`. Those are
 * set as follows:
 *
 * 1. A member begins with one of etcd's timeouts, and with the declared `own`.
 * 2. The module's `init` may replace either. It is called once for each of etcd's timeouts.
 * 3. If the scenario marks the member as `restarted`, it then takes the module's restart step.
 *
 * This file does not use Node.js, so that the playground can begin in the same state as a search.
 * checked-start.ts adds the validation of `init`.
 */

import { isEqual, omit, pick } from "es-toolkit";

import { UnsupportedModuleError } from "#checker/core/variant-steps/step-call.ts";
import { OwnStateCodec } from "#checker/model-check/modules/step/own-state.ts";
import type { ModuleDeclarations, VariantStart } from "#checker/model-check/modules/types.ts";
import { listDrawnNodes, mergeDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import type {
  ModuleStart,
  VariantModuleTransitions,
} from "#model/cluster/variants/variant-modules.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import { compactLog } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";

type Branches = VariantModuleTransitions["branches"];

/** Returns the functions with which the model adapts a scenario's members to a module. */
export function createModuleStart(module: ModuleDeclarations, branches: Branches): ModuleStart {
  const codec = new OwnStateCodec(module);
  const { initialOwn } = codec;

  function prepare(node: NodeState, rules: RaftRules, given: NodeState["own"] = {}): NodeState {
    if (module.init === undefined) return node;
    // `given` is the custom state that a trace has stored. The trace may be replayed on a different
    // module, so keep only the fields that this one declares.
    const known = pick(given, Object.keys(initialOwn));
    const possibleNodes = listDrawnNodes(node, rules.electionTick).flatMap((drawn) => {
      const returned = module.init!({ ...drawn, own: initialOwn }, rules);
      return ([returned].flat() as VariantStart[]).map(
        ({ own = initialOwn, timeout = drawn.timeout }) =>
          codec.canonicalize(copyNode(drawn, { own: { ...own, ...known }, timeout })),
      );
    });
    return mergeDrawnNodes(possibleNodes, rules.electionTick, initialOwn);
  }

  function restart(before: NodeState, advance: number, rules: RaftRules): NodeState {
    // There is one result for each combination of the timeouts that the step reads.
    const options = { timeouts: "eager", normalizedFromTerm: null } as const;
    const outcomes = branches(before, { kind: "restart", advance }, rules, options);
    const results = outcomes.map(({ step }) => step);
    if (!canPrecedeInitialState(before, results)) throw new UnsupportedModuleError();

    const possibleNodes = results.map(({ node }) => node);
    return mergeDrawnNodes(possibleNodes, rules.electionTick, initialOwn);
  }

  return { prepare, restart };
}

/**
 * Tests whether the possible results of a restart can be merged into one initial state. An initial
 * state has no messages in flight, and can leave only a member's `timeout` and `own` undecided. No
 * invariant checks the restart either, so it must not panic or lose anything from the disk.
 */
function canPrecedeInitialState(before: NodeState, results: readonly RaftStepResult[]): boolean {
  const [first, ...others] = results.map(({ node }) => omit(node, ["timeout", "own"]));
  return (
    results.every(({ sent, panic }) => panic === null && sent.length === 0) &&
    others.every((other) => isEqual(other, first)) &&
    results.every(({ node }) => keepsDiskIntact(before, node))
  );
}

/** Tests whether a restart forgets no term, vote or entry, and commits no entry that the member lacks. */
function keepsDiskIntact(before: NodeState, after: NodeState): boolean {
  const keepsVote =
    after.term > before.term || (after.term === before.term && after.vote === before.vote);

  // Compacting committed entries loses nothing.
  const compactedTo = after.log.base.last;
  const compactsCommitted =
    compactedTo > before.log.base.last && compactedTo <= Math.min(before.commit, after.commit);
  const expectedLog = compactsCommitted ? compactLog(before.log, compactedTo) : before.log;

  return keepsVote && isEqual(after.log, expectedLog) && after.commit <= lastIndex(after.log);
}
