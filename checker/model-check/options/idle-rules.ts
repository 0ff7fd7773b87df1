/**
 * Finds the rules that cannot take effect in a scenario. For example, `fsync: "never"` matters only
 * if a member loses power, and none does in the scenario rejoin. A PASS there would suggest that
 * the rule is safe, although it was never exercised.
 *
 * So each such rule has an _occasion_: the event or setting that it needs. The tests are
 * conservative. They report an occasion as missing only if it cannot occur, so a rule that they
 * accept may still make no difference.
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

/** An event or a setting without which a rule has no effect. */
export interface Occasion {
  /** Completes "it has no effect without …". */
  readonly noun: string;
  /** The options to suggest to the user, with which a check would have the occasion. */
  readonly options: string;
  /** If a variant declares this feature unsupported, no check has the occasion. */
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
    // Demoting a voter needs the rule too. So any change that the scenario spells out may need it,
    // and only the named steps of a member replacement are sure not to.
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
  // A module may start a leadership transfer by itself.
  mayOccur: ({ variant, scenario }) =>
    Boolean(scenario.budgets.transfers) || variant.rules.module !== undefined,
};

const restart: Occasion = {
  noun: "a restart",
  options: "--scenario rejoin",
  // A newly added member starts like a restarted one, without using the budget for restarts.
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
  // The default window fills up only if each append has a single entry, or a module sends appends
  // of its own.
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

/**
 * Returns the occasion that a rule needs if it can occur in none of the models, and otherwise
 * undefined.
 */
export function findMissingOccasion(
  rule: string,
  setups: readonly ModelSetup[],
): Occasion | undefined {
  const occasion = occasionByRule[rule as keyof VersionRules];
  return occasion && !setups.some(occasion.mayOccur) ? occasion : undefined;
}

/**
 * Returns the occasion that a rule needs if the variant has declared it unsupported, and otherwise
 * undefined.
 */
export function findUnsupportedOccasion(rule: string, rules: VersionRules): Occasion | undefined {
  const occasion = occasionByRule[rule as keyof VersionRules];
  return occasion?.feature && !supports(rules, occasion.feature) ? occasion : undefined;
}

/**
 * Tests whether any member may run with a setting on. A module always may, because its step can
 * pass the setting to `base`.
 */
const mayHaveSetting = (setup: ModelSetup, name: "preVote" | "checkQuorum"): boolean =>
  setup.variant.rules.module !== undefined ||
  resolveMemberRules(resolveSetupRules(setup), setup.scenario).some((rules) => rules[name]);

const listSpecs = (setup: ModelSetup) => listMemberSpecs(resolveSetupRules(setup), setup.scenario);

/**
 * Tests whether a module has custom inputs, to which it may react by proposing a membership change.
 */
const mayProposeChanges = ({ variant }: ModelSetup): boolean =>
  findModule(variant.rules)?.inputs !== undefined;
