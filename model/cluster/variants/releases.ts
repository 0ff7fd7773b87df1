/**
 * The rules of each patch release of etcd, as changes to the variants of variants.ts.
 *
 * Patch releases can differ in ways that matter. For example, 3.5.27 can serve a stale read, which
 * 3.5.28 fixed. A name such as "etcd-3.5.27" therefore resolves to the rules of that exact release.
 */

import { isEqual, mapValues, omit } from "es-toolkit";

import type { VersionRules } from "#model/raft/rules.ts";
import { etcdVariants, type RaftVariant } from "./variants.ts";

interface PatchRuleChange {
  /** The number of the first patch release that has these rules. */
  readonly from: number;
  readonly rules: Partial<VersionRules>;
  /** The reported bug, if a default check finds it, and its fix is all that these rules change. */
  readonly fixes?: Omit<BugFix, "fixedIn">;
}

export interface BugFix {
  /** The issue that reports the bug, such as "etcd#20418". */
  readonly report: string;
  /** The property that the bug violates. */
  readonly property: string;
  /** Completes "the release can …". */
  readonly harm: string;
  /** The first release with the fix, such as "3.5.28". */
  readonly fixedIn: string;
}

const staleRead = { property: "LinearizableReads", harm: "serve a stale read" };
const earlyReadBug = { report: "etcd#7331", ...staleRead };
const retriedReadBug = { report: "etcd#20418", ...staleRead };

interface MinorVersion {
  readonly baseVariant: string;
  /** The latest patch release for which `changes` is known to be correct. */
  readonly latestPatch: number;
  /**
   * The first patch release in which the leader of a single-voter cluster syncs an entry before it
   * commits it (etcd#14370).
   */
  readonly syncsBeforeCommitFrom: number;
  readonly changes: readonly PatchRuleChange[];
}

const lateTicks = { restartTicks: "electionTickLess2OncePeersConnect" } as const;

/**
 * The rule changes of patch releases, relative to the variant in `baseVariant` with the default for
 * `removedLeaderRead`. Sources: etcd's changelogs, and `raft.go`, `v3_server.go` and `server.go` at each tag.
 */
const releases: Readonly<Record<string, MinorVersion>> = {
  "3.1": {
    baseVariant: "etcd-3.1.4",
    latestPatch: 20,
    syncsBeforeCommitFrom: Infinity,
    changes: [
      { from: 0, rules: { earlyRead: "answered" } },
      { from: 2, rules: {}, fixes: earlyReadBug },
      { from: 13, rules: lateTicks },
    ],
  },
  "3.2": {
    baseVariant: "etcd-3.1.4",
    latestPatch: 32,
    syncsBeforeCommitFrom: Infinity,
    changes: [
      { from: 0, rules: {} },
      { from: 18, rules: lateTicks },
    ],
  },
  "3.3": {
    baseVariant: "etcd-3.1.4+lead-fix",
    latestPatch: 27,
    syncsBeforeCommitFrom: Infinity,
    changes: [
      { from: 0, rules: { preVoteGrantTerm: "requests", preCandidateKeeps: "lead" } },
      { from: 3, rules: { preVoteGrantTerm: "requests", preCandidateKeeps: "lead", ...lateTicks } },
      {
        from: 14,
        rules: { preVoteGrantTerm: "requests", preCandidateKeeps: "neither", ...lateTicks },
      },
    ],
  },
  "3.4": {
    baseVariant: "etcd-3.4",
    latestPatch: 45,
    syncsBeforeCommitFrom: 21,
    changes: [
      { from: 0, rules: { earlyRead: "dropped", repeatedRead: "none" } },
      { from: 20, rules: { repeatedRead: "sameId" } },
      { from: 42, rules: {}, fixes: retriedReadBug },
    ],
  },
  "3.5": {
    baseVariant: "etcd-3.5",
    latestPatch: 37,
    syncsBeforeCommitFrom: 5,
    changes: [
      { from: 0, rules: { repeatedRead: "sameId" } },
      { from: 28, rules: {}, fixes: retriedReadBug },
      { from: 36, rules: { removedLeaderRead: "confirmed" } },
    ],
  },
  "3.6": {
    baseVariant: "etcd-3.6",
    latestPatch: 18,
    syncsBeforeCommitFrom: 0,
    changes: [
      { from: 0, rules: { repeatedRead: "sameId" } },
      { from: 9, rules: {}, fixes: retriedReadBug },
    ],
  },
  "3.7": { baseVariant: "etcd-3.7", latestPatch: 5, syncsBeforeCommitFrom: 0, changes: [] },
};

/** Logs of a later release are read with the rules of this one. */
export const newestRelease = "3.7";

/** The minor releases in the model, the oldest first. */
export const modeledReleases = Object.keys(releases);

export const latestKnownPatchVersions = mapValues(releases, ({ latestPatch }) => latestPatch);

/** Returns the fix that the next change to a release's rules brings, or null if it is not a bug's fix. */
export function findNextBugFix(minor: string, patch: number): BugFix | null {
  const next = releases[minor]?.changes.find(({ from }) => from > patch);
  return next?.fixes ? { ...next.fixes, fixedIn: `${minor}.${next.from}` } : null;
}

/**
 * A variant without a patch number, such as "etcd-3.6", has the rules of the latest patch release. Returns
 * the last fix that those rules have, or null if there is none, or the variant has undone it.
 */
export function findImpliedBugFix({ release, rules }: RaftVariant): BugFix | null {
  if (release === undefined || release.patch !== undefined) return null;
  const { changes } = releases[release.minor]!;
  const position = changes.findLastIndex(({ fixes }) => fixes !== undefined);
  const [buggy, fixed] = [changes[position - 1], changes[position]];
  if (buggy === undefined || fixed?.fixes === undefined) return null;

  if (includesRules(rules, buggy)) return null;
  return { ...fixed.fixes, fixedIn: `${release.minor}.${fixed.from}` };
}

/** Returns the first patch release that has the rules of such a variant, or null if it implies no fix. */
export function findImpliedRelease(variant: RaftVariant): string | null {
  if (findImpliedBugFix(variant) === null) return null;
  const { minor } = variant.release!;
  const change = releases[minor]!.changes.findLast((each) => includesRules(variant.rules, each))!;
  return `${minor}.${change.from}`;
}

const includesRules = (rules: VersionRules, change: PatchRuleChange): boolean =>
  isEqual(rules, { ...rules, ...change.rules });

/**
 * Returns the first release from this minor version on in which a single-voter cluster loses no write
 * (etcd#14370).
 */
export function findSoleVoterFix(minor: string): string {
  const [version, { syncsBeforeCommitFrom }] = Object.entries(releases).find(
    ([each, { syncsBeforeCommitFrom }]) => each >= minor && syncsBeforeCommitFrom < Infinity,
  )!;
  return `${version}.${syncsBeforeCommitFrom}`;
}

/** Returns the order in which a variant's release writes and sends. */
export function selectParallelFsync({ release }: RaftVariant): Pick<VersionRules, "fsync"> {
  if (release === undefined) return { fsync: "parallel" };
  const { minor, patch = latestKnownPatchVersions[minor]! } = release;
  const isFixed = patch >= releases[minor]!.syncsBeforeCommitFrom;
  return { fsync: isFixed ? "parallel" : "parallelWithCommit" };
}

/** Splits a name such as "etcd-3.4.41+prevote" or "3.5". `minor` is empty if it is not a release. */
function parseRelease(name: string) {
  const [, minor = "", patch, options = ""] =
    /^(?:etcd-|v)?(3\.\d+)(?:\.(\d+))?([+-].+)?$/.exec(name) ?? [];
  return { minor, patch, options };
}

/**
 * Resolves a release such as "etcd-3.4.41", "3.5.9" or "etcd-3.6.2+no-tick-advance". Returns null
 * if the version is not modeled, or if the options are not modeled for that version.
 */
export function findReleaseVariant(name: string): RaftVariant | null {
  const { minor, patch, options } = parseRelease(name);
  if (patch === undefined) return null;
  const version = releases[minor];
  const base = etcdVariants.find(
    (variant) => variant.name === `${version?.baseVariant ?? ""}${options}`,
  );
  const hasUnsupportedOptions = version?.baseVariant !== `etcd-${minor}` && options !== "";
  if (version === undefined || base === undefined || hasUnsupportedOptions) return null;
  const change = version.changes.findLast(({ from }) => from <= Number(patch));
  const release = `${minor}.${patch}`;
  return {
    ...base,
    name: `etcd-${release}${options}`,
    description: `${base.name} as of release ${release}.`,
    rules: { ...omit(base.rules, ["removedLeaderRead"]), ...change?.rules },
    release: { minor, patch: Number(patch) },
  };
}
