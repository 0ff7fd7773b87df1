/**
 * Recognizes a task that has only tested the base.
 *
 * Suppose that a module changes how a leader handles a transfer, and the scenario has no transfers. Every
 * step then equals that of etcd, and "holds" says nothing about the module. The report shows such a
 * result as "not checked". module-coverage.ts asks the same about the whole check.
 */

import { isSuspected, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import { listChangedRules } from "#checker/core/variant-steps/base-rules.ts";
import { isSampledScope } from "#checker/methods/scopes.ts";
import { hasPowerLosses } from "#model/cluster/scenarios.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import type { PlannedTask } from "./planned-task.ts";

/** Tests whether a run has found nothing, but only in executions in which a variant acts like its base. */
export function missesChange(task: PlannedTask, finding: Finding, run: MethodRun): boolean {
  if (isSampledScope(task.scope)) return sampleMissesChange(task, finding, run);

  // This is about the searches and proofs of a change's suite. The search of a property that the user
  // has named becomes vacuous instead (see module-coverage.ts), and an everyday fault has no line of its own.
  const isOfSuite = task.comparesWithBase === true && !isEverydayFault(task);
  return isOfSuite && finding.verdict === "holds" && run.coverage?.differs === false;
}

function sampleMissesChange({ setup }: PlannedTask, finding: Finding, run: MethodRun): boolean {
  const [search] = run.searches;
  const wasTakenInFull = search !== undefined && search.stopReason === null;
  const foundSomething = finding.trace !== undefined || isSuspected(finding);
  if (!wasTakenInFull || foundSomething || changesServer(setup.variant)) return false;

  // A module with `storage` can differ only in when it syncs, which `differingSteps` does not count.
  if (hasPowerLosses(setup.scenario) && run.coverage?.differs) return false;

  if (search.differingSteps !== undefined) return search.differingSteps === 0;
  return run.coverage?.differs === false;
}

/** The rules that the server follows around the library. */
const serverRules: readonly string[] = [
  "restartTicks",
  "repeatedRead",
  "fsync",
] satisfies (keyof VersionRules)[];

/** Tests whether a variant changes a rule that can take effect although no step of the library differs. */
export const changesServer = (variant: RaftVariant): boolean =>
  listChangedRules(variant).some((name) => serverRules.includes(name));
