/**
 * Lists the rules, faults and options that each reduction's soundness argument covers. An unlisted
 * value disables the reduction, and a new field does not compile until it is listed.
 */

import type { FaultBudgets, SearchConfig } from "../cluster/config.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { RaftRules, VersionRules } from "../raft/rules.ts";

/**
 * Where each soundness argument stands. "numbers": canonical.ts. "names": symmetry.ts.
 * "ample": partial-order.ts. "timers": stable-leader.ts and idle-members.ts.
 * "messages": dead-messages.ts.
 */
export type SoundnessArgumentName = "numbers" | "names" | "ample" | "timers" | "messages";

type Known<Of> = {
  readonly [Field in Exclude<keyof Of, "module">]: readonly Required<Of>[Field][];
};

/** The rule values of etcd's versions. The timer reductions are argued for these only. */
const etcdRuleValues: Known<VersionRules> = {
  checkQuorum: [true, false],
  preVote: [true, false],
  higherTermLead: ["sender", "leadersOnly"],
  // With "never", a member can fall arbitrarily many terms behind.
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
  refusalHint: ["lastIndex", "byTerm"],
  timeoutNow: ["campaigns", "asTimeout"],
  forwardsAs: ["itself", "sender"],
  ownVote: ["first", "afterRequests"],
  commitNews: ["toPaused", "ifItMoves"],
  fullWindow: ["freesOne", "emptyAppend"],
  knownMatch: ["ignored", "replicates"],
  snapshotEnds: ["onceHeld", "onceLogGoesOn"],
  lateRefusal: ["anyNext", "aboveMatch"],
  // These rules matter only if there is a read budget.
  readOnly: ["safe", "leaseBased"],
  earlyRead: ["postponed", "dropped", "answered"],
  heartbeatContext: ["request", "number"],
  repeatedRead: ["newId", "sameId", "none"],
  preVoteNeeds: ["laterTerm"],
  preCandidateVote: ["kept"],
  grantedPreVote: ["changesNothing"],
  preVoteTerm: ["next"],
  candidateOnPreVote: ["answers"],
  candidateOnTimeout: ["asksFirst"],
  lease: ["withCheckQuorum"],
  refusedVote: ["silent"],
  repeatedVote: ["comparesLogs"],
  deposedTerm: ["higher"],
  lostCampaign: ["follows"],
  followersTimer: ["restarts"],
  timeoutDrawn: ["atReset"],
  idleFollower: ["ticks"],
  refusedAppend: ["resetsTimer"],
  changeCounts: ["onceApplied"],
  changeNeeds: ["allApplied"],
  learnerVotes: ["always"],
  snapshotKeeps: ["nothing"],
};

/** The rule values of all libraries and mutants. */
const allRuleValues: Known<VersionRules> = {
  ...etcdRuleValues,
  answersOldLeader: [...etcdRuleValues.answersOldLeader, "never"],
  preVoteNeeds: ["laterTerm", "freeVote", "noLeader"],
  preCandidateVote: ["kept", "cleared"],
  grantedPreVote: ["changesNothing", "resetsTimer"],
  preVoteTerm: ["next", "present"],
  candidateOnPreVote: ["answers", "ignores"],
  candidateOnTimeout: ["asksFirst", "campaigns"],
  lease: ["withCheckQuorum", "always", "untilTimeout"],
  refusedVote: ["silent", "answered"],
  repeatedVote: ["comparesLogs", "granted"],
  deposedTerm: ["higher", "own"],
  lostCampaign: ["follows", "waits"],
  followersTimer: ["restarts", "runsOn"],
  timeoutDrawn: ["atReset", "once"],
  idleFollower: ["ticks", "sleepsUntilLed", "sleepsUntilAsked"],
  refusedAppend: ["resetsTimer", "changesNothing"],
  changeCounts: ["onceApplied", "onceInLog"],
  changeNeeds: ["allApplied", "nothing", "ownTermCommitted"],
  learnerVotes: ["always", "never"],
  snapshotKeeps: ["nothing", "conflictingEntries"],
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

/** These mutations lower a term or move an entry, which makes renumbering unsound. */
const unnumbered = [
  "termNotKeptOverRestart",
  "truncatesCommittedEntries",
  "appendWithoutConsistencyCheck",
] as const;

const rulesKnown: Readonly<Record<SoundnessArgumentName, Known<VersionRules>>> = {
  numbers: allRuleValues,
  names: { ...allRuleValues, bug: [...allRuleValues.bug, ...unnumbered] },
  ample: { ...allRuleValues, bug: [...allRuleValues.bug, ...unnumbered] },
  timers: etcdRuleValues,
  messages: allRuleValues,
};

/** Maps each fault or option to the reductions that remain sound with it. */
type KnownBy<Names extends string> = Readonly<Record<Names, readonly SoundnessArgumentName[]>>;

/** Every reduction supports these fields. */
type StartFields =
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

const scenarioKnownBy: KnownBy<Exclude<keyof Scenario, StartFields>> = {
  broken: ["numbers", "names", "ample", "messages"],
  flappingLinks: ["numbers", "names", "ample", "messages"],
  unlimitedFaults: ["numbers", "names", "ample", "messages"],
  pauseTicks: ["numbers", "names", "ample", "messages"],
  memberOverrides: ["numbers", "names", "ample", "messages"],
  // Log entries then refer to members, which breaks symmetry.
  steps: ["numbers", "ample", "messages"],
  voters: ["numbers", "ample", "messages"],
};

/** The reductions that remain sound with each budget. */
const budgetsKnownBy: KnownBy<keyof FaultBudgets> = {
  crashes: ["numbers", "names", "ample", "messages"],
  restarts: ["numbers", "names", "ample", "messages"],
  partitions: ["numbers", "names", "ample", "messages"],
  heals: ["numbers", "names", "ample", "messages"],
  soloCampaigns: ["numbers", "names", "ample", "messages"],
  proposals: ["numbers", "names", "ample", "messages"],
  transfers: ["numbers", "names", "ample", "messages"],
  reads: ["numbers", "names", "ample", "messages"],
  readRetries: ["numbers", "names", "ample", "messages"],
  expiries: ["numbers", "names", "ample", "messages"],
  heartbeats: ["numbers", "names", "messages"],
};

/** Every reduction either supports these fields or checks them itself. */
type NetworkFields = "delay" | "order" | "loss" | "dup" | "skew";

const networkKnownBy: KnownBy<Exclude<keyof SearchConfig["network"], NetworkFields> | "lockStep"> =
  {
    // Members then tick in the order of their names.
    lockStep: ["numbers"],
    timers: ["numbers", "names", "messages"],
  };

/** Tests whether a reduction is sound for all members' rules, the scenario and the network. */
export function isReductionApplicable(
  reduction: SoundnessArgumentName,
  memberRules: readonly RaftRules[],
  scenario: Scenario,
  searchConfig: SearchConfig,
): boolean {
  const knows = (given: object, knownBy: KnownBy<string>): boolean =>
    Object.entries(given).every(
      ([name, value]) => !value || knownBy[name]?.includes(reduction) !== false,
    );
  const knowsRules = memberRules.every((rules) => findUnsupportedRule(reduction, rules) === null);
  const { budgets } = scenario;
  return (
    knowsRules &&
    knows(scenario, scenarioKnownBy) &&
    knows(budgets, budgetsKnownBy) &&
    knows(
      { ...searchConfig.network, lockStep: searchConfig.network.delay === "lockstep" },
      networkKnownBy,
    )
  );
}

/** Returns the first rule whose value the argument of this reduction does not cover, or null. */
export function findUnsupportedRule(
  reduction: SoundnessArgumentName,
  rules: VersionRules,
): string | null {
  // Only the assumptions of term normalization are checked on the transitions of a module.
  if (rules.module !== undefined && reduction !== "numbers") return "module";
  const known: Readonly<Record<string, readonly unknown[]>> = rulesKnown[reduction];
  const isUnknown = ([name, value]: readonly [string, unknown]): boolean =>
    value !== undefined && known[name]?.includes(value) === false;
  return Object.entries(rules).find(isUnknown)?.[0] ?? null;
}
