/**
 * Lists the models that may have printed an outage's lines. A model is a release of etcd with its
 * settings and timers. If the logs state those, there is little to choose. Otherwise we guess, for
 * example 3.5 with a timeout of 1 s. Each further model then differs from that first one in a single
 * guess.
 */

import type { SegmentModel } from "#checker/analysis/incident/reproduction/reproduce.ts";
import { newestRelease } from "#model/cluster/variants/releases.ts";
import { etcdVariants, type RaftVariant } from "#model/cluster/variants/variants.ts";
import type { MemberRuleOverrides } from "#model/raft/rules.ts";
import type { MemberHistory } from "#checker/analysis/logs/history/history.ts";
import { listReleases } from "#checker/analysis/logs/history/settings.ts";
import type { ResolvedTimers } from "#checker/analysis/logs/history/timers.ts";
import { selectVariantForEtcdVersion } from "#checker/analysis/logs/history/versions.ts";
import { listStatedVersions, type Settings } from "./settings.ts";

export interface Model extends SegmentModel {
  readonly server: ServerOptions;
  readonly timers: ResolvedTimers;
}

/** What an operator can change, apart from the timers. A flag is null if no log shows it. */
export interface ServerOptions {
  readonly version: string;
  readonly preVote: boolean | null;
  readonly tickAdvance: boolean | null;
}

export function findVariant({ version, ...flags }: ServerOptions): RaftVariant {
  const name = selectVariantForEtcdVersion(version, flags);
  return etcdVariants.find((variant) => variant.name === name)!;
}

/** Returns the likeliest model first. */
export function listModels(settings: Settings): [Model, ...Model[]] {
  const { timers, processes } = settings;
  const [version = oldestRelease, ...otherVersions] = listVersions(settings);
  const likeliest = createModel(version, timers, processes);

  const others = [
    ...(timers.alternatives ?? []).map((other) => createModel(version, other, processes)),
    ...otherVersions.map((other) => createModel(other, timers, processes)),
  ];
  // Finally, allow for an overloaded server, whose ticks are late. With that much tolerance almost any
  // timers would match, so we try it only if the logs state them.
  if (timers.source === "logs") others.push({ ...likeliest, toleranceMs: timers.tickMs });
  return [likeliest, ...others];
}

const oldestRelease = "3.1";

/** The order is a guess, and only decides which search comes first. */
const releasesByUse = [
  "3.5",
  "3.4",
  "3.6",
  oldestRelease,
  "3.3",
  ...listReleases(`3.7-${newestRelease}`),
];

function listVersions({ version, isVersionStated, processes }: Settings): string[] {
  if (isVersionStated) return [...new Set([version!, ...listStatedVersions(processes)])];
  return releasesByUse.filter((release) => listReleases(version).includes(release));
}

function createModel(
  version: string,
  timers: ResolvedTimers,
  processes: readonly MemberHistory[],
): Model {
  const server = {
    version,
    preVote: readCommonFlag("preVote", processes),
    tickAdvance: readCommonFlag("tickAdvance", processes),
  };
  const variant = findVariant(server);

  const overrides = processes
    .map((process) => [process.id, findOverrides(process, variant, timers)] as const)
    .filter(([, own]) => Object.keys(own).length > 0);
  return { server, variant, timers, overrides: new Map(overrides) };
}

function readCommonFlag(
  name: "preVote" | "tickAdvance",
  processes: readonly MemberHistory[],
): boolean | null {
  const stated = processes.flatMap(({ settings }) => settings[name] ?? []);
  return stated.length === 0 ? null : stated.every(Boolean);
}

/** A member whose PreVote or election timeout differs from the others' keeps its own. */
function findOverrides(
  { settings }: MemberHistory,
  variant: RaftVariant,
  timers: ResolvedTimers,
): MemberRuleOverrides {
  const { preVote, electionMs } = settings;
  const overrides: { preVote?: boolean; electionTick?: number } = {};
  if (preVote !== null && preVote !== variant.rules.preVote) overrides.preVote = preVote;

  if (electionMs !== null && timers.source === "logs") {
    const electionTick = Math.floor(electionMs / timers.tickMs);
    if (electionTick > timers.electionTick) overrides.electionTick = electionTick;
  }
  return overrides;
}
