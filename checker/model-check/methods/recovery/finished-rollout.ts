/**
 * Finds out how the cluster that a rollout leaves behind differs from one that begins as a module's `init` says.
 *
 * Suppose that a module uses PreVote if a flag is on disk, and that only its `init` sets the flag. No upgrade writes
 * it, so the default check of that module is about a cluster that no rollout ever produces.
 *
 * One run upgrades every member, elects a new leader and commits a write. A field is a *leftover* if all members
 * have had one value in it ever since their upgrade, and `init` gives another. Any field that has changed is left
 * to `init`, because its value would not fit the state of another scenario.
 */

import { isEqual, omit, pickBy, sortBy } from "es-toolkit";

import { Random } from "#checker/core/random.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { versionOf } from "#model/cluster/variants/upgrades.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import { RandomRun } from "./random-run.ts";

/** The election timeouts after each restart, and after the write. A design may need some to notice the new version. */
const timeoutsPerStage = 16;

/**
 * Returns the leftovers with their values, or null unless one of them is durable. Any restart loses the others,
 * so the plain check meets those too.
 *
 * @param rollout - A healthy cluster of old members.
 * @param newVariant - It must be loaded, as must the rollout.
 */
export function findLeftovers(
  rollout: ModelSetup,
  newVariant: RaftVariant,
): VariantModuleState | null {
  const { upgraded, finalNodes } = runRollout(rollout);
  const rules = resolveSetupRules({ ...rollout, variant: newVariant });
  const { own: declared = {}, durable = [], start } = findModule(rules)!;
  const initial = finalNodes.map(
    (node) => start!.prepare(omit(node, ["own"]), rules).own ?? declared,
  );

  const leftovers = pickBy(upgraded[0] ?? {}, (value, field) => {
    const hasValue = (own: VariantModuleState) => isEqual(own[field], value);
    const isPlain = field in declared && classifyOwnField(String(field)) === null;
    return isPlain && upgraded.every(hasValue) && !initial.every(hasValue);
  }) as VariantModuleState;
  return durable.some((field) => field in leftovers) ? leftovers : null;
}

/** Returns the `own` of the new members after each of their steps, and the cluster at the end. */
function runRollout(setup: ModelSetup) {
  const { unchecked } = loadVariantSteps(setup.variant);
  const upgraded: VariantModuleState[] = [];
  const step: typeof unchecked = (node, input, rules) => {
    const result = unchecked(node, input, rules);
    if (versionOf(result.node) === "new") upgraded.push(result.node.own!);
    return result;
  };
  const runner = new ScheduleRunner({ setup, draw: 0 }, step, []);
  const run = new RandomRun(runner, new Random(1), runner.initial);

  const isLeader = ({ role }: NodeState) => Number(role === "leader");
  for (const { id } of sortBy(run.listRunning(), [isLeader])) {
    run.apply({ kind: "restart", member: id, upgrades: true, draw: run.drawTimeouts() });
    run.wait(timeoutsPerStage);
  }
  run.submit("propose", "leader");
  run.wait(timeoutsPerStage);
  return { upgraded, finalNodes: run.execution.nodes };
}
