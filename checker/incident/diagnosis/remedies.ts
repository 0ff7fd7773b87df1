/** Lists the changes that an operator can make to a cluster: when each applies, and what it needs. */

import { isEqual, compact } from "es-toolkit";

import { latestKnownPatchVersions, parseRelease } from "#model/cluster/releases.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import type { OutageCause } from "#traces/logs/findings.ts";
import type { RemedyId } from "#checker/reports/incident.ts";
import type { ModelOptions } from "#checker/plan/options/schema.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import { defaultElectionMs, defaultTickMs } from "#traces/logs/history/timers.ts";

/** What an operator can change. */
export interface ServerSettings {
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

interface RemedyDefinition {
  readonly appliesTo: (situation: Situation) => boolean;
  readonly change: (situation: Situation) => Partial<ServerSettings>;
}

const noTickAdvanceFlag = "--initial-election-tick-advance=false";

/** The first patch releases with that flag. From 3.4 on, all have it. Source: etcd's changelogs. */
const firstPatchWithFlag: Partial<Record<string, number>> = { "3.1": 14, "3.2": 19, "3.3": 4 };

const definitions: Readonly<Record<RemedyId, RemedyDefinition>> = {
  none: {
    appliesTo: () => true,
    change: () => ({}),
  },
  timers: {
    // With shorter timers, more stalls would depose the leader.
    appliesTo: ({ scenario: { tickMs, electionTick, memberOverrides = {} }, cause }) =>
      Object.values(memberOverrides).every((own) => own.electionTick === undefined) &&
      tickMs! * electionTick! > defaultElectionMs &&
      cause !== "leaderStalled",
    change: () => ({ hasDefaultTimers: true }),
  },
  "no-tick-advance": {
    appliesTo: (situation) =>
      advancesTimer(situation) && (situation.version !== null || !predates34(situation)),
    change: ({ version }) => ({
      tickAdvance: false,
      ...(version !== null && lacksFlag(version) && { release: findLatestPatch(version) }),
    }),
  },
  upgrade: {
    appliesTo: (situation) => situation.mayBeDisrupted && predates34(situation),
    change: () => ({ release: "etcd-3.4" }),
  },
  prevote: {
    appliesTo: ({ mayBeDisrupted }) => mayBeDisrupted,
    change: enablePreVote,
  },
  prevention: {
    // Nothing prevents an outage if one of two members is away.
    appliesTo: ({ mayBeDisrupted, cause, scenario }) =>
      mayBeDisrupted && cause === "higherTerm" && scenario.cluster!.length > 2,
    change: enablePreVote,
  },
};

const rulesOf = (variant: string) => resolveVariant(variant).rules;

const predates34 = ({ settings }: Situation) => rulesOf(settings.release).wording === "3.1";

/** No server before 3.4 can enable PreVote, and that of the 3.1 library can deadlock (etcd#9586). */
function enablePreVote(situation: Situation): Partial<ServerSettings> {
  return { preVote: true, ...(predates34(situation) && { release: "etcd-3.4" }) };
}

/** A row changes only the variant, so it would not reach a member that has a rule of its own. */
const advancesTimer = ({ mayBeDisrupted, settings, scenario }: Situation): boolean =>
  mayBeDisrupted &&
  settings.tickAdvance &&
  listRestarted(scenario).length > 0 &&
  listRestarted(scenario).every(
    (name) => scenario.memberOverrides?.[name]?.restartTicks === undefined,
  );

/** Names the members that have just restarted when a scenario begins. */
export const listRestarted = ({ cluster = [] }: ScenarioFile): string[] =>
  cluster.filter(({ condition }) => condition === "restarted").map(({ name }) => name);

function findLatestPatch(version: string): string {
  const { minor } = parseRelease(version);
  return `etcd-${minor}.${latestKnownPatchVersions[minor]}`;
}

function lacksFlag(version: string): boolean {
  const { minor, patch } = parseRelease(version);
  return Number(patch) < (firstPatchWithFlag[minor] ?? 0);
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
  const isKnown =
    Number(patch) <= (latestKnownPatchVersions[minor] ?? -1) &&
    rulesOf(`etcd-${logged.version}`).wording === wording;
  const release = isKnown
    ? `etcd-${logged.version}`
    : variant.replaceAll(/\+(prevote|no-prevote|no-tick-advance)/g, "");
  const tickAdvance = restartTicks !== "none" && !logged.skipsTickAdvance;
  return { settings: { release, preVote, tickAdvance }, version: isKnown ? logged.version : null };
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
  const { settings: before, scenario } = situation;
  const applicable = Object.entries(definitions).filter(([, each]) => each.appliesTo(situation));
  return applicable.map(([id, { change }]) => {
    const after = { ...before, ...change(situation) };
    const release = after.release === before.release ? null : after.release.replace("etcd-", "");
    const needs = compact([
      release && `etcd ${release}`,
      after.preVote !== before.preVote && "--pre-vote",
      after.tickAdvance !== before.tickAdvance && noTickAdvanceFlag,
      after.hasDefaultTimers && `--heartbeat-interval=${defaultTickMs}`,
      after.hasDefaultTimers && `--election-timeout=${defaultElectionMs}`,
    ]);
    const timers = { heartbeatInterval: defaultTickMs, electionTimeout: defaultElectionMs };
    const variant = nameVariant(after);
    const options =
      id === "prevention"
        ? startBeforeFault(scenario)
        : { scenario: dropIdleOverrides(scenario, variant), ...(after.hasDefaultTimers && timers) };
    return { id: id as RemedyId, version: release ?? situation.version, needs, variant, options };
  });
}

/** Omits the overrides if a change has made all members alike, so that the proofs apply. */
function dropIdleOverrides(scenario: ScenarioFile, variant: string): ScenarioFile {
  const { memberOverrides = {}, ...uniform } = scenario;
  const rules = rulesOf(variant);
  return Object.values(memberOverrides).every((own) => isEqual({ ...rules, ...own }, rules))
    ? uniform
    : scenario;
}

function nameVariant({ release, preVote, tickAdvance }: ServerSettings): string {
  const suffix = preVote ? "+prevote" : "+no-prevote";
  const name = release + (preVote === rulesOf(release).preVote ? "" : suffix);
  return tickAdvance || rulesOf(release).restartTicks === "none" ? name : `${name}+no-tick-advance`;
}

/**
 * Returns the options for a healthy cluster in which one member is cut off, may reboot, and returns.
 * A write that it misses and delayed messages are affordable only with three members.
 */
function startBeforeFault({ cluster, electionTick }: ScenarioFile): ModelOptions {
  const conditions = cluster!.length >= 5 ? { members: 5 } : { delay: 1, proposals: 1 };
  return { scenario: "partition", ...conditions, electionTick: electionTick! };
}
