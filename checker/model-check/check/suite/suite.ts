/**
 * Lists everything that a check can run. Each line of a table names some searches (see searches.ts
 * and faults/), the properties to check in them, and how much the results count (see ../policy.ts).
 * For example:
 *
 *     [memberDown, [stable, commits], required]
 *
 * says that a stable leader and a committed write must be decided in every scenario with a member
 * down. The tables for a rolling upgrade are in ../rollout/rollout-suite.ts.
 *
 * A *change* is a module, a JSON variant or a mutant, and any other variant is a *release*. No
 * violation of a change is excused because its base has it too, so etcd 3.6 must be able to pass
 * every line.
 */

import { policies, type Policy } from "#checker/model-check/check/policy.ts";
import { isAboutOneScenario, type CheckRequest } from "#checker/model-check/check/check-request.ts";
import {
  quickRolloutSuite,
  rolloutDeciders,
  rolloutSuite,
} from "#checker/model-check/check/rollout/rollout-suite.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { allowsJointChanges, hasLease } from "#model/raft/rules.ts";
import { listAllowedSizes, usualSize } from "./allowed-clusters.ts";
import {
  anyCrashes,
  laggingVoter,
  laggingVoterRun,
  memberDown,
  splitVotes,
  tiedVotes,
} from "./faults/elections.ts";
import { firstTarget, hasLargeCluster, otherTargets } from "./faults/fault.ts";
import { leaderHearsMinority, followerDisrupts, followerReturns } from "./faults/links.ts";
import { jointRemoval, leaderLeaves, soleVoter } from "./faults/membership.ts";
import { snapshotOverStaleEntries } from "./faults/snapshots.ts";
import {
  transferAfterLostAppend,
  transferAfterWrite,
  transferAroundWrite,
} from "./faults/transfers.ts";
import {
  catchesUp,
  commits,
  handsOver,
  own,
  reads,
  recovers,
  resigns,
  rounds,
  safety,
  stable,
  time,
  type Decider,
  type SuiteLine,
} from "./lines.ts";
import {
  loadedSample,
  loadedSampleRest,
  loadedSampleStart,
  longRecovery,
  longSample,
  longSampleRest,
  longSampleStart,
  longTimedSample,
  mediumSample,
  powerLossSample,
  shortRecovery,
  shortSample,
  shortTimedSample,
  singleMemberRecovery,
  transferSample,
} from "./samples.ts";
import {
  againstBase,
  anyNetwork,
  anyState,
  buildAskedSetup,
  builtIn,
  catchUpIn,
  generatedStarts,
  repeatForBase,
  proofIds,
  scenario,
  scenarioForProgress,
  scenarioForSafety,
  scenarioWithinTiming,
  shortRejoin,
  shortRejoinFallback,
  simulation,
  unless,
  upTo,
  when,
  withZeroMessageDelay,
  withSkipReason,
  type SearchLister,
} from "./searches.ts";
import { requestedSimulation } from "./timeline-search.ts";

/** Returns what a check runs, in order, after any searches that the user has asked for. */
export function selectSuite(request: CheckRequest): readonly SuiteLine[] {
  if (isAboutOneScenario(request)) return scenarioSuite;
  if (isRollout(request)) return request.options.quick ? quickRolloutSuite : rolloutSuite;
  if (request.variant.base === undefined)
    return [...releaseSuite, ...releaseFallbacks, ...listInvariantLines(request)];
  return request.options.quick ? quickSuite : changeSuite;
}

/**
 * Returns the lines that test a user's invariant on a release. They are the same searches that it
 * gets on a change.
 */
function listInvariantLines({ customProperties }: CheckRequest): SuiteLine[] {
  if (!customProperties.some(({ kind }) => kind === "user")) return [];
  return changeSuite
    .filter(([, properties]) => properties.includes(own))
    .map(([searches, , policy]) => [searches, [own], policy]);
}

const { main, extra, baseline, required, attempt, advice, refuter, shortcut } = policies;

// A proof that fails hints at a bug, so further searches, its fallbacks, then look for one. Some of
// them check more than the proof shows. If they are skipped, the check claims nothing about that.
const unlessLive = (policy: Policy): Policy => ({ ...policy, unlessProved: proofIds.anyState });
const unlessSafe = (policy: Policy): Policy => ({ ...policy, unlessProved: proofIds.anyNetwork });

// The conditions under which a search applies

/** PreVote and the leader's lease together promise that a member which returns deposes no leader. */
const keepsLeader = ({ variant: { rules } }: CheckRequest) => rules.preVote && hasLease(rules);

/** Only CheckQuorum promises that a leader notices the loss of its quorum. */
const checksQuorum = ({ variant }: CheckRequest) => variant.rules.checkQuorum;

const isJointModule = ({ variant: { rules } }: CheckRequest) =>
  rules.module !== undefined && allowsJointChanges(rules);

/**
 * Random searches seldom find the stale reads that the model reproduces on purpose, such as those
 * of etcd#20418. So these variants get an exhaustive search.
 */
const mayReadStale = ({ variant: { rules } }: CheckRequest) =>
  rules.earlyRead === "answered" ||
  rules.repeatedRead === "sameId" ||
  rules.readOnly === "leaseBased";

/** Of two members, the leader cannot commit, and thus compact, entries that the other lacks. */
const maySendSnapshot = (request: CheckRequest) =>
  supports(request.variant.rules, "snapshots") && listAllowedSizes(request, [usualSize])[0] !== 2;

/** No proof covers power losses, so a release that can lose writes needs searches for them. */
const losesWrites = ({ variant }: CheckRequest) => mayLoseWrites(variant.rules);

/** Without PreVote, the terms of the scenario power-loss grow without end. */
const powerLoss: SearchLister = (request) => {
  const searches = builtIn("power-loss")(request);
  if (request.variant.rules.preVote) return searches;
  const reason = "its search never ends without PreVote";
  return searches.map((search) => withSkipReason(search, "notPromised", reason));
};

/**
 * Tests whether EventuallyCommitted is only attempted, since the user has not asked for it and
 * there is a delay. No proof covers a client's write, and with a delay its exhaustive search seldom
 * ends.
 */
function hasUnaskedWrite(request: CheckRequest): boolean {
  const { scenario, searchConfig } = buildAskedSetup(request);
  const hasOwnList = request.named.length > 0 || scenario.properties !== undefined;
  return !hasOwnList && searchConfig.network.delay !== "sync";
}

const isRollout = ({ variant }: CheckRequest) => variant.rollout !== undefined;

const isReleaseOfFive = (request: CheckRequest) =>
  request.variant.base === undefined && !isRollout(request) && request.options.members === 5;

// The sizes of the searches

/** A table shows only the mean and one percentile, for which a quarter of the usual runs is enough. */
const shortSimulation = simulation(1 / 4);

// With more than three members, the search for safety is slow. It then runs later, so that a
// livelock is reported without waiting for it.
const smallRejoin = unless(hasLargeCluster, scenario);
const largeRejoin = when(hasLargeCluster, scenario);
const catchUpBySnapshot = catchUpIn("rejoin-far-behind");

/**
 * In rejoin, the follower lacks 1,034 entries. A change may send them one by one, which no search
 * can follow. So for a change, that search is only an attempt. Its fallback has a short lag, and
 * must be decided.
 */
const smallRejoinAttempt = upTo(200_000, smallRejoin);
const smallShortRejoin = unless(hasLargeCluster, shortRejoin);
const largeShortRejoin = when(hasLargeCluster, shortRejoin);

// These give up at a number of states.
const shortSearch = upTo(200_000, scenario);
const shortWriteSearch = upTo(40_000, scenarioForProgress);
/** Repeats the search for a write with zero delay, so that adding a delay cannot hide a violation. */
const instantWriteSearch = withZeroMessageDelay(upTo(200_000, scenarioForProgress));
/**
 * For five members of a release, the proof needs 40,000 states, and less time than the random
 * searches that it replaces.
 */
const shortProof: SearchLister = (request) =>
  anyNetwork(isReleaseOfFive(request) ? 60_000 : 1500)(request);

// The tables. test/golden/suite-of-*.txt lists the tasks that they give.

/** What a check of one scenario adds to the properties that it must decide. */
// prettier-ignore
const scenarioSuite: readonly SuiteLine[] = [
  [when(hasUnaskedWrite, shortWriteSearch),    [commits],                 extra],
  [when(hasUnaskedWrite, instantWriteSearch),  [commits],                 refuter],
  [shortSimulation,                            [time],                    extra],
];

/**
 * The default check of a release. The two proofs cover the most, so the random searches are short.
 */
// prettier-ignore
const releaseSuite: readonly SuiteLine[] = [
  [shortSample,                                [safety, reads],           attempt],
  [smallRejoin,                                [safety],                  main],
  [scenario,                                   [stable, rounds, commits], main],
  [largeRejoin,                                [safety],                  required],
  [shortSimulation,                            [time],                    extra],
  [shortRecovery,                              [recovers, stable],        attempt],
  [when(mayReadStale, builtIn("reads")),       [reads],                   required],
  [shortProof,                                 [safety],                  attempt],
  [anyState,                                   [stable],                  attempt],
  // The proof has no long logs, reads or transfers, and five members allow the most orders of those.
  [when(isReleaseOfFive, loadedSampleStart),   [safety, reads],           attempt],
  [when(isReleaseOfFive, transferSample),      [safety, reads],           attempt],
  [when(losesWrites, soleVoter),               [safety],                  attempt],
  [when(losesWrites, powerLossSample),         [safety, reads],           attempt],
  [when(losesWrites, powerLoss),               [safety],                  required],
];

/**
 * The searches that run for a release if one of those proofs fails. etcd 3.6 passes both, so it
 * runs none of these.
 */
// prettier-ignore
const releaseFallbacks: readonly SuiteLine[] = [
  [memberDown,                                 [stable, commits],         unlessLive(required)],
  [splitVotes,                                 [stable],                  unlessLive(attempt)],
  [tiedVotes,                                  [stable],                  unlessLive(attempt)],
  [leaderLeaves,                               [stable],                  unlessLive(attempt)],
  [laggingVoter,                               [stable],                  unlessLive(attempt)],
  [when(keepsLeader, followerReturns),         ["StepDowns:0"],           unlessLive(attempt)],
  [unless(keepsLeader, followerDisrupts),      [stable],                  unlessLive(attempt)],
  [generatedStarts("first"),                   [stable, commits],         unlessLive(attempt)],
  [longRecovery,                               [recovers, stable],        unlessLive(attempt)],
  [generatedStarts("rest"),                    [stable, commits],         unlessLive(attempt)],
  [mediumSample,                               [safety, reads],           unlessSafe(attempt)],
  [unless(isReleaseOfFive, loadedSampleStart), [safety, reads],           unlessSafe(attempt)],
  [loadedSampleRest,                           [safety, reads],           unlessSafe(attempt)],
  [longSample,                                 [safety, reads],           unlessSafe(attempt)],
  [unless(isReleaseOfFive, transferSample),    [safety, reads],           unlessSafe(attempt)],
];

/**
 * The first part of the check of a change, which is all that `--quick` runs. After the table of rejoin, this
 * part and the next each begin with the searches that find a bug soonest (`npm run bench -- --only detection`).
 */
// prettier-ignore
const quickSuite: readonly SuiteLine[] = [
  [shortSample,                                      [safety, reads, own],      attempt],
  // For a module in a large cluster, rejoin can take minutes. So run this first, since it finds its
  // bugs at once.
  [when(hasLargeCluster, shortRecovery),             [recovers, stable, own],   attempt],
  [smallRejoinAttempt,                               [safety, stable, rounds],  extra],
  [largeRejoin,                                      [stable, rounds],          attempt],
  [largeRejoin,                                      [safety],                  attempt],
  [smallShortRejoin,                                 [commits],                 main],
  [shortSimulation,                                  [time],                    extra],
  [repeatForBase(smallRejoin),                              [safety],                  baseline],
  [repeatForBase(scenario),                                 [stable, rounds],          baseline],
  [repeatForBase(smallShortRejoin),                         [commits],                 baseline],
  [repeatForBase(shortSimulation),                          [time],                    baseline],
  [leaderLeaves,                                     [stable],                  attempt],
  [shortTimedSample,                                 [reads, own],              attempt],
  [unless(hasLargeCluster, shortRecovery),           [recovers, stable, own],   attempt],
  [generatedStarts("first"),                         [stable, commits, own],    attempt],
  [firstTarget(splitVotes),                          [stable, own],             attempt],
  [firstTarget(memberDown),                          [stable, commits],         required],
  [transferAroundWrite,                              [handsOver],               attempt],
  [when(checksQuorum, leaderHearsMinority),                   [resigns],                 attempt],
  [catchUpIn("rejoin"),                              [recovers, safety, own],   attempt],
  [when(maySendSnapshot, catchUpBySnapshot),         [recovers, safety, own],   attempt],
  [transferAfterLostAppend,                          [handsOver],               attempt],
  [when(maySendSnapshot, snapshotOverStaleEntries),     [safety, catchesUp],       attempt],
  [soleVoter,                                        [safety, reads],           attempt],
  [singleMemberRecovery,                                     [recovers],                attempt],
  [laggingVoter,                                     [stable],                  attempt],
  [laggingVoterRun,                                  [recovers, safety, own],   attempt],
  [memberDown,                                       [own],                     attempt],
  [anyCrashes,                                       [own],                     attempt],
  [largeShortRejoin,                                 [commits],                 required],
  [shortSearch,                                      [own],                     extra],
  [shortRejoinFallback,                              [stable, rounds, safety],  required],
];

// prettier-ignore
const changeSuite: readonly SuiteLine[] = [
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
  // The proof covers only three members, so most of the long random search runs even if it
  // succeeds.
  [shortProof,                                       [safety],                  attempt],
  [longSampleStart,                                  [safety, reads, own],      attempt],
  [longTimedSample,                                  [reads, own],              attempt],
  [anyState,                                         [stable],                  attempt],
  [otherTargets(memberDown),                         [stable, commits],         required],
  [otherTargets(splitVotes),                         [stable, own],             attempt],
  [when(mayReadStale, builtIn("reads")),             [reads],                   required],
  [againstBase,                                      ["BaseComparison"],        advice],
  [longSampleRest,                                   [safety, reads, own],      unlessSafe(attempt)],
];

/**
 * The proofs that have fallbacks, by ID. A check with `--property` runs them just to be able to
 * skip those.
 */
// prettier-ignore
export const subsumingProofs: Readonly<Record<string, SuiteLine>> = {
  [proofIds.anyNetwork]: [shortProof, [safety], shortcut],
  [proofIds.anyState]:   [anyState,   [stable], shortcut],
};

// What the user asks for

/** A check of one scenario asks for these, unless the user or the scenario names others. */
export const listScenarioProperties = (request: CheckRequest): string[] =>
  hasUnaskedWrite(request) ? [safety, stable, rounds] : [safety, stable, rounds, commits];

export const selectDeciders = (request: CheckRequest): readonly Decider[] =>
  isRollout(request) ? rolloutDeciders : deciders;

/**
 * Tests whether a change may fall back on a short lag if the long one is too large, as in the
 * suite. The user's own --max-states must not trigger that.
 */
const mayShortenLag = (request: CheckRequest): boolean =>
  request.variant.base !== undefined &&
  !isAboutOneScenario(request) &&
  request.options.maxStates === undefined;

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
  [requestedSimulation,                            ["recoveryTime"]],
  [againstBase,                                    ["comparison"]],
];
