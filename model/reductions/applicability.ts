/**
 * Lists the rules, faults and options that each reduction's soundness argument covers. An unlisted
 * value disables the reduction, and adding a field without listing it here is a compile error.
 */

import type { FaultBudgets, SearchConfig } from "../cluster/config.ts";
import { scenarioHasMembershipChanges } from "../cluster/scenarios.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { RaftRules, VersionRules } from "../raft/rules.ts";

/**
 * Identifies a soundness argument. Each is stated at the top of a file:
 * - "renumbering": canonical.ts;
 * - "symmetry": symmetry.ts;
 * - "partialOrder": partial-order.ts;
 * - "stableTimers": stable-leader.ts;
 * - "deadMessages": dead-messages.ts.
 */
export type SoundnessArgumentName =
  "renumbering" | "symmetry" | "partialOrder" | "stableTimers" | "deadMessages";

type SupportedValues<T> = {
  readonly [Field in Exclude<keyof T, "module">]: readonly Required<T>[Field][];
};

/**
 * The rule values that etcd's releases and the raft-basic variant use. The "stableTimers" argument
 * covers only these.
 */
const etcdRuleValues: SupportedValues<VersionRules> = {
  checkQuorum: [true, false],
  preVote: [true, false],
  higherTermLead: ["sender", "leadersOnly"],
  answersOldLeader: ["checkQuorum", "checkQuorumOrPreVote", "always"],
  lowerTermPreVote: ["ignored", "rejected"],
  preVoteGrantTerm: ["voters", "requests"],
  preCandidateKeeps: ["votesAndLead", "neither"],
  voteNeeds: ["noVote", "noVoteAndNoLead"],
  tally: ["exactly", "atLeast"],
  newLeader: ["3.1", "3.4", "3.6"],
  appendsAfterAccept: ["once", "whileRoom"],
  restartTicks: ["electionTickLess1AtOnce", "electionTickLess2OncePeersConnect", "none"],
  wording: ["3.1", "3.4", "3.5"],
  bug: [null],
  rejectionHint: ["lastIndex", "byTerm"],
  timeoutNow: ["campaigns", "asTimeout"],
  forwardsAs: ["itself", "sender"],
  ownVote: ["first", "afterRequests"],
  commitUpdate: ["toPaused", "ifCommitAdvances"],
  fullWindow: ["freesOne", "emptyAppend"],
  knownMatch: ["ignored", "replicates"],
  snapshotEnds: ["onceHeld", "onceLogConnects"],
  staleRejection: ["anyNext", "aboveMatch"],
  // These rules matter only if there is a read budget.
  readOnly: ["safe", "leaseBased"],
  earlyRead: ["postponed", "dropped", "answered"],
  heartbeatContext: ["request", "number"],
  repeatedRead: ["newId", "sameId", "none"],
};

/** The rule values of etcd, and of all mutants except `orderBreakingMutations`. */
const allRuleValues: SupportedValues<VersionRules> = {
  ...etcdRuleValues,
  bug: [
    null,
    "voteNotKeptOverRestart",
    "twoVotesInOneTerm",
    "noLogComparisonInVotes",
    "minorityQuorum",
    "commitsOlderTermByCounting",
    "preVoteChangesTerm",
    "leaderOverwritesItsLog",
    "commitTakenFromMessage",
  ],
};

/**
 * The mutations that lower a term or move an entry to another index, which makes renumbering
 * unsound.
 */
const orderBreakingMutations = [
  "termNotKeptOverRestart",
  "truncatesCommittedEntries",
  "appendWithoutConsistencyCheck",
] as const;

const supportedRuleValues: Readonly<Record<SoundnessArgumentName, SupportedValues<VersionRules>>> =
  {
    renumbering: allRuleValues,
    symmetry: { ...allRuleValues, bug: [...allRuleValues.bug, ...orderBreakingMutations] },
    partialOrder: { ...allRuleValues, bug: [...allRuleValues.bug, ...orderBreakingMutations] },
    stableTimers: etcdRuleValues,
    deadMessages: allRuleValues,
  };

/** Maps each fault or option to the reductions that remain sound when it is enabled. */
type SoundArgumentsByField<Names extends string> = Readonly<
  Record<Names, readonly SoundnessArgumentName[]>
>;

/** The scenario fields that every reduction supports. */
type AlwaysSupportedFields =
  | "name"
  | "start"
  | "defaultNetwork"
  | "description"
  | "members"
  | "term"
  | "electionTick"
  | "tickMs"
  | "budgets"
  | "targets"
  | "oneEntryPerAppend"
  | "cluster";

const scenarioSupport: SoundArgumentsByField<Exclude<keyof Scenario, AlwaysSupportedFields>> = {
  broken: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  flappingLinks: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  unlimitedFaults: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  pauseTicks: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  memberOverrides: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  // With membership changes or learners, logs refer to specific members, which breaks symmetry.
  steps: ["renumbering", "partialOrder", "deadMessages"],
  voters: ["renumbering", "partialOrder", "deadMessages"],
};

/** The reductions that remain sound when each fault budget is nonzero. */
const budgetSupport: SoundArgumentsByField<keyof FaultBudgets> = {
  crashes: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  restarts: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  partitions: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  heals: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  soloCampaigns: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  proposals: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  transfers: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  reads: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  readRetries: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  expiries: ["renumbering", "symmetry", "partialOrder", "deadMessages"],
  heartbeats: ["renumbering", "symmetry", "deadMessages"],
};

/** The network fields that every reduction either supports or checks in its own preconditions. */
type NetworkFields = "delay" | "order" | "loss" | "dup" | "skew";

const networkSupport: SoundArgumentsByField<
  Exclude<keyof SearchConfig["network"], NetworkFields> | "lockStep"
> = {
  // On the "lockstep" network, members tick in order of ID, so they are not interchangeable.
  lockStep: ["renumbering"],
  timers: ["renumbering", "symmetry", "deadMessages"],
};

/** Tests whether a reduction is sound for all members' rules, the scenario and the network. */
export function isReductionApplicable(
  reduction: SoundnessArgumentName,
  memberRules: readonly RaftRules[],
  scenario: Scenario,
  searchConfig: SearchConfig,
): boolean {
  const supports = (fields: object, support: SoundArgumentsByField<string>): boolean =>
    Object.entries(fields).every(
      ([name, value]) => !value || support[name]?.includes(reduction) !== false,
    );
  const supportsRules = memberRules.every(
    (rules) => findRuleUnsupportedByReduction(reduction, rules) === null,
  );
  const { budgets } = scenario;
  return (
    supportsRules &&
    // Treat a membership change in an initial log like one in the scenario's `steps`.
    supports({ ...scenario, steps: scenarioHasMembershipChanges(scenario) }, scenarioSupport) &&
    supports(budgets, budgetSupport) &&
    supports(
      { ...searchConfig.network, lockStep: searchConfig.network.delay === "lockstep" },
      networkSupport,
    )
  );
}

/**
 * Returns the first rule whose value the reduction's soundness argument does not cover, or null.
 */
export function findRuleUnsupportedByReduction(
  reduction: SoundnessArgumentName,
  rules: VersionRules,
): string | null {
  // A variant module can run arbitrary code. Only term normalization ("renumbering") can be used
  // with a module, because it is the only reduction whose assumptions are checked on every
  // transition.
  if (rules.module !== undefined && reduction !== "renumbering") return "module";
  const supported: Readonly<Record<string, readonly unknown[]>> = supportedRuleValues[reduction];
  const isUnsupported = ([name, value]: readonly [string, unknown]): boolean =>
    value !== undefined && supported[name]?.includes(value) === false;
  return Object.entries(rules).find(isUnsupported)?.[0] ?? null;
}
