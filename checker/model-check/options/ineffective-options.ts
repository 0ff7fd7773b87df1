/**
 * Rejects configurations that are well-formed but contain an option that has no effect, or a
 * property that the model cannot decide. For example, `--scenario rejoin --restarts 1` allows a restart,
 * but no member is ever down. A PASS would seem to cover restarts, although none was tried.
 */

import { maxBy } from "es-toolkit";

import { listBudgets, listTargetedBudgets } from "#model/cluster/scenarios/budgets.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import {
  resolveMemberRules,
  listScenarioConfChanges,
  scenarioHasLateApplication,
  scenarioHasMembershipChanges,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { findBorrowedRules } from "#model/cluster/variants/borrowed-rules.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { lastIndex } from "#model/raft/log.ts";
import {
  applyConfChange,
  isChangeValid,
  isConfChangeInEffect,
  logMembershipAt,
} from "#model/raft/membership.ts";
import type { Membership } from "#model/raft/node.ts";
import { allowsJointChanges } from "#model/raft/rules.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { formatOptionName, type ModelOptions } from "./schema.ts";
import { findUnusableBudgets, listInitialMembers } from "./unusable-budgets.ts";

/**
 * Throws `UsageError` if an option or a scenario file allows a fault that can never occur.
 * Fault budgets inherited from a built-in scenario are not checked. For example,
 * `--crashes 0` is valid even if it leaves the scenario's restart budget unusable.
 */
export function rejectIneffectiveOptions(setup: ModelSetup, given: ModelOptions): void {
  const { scenario, searchConfig } = setup;
  const reject: Reject = (name, problem) => {
    const location = name in given ? formatOptionName(name) : `scenario ${scenario.name}: ${name}`;
    throw new UsageError(`${location} has no effect: ${problem}.`);
  };

  rejectBorrowedRules(setup, Boolean(scenario.budgets.reads) && searchConfig.network.dup > 0);
  rejectUnusableBudgets(setup, reject);
  rejectIneffectiveFaultSettings(scenario, given, reject);
  rejectImpossibleChanges(setup);
  rejectIneffectiveMembershipSettings(setup, reject);
  if (given.fairTimeouts === false && typeof searchConfig.network.delay !== "number")
    reject("fairTimeouts", "it applies only with --delay N");
  rejectOverriddenOptions(scenario, given, reject);
}

/**
 * Rejects a model for which quorate lacks the release's own rules, and would have to use those of
 * another release.
 */
export function rejectBorrowedRules(setup: ModelSetup, duplicatesReads: boolean): void {
  const borrowed = findBorrowedRules(setup, duplicatesReads);
  if (borrowed !== null)
    throw new UsageError(`${borrowed.problem}; expected ${borrowed.expected}.`);
}

/** Throws a `UsageError` that names the option or the field of the scenario. */
type Reject = (name: string, problem: string) => never;

function rejectUnusableBudgets(setup: ModelSetup, reject: Reject): void {
  const { budgets, start } = setup.scenario;
  const inherited = builtInScenarios.find(({ name }) => name === start)?.budgets;
  for (const [name, problem] of findUnusableBudgets(setup)) {
    const count = budgets[name];
    // An inherited budget may be unusable, except for power losses: they are the whole point of the
    // scenario that has them.
    if (count === undefined || (count === inherited?.[name] && name !== "powerLosses")) continue;
    // Some budgets do not apply to the kind of timers at all, so reject them even if they are 0.
    // The timer budgets need free timers, which may fire at any time. `soloCampaigns` needs timers
    // that are driven by clocks.
    const isIgnored =
      setup.searchConfig.network.timers === "free"
        ? name === "soloCampaigns"
        : listBudgets("timer").some((timer) => timer.name === name);
    if (count > 0 || isIgnored) reject(name, problem);
  }
}

/** Rejects the settings that say where and how faults occur, if no such fault can. */
function rejectIneffectiveFaultSettings(
  scenario: Scenario,
  given: ModelOptions,
  reject: Reject,
): void {
  const { budgets, targets, pauseTicks, flappingLinks = [], unlimitedFaults = false } = scenario;
  const { partitions, heals } = budgets;
  if (unlimitedFaults && flappingLinks.length > 0 && partitions > 0 && targets.length > 0) {
    throw new UsageError(
      "flapping links cannot be combined with partitions that isolate a member; add --set partitions=0.",
    );
  }
  const mayPartition = unlimitedFaults ? flappingLinks.length === 0 : partitions > 0;
  if (pauseTicks !== undefined && (!mayPartition || targets.length === 0))
    reject("pauseTicks", "stalls use the partition budget, which is 0; add --set partitions=1");
  const hasOtherFault = listTargetedBudgets(budgets).some((name) => name !== "partitions");
  if (given.targets !== undefined && !mayPartition && !hasOtherFault)
    reject("targets", "all fault budgets are 0; add --crashes 1 or --set partitions=1");
  if (unlimitedFaults && targets.length + flappingLinks.length === 0)
    reject("unlimitedFaults", "it requires targets or flappingLinks");
  if (!unlimitedFaults && flappingLinks.length > 0 && partitions + heals === 0)
    reject("flappingLinks", "it requires unlimitedFaults, or a budget for partitions or heals");
}

function rejectIneffectiveMembershipSettings(setup: ModelSetup, reject: Reject): void {
  const { variant, scenario } = setup;
  const problem = scenario.steps && findChangeProblem(setup);
  if (problem) reject("changes", problem);
  if (scenarioHasMembershipChanges(scenario)) return;

  // A module's own inputs may remove a member too.
  const hasInputs = findModule(variant.rules)?.inputs !== undefined;
  if (scenario.removedMembers !== undefined && !hasInputs)
    reject("removedMembers", "the membership never changes");
  if (scenarioHasLateApplication(scenario))
    reject(
      scenario.appliesLate ? "appliesLate" : "cluster.applied",
      "the membership never changes",
    );
}

/** Rejects a setting for the whole cluster if every member has another of its own. */
function rejectOverriddenOptions(scenario: Scenario, given: ModelOptions, reject: Reject): void {
  const overrides = Object.values(scenario.memberOverrides ?? {});
  if (overrides.length < scenario.members) return;

  const problem = "the scenario overrides it for every member";
  if (given.preVote !== undefined && overrides.every(({ preVote }) => preVote === !given.preVote))
    reject("preVote", problem);
  if (overrides.some(({ electionTick }) => electionTick === undefined)) return;
  for (const name of ["electionTick", "electionTimeout"] as const)
    if (given[name] !== undefined) reject(name, problem);
}

/** Rejects joint changes unless every member makes them, and logs that no leader can have written. */
export function rejectImpossibleChanges({ variant, scenario }: ModelSetup): void {
  const { name, steps = [], cluster = [] } = scenario;
  const rules = resolveSetupRules({ variant, scenario });
  const logged = cluster.map(({ log }) => log.flatMap(({ change }) => change ?? []));
  const isJoint = [...steps, ...logged.flat()].some(
    (step) => typeof step === "object" && !("member" in step),
  );
  if (isJoint && !allowsJointChanges(rules))
    throw new UsageError(
      `scenario ${name} uses joint consensus, but ${variant.name} does not; expected a variant such as etcd-3.6+joint.`,
    );
  if (isJoint && !resolveMemberRules(rules, scenario).every(allowsJointChanges))
    throw new UsageError(
      `scenario ${name}: memberOverrides: expected joint changes at every member.`,
    );
  for (const [i, changes] of logged.entries()) {
    const where = `scenario ${name}: cluster[${i}].log`;
    let membership: Membership = { voters: scenario.voters ?? rules.members, learners: [] };
    for (const change of changes) {
      if (!isChangeValid(membership, change))
        throw new UsageError(
          `${where}: expected leaveJoint as the next change after enterJoint, and nowhere else.`,
        );
      membership = applyConfChange(membership, change);
      if (membership.voters.length === 0)
        throw new UsageError(`${where}: expected each change to leave at least one voter.`);
    }
  }
}

/** Describes the first of a scenario's membership changes that can never be made, if any. */
function findChangeProblem(setup: ModelSetup): string | null {
  const { log } = maxBy(listInitialMembers(setup), ({ node }) => lastIndex(node.log))!.node;
  const changes = listScenarioConfChanges(setup.scenario, resolveSetupRules(setup));
  let membership = logMembershipAt(log, lastIndex(log))!;
  for (const [i, change] of changes.entries()) {
    if (membership.outgoing?.autoLeave)
      membership = applyConfChange(membership, { kind: "leaveJoint" });
    if (isConfChangeInEffect(membership, change)) return `change ${i + 1} is already in effect`;
    if (!isChangeValid(membership, change))
      return `change ${i + 1} must follow a change of kind leaveJoint`;
    membership = applyConfChange(membership, change);
    if (membership.voters.length === 0) return `change ${i + 1} would leave no voter`;
  }
  return null;
}
