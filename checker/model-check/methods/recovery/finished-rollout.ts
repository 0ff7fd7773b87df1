/**
 * Finds the custom state (`own`) that differs between an upgraded cluster and one that a module's
 * `init` creates.
 *
 * Suppose that a module uses PreVote if a flag is on disk, and that only its `init` sets the flag. A
 * rolling upgrade never writes the flag. So the default check of that module would test a cluster that
 * no upgrade produces.
 *
 * To detect that, we simulate one rolling upgrade: restart every member with the new version, the
 * leader last, and then submit a write. A field is a *leftover* if all members have had the same value
 * in it since their upgrade, and `init` gives another. We ignore a field whose value has changed,
 * because no single value of it would fit other scenarios.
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

/**
 * How many election timeouts to wait after each restart and the write. A module may need a few to
 * notice the new version.
 */
const timeoutsPerStage = 16;

/**
 * Returns the leftover fields with their values, or null if none of them is durable. Any restart resets
 * the volatile fields, so the default check already covers those.
 *
 * @param rollout - A healthy cluster that runs the old version.
 * @param newVariant - Its module must already be loaded, as must that of `rollout`.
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

/**
 * Simulates the upgrade. Returns the custom state after each step of an upgraded member, and the final
 * nodes.
 */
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
