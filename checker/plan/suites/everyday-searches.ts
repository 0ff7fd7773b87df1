/** The stage of a suite that puts a small, healthy cluster through each fault of everyday-faults.ts. */

import { attempt, omit } from "es-toolkit";

import type { Property } from "#checker/core/properties/properties.ts";
import { mustRecover } from "#checker/core/properties/recovery-premise.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import * as faults from "#checker/plan/everyday-faults.ts";
import { listInitialMembers } from "#checker/check/options/unusable-budgets.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { buildModel } from "#checker/check/options/setup.ts";
import { isStartAllowed } from "#checker/variants/design.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";
import { allowsJointChanges, hasLease } from "#model/raft/rules.ts";
import { inModel, skipIfUnfair } from "./scenario-executions.ts";
import { defineSearch } from "./scenario-searches.ts";
import { asAttempt, builtIn, type Executions, type TaskSpec } from "./task-spec.ts";

export function searchEverydayFaults(request: CheckRequest): TaskSpec[] {
  return [
    ...faults.outages.map((outage) => searchOutage(request, outage)),
    ...faults.splitVotes.map((fault) => tryFault(request, fault, "EventuallyStableLeader")),
    tryFault(request, faults.tiedVotes, "EventuallyStableLeader"),
    ...tryReturn(request),
    ...tryJointRemoval(request),
  ];
}

/** With one member down for good, the search is so small that it must decide the built-in properties. */
function searchOutage(request: CheckRequest, outage: faults.EverydayFault): TaskSpec {
  const search = tryFault(request, outage, "EventuallyStableLeader", "EventuallyCommitted");
  return { ...search, isOptional: ({ kind }) => kind === "user" };
}

function tryReturn(request: CheckRequest): TaskSpec[] {
  const { rules } = request.variant;
  // PreVote and the leader's lease together promise that a member which returns deposes no leader.
  if (rules.preVote && hasLease(rules))
    return faults.followerReturns.map((fault) => tryFault(request, fault, "StepDowns:0"));
  return faults.followerDisrupts.map((fault) => tryFault(request, fault, "EventuallyStableLeader"));
}

function tryJointRemoval(request: CheckRequest): TaskSpec[] {
  const { rules } = request.variant;
  if (rules.module === undefined || !allowsJointChanges(rules)) return [];
  return faults.jointRemovals.map((fault) => tryFault(request, fault, "EventuallyCommitted"));
}

/** Returns a search for the named properties and a module's own invariants, which may give up. */
function tryFault(
  request: CheckRequest,
  fault: faults.EverydayFault,
  ...names: string[]
): TaskSpec {
  const properties = [...builtIn(...names), ...listModuleInvariants(request.variant)];
  const search = defineSearch(fault.id, properties, (selected) =>
    buildExecutions(request, fault, selected),
  );
  return { ...asAttempt(search), needs: fault.needs };
}

/** Takes the first of the fault's scenarios that the module allows, and in which it has its quorums. */
function buildExecutions(
  { variant, cluster }: CheckRequest,
  { name, scenarios, options, isLarge, needsFollower }: faults.EverydayFault,
  properties: readonly Property[],
): Executions {
  // The scenarios list their members, so `--members` cannot apply to them.
  const setups = scenarios.map((scenario) =>
    buildModel(variant, { ...options, ...omit(cluster, ["members"]), scenario }),
  );
  let setup = setups.find((each) => isAllowed(each) && keepsQuorums(each)) ?? setups[0]!;
  // Under the built-in rules, a leader hands over only on request, and these scenarios make none.
  if (needsFollower && variant.rules.module !== undefined)
    setup = { ...setup, scenario: { ...setup.scenario, sparesLeaders: true } };

  const scope = { kind: "scenario", isLarge } as const;
  const executions = { ...inModel(setup, properties), scope, scopeName: name };
  return keepsQuorums(setup) ? skipIfUnfair(executions) : { ...executions, skipped: "noQuorum" };
}

function isAllowed(setup: ModelSetup): boolean {
  if (setup.scenario.members >= 3) return isStartAllowed(setup);

  // A design's `allowsStart` may take a third member for granted, and throw without it.
  const [, isAllowedWithTwo] = attempt(() => isStartAllowed(setup));
  return isAllowedWithTwo === true;
}

/** Tests whether a design's own quorums are still running without the member that fails. */
function keepsQuorums(setup: ModelSetup): boolean {
  const { variant, scenario } = setup;
  const quorum = findDeclaredQuorum(variant.rules);
  if (quorum === undefined) return true;

  const cutOff = scenario.budgets.partitions > 0 ? scenario.targets : [];
  const members = listInitialMembers(setup).map((member) =>
    cutOff.includes(member.node.id) ? { ...member, up: false } : member,
  );
  return mustRecover(members, quorum);
}
