/** Defines the searches in which a rolling restart upgrades the members (see model/cluster/faults/rolling-restart.ts). */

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

interface Restarts {
  readonly name: string;
  readonly where: string;
  readonly upgrades: UpgradeRule;
  /** A transfer takes the place of the last restart, so that the cluster stays a mixture. */
  readonly transfers?: 1;
  /** Default: all that the transfer leaves. */
  readonly restarts?: number;
  /** Default: the shortest that etcd accepts. The user's timers replace it. */
  readonly electionTick?: number;
  /** Default: the usual number of members. */
  readonly size?: number;
}

/** The whole chain of restarts. */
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

/** All members but one may be upgraded. An election or one transfer may then give the mixture another leader. */
const mixtures = { upgrades: "anyOrder", transfers: 1 } as const;

export const anyVersionMix = forEachLeader({
  ...mixtures,
  name: rolloutIds.anyMixture,
  where: "while nothing fails",
});

/** A module may derive its timers from the timeout, so that a mixture works with one and fails with another. */
export const anyVersionMixWithDefaultTimeout = forEachLeader({
  ...mixtures,
  name: rolloutIds.defaultTimeout,
  where: "with etcd's default timeout, while nothing fails",
  electionTick: 10,
});

/** One new member is enough for a new leader to meet old followers, and an old leader a new follower. */
export const writeAfterFirstRestart = withSettledWrite(
  forEachLeader({
    ...mixtures,
    name: rolloutIds.firstWrite,
    where: "in a healthy mixed-version cluster",
    restarts: 1,
  }),
);

export const writeInAnyVersionMix = withSettledWrite(
  forEachLeader({
    ...mixtures,
    name: rolloutIds.anyWrite,
    where: "in a healthy mixed-version cluster",
  }),
);

/**
 * With three members, a module's states may use up the search before any write. Two are enough for each
 * direction in which a write can be forwarded: from an old follower to a new leader, and the reverse.
 */
export const writeInPair: SearchLister = (question) => {
  if (listAllowedSizes(question, [2])[0] !== 2 || question.options.members !== undefined) return [];
  const plan = {
    ...mixtures,
    name: rolloutIds.pairWrite,
    where: "in a healthy mixed-version cluster",
    size: 2,
  };
  const searches = upTo(maxFaultStates, withSettledWrite(forEachLeader(plan)))(question);
  return searches.filter(({ skipReason }) => skipReason === undefined).slice(0, 1);
};

/** The client waits until the mixture has settled, because earlier writes would multiply the states. */
function withSettledWrite(searches: SearchLister): SearchLister {
  const progressOptions = { writesOnlyWhenSettled: true };
  return (question) => searches(question).map((search) => ({ ...search, progressOptions }));
}

/** In any order, the rollout of PreVote has 3,700,000 states. With the leader last, it has 95,000. */
const maxRolloutStates = 4_000_000;

/**
 * Returns a search from a healthy cluster of old members under each leader that the variants allow. A witness,
 * for example, never leads. Built-in rules treat all members alike, so for them one leader stands for all.
 */
function forEachLeader(plan: Restarts): SearchLister {
  const { name, where, upgrades, transfers = 0, electionTick = minServerElectionTick } = plan;
  return (question) => {
    const members = listDefaultNames(listAllowedSizes(question, [plan.size ?? usualSize])[0]);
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
        question,
      );
      return { ...search, name: { kind: "oneUpgrade", id, where }, maxStates: maxRolloutStates };
    });
    const allowed = searches.filter(({ skipReason }) => skipReason?.kind !== "evaded");
    if (allowed.length === 0) return searches.slice(0, 1);
    return runsModule(question.variant) ? allowed : allowed.slice(0, 1);
  };
}
