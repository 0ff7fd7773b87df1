/**
 * Lists the searches that `check NEW --from OLD` runs on mixed-version clusters. The tables have
 * the same form as those of ../suite/suite.ts: each line names some searches, the properties to
 * check in them, and a policy.
 */

import { policies } from "#checker/model-check/check/policy.ts";
import { memberDown, splitVotes } from "#checker/model-check/check/suite/faults/elections.ts";
import { firstTarget, otherTargets } from "#checker/model-check/check/suite/faults/fault.ts";
import {
  catchesUp,
  commits,
  own,
  reachable,
  reads,
  recovers,
  rounds,
  safety,
  stable,
  type Decider,
  type SuiteLine,
} from "#checker/model-check/check/suite/lines.ts";
import {
  loadedSample,
  longRecovery,
  mediumSample,
  shortRecovery,
  shortSample,
  shortTimedSample,
} from "#checker/model-check/check/suite/samples.ts";
import {
  generatedStarts,
  setsTimers,
  unless,
  upTo,
  type SearchLister,
} from "#checker/model-check/check/suite/searches.ts";
import { minServerElectionTick } from "#checker/model-check/options/timers.ts";
import { rejoinAfterRollout } from "./plan-rollout.ts";
import {
  anyVersionMix,
  anyVersionMixWithDefaultTimeout,
  anyOrder,
  leaderLast,
  writeAfterFirstRestart,
  writeInAnyVersionMix,
  writeInPair,
} from "./restarts.ts";

const { required, attempt, prerequisite } = policies;

/**
 * What is required of a rolling restart. The next restart waits until the cluster is healthy again, so all members
 * must come to follow one leader, and have its log. A client's write would make ten times the states.
 */
const restartProperties = [stable, rounds, "StepDowns", "EventuallyFollowed", catchesUp, safety];

/**
 * Generated initial states, with the shortest timeout that etcd accepts. Two variants need not work
 * together with a shorter one.
 */
const generatedClusters = (part: "first" | "rest") => generatedStarts(part, minServerElectionTick);

/**
 * If the user sets the timers, they apply to every search, so this one would only repeat
 * `anyVersionMix`.
 */
const defaultTimeout = unless(setsTimers, upTo(2_000_000, anyVersionMixWithDefaultTimeout));

// These give up at a number of states.
const firstWrite = upTo(500_000, writeAfterFirstRestart);
const anyWrite = upTo(1_500_000, writeInAnyVersionMix);

/**
 * The searches of `--quick`. All but the first begin with only old members, and the default check
 * of the new variant precedes them (see plan-rollout.ts).
 *
 * Under faults, `stable` and `commits` are required only with PreVote (see skip-reasons.ts). A
 * healthy mixed-version cluster must commit a write in any case.
 */
// prettier-ignore
export const quickRolloutSuite: readonly SuiteLine[] = [
  [rejoinAfterRollout,             [safety, stable, commits],     prerequisite],
  [shortSample,                    [safety, reads, own],          attempt],
  [shortRecovery,                  [recovers, stable, own],       attempt],
  [shortTimedSample,               [reads, own],                  attempt],
  [writeInPair,                    [commits],                     attempt],
  [firstTarget(memberDown),        [stable, commits, reachable],  required],
  [generatedClusters("first"),     [stable, commits],             attempt],
  [firstTarget(anyVersionMix),        ["StepDowns:0"],               required],
  [firstTarget(leaderLast),        restartProperties,                         required],
  [firstTarget(firstWrite),        [commits],                     attempt],
];

// prettier-ignore
export const rolloutSuite: readonly SuiteLine[] = [
  ...quickRolloutSuite,
  [mediumSample,                   [safety, reads, own],          attempt],
  [longRecovery,                   [recovers, stable, own],       attempt],
  [loadedSample,                   [safety, reads, own],          attempt],
  [generatedClusters("rest"),      [stable, commits],             attempt],
  [firstTarget(splitVotes),        [stable],                      attempt],
  [otherTargets(leaderLast),       restartProperties,                         required],
  [otherTargets(anyVersionMix),       ["StepDowns:0"],               required],
  [firstTarget(anyWrite),          [commits],                     attempt],
  [firstTarget(defaultTimeout),    ["StepDowns:0"],               attempt],
  [firstTarget(anyOrder),          restartProperties,                         attempt],
];

/** A user's invariant may read any term or index, so it needs the search that sees the real ones. */
const unreducedRestarts: SearchLister = (request) =>
  leaderLast(request).map((search) => ({ ...search, scope: { kind: "scenario" } }));

/**
 * Where each kind of property is decided if the user names it. No proof covers a rolling upgrade,
 * so the rolling restart replaces both the proof and rejoin.
 */
// prettier-ignore
export const rolloutDeciders: readonly Decider[] = [
  [leaderLast,                                     ["safety", "counter", "progress"]],
  [unreducedRestarts,                                 ["user"]],
  [anyVersionMix,                                     ["transfer"]],
];
