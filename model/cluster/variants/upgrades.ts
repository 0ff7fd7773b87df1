/**
 * What the model needs for a rolling upgrade (`rollout` in the code): a cluster in which each member
 * runs either an old or a new variant.
 *
 * A rolling upgrade is implemented as a module (see
 * checker/model-check/modules/loading/join-variants.ts), which keeps each member's version in its
 * custom state. All members begin old. The model adds only the *upgrade*: a restart with `upgrades`,
 * after which the member is new. So a new member always starts from a state that the old version has
 * written.
 */

import type { NodeState } from "#model/raft/node.ts";

export type Version = "old" | "new";

/** The values of a scenario's field `upgrades`, which says when an old member may become new. */
export const upgradeRules = [
  // At any restart after a crash.
  "afterCrashes",
  // Also while it runs, by a restart that takes no time and no budget.
  "atAnyTime",
  // In a rolling restart (see rolling-restart.ts), which takes the members in any order.
  "anyOrder",
  // The same, but the operator stops the leader only once all others are new.
  "leaderLast",
] as const;
export type UpgradeRule = (typeof upgradeRules)[number];

export const isRollingRestart = ({ upgrades }: { readonly upgrades?: UpgradeRule }): boolean =>
  upgrades === "anyOrder" || upgrades === "leaderLast";

/** The field of `own` that has a member's version. */
export const versionField = "rolloutVersion";

/** A node omits `own` while that has its declared value, in which the version is "old". */
export const versionOf = ({ own }: Pick<NodeState, "own">): Version =>
  own?.[versionField] === "new" ? "new" : "old";
