/**
 * Lists what a check with `--scenario` runs, for any kind of variant. It stays within that scenario: it
 * searches every interleaving for safety and progress, and simulates the recovery time.
 */

import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { scenarioNames } from "#model/cluster/scenarios.ts";
import { computeMinElectionTick, withLongerTimeout } from "./scenario-executions.ts";
import {
  concernsSafetyOrProgress,
  progressKinds,
  progressProperties,
  searchInvariants,
  searchMilderScenarios,
  searchReads,
  searchScenario,
} from "./scenario-searches.ts";
import { simulateRecoveryIfSafe } from "./simulations.ts";
import { builtIn, type TaskSpec } from "./task-spec.ts";

export function listNamedScenarioSuite(request: CheckRequest): TaskSpec[] {
  return [
    ...searchSafetyAndProgress(request),
    ...searchReads(request),
    searchInvariants(request, listModuleInvariants(request.variant)),
    ...searchMilderScenarios(request),
    simulateRecoveryIfSafe(request),
  ];
}

function searchSafetyAndProgress(request: CheckRequest): TaskSpec[] {
  if (!concernsSafetyOrProgress(request)) return [];

  const search = searchScenario(request);
  if (!hasShortenedTimeout(request)) return [search];

  const safety: TaskSpec = { ...search, properties: builtIn("safety"), decides: ["safety"] };
  const progress: TaskSpec = {
    ...search,
    id: "scenario-progress",
    executions: (properties) => withLongerTimeout(request, properties),
    properties: progressProperties,
    decides: progressKinds,
  };
  return [safety, progress];
}

/** etcd refuses an election timeout of fewer heartbeat intervals. */
const minEtcdElectionTick = 5;

/**
 * Some built-in scenarios have a timeout that etcd refuses, to keep the search for safety small. This
 * tests whether that timeout, which the user has not chosen, is so short that etcd itself can livelock.
 */
function hasShortenedTimeout({ options, getSetup }: CheckRequest): boolean {
  const isBuiltIn = scenarioNames.some((name) => name === options.scenario);
  const isChosen = options.electionTick !== undefined || options.electionTimeout !== undefined;
  if (!isBuiltIn || isChosen) return false;

  const setup = getSetup();
  const { electionTick, memberOverrides = {} } = setup.scenario;
  // With `--set`, the user may have chosen a member's timeout in proportion to those of the others.
  if (Object.values(memberOverrides).some((own) => own.electionTick !== undefined)) return false;
  return electionTick < minEtcdElectionTick && electionTick < computeMinElectionTick(setup);
}
