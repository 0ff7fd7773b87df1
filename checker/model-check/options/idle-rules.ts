/**
 * Finds the rules that cannot take effect in a scenario, because it lacks what they are about. For example,
 * `fsync: "never"` matters only in a power loss. A PASS in rejoin would seem to clear it, although none was tried.
 *
 * Each test errs on the side of the scenario: a rule that it lets through may still make no difference there.
 */

import { listMemberSpecs } from "#model/cluster/scenarios/initial-state.ts";
import {
  hasPowerLosses,
  resolveMemberRules,
  scenarioHasMembershipChanges,
} from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { supports, type OptionalFeature } from "#model/cluster/variants/unsupported.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { VersionRules } from "#model/raft/rules.ts";

/** What a rule is about. */
export interface Occasion {
  /** Completes "it has no effect without …". */
  readonly noun: string;
  /** The options of a check that has it. */
  readonly options: string;
  /** No check has it for a variant that declares this unsupported. */
  readonly feature?: OptionalFeature;
  readonly mayOccur: (setup: ModelSetup) => boolean;
}

const powerLoss: Occasion = {
  noun: "a power loss",
  options: "--scenario power-loss",
  mayOccur: ({ scenario }) => hasPowerLosses(scenario),
};

const read: Occasion = {
  noun: "a read",
  options: "--scenario reads",
  feature: "reads",
  mayOccur: ({ scenario }) => Boolean(scenario.budgets.reads),
};

const membershipChange: Occasion = {
  noun: "a membership change",
  options: "--scenario competing-changes",
  feature: "membership",
  mayOccur: (setup) => scenarioHasMembershipChanges(setup.scenario) || mayProposeChanges(setup),
};

const jointChange: Occasion = {
  noun: "a joint change",
  options: "--scenario competing-changes",
  feature: "membership",
  mayOccur(setup) {
    const { budgets, steps = [], cluster = [] } = setup.scenario;
    const logged = cluster.flatMap(({ log }) => log.flatMap(({ change }) => change ?? []));
    // To demote a voter needs the rule too, so only the steps of a plain replacement are sure not to.
    const hasOwnChange = [...steps, ...logged].some((change) => typeof change === "object");
    return hasOwnChange || Boolean(budgets.reconfigurations) || mayProposeChanges(setup);
  },
};

const snapshot: Occasion = {
  noun: "a snapshot",
  options: "--scenario rejoin-far-behind",
  feature: "snapshots",
  mayOccur(setup) {
    const members = listSpecs(setup);
    const lowestCommit = Math.min(...members.map(({ commit }) => commit));
    const hasCompacted = members.some(({ compacted = 0 }) => compacted > lowestCommit);
    return hasCompacted || Boolean(setup.scenario.budgets.compactions);
  },
};

const transfer: Occasion = {
  noun: "a transfer",
  options: "--scenario partition --set transfers=1",
  // A module may hand over by itself.
  mayOccur: ({ variant, scenario }) =>
    Boolean(scenario.budgets.transfers) || variant.rules.module !== undefined,
};

const restart: Occasion = {
  noun: "a restart",
  options: "--scenario rejoin",
  // A member that is added starts once, which needs no budget.
  mayOccur: (setup) =>
    setup.scenario.budgets.restarts > 0 ||
    listSpecs(setup).some(({ condition }) => condition === "restarted") ||
    scenarioHasMembershipChanges(setup.scenario),
};

const readAfterRemoval: Occasion = {
  noun: "a read at a removed leader",
  options: "a scenario file with reads and a removal",
  mayOccur: (setup) => read.mayOccur(setup) && membershipChange.mayOccur(setup),
};

const fullWindow: Occasion = {
  noun: "a full window of appends",
  options: "a scenario file that sets maxInflight",
  // Only single entries, or a module's own appends, can fill the usual window.
  mayOccur: ({ variant, scenario }) =>
    scenario.maxInflight !== undefined ||
    scenario.oneEntryPerAppend ||
    variant.rules.module !== undefined,
};

const preVote: Occasion = {
  noun: "PreVote",
  options: "--set preVote=true",
  mayOccur: (setup) => mayHaveSetting(setup, "preVote"),
};

const checkQuorum: Occasion = {
  noun: "CheckQuorum",
  options: "--set checkQuorum=true",
  mayOccur: (setup) => mayHaveSetting(setup, "checkQuorum"),
};

/** The other rules are about elections and replication, which every scenario can have. */
const occasionByRule: Partial<Record<keyof VersionRules, Occasion>> = {
  fsync: powerLoss,
  readOnly: read,
  earlyRead: read,
  removedLeaderRead: readAfterRemoval,
  heartbeatContext: read,
  repeatedRead: read,
  nonMemberRead: read,
  changeCounts: membershipChange,
  firstChange: membershipChange,
  demotedTransferee: membershipChange,
  jointChanges: jointChange,
  snapshotStarts: snapshot,
  snapshotEnds: snapshot,
  fullWindow,
  timeoutNow: transfer,
  restartTicks: restart,
  lowerTermPreVote: preVote,
  preVoteGrantTerm: preVote,
  preCandidateKeeps: preVote,
  lease: checkQuorum,
};

/** Returns what a rule is about if none of some models has that, and otherwise undefined. */
export function findMissingOccasion(
  rule: string,
  setups: readonly ModelSetup[],
): Occasion | undefined {
  const occasion = occasionByRule[rule as keyof VersionRules];
  return occasion && !setups.some(occasion.mayOccur) ? occasion : undefined;
}

/** Returns what a rule is about if a variant has declared that unsupported, and otherwise undefined. */
export function findUnsupportedOccasion(rule: string, rules: VersionRules): Occasion | undefined {
  const occasion = occasionByRule[rule as keyof VersionRules];
  return occasion?.feature && !supports(rules, occasion.feature) ? occasion : undefined;
}

/** A module may pass the setting to its base. */
const mayHaveSetting = (setup: ModelSetup, name: "preVote" | "checkQuorum"): boolean =>
  setup.variant.rules.module !== undefined ||
  resolveMemberRules(resolveSetupRules(setup), setup.scenario).some((rules) => rules[name]);

const listSpecs = (setup: ModelSetup) => listMemberSpecs(resolveSetupRules(setup), setup.scenario);

/** A module's own input may lead it to propose one. */
const mayProposeChanges = ({ variant }: ModelSetup): boolean =>
  findModule(variant.rules)?.inputs !== undefined;
