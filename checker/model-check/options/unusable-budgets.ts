/**
 * Finds the fault budgets that no execution of a model can use. For example, `--restarts 1` is
 * unusable if every member is up and none may crash. ineffective-options.ts reports such an option
 * as an error.
 *
 * Each `explainUnusable…` function mirrors the condition under which the model enables that event.
 * It returns the reason why the budget is unusable, or null if it is usable. A *target* is a member
 * into which faults may be injected.
 */

import { isLinkUp, knowsLeader, type Member } from "#model/cluster/member.ts";
import type { BudgetName } from "#model/cluster/scenarios/budgets.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import {
  hasPowerLosses,
  resolveMemberRules,
  scenarioHasMembershipChanges,
} from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { membershipOf } from "#model/raft/membership.ts";
import { quorumSizeOf } from "#model/raft/quorum.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** A model, with its members as they are in the initial state. */
interface InitialCluster extends ModelSetup {
  readonly members: readonly Member[];
  readonly targets: readonly Member[];
  /** The rules of each member, in the order of `members`. */
  readonly memberRules: readonly RaftRules[];
}

/** Returns the budgets that no execution can use, each with a reason that completes "has no effect: …". */
export function findUnusableBudgets(setup: ModelSetup): Map<BudgetName, string> {
  const { scenario } = setup;
  const members = listInitialMembers(setup);
  const cluster: InitialCluster = {
    ...setup,
    members,
    targets: members.filter(({ node }) => scenario.targets.includes(node.id)),
    memberRules: resolveMemberRules(resolveSetupRules(setup), scenario),
  };

  const noLeader = canAnyMemberKnowLeader(cluster)
    ? null
    : "no member knows who the leader is, and no member can reach a quorum to be elected";
  // Free timers may fire at any time, so budgets limit how often. Timers that are driven by clocks
  // use no budget.
  const hasFreeTimers = setup.searchConfig.network.timers === "free";
  const reasons: Record<BudgetName, string | null> = {
    crashes: hasRunningTarget(cluster) ? null : noRunningTarget,
    powerLosses: explainUnusablePowerLosses(cluster),
    partitions: explainUnusablePartitions(cluster),
    restarts: explainUnusableRestarts(cluster),
    heals: explainUnusableHeals(cluster),
    soloCampaigns: explainUnusableSoloCampaigns(cluster),
    proposals: noLeader,
    transfers: noLeader,
    reads: noLeader,
    reconfigurations: noLeader,
    compactions: null,
    readRetries: explainUnusableReadRetries(cluster),
    inputs: explainUnusableInputs(setup),
    expiries: hasFreeTimers ? null : "it applies only with --delay async and unbounded clock skew",
    heartbeats: hasFreeTimers
      ? null
      : "heartbeats are only counted with --delay async and --set expiries=N",
  };
  const unusable = Object.entries(reasons).filter(([, reason]) => reason !== null);
  return new Map(unusable as [BudgetName, string][]);
}

/**
 * Returns the initial members as the built-in rules would start them. A module does not affect which
 * members are up, and errors in its handling of a restart are reported later, by the search.
 */
export function listInitialMembers(setup: ModelSetup): readonly Member[] {
  const { module, ...rules } = resolveSetupRules(setup);
  return createInitialState(rules, setup.scenario, setup.searchConfig).localStates;
}

const noRunningTarget =
  'no running member is a fault target; list one in a scenario file, under "targets"';
const unlimitedPartitions = "with unlimitedFaults, partitions and heals are unlimited";

/** A new member is down at first, but it starts without using the budget for restarts. */
const runsWithoutRestart = ({ up, isNew }: Member): boolean => up || Boolean(isNew);

/** Tests whether some target runs, now or later. */
function hasRunningTarget({ targets, scenario }: InitialCluster): boolean {
  return targets.some((target) => runsWithoutRestart(target) || scenario.budgets.restarts > 0);
}

function mayIsolateTarget(cluster: InitialCluster): boolean {
  const { budgets, pauseTicks, unlimitedFaults = false } = cluster.scenario;
  // With `pauseTicks`, the budget for partitions pauses a member instead.
  if (pauseTicks !== undefined) return false;
  return hasRunningTarget(cluster) && (budgets.partitions > 0 || unlimitedFaults);
}

function explainUnusablePowerLosses(cluster: InitialCluster): string | null {
  const { variant, scenario, targets, memberRules } = cluster;
  if (!memberRules.some(mayLoseWrites))
    return `the writes of ${variant.name} take no time; add +parallel-fsync or +no-fsync to the variant, or storage to a module`;
  if (!hasRunningTarget(cluster)) return noRunningTarget;
  if (!targets.some(({ node }) => mayLoseWrites(memberRules[node.id - 1]!)))
    return 'the writes of every fault target take no time; list another in a scenario file, under "targets"';

  // A target that starts down needs one restart to run at all.
  const neededRestarts = targets.some(runsWithoutRestart) ? 1 : 2;
  if (scenario.budgets.restarts < neededRestarts)
    return `a lost write shows only after a restart; add --restarts ${neededRestarts}`;
  return null;
}

function explainUnusablePartitions(cluster: InitialCluster): string | null {
  const { unlimitedFaults, flappingLinks = [] } = cluster.scenario;
  if (unlimitedFaults) return unlimitedPartitions;
  // The same budget cuts flapping links, which need no target.
  return hasRunningTarget(cluster) || flappingLinks.length > 0 ? null : noRunningTarget;
}

function explainUnusableRestarts({ scenario, targets }: InitialCluster): string | null {
  const mayStop = scenario.budgets.crashes > 0 || hasPowerLosses(scenario);
  if (targets.some(({ up }) => !up || mayStop)) return null;
  return "no fault target is ever down; add --crashes 1";
}

function explainUnusableHeals(cluster: InitialCluster): string | null {
  const { budgets, unlimitedFaults, broken = [], flappingLinks = [] } = cluster.scenario;
  if (unlimitedFaults) return unlimitedPartitions;

  const mayHealMember =
    mayIsolateTarget(cluster) || cluster.targets.some(({ isolated }) => isolated);
  const mayHealLink = flappingLinks.length > 0 && (budgets.partitions > 0 || broken.length > 0);
  return mayHealMember || mayHealLink ? null : "there are no partitions or flapping links to heal";
}

function explainUnusableSoloCampaigns(cluster: InitialCluster): string | null {
  if (cluster.searchConfig.network.timers === "free")
    return "where a timer may expire at any time, only expiries limits the campaigns";
  if (mayIsolateTarget(cluster) || cluster.members.some(({ isolated }) => isolated)) return null;
  return "no member is ever partitioned; add --set partitions=1";
}

function explainUnusableReadRetries({
  variant,
  scenario,
  memberRules,
}: InitialCluster): string | null {
  if (!scenario.budgets.reads) return "the scenario has no client reads; add --set reads=1";
  if (memberRules.every(({ repeatedRead }) => repeatedRead === "none"))
    return `${variant.name} never retries a read`;
  return null;
}

function explainUnusableInputs({ variant }: ModelSetup): string | null {
  const inputs = findModule(variant.rules)?.inputs ?? {};
  return Object.keys(inputs).length > 0 ? null : `${variant.name} declares none`;
}

/**
 * Tests whether a running member knows who the leader is in the initial state, or whether some
 * member may be able to win an election. The test is conservative: it returns false only if
 * permanent faults separate every member from a quorum.
 */
function canAnyMemberKnowLeader(cluster: InitialCluster): boolean {
  const { scenario, members, memberRules } = cluster;
  const { targets, budgets, flappingLinks = [], unlimitedFaults = false } = scenario;
  if (members.some(({ up, node }) => up && knowsLeader(node))) return true;
  // A membership change may redefine the quorum, and a flapping link may heal.
  if (
    !guaranteesOf(resolveSetupRules(cluster)).needsMajority ||
    scenarioHasMembershipChanges(scenario) ||
    flappingLinks.length > 0
  )
    return true;
  const mayHeal = budgets.heals > 0 || unlimitedFaults;
  const running = members
    .filter(({ up, node }) => up || (budgets.restarts > 0 && targets.includes(node.id)))
    .map((member) =>
      mayHeal && targets.includes(member.node.id) ? { ...member, isolated: false } : member,
    );
  const canSend = (from: Member, to: Member): boolean =>
    [from, to].every((end) => isLinkUp(end, from.node.id, to.node.id));
  return running.some((candidate) => {
    const voters = running.filter(
      (peer) => peer === candidate || (canSend(candidate, peer) && canSend(peer, candidate)),
    );
    const membership = membershipOf(candidate.node, memberRules[candidate.node.id - 1]!);
    return voters.length >= quorumSizeOf(membership);
  });
}
