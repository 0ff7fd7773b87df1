/**
 * What the model needs of a *rollout*: a cluster in which each member runs either an old or a new variant.
 *
 * A rollout is a module (see checker/variants/join-variants.ts), which keeps a member's version in `node.own`. The
 * model adds only the operator's choice: an old member's restart may have `upgrades`, and it is then new.
 */

import type { NodeState } from "#model/raft/node.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { findModule } from "./variant-modules.ts";

export type Version = "old" | "new";

/** The field of `own` that has a member's version. */
export const versionField = "rolloutVersion";

type OwnState = Pick<NodeState, "own" | "undrawn">;

/** A node omits `own` while that has its declared value, in which the version is "old". */
export const versionOf = ({ own }: OwnState): Version =>
  own?.[versionField] === "new" ? "new" : "old";

/** Unless a scenario lists its old members, a member's version is open until its first step, like its timeout. */
export const isVersionOpen = ({ undrawn = [] }: OwnState): boolean =>
  undrawn.some(({ own }) => own?.[versionField] !== undefined);

export const isRollout = (rules: VersionRules): boolean =>
  findModule(rules)?.versions !== undefined;

/** Returns the rules of the variant that a member runs. Those of a rollout itself are the new variant's. */
export const findVersionRules = (node: OwnState, rules: VersionRules): VersionRules =>
  findModule(rules)?.versions?.[versionOf(node)] ?? rules;

export const mayUpgrade = (node: OwnState, rules: VersionRules): boolean =>
  isRollout(rules) && (isVersionOpen(node) || versionOf(node) === "old");
