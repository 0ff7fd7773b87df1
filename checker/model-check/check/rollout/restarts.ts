/**
 * Defines the searches of a rolling restart, in which an operator upgrades one member at a time,
 * and waits for the cluster to become healthy in between (see
 * model/cluster/faults/rolling-restart.ts).
 *
 * Some searches follow the whole upgrade, to find out whether it finishes and how many elections it
 * costs. The others stop while a member is still old, to check that such a mixed-version cluster
 * keeps its leader and commits writes.
 */

import { listAllowedSizes, usualSize } from "#checker/model-check/check/suite/allowed-clusters.ts";
import {
  createScenario,
  maxFaultStates,
  listDefaultNames,
  toSearch,
  underLeader,
} from "#checker/model-check/check/suite/faults/fault.ts";
import { upTo, type Search, type SearchLister } from "#checker/model-check/check/suite/searches.ts";
import { minServerElectionTick } from "#checker/model-check/options/timers.ts";
import { healthyCondition } from "#model/cluster/faults/rolling-restart.ts";
import type { UpgradeRule } from "#model/cluster/variants/upgrades.ts";
import { runsModule } from "#model/cluster/variants/variants.ts";

/** The first part of each search's ID. The second is its initial leader. */
export const rolloutIds = {
  leaderLast: "leader-last",
  anyOrder: "any-order",
  anyMixture: "any-mixture",
  defaultTimeout: "default-timeout",
  firstWrite: "first-write",
  anyWrite: "any-write",
  pairWrite: "pair-write",
} as const;

interface RestartPlan {
  readonly name: string;
  readonly where: string;
  readonly upgrades: UpgradeRule;
  /** Replaces the last restart by a leadership transfer, so that one member keeps the old version. */
  readonly transfers?: 1;
  /** The number of restarts. Default: one per member, less the transfer. */
  readonly restarts?: number;
  /** Default: the shortest that etcd accepts. The user's timers replace it. */
  readonly electionTick?: number;
  /** Default: the usual number of members. */
  readonly size?: number;
}

/** The whole upgrade, in which the leader restarts last. */
export const leaderLast = forEachLeader({
  name: rolloutIds.leaderLast,
  where: "with the leader last",
  upgrades: "leaderLast",
});

export const anyOrder = forEachLeader({
  name: rolloutIds.anyOrder,
  where: "with restarts in any order",
  upgrades: "anyOrder",
});

/**
 * All members but one may be upgraded. An election or one transfer may then give the mixed-version
 * cluster another leader.
 */
const mixedVersions = { upgrades: "anyOrder", transfers: 1 } as const;

export const anyVersionMix = forEachLeader({
  ...mixedVersions,
  name: rolloutIds.anyMixture,
  where: "while nothing fails",
});

/**
 * A module may derive its timers from the timeout, so a mixed-version cluster can work with one
 * timeout and fail with another.
 */
export const anyVersionMixWithDefaultTimeout = forEachLeader({
  ...mixedVersions,
  name: rolloutIds.defaultTimeout,
  where: "with etcd's default timeout, while nothing fails",
  electionTick: 10,
});

/** One new member is enough for a new leader to meet old followers, and an old leader a new follower. */
export const writeAfterFirstRestart = withSettledWrite(
  forEachLeader({
    ...mixedVersions,
    name: rolloutIds.firstWrite,
    where: "in a healthy mixed-version cluster",
    restarts: 1,
  }),
);

export const writeInAnyVersionMix = withSettledWrite(
  forEachLeader({
    ...mixedVersions,
    name: rolloutIds.anyWrite,
    where: "in a healthy mixed-version cluster",
  }),
);

/**
 * Searches a write in a cluster of two. With three members, a module's states may exhaust the
 * search before any write. Two are enough for both directions in which a write can be forwarded:
 * from an old follower to a new leader, and the reverse.
 */
export const writeInPair: SearchLister = (request) => {
  if (listAllowedSizes(request, [2])[0] !== 2 || request.options.members !== undefined) return [];
  const plan = {
    ...mixedVersions,
    name: rolloutIds.pairWrite,
    where: "in a healthy mixed-version cluster",
    size: 2,
  };
  const searches = upTo(maxFaultStates, withSettledWrite(forEachLeader(plan)))(request);
  return searches.filter(({ skipReason }) => skipReason === undefined).slice(0, 1);
};

/**
 * Lets the client write only once the cluster has settled, because earlier writes would multiply
 * the states.
 */
function withSettledWrite(searches: SearchLister): SearchLister {
  const progressOptions = { writesOnlyWhenSettled: true };
  return (request) => searches(request).map((search) => ({ ...search, progressOptions }));
}

/**
 * Enough for the upgrade to PreVote, which has 3,700,000 states in any order, and 95,000 with the
 * leader last.
 */
const maxRolloutStates = 4_000_000;

/**
 * Returns a search from a healthy cluster of old members under each leader that the variants allow. A witness,
 * for example, never leads. Built-in rules treat all members alike, so for them one leader stands for all.
 */
function forEachLeader(plan: RestartPlan): SearchLister {
  const { name, where, upgrades, transfers = 0, electionTick = minServerElectionTick } = plan;
  return (request) => {
    const members = listDefaultNames(listAllowedSizes(request, [plan.size ?? usualSize])[0]);
    const { restarts = members.length - transfers } = plan;
    const budgets = { crashes: restarts, restarts, ...(transfers > 0 && { transfers }) };
    const fields = { name, budgets, electionTick, targets: members };

    const searches = members.map((leader): Search => {
      const id = `${name}/${leader}`;
      const description = `A healthy cluster under ${leader}, in which each restart waits until ${healthyCondition}.`;
      const start = createScenario({ ...fields, description }, members, (each) =>
        underLeader(leader, each),
      );
      const search = toSearch(
        {
          id,
          where,
          starts: [{ ...start, upgrades }],
          isLarge: true,
          mayStopQuorum: name === rolloutIds.pairWrite,
        },
        request,
      );
      return { ...search, name: { kind: "oneUpgrade", id, where }, maxStates: maxRolloutStates };
    });
    const allowed = searches.filter(({ skipReason }) => skipReason?.kind !== "evaded");
    if (allowed.length === 0) return searches.slice(0, 1);
    return runsModule(request.variant) ? allowed : allowed.slice(0, 1);
  };
}
