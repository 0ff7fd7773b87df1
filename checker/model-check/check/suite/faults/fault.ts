/**
 * Turns a *common-fault scenario* into a search. That is a small scenario which every cluster meets
 * sooner or later, such as a member that stays down. The other files of this folder define them,
 * and reports call them "everydayFault". A modified variant must survive each, as etcd does.
 *
 * Most have three members. A module can treat those differently, so a fault with a target is
 * injected into each of them in turn. With `--members`, every scenario has that size, and the
 * targets are still the first three members. A module that rules out the usual size gets another
 * (see ../allowed-clusters.ts).
 */

import { compact, pick, union } from "es-toolkit";

import type { CheckRequest } from "#checker/model-check/check/check-request.ts";
import { excludesStart } from "#checker/model-check/check/skip-reasons.ts";
import {
  isAllowed,
  listAllowedSizes,
  usualSize,
} from "#checker/model-check/check/suite/allowed-clusters.ts";
import {
  buildSuiteSetup,
  withSkipReason,
  type Search,
  type SearchLister,
} from "#checker/model-check/check/suite/searches.ts";
import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { computeMaxCoveredDelay } from "#checker/model-check/methods/proofs/any-state/applicability.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import { listInitialMembers } from "#checker/model-check/options/unusable-budgets.ts";
import { resizeTargets } from "#model/cluster/scenarios/built-in-states.ts";
import { defaultMemberIdentities, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { isRollingRestart } from "#model/cluster/variants/upgrades.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";

export interface Fault {
  readonly id: string;
  readonly where: string;
  /**
   * The possible initial states. The first that the module allows is searched, since a witness, for
   * example, never leads.
   */
  readonly starts: readonly Scenario[];
  /** Whether the module must allow every one of `starts`. */
  readonly needsAllStarts?: true;
  /**
   * The fault to use instead if a design's quorums need more members than this one leaves running.
   */
  readonly milder?: Fault;
  readonly delay?: number;
  /** Whether it may stop a member that a quorum needs, because that comes back before any time passes. */
  readonly mayStopQuorum?: boolean;
  /** Whether it is too large to show that a module's own invariants hold (see `ScenarioScope`). */
  readonly isLarge: boolean;
}

/** The names of a cluster's members. */
export type MemberNames = readonly string[];

export const listDefaultNames = (size = usualSize): MemberNames =>
  defaultMemberIdentities(size).map(({ name }) => name);
export const [first, second, third] = listDefaultNames() as [string, string, string];

/**
 * Tests whether the user has asked for more than three members, with which these searches may be
 * too large to finish.
 */
export const hasLargeCluster = ({ options: { members = usualSize } }: CheckRequest): boolean =>
  members > usualSize;

/** Returns one search for each target. The likeliest to show a bug comes first. */
export function forEachTarget(
  likeliest: string,
  define: (target: string, members: MemberNames, request: CheckRequest) => Fault,
): SearchLister {
  return (request) =>
    union([likeliest], listDefaultNames()).flatMap((target) =>
      searchFirstAllowed(request, [usualSize], (members) =>
        members.includes(target) ? define(target, members, request) : null,
      ),
    );
}

/** Most bugs show with any target, so the suite tries the likeliest early, and the others late. */
export const firstTarget =
  (searches: SearchLister): SearchLister =>
  (request) =>
    searches(request).slice(0, 1);

export const otherTargets =
  (searches: SearchLister): SearchLister =>
  (request) =>
    searches(request).slice(1);

// From a fault to its search

export const logWithWrite = [{ term: 1, last: 2 }];

export const underLeader = (leader: string, name: string): Partial<ScenarioFileMember> =>
  name === leader ? { vote: leader, role: "leader" } : { vote: leader, lead: leader };

/** Returns a scenario whose members are in term 1, and have committed entry 1. */
export function createScenario(
  fields: Omit<ScenarioFile, "format" | "version">,
  members: MemberNames,
  describeMember: (name: string) => Partial<ScenarioFileMember>,
): Scenario {
  const equalState = { term: 1, log: [{ term: 1, last: 1 }], commit: 1 };
  const cluster = members.map((name) => ({ name, ...equalState, ...describeMember(name) }));
  return resolveScenario({ format: "quorate-scenario", version: 2, ...fields, cluster });
}

/** Each of these searches gives up at this size. */
export const maxFaultStates = 200_000;

/**
 * Returns the search for the first cluster size at which it can run. A size beyond the `preferred`
 * ones is tried only if the module excludes those initial states, and not if it merely guarantees
 * nothing in them.
 *
 * @param define - Returns the fault for a cluster, or null if the cluster lacks the target. If
 *   every cluster does, there is no search.
 */
export function searchFirstAllowed(
  request: CheckRequest,
  preferred: readonly number[],
  define: (members: MemberNames) => Fault | null,
): Search[] {
  const blocked: Search[] = [];
  const findEvaded = () => blocked.find(({ skipReason }) => skipReason!.kind === "evaded");
  for (const size of listAllowedSizes(request, preferred)) {
    if (blocked.length > 0 && !preferred.includes(size) && findEvaded() === undefined) break;
    const fault = define(listDefaultNames(size));
    if (fault === null) continue;

    const search = toSearch(fault, request);
    if (search.skipReason === undefined) return [search];
    blocked.push(search);
  }
  return compact([findEvaded() ?? blocked[0]]);
}

/**
 * Lets a check pass although the module excludes all initial states of a search. Use it for states
 * that not every design can reach. With a witness, for example, few members ever lead.
 */
export const excuseExclusion = (search: Search): Search =>
  search.skipReason?.kind === "evaded"
    ? withSkipReason(search, "notPromised", excludesStart)
    : search;

const excludesTarget = "any member may be the target, but the module excludes some as leaders";

const createFaultSearch = ({ id, where, isLarge }: Fault, setup: ModelSetup): Search => ({
  name: { kind: "everydayFault", id, where },
  scope: { kind: "scenario", isLarge },
  setup,
  maxStates: maxFaultStates,
  // A module may refuse a membership change that the suite has made up. The change is then
  // requested forever while no time passes, which is not a livelock.
  ...(setup.scenario.steps && { tolerates: ["timelessCycle"] }),
});

/**
 * Returns the search of the first initial state that the module allows. If it allows none, the
 * search is skipped, and the check can still pass.
 */
export function searchIfAllowed(fault: Fault, request: CheckRequest): Search {
  const setups = buildSetups(fault, request);
  const setup = setups.find(isAllowed);
  if (setup !== undefined) return createFaultSearch(fault, setup);
  return withSkipReason(createFaultSearch(fault, setups[0]!), "notPromised", excludesStart);
}

/**
 * Returns the search of a fault. If it cannot run for this variant, the search has a `skipReason`.
 */
export function toSearch(fault: Fault, request: CheckRequest): Search {
  const { delay = 0 } = fault;
  const setups = buildSetups(fault, request);
  const canRecover = (each: ModelSetup) => fault.mayStopQuorum || keepsQuorums(each);
  const setup = setups.find((each) => isAllowed(each) && canRecover(each)) ?? setups[0]!;
  const search = createFaultSearch(fault, setup);

  if (!canRecover(setup)) {
    if (fault.milder !== undefined) return toSearch(fault.milder, request);
    return withSkipReason(search, "notPromised", "a quorum needs the member that fails");
  }
  if (delay > computeMaxCoveredDelay(setup.scenario.electionTick, 1))
    return withSkipReason(search, "notPromised", "the timeout is too short for etcd itself");
  if (!isAllowed(setup)) return withSkipReason(search, "evaded", excludesStart);
  if (fault.needsAllStarts && !setups.every(isAllowed))
    return withSkipReason(search, "evaded", excludesTarget);
  return search;
}

/** Returns a model for each initial state, with the user's timers if there are any. */
function buildSetups({ starts, delay }: Fault, request: CheckRequest): ModelSetup[] {
  return starts.map((start) => {
    const timers = { electionTick: start.electionTick, heartbeatInterval: start.tickMs };
    const usual = buildSuiteSetup(request, { ...timers, delay: delay ?? "sync" });
    const targets = resizeTargets(start.targets, start.members);
    // In a rolling upgrade, members may be upgraded at any time, so that the fault meets every mix
    // of versions.
    const upgradeRule = request.variant.rollout && { upgrades: start.upgrades ?? "atAnyTime" };
    const ticks = pick(usual.scenario, ["electionTick", "tickMs"]);
    return { ...usual, scenario: { ...start, targets, ...ticks, ...upgradeRule } };
  });
}

/** Tests whether a majority and a design's own quorums are still running without the member that fails. */
function keepsQuorums(setup: ModelSetup): boolean {
  const { variant, scenario } = setup;
  const failing =
    scenario.budgets.partitions + scenario.budgets.crashes > 0 ? scenario.targets : [];
  const members = listInitialMembers(setup);
  // A rolling restart stops every member, but only one at a time.
  const outages = isRollingRestart(scenario) ? failing.map((id) => [id]) : [failing];
  return outages.every((down) => {
    const survivors = members.map((member) =>
      down.includes(member.node.id) ? { ...member, up: false } : member,
    );
    return mustRecover(survivors, findDeclaredQuorum(variant.rules));
  });
}
