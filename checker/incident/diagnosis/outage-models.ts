/**
 * Translates the settings of an outage's members into the models that may have printed its lines.
 *
 * Members can differ, as in a rolling upgrade from 3.4 to 3.5. The model is then the variant of the
 * oldest member, etcd-3.4, with overrides for the others. A remedy such as "upgrade" changes only the
 * variant, and so reaches exactly the members that need it.
 */

import { intersection, isSubset, minBy, pickBy, uniq } from "es-toolkit";

import type { EpisodeModel } from "#checker/incident/reproduction/reproduce.ts";
import { resolveVariant } from "#checker/check/options/setup.ts";
import { noCheckQuorumSuffix } from "#checker/check/options/suffixes.ts";
import type { MemberRuleOverrides, VersionRules } from "#model/raft/rules.ts";
import { listReleases } from "#traces/logs/history/settings.ts";
import type { ResolvedTimers } from "#traces/logs/history/timers.ts";
import { selectVariantForEtcdVersion, toComparableVersion } from "#traces/logs/history/versions.ts";
import { listStatedVersions, summarizePreVote, type MemberSettings } from "./settings.ts";

export type OutageModel = EpisodeModel & { readonly timers: ResolvedTimers };

/** Lists the variants that the members' lines allow, the likeliest first. */
export function listVariants(members: readonly MemberSettings[]): string[] {
  const settings = {
    preVote: summarizePreVote(members),
    tickAdvance: members.every(({ tickAdvance }) => tickAdvance !== false),
  };
  const names = uniq(
    listOldestVersions(members).map((version) => selectVariantForEtcdVersion(version, settings)!),
  );
  if (members.some(({ versionFrom }) => versionFrom === "line")) return names;
  // Other programs embed the library, and may not enable CheckQuorum.
  return [...names, names[0]! + noCheckQuorumSuffix];
}

/** Lists the versions that the oldest member may have run, the likeliest first. */
function listOldestVersions(members: readonly MemberSettings[]): string[] {
  const allowed = listOldestReleases(members);
  const [stated] = listStatedVersions(members);
  if (stated !== undefined && isSubset(allowed, listReleases(stated))) return [stated];

  // PreVote is on by default from 3.5, so a cluster without it more likely runs 3.4. The order of the
  // rest is a guess, and only decides which search comes first.
  const likeliest = summarizePreVote(members) === false ? ["3.4", "3.5"] : ["3.5", "3.4"];
  return intersection([...likeliest, "3.6", "3.1", "3.2", "3.3", "3.7"], allowed);
}

/**
 * The wording of a member's lines narrows its release down to a range, such as 3.4 to 3.5. Returns the
 * releases that fit every member. If there are none, the cluster is mixed, and the oldest member is
 * taken to run the newest release that it can.
 */
function listOldestReleases(members: readonly MemberSettings[]): string[] {
  const ranges = members
    .map(({ version }) => listReleases(version))
    .filter((range) => range.length > 0);
  const common = listReleases(null).filter((release) =>
    ranges.every((range) => range.includes(release)),
  );
  if (common.length > 0) return common;
  const newestOfEach = ranges.map((range) => range.at(-1)!);
  return [minBy(newestOfEach, (release) => toComparableVersion(release)!)!];
}

/** Returns a variant with overrides for each member whose lines contradict it. */
export function createModel(
  name: string,
  timers: ResolvedTimers,
  members: readonly MemberSettings[],
): OutageModel {
  const variant = resolveVariant(name);
  const common = { ...variant.rules, electionTick: timers.electionTick };
  const oldest = toComparableVersion(listOldestVersions(members)[0]!)!;
  const doTimeoutsDiffer = uniq(members.flatMap(({ electionMs }) => electionMs ?? [])).length > 1;

  const overrides = new Map<string, MemberRuleOverrides>();
  for (const member of members) {
    const { id, version, preVote, electionMs } = member;
    let own: MemberRuleOverrides = {};
    if ((toComparableVersion(version) ?? 0) > oldest)
      own = resolveVariant(selectVariantForEtcdVersion(version, member)!).rules;
    if (preVote !== null) own = { ...own, preVote };
    if (doTimeoutsDiffer && electionMs !== null)
      own = { ...own, electionTick: Math.max(2, Math.floor(electionMs / timers.tickMs)) };

    const changed = pickBy(own, (value, rule) => value !== common[rule as keyof VersionRules]);
    if (Object.keys(changed).length > 0) overrides.set(id, changed);
  }
  return { variant, timers, overrides };
}
