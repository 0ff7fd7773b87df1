/**
 * Lists what the model and the searches may assume about the steps of a variant. Each guarantee saves
 * states or steps. For example, if a restart reads only the disk, all crashed members with the same
 * disk are one state. The built-in rules give all of them. A module's code is arbitrary, so it gives
 * none, and is run in every case that a guarantee would have ruled out.
 */

import type { VersionRules } from "#model/raft/rules.ts";
import { findModule } from "./variant-modules.ts";

export interface StepGuarantees {
  /** No step reads a timer beyond its timeout, or the index of a change that has been applied. */
  readonly ignoresDeadFields: boolean;
  /** A timer matters only in that it expires, and its length makes no other difference. */
  readonly readsOnlyExpiries: boolean;
  /** A restart reads only what Raft keeps on disk. */
  readonly restartsFromDisk: boolean;
  /** A member that knows no leader drops a write, and only a leader acts on a transfer. */
  readonly leavesRequestsToLeader: boolean;
  /** No leader is elected without a majority of the voters. */
  readonly needsMajority: boolean;
}

const guarantee = (isGiven: boolean): StepGuarantees => ({
  ignoresDeadFields: isGiven,
  readsOnlyExpiries: isGiven,
  restartsFromDisk: isGiven,
  leavesRequestsToLeader: isGiven,
  needsMajority: isGiven,
});

const [all, none] = [guarantee(true), guarantee(false)];

/**
 * A mixed-version cluster of two releases gets only the requests that each gets alone. Otherwise a bug
 * that one release has by itself could be blamed on the upgrade.
 */
const ofMixedReleases = { ...none, leavesRequestsToLeader: true };

export function guaranteesOf(rules: VersionRules): StepGuarantees {
  if (rules.module === undefined) return all;
  const versions = findModule(rules)?.versions;
  return versions && !versions.old.module && !versions.new.module ? ofMixedReleases : none;
}
