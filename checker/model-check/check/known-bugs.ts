/**
 * Lists the reported bugs that a release has, and that its default check finds.
 *
 * A larger cluster can hide such a bug. The stale read of etcd 3.5.21 shows within seconds with
 * three members, but with five, the search reaches its limit first. verdict/gaps.ts uses this list
 * to keep that from being a PASS.
 */

import { compact } from "es-toolkit";

import { findNextBugFix, findSoleVoterFix, type BugFix } from "#model/cluster/variants/releases.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { hasLease } from "#model/raft/rules.ts";

const liveness = "EventuallyStableLeader";

/**
 * Returns the known bugs of a release. A modified variant has none, because it may have fixed any
 * of them.
 */
export function listFoundBugs({ base, release, rules }: RaftVariant): BugFix[] {
  if (base !== undefined || release === undefined) return [];
  return compact([
    release.patch !== undefined && findNextBugFix(release.minor, release.patch),
    rules.preVote &&
      rules.preVoteGrantTerm === "voters" && {
        report: "etcd#8243",
        property: liveness,
        harm: "drop a granted pre-vote as stale",
        fixedIn: "3.3.0",
      },
    rules.preVote &&
      rules.lowerTermPreVote === "ignored" && {
        report: "etcd#8501",
        property: liveness,
        harm: "deadlock if the longest log has the lowest term",
        fixedIn: "3.4.0",
      },
    rules.preVote &&
      hasLease(rules) &&
      rules.preCandidateKeeps !== "neither" && {
        report: "etcd#10355",
        property: liveness,
        harm: "keep the lease of a dead leader while it asks for pre-votes",
        fixedIn: "3.3.14",
      },
    rules.fsync === "parallelWithCommit" && {
      report: "etcd#14370",
      property: "LeaderCompleteness",
      harm: "lose a write of a sole voter",
      fixedIn: findSoleVoterFix(release.minor),
    },
  ]);
}

/** Completes "the release …", as in "can serve a stale read (etcd#20418, fixed in 3.5.28)". */
export const describeBug = ({ harm, report, fixedIn }: BugFix): string =>
  `can ${harm} (${report}, fixed in ${fixedIn})`;
