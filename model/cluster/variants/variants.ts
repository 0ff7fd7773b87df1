/**
 * The built-in variants: releases of etcd with their options and individual fixes.
 *
 * A _variant_ is a version of Raft. All built-in ones run the same code (model/raft), and differ only
 * in their `rules`, which are flags for each behavior that changed between releases. For example,
 * "etcd-3.4+prevote" is etcd 3.4 with `preVote: true`.
 */

import { isWordingBefore, type VersionRules } from "#model/raft/rules.ts";

/*
 * For each of the following etcd versions, the model is tested against the real Raft library.
 * The options are the defaults of that version's server.
 */

/** The rules of etcd 3.1.4, whose server always enables CheckQuorum and never enables PreVote. */
export const etcd3_1_4RaftRules: VersionRules = {
  checkQuorum: true,
  preVote: false,
  higherTermLead: "sender",
  answersOldLeader: "checkQuorum",
  lowerTermPreVote: "ignored",
  preVoteGrantTerm: "voters",
  preCandidateKeeps: "votesAndLead",
  voteNeeds: "noVote",
  tally: "exactly",
  newLeader: "3.1",
  appendsAfterAccept: "once",
  restartTicks: "electionTickLess1AtOnce",
  wording: "3.1",
  earlyRead: "dropped",
  repeatedRead: "none",
};

/** The rules of etcd 3.4.23 with its default options. */
export const etcd3_4RaftRules: VersionRules = {
  checkQuorum: true,
  preVote: false,
  higherTermLead: "leadersOnly",
  answersOldLeader: "checkQuorumOrPreVote",
  lowerTermPreVote: "rejected",
  preVoteGrantTerm: "requests",
  preCandidateKeeps: "neither",
  voteNeeds: "noVoteAndNoLead",
  tally: "atLeast",
  newLeader: "3.4",
  appendsAfterAccept: "whileRoom",
  restartTicks: "electionTickLess2OncePeersConnect",
  wording: "3.4",
};

/** The rules of etcd 3.5.28 to 3.5.35 with the default options. Other patches differ only in reads. */
export const etcd3_5RaftRules: VersionRules = {
  ...etcd3_4RaftRules,
  preVote: true,
  rejectionHint: "byTerm",
  timeoutNow: "asTimeout",
  forwardsAs: "sender",
  demotedTransferee: "aborted",
  wording: "3.5",
};

/** The rules of etcd 3.6, whose library is go.etcd.io/raft 3.6.0. */
export const etcd3_6RaftRules: VersionRules = {
  ...etcd3_5RaftRules,
  newLeader: "3.6",
  ownVote: "afterRequests",
  commitUpdate: "ifCommitAdvances",
  fullWindow: "emptyAppend",
  knownMatch: "replicates",
  snapshotStarts: "atOnce",
  snapshotEnds: "onceLogConnects",
  staleRejection: "aboveMatch",
  nonMemberRead: "dropped",
  wording: "3.6",
};

/** The rules of etcd 3.7, whose library is go.etcd.io/raft 3.7.0. */
const etcd3_7RaftRules: VersionRules = {
  ...etcd3_6RaftRules,
  heartbeatContext: "number",
  wording: "3.7",
};

export const appendTimeSuffix = "+append-time";

/** The membership changes of Raft's dissertation (§4.1), with their fix of July 2015. */
export const appendTimeRules = {
  changeCounts: "onceAppended",
  firstChange: "afterOwnEntry",
} as const;

/** Ends the name of a module's base, if that includes the module's `rules` or `unsupported`. */
export const declaredSuffix = "+declared";

export const jointSuffix = "+joint";

/** Returns the rule with which a version makes joint changes. Ask {@link explainLackOfJoint} first. */
export const selectJointRules = ({ wording }: VersionRules): Partial<VersionRules> => ({
  jointChanges: isWordingBefore(wording, "3.6") ? "appendsLeave" : "proposesLeave",
});

/** Says why a variant cannot have `+joint`, or returns null. `raft-basic` is not a release, so it can. */
export function explainLackOfJoint(variant: RaftVariant): string | null {
  if (variant.rules.wording === "3.1" || isReleaseBefore(variant, "3.4"))
    return `${variant.name} has no joint consensus`;
  if (!isReleaseBefore(variant, "3.5")) return null;
  return "the model has the joint consensus of etcd 3.5. That of 3.4 differs: its leader can append the end of a joint change twice, and then panics";
}

/** Tests whether a variant is or extends a release before a minor version, whatever its rules are. */
export function isReleaseBefore({ release, base }: RaftVariant, minor: "3.4" | "3.5"): boolean {
  const own = (release ?? base?.release)?.minor;
  return own !== undefined && readMinorNumber(own) < readMinorNumber(minor);
}

/** Every release that the model has is one of etcd 3. */
const readMinorNumber = (minor: string): number => Number(minor.split(".")[1]);

/** A release of etcd, such as `{ minor: "3.5", patch: 4 }`. Without a patch, it is the latest known one. */
export interface Release {
  readonly minor: string;
  readonly patch?: number;
}

/** A named set of protocol rules that can be checked. */
export interface RaftVariant {
  readonly name: string;
  readonly description: string;
  readonly rules: VersionRules;
  /** The release that it is or extends, if any. The name does not tell, because a user may choose it. */
  readonly release?: Release | undefined;
  /** For a module, a JSON variant or a mutant, the built-in variant that it changes. */
  readonly base?: RaftVariant;
  /** If the base includes rules that a module declares, the values that those have in `extends`. */
  readonly replacedRules?: Partial<VersionRules>;
  /** For a rolling upgrade, the variants that its members run. Its base is the new one. */
  readonly rollout?: Rollout | undefined;
}

export interface Rollout {
  readonly from: RaftVariant;
  readonly to: RaftVariant;
}

/**
 * Tests whether a member may run code other than the built-in rules. A rolling upgrade between two
 * releases has none.
 */
export const runsModule = ({ rules, rollout }: RaftVariant): boolean =>
  rollout ? runsModule(rollout.from) || runsModule(rollout.to) : rules.module !== undefined;

/** Applies a setting, such as "+lease-reads", to a variant and to its base. */
export function withSetting(
  { name, rules, base, ...rest }: RaftVariant,
  suffix: string,
  setting: Partial<VersionRules>,
): RaftVariant {
  const changed = { ...rest, name: name + suffix, rules: { ...rules, ...setting } };
  return base === undefined ? changed : { ...changed, base: withSetting(base, suffix, setting) };
}

function variant(name: string, description: string, rules: VersionRules): RaftVariant {
  const [, minor, patch] = /^etcd-(3\.\d+)(?:\.(\d+))?/.exec(name) ?? [];
  if (minor === undefined) return { name, description, rules };
  const release = patch === undefined ? { minor } : { minor, patch: Number(patch) };
  return { name, description, rules, release };
}

export const etcdVariants: readonly RaftVariant[] = [
  variant(
    "etcd-3.1.4",
    "The default options: CheckQuorum without PreVote. This is the release reported in etcd#9464.",
    etcd3_1_4RaftRules,
  ),
  variant(
    "etcd-3.1.4+lead-fix",
    "Only the sender of an append, heartbeat or snapshot is assumed to be the leader (58b98c6a1, first in 3.3.0).",
    { ...etcd3_1_4RaftRules, higherTermLead: "leadersOnly" },
  ),
  variant(
    "etcd-3.1.4+no-tick-advance",
    "The election timer of a restarted member is not advanced.",
    {
      ...etcd3_1_4RaftRules,
      restartTicks: "none",
    },
  ),
  variant(
    "etcd-3.1.4+late-tick-advance",
    "A restarted member's timer is advanced only once its peers connect (9680b8a15).",
    { ...etcd3_1_4RaftRules, restartTicks: "electionTickLess2OncePeersConnect" },
  ),
  variant(
    "etcd-3.1.4+no-check-quorum",
    "Without CheckQuorum, and therefore without the leader lease.",
    {
      ...etcd3_1_4RaftRules,
      checkQuorum: false,
    },
  ),
  variant(
    "etcd-3.1.4+prevote",
    "With the PreVote implementation of the 3.1.4 Raft library, which the etcd 3.1.4 server never enabled.",
    {
      ...etcd3_1_4RaftRules,
      preVote: true,
    },
  ),
  variant(
    "etcd-3.4",
    "The default options: CheckQuorum without PreVote. Reads behave as in 3.4.42 and later.",
    etcd3_4RaftRules,
  ),
  variant("etcd-3.4+prevote", "With --pre-vote.", {
    ...etcd3_4RaftRules,
    preVote: true,
  }),
  variant("etcd-3.4+no-tick-advance", "With --initial-election-tick-advance=false.", {
    ...etcd3_4RaftRules,
    restartTicks: "none",
  }),
  variant(
    "etcd-3.4+prevote+no-tick-advance",
    "With --pre-vote and --initial-election-tick-advance=false.",
    { ...etcd3_4RaftRules, preVote: true, restartTicks: "none" },
  ),
  ...withOptions(
    "etcd-3.5",
    "The default options: CheckQuorum and PreVote. Reads behave as in 3.5.36 and later.",
    { ...etcd3_5RaftRules, removedLeaderRead: "confirmed" },
  ),
  ...withOptions(
    "etcd-3.6",
    "The default options: CheckQuorum and PreVote. Reads behave as in 3.6.9 and later.",
    etcd3_6RaftRules,
  ),
  ...withOptions("etcd-3.7", "The default options: CheckQuorum and PreVote.", etcd3_7RaftRules),
  variant(
    "raft-basic",
    "Close to the paper's Raft: no CheckQuorum, PreVote or tick advance, and a membership change counts once it is appended. Its timers are etcd's; the guide lists the main differences.",
    {
      ...etcd3_4RaftRules,
      ...appendTimeRules,
      checkQuorum: false,
      preVote: false,
      answersOldLeader: "always",
      restartTicks: "none",
    },
  ),
];

/**
 * Returns four variants of a version that enables PreVote by default: one with the default options,
 * one without PreVote, one without the initial tick advance, and one without either.
 */
function withOptions(
  name: string,
  description: string,
  rules: VersionRules,
): readonly RaftVariant[] {
  const noPreVote = { ...rules, preVote: false };
  const noAdvance = "--initial-election-tick-advance=false";
  return [
    variant(name, description, rules),
    variant(`${name}+no-prevote`, "With --pre-vote=false.", noPreVote),
    variant(`${name}+no-tick-advance`, `With ${noAdvance}.`, { ...rules, restartTicks: "none" }),
    variant(`${name}+no-prevote+no-tick-advance`, `With --pre-vote=false and ${noAdvance}.`, {
      ...noPreVote,
      restartTicks: "none",
    }),
  ];
}

export const leaseReadsSuffix = "+lease-reads";
