/**
 * Lists the *remedies*: the changes that an operator could have made to a cluster before an outage.
 * Each becomes a row of the table "What would have helped". For etcd 3.1.4, for example:
 *
 *     remedy     needs                         model
 *     timers     --election-timeout=1000, …    etcd-3.1.4, with other timers
 *     upgrade    etcd 3.4                      etcd-3.4
 *     prevote    etcd 3.4, --pre-vote          etcd-3.4+prevote
 *
 * A remedy changes only what a real server lets an operator change.
 */

import { isEqual, compact } from "es-toolkit";

import { latestKnownPatchVersions, parseRelease } from "#model/cluster/releases.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import type { OutageCause } from "#traces/logs/findings.ts";
import type { RemedyId } from "#checker/reports/incident.ts";
import type { ModelOptions } from "#checker/check/options/schema.ts";
import { resolveVariant } from "#checker/check/options/setup.ts";
import { defaultElectionMs, defaultTickMs } from "#traces/logs/history/timers.ts";

/** What an operator can change. */
interface ServerSettings {
  /** A variant without the suffixes of the next two settings, such as "etcd-3.1.12". */
  readonly release: string;
  readonly preVote: boolean;
  readonly tickAdvance: boolean;
  readonly hasDefaultTimers?: true;
}

/** What decides whether a remedy applies to an outage. */
export interface Situation {
  readonly settings: ServerSettings;
  /** The version that the logs state, such as "3.1.4". */
  readonly version: string | null;
  readonly scenario: ScenarioFile;
  readonly cause: OutageCause["kind"];
  /** False if PreVote is on, or the first election succeeded. Only the wait for it can then be cut. */
  readonly mayBeDisrupted: boolean;
}

/** A change to a cluster, and the model of the cluster after it. */
export interface Remedy {
  readonly id: RemedyId;
  /** The version after the change, if it is known. */
  readonly version: string | null;
  /** The release and the flags that differ from the cluster's own. */
  readonly needs: readonly string[];
  readonly variant: string;
  readonly options: ModelOptions;
}

/** Lists the remedies that apply. The first changes nothing. */
export function listRemedies(situation: Situation): Remedy[] {
  const before = situation.settings;
  const applicable = definitions.filter(({ appliesTo }) => appliesTo(situation));
  return applicable.map(({ id, change, start }) => {
    const after = { ...before, ...change(situation) };
    const newVersion = after.release === before.release ? null : after.release.replace("etcd-", "");
    return {
      id,
      version: newVersion ?? situation.version,
      needs: compact([newVersion && `etcd ${newVersion}`, ...listChangedFlags(before, after)]),
      variant: nameVariant(after),
      options: start(situation.scenario, after),
    };
  });
}

interface RemedyDefinition {
  readonly id: RemedyId;
  readonly appliesTo: (situation: Situation) => boolean;
  readonly change: (situation: Situation) => Partial<ServerSettings>;
  /** Returns the options of its checks, given the outage's scenario and the changed settings. */
  readonly start: (scenario: ScenarioFile, settings: ServerSettings) => ModelOptions;
}

const definitions: readonly RemedyDefinition[] = [
  { id: "none", appliesTo: () => true, change: () => ({}), start: startInOutage },
  {
    id: "timers",
    // With shorter timers, more stalls would depose the leader.
    appliesTo: ({ scenario, cause }) => hasLongTimers(scenario) && cause !== "leaderStalled",
    change: () => ({ hasDefaultTimers: true }),
    start: startInOutage,
  },
  {
    id: "no-tick-advance",
    appliesTo: canEndTickAdvance,
    change: endTickAdvance,
    start: startInOutage,
  },
  {
    id: "upgrade",
    appliesTo: ({ mayBeDisrupted, settings }) => mayBeDisrupted && predates34(settings),
    change: () => ({ release: "etcd-3.4" }),
    start: startInOutage,
  },
  {
    id: "prevote",
    appliesTo: ({ mayBeDisrupted }) => mayBeDisrupted,
    change: enablePreVote,
    start: startInOutage,
  },
  {
    id: "prevention",
    // Nothing prevents an outage if one of two members is away.
    appliesTo: ({ mayBeDisrupted, cause, scenario }) =>
      mayBeDisrupted && cause === "higherTerm" && scenario.cluster!.length > 2,
    change: enablePreVote,
    start: startBeforeFault,
  },
];

const rulesOf = (variant: string) => resolveVariant(variant).rules;

/** The variant need not state a release. But all before 3.4, and only those, word their logs as 3.1 does. */
const predates34 = ({ release }: ServerSettings): boolean => rulesOf(release).wording === "3.1";

/** Tests whether all members have the same election timeout, and it is longer than etcd's default. */
function hasLongTimers({ tickMs, electionTick, memberOverrides = {} }: ScenarioFile): boolean {
  const areEqual = Object.values(memberOverrides).every((own) => own.electionTick === undefined);
  return areEqual && tickMs! * electionTick! > defaultElectionMs;
}

/** No server before 3.4 can enable PreVote, and that of the 3.1 library can deadlock (etcd#9586). */
function enablePreVote({ settings }: Situation): Partial<ServerSettings> {
  return predates34(settings) ? { preVote: true, release: "etcd-3.4" } : { preVote: true };
}

function canEndTickAdvance({ mayBeDisrupted, settings, scenario, version }: Situation): boolean {
  const restarted = listRestarted(scenario);
  if (!mayBeDisrupted || !settings.tickAdvance || restarted.length === 0) return false;
  // A remedy changes only the variant, so it would not reach a member that has a rule of its own.
  const hasOwnRule = (name: string) => scenario.memberOverrides?.[name]?.restartTicks !== undefined;
  // Before 3.4, it depends on the patch release whether the flag exists.
  const isFlagKnown = version !== null || !predates34(settings);
  return isFlagKnown && !restarted.some(hasOwnRule);
}

/**
 * The first patch releases with --initial-election-tick-advance. From 3.4 on, all have it.
 * Source: etcd's changelogs.
 */
const firstPatchWithFlag: Partial<Record<string, number>> = { "3.1": 14, "3.2": 19, "3.3": 4 };

/** A release without the flag is upgraded to the last patch of its minor version. */
function endTickAdvance({ version }: Situation): Partial<ServerSettings> {
  if (version === null) return { tickAdvance: false };
  const { minor, patch } = parseRelease(version);
  const lacksFlag = Number(patch) < (firstPatchWithFlag[minor] ?? 0);
  if (!lacksFlag) return { tickAdvance: false };
  return { tickAdvance: false, release: `etcd-${minor}.${latestKnownPatchVersions[minor]}` };
}

/** Names the members that have just restarted when a scenario begins. */
export const listRestarted = ({ cluster = [] }: ScenarioFile): string[] =>
  cluster.filter(({ condition }) => condition === "restarted").map(({ name }) => name);

function listChangedFlags(before: ServerSettings, after: ServerSettings): string[] {
  const flags: string[] = [];
  if (after.preVote !== before.preVote) flags.push("--pre-vote");
  if (after.tickAdvance !== before.tickAdvance) flags.push("--initial-election-tick-advance=false");
  if (after.hasDefaultTimers)
    flags.push(`--heartbeat-interval=${defaultTickMs}`, `--election-timeout=${defaultElectionMs}`);
  return flags;
}

/** Names the variant of some settings, with a suffix for each that differs from the release's default. */
function nameVariant({ release, preVote, tickAdvance }: ServerSettings): string {
  const defaults = rulesOf(release);
  let name = release;
  if (preVote !== defaults.preVote) name += preVote ? "+prevote" : "+no-prevote";
  if (!tickAdvance && defaults.restartTicks !== "none") name += "+no-tick-advance";
  return name;
}

function startInOutage(outageScenario: ScenarioFile, settings: ServerSettings): ModelOptions {
  const scenario = dropIdleOverrides(outageScenario, nameVariant(settings));
  if (!settings.hasDefaultTimers) return { scenario };
  return { scenario, heartbeatInterval: defaultTickMs, electionTimeout: defaultElectionMs };
}

/** Omits the overrides if a change has made all members alike, so that the proofs apply. */
function dropIdleOverrides(scenario: ScenarioFile, variant: string): ScenarioFile {
  const { memberOverrides = {}, ...uniform } = scenario;
  const rules = rulesOf(variant);
  return Object.values(memberOverrides).every((own) => isEqual({ ...rules, ...own }, rules))
    ? uniform
    : scenario;
}

/**
 * Returns the options for a healthy cluster in which one member is cut off, may reboot, and returns.
 * A write that it misses and delayed messages are affordable only with three members.
 */
function startBeforeFault({ cluster, electionTick }: ScenarioFile): ModelOptions {
  const conditions = cluster!.length >= 5 ? { members: 5 } : { delay: 1, proposals: 1 };
  return { scenario: "partition", ...conditions, electionTick: electionTick! };
}

/**
 * Returns the settings of a cluster, with its own release if the model knows that.
 *
 * @param variant - The variant that matches the logs. It stands for many patch releases.
 * @param logged - What the logs state. Before 3.4, `variant` does not reflect the tick advance.
 */
export function readServerSettings(
  variant: string,
  logged: { readonly version: string | null; readonly skipsTickAdvance: boolean },
): Pick<Situation, "settings" | "version"> {
  const { preVote, restartTicks, wording } = rulesOf(variant);
  const { minor, patch } = parseRelease(logged.version ?? "");
  // The logged release is used only if the model knows it, and it words its lines as these logs do.
  const isKnown =
    Number(patch) <= (latestKnownPatchVersions[minor] ?? -1) &&
    rulesOf(`etcd-${logged.version}`).wording === wording;
  const release = isKnown
    ? `etcd-${logged.version}`
    : variant.replaceAll(/\+(prevote|no-prevote|no-tick-advance)/g, "");
  const tickAdvance = restartTicks !== "none" && !logged.skipsTickAdvance;
  return { settings: { release, preVote, tickAdvance }, version: isKnown ? logged.version : null };
}
