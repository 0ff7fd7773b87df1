/** Translates the settings of an outage's members into the models that may have printed its lines. */

import { pickBy, uniq } from "es-toolkit";

import type { MemberRuleOverrides, VersionRules } from "#model/raft/rules.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import type { EpisodeModel } from "#checker/incident/reproduction/reproduce.ts";
import { listReleases } from "#traces/logs/history/settings.ts";
import type { ResolvedTimers } from "#traces/logs/history/timers.ts";
import { selectVariantForEtcdVersion, toComparableVersion } from "#traces/logs/history/versions.ts";
import { listStatedVersions, summarizePreVote, type MemberSettings } from "./settings.ts";
import { noCheckQuorumSuffix } from "#checker/plan/options/suffixes.ts";

/** Lists the versions that the oldest member may have run, the likeliest first. */
function listOldestVersions(members: readonly MemberSettings[]): string[] {
  const ranges = members
    .map(({ version }) => listReleases(version))
    .filter((range) => range.length > 0);
  const common = listReleases(null).filter((release) =>
    ranges.every((range) => range.includes(release)),
  );
  const newest = ranges.map((range) => range.at(-1)!);
  const allowed = common.length > 0 ? common : newest.sort().slice(0, 1);
  const [stated] = listStatedVersions(members);
  if (stated !== undefined && listReleases(stated).every((release) => allowed.includes(release)))
    return [stated];
  const byDefault = summarizePreVote(members) === false ? ["3.4", "3.5"] : ["3.5", "3.4"];
  return [...byDefault, "3.6", "3.1", "3.2", "3.3", "3.7"].filter((release) =>
    allowed.includes(release),
  );
}

/**
 * Lists the variants that the members' lines allow, the likeliest first. Each has the oldest release,
 * and has PreVote only if no member lacks it, so a remedy that changes the variant reaches those members.
 */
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

/** Returns a variant with overrides for each member whose lines contradict it. */
export function createModel(
  name: string,
  timers: ResolvedTimers,
  members: readonly MemberSettings[],
): EpisodeModel & { readonly timers: ResolvedTimers } {
  const variant = resolveVariant(name);
  const base = { ...variant.rules, electionTick: timers.electionTick };
  const oldest = toComparableVersion(listOldestVersions(members)[0]!)!;
  const hasEqualTimeouts = new Set(members.flatMap(({ electionMs }) => electionMs ?? [])).size < 2;
  const overrides = new Map<string, MemberRuleOverrides>();
  for (const member of members) {
    const { id, version, preVote, electionMs } = member;
    const isNewer = (toComparableVersion(version) ?? 0) > oldest;
    const own = {
      ...(isNewer && resolveVariant(selectVariantForEtcdVersion(version, member)!).rules),
      ...(preVote !== null && { preVote }),
      ...(!hasEqualTimeouts &&
        electionMs !== null && {
          electionTick: Math.max(2, Math.floor(electionMs / timers.tickMs)),
        }),
    };
    const changed = pickBy(own, (value, rule) => value !== base[rule as keyof VersionRules]);
    if (Object.keys(changed).length > 0) overrides.set(id, changed);
  }
  return { variant, timers, overrides };
}
