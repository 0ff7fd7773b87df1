/**
 * Lists all that a check can run. Each line of a table says where to search (see searches.ts and
 * everyday-faults.ts), for which properties, and how much depends on the answer (see policy.ts).
 *
 * A *change* is a module, a JSON variant or a mutant, and any other variant is a *release*. No violation
 * of a change is excused because its base has it too, so etcd 3.6 must be able to pass every line.
 */

import { negate } from "es-toolkit";

import type { Property } from "#checker/core/properties/properties.ts";
import { minServerElectionTick } from "#checker/options/timers.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { allowsJointChanges, hasLease } from "#model/raft/rules.ts";
import { listAllowedSizes, usualSize } from "./allowed-clusters.ts";
import {
  anyCrashes,
  anyMixture,
  anyMixtureWithDefaultTimeout,
  anyOrder,
  deafLeader,
  followerDisrupts,
  followerReturns,
  hasLargeCluster,
  jointRemoval,
  leaderLast,
  leaderLeaves,
  memberDown,
  firstTarget,
  otherTargets,
  snapshotOverLeftovers,
  soleVoter,
  splitVotes,
  tiedVotes,
  transferAfterLostAppend,
  transferAfterWrite,
  transferAroundWrite,
  writeAfterFirstRestart,
  writeInAnyMixture,
  writeInPair,
} from "./everyday-faults.ts";
import { rejoinAfterRollout } from "#checker/check/rollout/plan-rollout.ts";
import { isAboutOneScenario, type Question } from "#checker/check/question.ts";
import {
  faultsThenRecovery,
  anyNetwork,
  anyState,
  buildAskedSetup,
  builtIn,
  catchUpIn,
  generatedStarts,
  inParts,
  ofBase,
  proofIds,
  randomFaults,
  recoveryOfOne,
  scenario,
  scenarioForProgress,
  scenarioForSafety,
  scenarioWithinTiming,
  setsTimers,
  shortRejoin,
  shortRejoinFallback,
  simulation,
  baseComparison,
  timedFaults,
  upTo,
  when,
  withInstantMessages,
  withSkipReason,
  type SearchLister,
} from "./searches.ts";
import { policies, type Policy } from "#checker/check/policy.ts";

export type Line = readonly [searches: SearchLister, properties: readonly string[], policy: Policy];

/** Returns what a check runs, in order, after any searches that the user has asked for. */
export function selectSuite(question: Question): readonly Line[] {
  if (isAboutOneScenario(question)) return scenarioSuite;
  if (isRollout(question)) return question.options.quick ? quickRolloutSuite : rolloutSuite;
  if (question.variant.base === undefined)
    return [...releaseSuite, ...releaseFallbacks, ...listInvariantLines(question)];
  return question.options.quick ? quickSuite : changeSuite;
}

/** A user's invariant gets the same searches on a release as on a change. */
function listInvariantLines({ customProperties }: Question): Line[] {
  if (!customProperties.some(({ kind }) => kind === "user")) return [];
  return changeSuite
    .filter(([, properties]) => properties.includes(own))
    .map(([searches, , policy]) => [searches, [own], policy]);
}

const { main, extra, baseline, required, attempt, advice, refuter, prerequisite, shortcut } =
  policies;

// A proof that fails is a hint of a bug, so further searches then look for it. Some of them ask more than
// the proof shows. A check that leaves them out claims nothing about that.
const unlessLive = (policy: Policy): Policy => ({ ...policy, unlessProved: proofIds.anyState });
const unlessSafe = (policy: Policy): Policy => ({ ...policy, unlessProved: proofIds.anyNetwork });

/** Stands for the invariants that a module declares, and for those that the user has passed to `--property`. */
export const own = "(own)";
const safety = "safety";
const reads = "LinearizableReads";
const stable = "EventuallyStableLeader";
const rounds = "ElectionRounds";
const commits = "EventuallyCommitted";
const catchesUp = "EventuallyCaughtUp";
const recovers = "EventuallyRecovers";
const reachable = "StableLeaderReachable";
const resigns = "EventuallyResigns";
const handsOver = "NoTransferTimeoutOrStaleTarget";
const time = "RecoveryTime";

// The conditions under which a search applies

/** PreVote and the leader's lease together promise that a member which returns deposes no leader. */
const keepsLeader = ({ variant: { rules } }: Question) => rules.preVote && hasLease(rules);

/** Only CheckQuorum promises that a leader notices the loss of its quorum. */
const checksQuorum = ({ variant }: Question) => variant.rules.checkQuorum;

const isJointModule = ({ variant: { rules } }: Question) =>
  rules.module !== undefined && allowsJointChanges(rules);

/** A sample seldom finds the stale reads that the model has on purpose, such as those of etcd#20418. */
const mayReadStale = ({ variant: { rules } }: Question) =>
  rules.earlyRead === "answered" ||
  rules.repeatedRead === "sameId" ||
  rules.readOnly === "leaseBased";

/** Of two members, the leader cannot commit, and thus compact, entries that the other lacks. */
const maySendSnapshot = (question: Question) =>
  supports(question.variant.rules, "snapshots") && listAllowedSizes(question, [usualSize])[0] !== 2;

/** No proof covers power losses, so a release that can lose writes needs searches for them. */
const losesWrites = ({ variant }: Question) => mayLoseWrites(variant.rules);

/** Without PreVote, the terms of the scenario power-loss grow without end. */
const powerLoss: SearchLister = (question) => {
  const searches = builtIn("power-loss")(question);
  if (question.variant.rules.preVote) return searches;
  const reason = "its search never ends without PreVote";
  return searches.map((search) => withSkipReason(search, "notPromised", reason));
};

/** No proof covers a client's write, and with a delay its exact search seldom ends. */
function hasUnaskedWrite(question: Question): boolean {
  const { scenario, searchConfig } = buildAskedSetup(question);
  const hasOwnList = question.named.length > 0 || scenario.properties !== undefined;
  return !hasOwnList && searchConfig.network.delay !== "sync";
}

const isRollout = ({ variant }: Question) => variant.rollout !== undefined;

const unless: typeof when = (applies, searches) => when(negate(applies), searches);

// The sizes of the searches

/** A table shows only the mean and one percentile, for which a quarter of the usual runs is enough. */
const shortSimulation = simulation(1 / 4);

const shortSample = randomFaults({ steps: 30_000, stream: 3 });
const mediumSample = randomFaults({ steps: 100_000, stream: 2, loadShare: 0 });
/** The rarest bugs of the tests show about three times as often with five members as with mixed sizes. */
const longSample = inParts(
  5,
  randomFaults({ steps: 900_000, stream: 0, loadShare: 0, sizes: [5] }),
);
const longSampleStart: SearchLister = (question) => longSample(question).slice(0, 3);
const longSampleRest: SearchLister = (question) => longSample(question).slice(3);
const loadedSample = inParts(2, randomFaults({ steps: 320_000, stream: 1, loadShare: 1 }));
const powerLossSample = inParts(8, randomFaults({ steps: 970_000, stream: 5 }));
const shortTimedSample = timedFaults({ steps: 100_000, stream: 1, loadShare: 0 });
const longTimedSample = inParts(3, timedFaults({ steps: 300_000, stream: 0 }));
const shortRecovery = faultsThenRecovery({ steps: 50_000, stream: 1 });
const soleRecovery = recoveryOfOne({ steps: 2000, stream: 7 });
/** It builds on the states that it has saved, and finds rare traps late, so two halves would miss them. */
const longRecovery = faultsThenRecovery({ steps: 250_000, stream: 0 });
/** Of three members, a leader and its successor are already a quorum, so most of these have five. */
const transferSample = randomFaults({
  steps: 80_000,
  stream: 4,
  loadShare: 0,
  handsOver: true,
  sizes: [3, 4, 5, 5, 5, 5],
});

// With more than three members, the search for safety is slow, so the news of a livelock does not wait for it.
const smallRejoin = unless(hasLargeCluster, scenario);
const largeRejoin = when(hasLargeCluster, scenario);
const catchUpBySnapshot = catchUpIn("rejoin-far-behind");

/**
 * A change may cross the 1,034 entries that the follower lacks in rejoin one by one, which no search can follow.
 * So for a change that search is an attempt, like a proof, and its fallback is a short lag, which must be decided.
 */
const smallRejoinAttempt = upTo(200_000, smallRejoin);
const smallShortRejoin = unless(hasLargeCluster, shortRejoin);
const largeShortRejoin = when(hasLargeCluster, shortRejoin);

// These give up at a number of states.
const shortSearch = upTo(200_000, scenario);
const shortWriteSearch = upTo(40_000, scenarioForProgress);
/** What a check finds without a delay, it must not miss with one. */
const instantWriteSearch = withInstantMessages(upTo(200_000, scenarioForProgress));
/** For a release with four or five members, the whole proof takes less time than the samples that it subsumes. */
const shortProof: SearchLister = (question) => {
  const { variant, options } = question;
  const isRelease = variant.base === undefined && !isRollout(question);
  const isWorthMore = isRelease && hasLargeCluster(question) && options.members! <= 5;
  return anyNetwork(isWorthMore ? 60_000 : 1500)(question);
};

// The tables. test/golden/suite-of-*.txt lists the tasks that they give.

/** What a check of one scenario adds to the properties that it must decide. */
// prettier-ignore
const scenarioSuite: readonly Line[] = [
  [when(hasUnaskedWrite, shortWriteSearch),    [commits],                 extra],
  [when(hasUnaskedWrite, instantWriteSearch),  [commits],                 refuter],
  [shortSimulation,                            [time],                    extra],
];

/** The plain check of a release. Its two proofs say most, so its samples are short. */
// prettier-ignore
const releaseSuite: readonly Line[] = [
  [shortSample,                                [safety, reads],           attempt],
  [smallRejoin,                                [safety],                  main],
  [scenario,                                   [stable, rounds, commits], main],
  [largeRejoin,                                [safety],                  required],
  [shortSimulation,                            [time],                    extra],
  [shortRecovery,                              [recovers, stable],        attempt],
  [when(mayReadStale, builtIn("reads")),       [reads],                   required],
  [shortProof,                                 [safety],                  attempt],
  [anyState,                                   [stable],                  attempt],
  [when(losesWrites, soleVoter),               [safety],                  attempt],
  [when(losesWrites, powerLossSample),         [safety, reads],           attempt],
  [when(losesWrites, powerLoss),               [safety],                  required],
];

/** The rest of that check. etcd 3.6 passes both proofs, so it runs none of these. */
// prettier-ignore
const releaseFallbacks: readonly Line[] = [
  [memberDown,                                 [stable, commits],         unlessLive(required)],
  [splitVotes,                                 [stable],                  unlessLive(attempt)],
  [tiedVotes,                                  [stable],                  unlessLive(attempt)],
  [leaderLeaves,                               [stable],                  unlessLive(attempt)],
  [when(keepsLeader, followerReturns),         ["StepDowns:0"],           unlessLive(attempt)],
  [unless(keepsLeader, followerDisrupts),      [stable],                  unlessLive(attempt)],
  [generatedStarts("first"),                   [stable, commits],         unlessLive(attempt)],
  [longRecovery,                               [recovers, stable],        unlessLive(attempt)],
  [generatedStarts("rest"),                    [stable, commits],         unlessLive(attempt)],
  [mediumSample,                               [safety, reads],           unlessSafe(attempt)],
  [loadedSample,                               [safety, reads],           unlessSafe(attempt)],
  [longSample,                                 [safety, reads],           unlessSafe(attempt)],
  [transferSample,                             [safety, reads],           unlessSafe(attempt)],
];

/**
 * The first part of the check of a change, which is all that `--quick` runs. After the table of rejoin, this
 * part and the next are each ordered by bugs found per second (`npm run bench -- --only detection`).
 */
// prettier-ignore
const quickSuite: readonly Line[] = [
  [shortSample,                                      [safety, reads, own],      attempt],
  // For a module in a large cluster, rejoin can take minutes, and must not hold back what this finds at once.
  [when(hasLargeCluster, shortRecovery),             [recovers, stable, own],   attempt],
  [smallRejoinAttempt,                               [safety, stable, rounds],  extra],
  [largeRejoin,                                      [stable, rounds],          attempt],
  [largeRejoin,                                      [safety],                  attempt],
  [smallShortRejoin,                                 [commits],                 main],
  [shortSimulation,                                  [time],                    extra],
  [ofBase(smallRejoin),                              [safety],                  baseline],
  [ofBase(scenario),                                 [stable, rounds],          baseline],
  [ofBase(smallShortRejoin),                         [commits],                 baseline],
  [ofBase(shortSimulation),                          [time],                    baseline],
  [leaderLeaves,                                     [stable],                  attempt],
  [shortTimedSample,                                 [reads, own],              attempt],
  [unless(hasLargeCluster, shortRecovery),           [recovers, stable, own],   attempt],
  [generatedStarts("first"),                         [stable, commits, own],    attempt],
  [firstTarget(splitVotes),                          [stable, own],             attempt],
  [firstTarget(memberDown),                          [stable, commits],         required],
  [transferAroundWrite,                              [handsOver],               attempt],
  [when(checksQuorum, deafLeader),                   [resigns],                 attempt],
  [catchUpIn("rejoin"),                              [recovers, safety, own],   attempt],
  [when(maySendSnapshot, catchUpBySnapshot),         [recovers, safety, own],   attempt],
  [transferAfterLostAppend,                          [handsOver],               attempt],
  [when(maySendSnapshot, snapshotOverLeftovers),     [safety, catchesUp],       attempt],
  [soleVoter,                                        [safety, reads],           attempt],
  [soleRecovery,                                     [recovers],                attempt],
  [memberDown,                                       [own],                     attempt],
  [anyCrashes,                                       [own],                     attempt],
  [largeShortRejoin,                                 [commits],                 required],
  [shortSearch,                                      [own],                     extra],
  [shortRejoinFallback,                              [stable, rounds, safety],  required],
];

// prettier-ignore
const changeSuite: readonly Line[] = [
  ...quickSuite,
  [when(isJointModule, jointRemoval),                [commits, own],            attempt],
  [transferAfterWrite,                               [handsOver],               attempt],
  [loadedSample,                                     [safety, reads, own],      attempt],
  [transferSample,                                   [safety, reads, own],      attempt],
  [longRecovery,                                     [recovers, stable, own],   attempt],
  [mediumSample,                                     [safety, reads, own],      attempt],
  [generatedStarts("rest"),                          [stable, commits, own],    attempt],
  [tiedVotes,                                        [stable, own],             attempt],
  [when(keepsLeader, followerReturns),               ["StepDowns:0", own],      attempt],
  [unless(keepsLeader, followerDisrupts),            [stable, own],             attempt],
  // These find the fewest bugs per second. The proof covers only three members, so most of the sample always runs.
  [shortProof,                                       [safety],                  attempt],
  [longSampleStart,                                  [safety, reads, own],      attempt],
  [longTimedSample,                                  [reads, own],              attempt],
  [anyState,                                         [stable],                  attempt],
  [otherTargets(memberDown),                         [stable, commits],         required],
  [otherTargets(splitVotes),                         [stable, own],             attempt],
  [when(mayReadStale, builtIn("reads")),             [reads],                   required],
  [baseComparison,                                   ["BaseComparison"],        advice],
  [longSampleRest,                                   [safety, reads, own],      unlessSafe(attempt)],
];

/**
 * What is required of a rolling restart. The next restart waits until the cluster is healthy again, so all members
 * must come to follow one leader, and have its log. A client's write would make ten times the states.
 */
const chain = [stable, rounds, "StepDowns", "EventuallyFollowed", catchesUp, safety];

/** Two variants need not work together with a timeout that etcd refuses. */
const generatedMixtures = (part: "first" | "rest") => generatedStarts(part, minServerElectionTick);

/** The user's timers apply to every search, so this one would only repeat `anyMixture`. */
const defaultTimeout = unless(setsTimers, upTo(2_000_000, anyMixtureWithDefaultTimeout));

// These sizes are enough for the rollout of PreVote.
const firstWrite = upTo(500_000, writeAfterFirstRestart);
const anyWrite = upTo(1_500_000, writeInAnyMixture);

/**
 * All but the first begin with only old members. The plain check of the new variant precedes them (see
 * plan-rollout.ts). Under faults, `stable` and `commits` are required only with PreVote (see skip-reasons.ts).
 * A healthy mixture must commit a write in any case.
 */
// prettier-ignore
const quickRolloutSuite: readonly Line[] = [
  [rejoinAfterRollout,             [safety, stable, commits],     prerequisite],
  [shortSample,                    [safety, reads, own],          attempt],
  [shortRecovery,                  [recovers, stable, own],       attempt],
  [shortTimedSample,               [reads, own],                  attempt],
  [writeInPair,                    [commits],                     attempt],
  [firstTarget(memberDown),        [stable, commits, reachable],  required],
  [generatedMixtures("first"),     [stable, commits],             attempt],
  [firstTarget(anyMixture),        ["StepDowns:0"],               required],
  [firstTarget(leaderLast),        chain,                         required],
  [firstTarget(firstWrite),        [commits],                     attempt],
];

// prettier-ignore
const rolloutSuite: readonly Line[] = [
  ...quickRolloutSuite,
  [mediumSample,                   [safety, reads, own],          attempt],
  [longRecovery,                   [recovers, stable, own],       attempt],
  [loadedSample,                   [safety, reads, own],          attempt],
  [generatedMixtures("rest"),      [stable, commits],             attempt],
  [firstTarget(splitVotes),        [stable],                      attempt],
  [otherTargets(leaderLast),       chain,                         required],
  [otherTargets(anyMixture),       ["StepDowns:0"],               required],
  [firstTarget(anyWrite),          [commits],                     attempt],
  [firstTarget(defaultTimeout),    ["StepDowns:0"],               attempt],
  [firstTarget(anyOrder),          chain,                         attempt],
];

/** The proofs that subsume fallbacks. A check that `--property` has narrowed runs them for that alone. */
// prettier-ignore
export const subsumingProofs: Readonly<Record<string, Line>> = {
  [proofIds.anyNetwork]: [shortProof, [safety], shortcut],
  [proofIds.anyState]:   [anyState,   [stable], shortcut],
};

// What the user asks for

/** A check of one scenario asks for these, unless the user or the scenario names others. */
export const listScenarioProperties = (question: Question): string[] =>
  hasUnaskedWrite(question) ? [safety, stable, rounds] : [safety, stable, rounds, commits];

type Decider = readonly [SearchLister, readonly Property["kind"][], Policy?];

export const selectDeciders = (question: Question): readonly Decider[] =>
  isRollout(question) ? rolloutDeciders : deciders;

/** A user's invariant may read any term or index, so renumbered states cannot show that it holds. */
const unreducedChain: SearchLister = (question) =>
  leaderLast(question).map((search) => ({ ...search, scope: { kind: "scenario" } }));

/** No proof covers a rollout, so the chain of restarts takes the place of the proof, and of rejoin. */
// prettier-ignore
const rolloutDeciders: readonly Decider[] = [
  [leaderLast,                                     ["safety", "counter", "progress"]],
  [unreducedChain,                                 ["user"]],
  [anyMixture,                                     ["transfer"]],
];

/** As in the suite, a change gets a short lag where the long one is too large. The user's own limit must not do that. */
const mayShortenLag = (question: Question): boolean =>
  question.variant.base !== undefined &&
  !isAboutOneScenario(question) &&
  question.options.maxStates === undefined;

const ofProgress = ["counter", "transfer", "progress", "eventually"] as const;

/** Where each kind of property is decided, if it is asked for. Only the suite tests the kind "recovery". */
// prettier-ignore
const deciders: readonly Decider[] = [
  [when(isAboutOneScenario, scenarioForSafety),    ["safety"]],
  [unless(isAboutOneScenario, anyNetwork()),       ["safety"]],
  [unless(mayShortenLag, scenarioForProgress),     ofProgress],
  [when(mayShortenLag, scenarioForProgress),       ofProgress,  extra],
  [when(mayShortenLag, shortRejoinFallback),       ofProgress,  required],
  [scenarioWithinTiming("reads"),                  ["reads"]],
  [scenarioWithinTiming("rejoin"),                 ["user"]],
  [simulation(1),                                  ["recoveryTime"]],
  [baseComparison,                                 ["comparison"]],
];
