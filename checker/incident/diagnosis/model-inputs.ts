/**
 * Decides what the model can be asked about an outage, and which parts of the question are guesses.
 *
 * The question is "what would have helped, from the state in which this outage began?". It needs that
 * state, the release and the settings. The report must say which of them the logs did not state, as in
 * "the release is a guess". If the state or the timers are too uncertain, the question is not asked.
 */

import { minTraceMembers } from "#checker/incident/reproduction/episodes.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import type { ResolvedTimers, TimerOptions } from "#traces/logs/history/timers.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { ImprovementRequest } from "./improvement.ts";
import { ruleSuffixes } from "./remedy-checks.ts";
import { createOutageScenario, readRejoinScenario } from "./outage-scenario.ts";
import type { OutageReproduction } from "./outage-trace.ts";
import type { Outage } from "./outages.ts";
import type { Shortfall } from "./partial-logs.ts";
import { findAdvancedCampaign } from "./rejoin.ts";
import { listRestarted, readServerSettings } from "./remedies.ts";
import {
  haveUnequalTicks,
  listStatedVersions,
  summarizePreVote,
  type MemberSettings,
} from "./settings.ts";

/** The settings in the model that the logs may not state. */
export interface ModelGuesses {
  readonly timers: ResolvedTimers;
  readonly isReleaseGuessed: boolean;
  readonly isPreVoteGuessed: boolean;
  readonly isTickAdvanceGuessed: boolean;
}

/** What the logs show about the outage that is analyzed. */
interface AnalyzedOutage {
  readonly outage: Outage;
  readonly logs: LogAnalysis;
  readonly members: readonly MemberSettings[];
  readonly shortfall: Shortfall | null;
}

interface ModelInputs {
  readonly question: Omit<ImprovementRequest, "runners" | "limits" | "onPartial">;
  readonly guesses: ModelGuesses;
}

/** Returns null if neither a trace nor the logs give the state at the start of the outage. */
export function deriveModelInputs(
  analyzed: AnalyzedOutage,
  reproduction: OutageReproduction,
  options: TimerOptions,
): ModelInputs | null {
  const { outage, logs, members } = analyzed;
  if (reproduction.kind === "ruledOut" || haveUnequalTicks(members)) return null;
  const scenario = findScenario(analyzed, reproduction, options);
  // A single voter may be all that is left, as after --force-new-cluster. No scenario describes that.
  if (scenario === null || scenario.cluster!.length < minTraceMembers) return null;

  const { variant, timers } = reproduction.searched.model;
  const [version = null] = listStatedVersions(members);
  const tickAdvance = findTickAdvance(scenario, members);
  const guesses = {
    timers,
    isReleaseGuessed: version === null,
    isPreVoteGuessed: variant.rules.preVote && summarizePreVote(members) === null,
    isTickAdvanceGuessed: tickAdvance !== "on" && !findAdvancedCampaign(outage.cause, outage, logs),
  };

  // The variant lacks the tick advance if any member does, even one that does not restart.
  const name =
    tickAdvance === "on" ? variant.name.replace(ruleSuffixes.tickAdvance, "") : variant.name;
  const server = readServerSettings(name, { version, skipsTickAdvance: tickAdvance === "off" });
  const isPartial = reproduction.kind === "found" && reproduction.isPartial;
  const isStateKnown = showsStartOfOutage(analyzed) && !isPartial && !guesses.isPreVoteGuessed;
  const question = { outage, rounds: countRounds(outage), isStateKnown, scenario, ...server };
  return { question, guesses };
}

function findScenario(
  { outage, logs, members }: AnalyzedOutage,
  { trace, searched }: Exclude<OutageReproduction, { kind: "ruledOut" }>,
  options: TimerOptions,
): ScenarioFile | null {
  if (trace !== null) return createOutageScenario(trace, outage, logs);
  // Only a trace can confirm timers that are not stated for every member.
  const areTimersStated =
    searched.model.timers.alternatives === undefined &&
    (options.electionTick !== undefined || members.every(({ electionMs }) => electionMs !== null));
  return areTimersStated ? readRejoinScenario(searched, outage, logs) : null;
}

/** The tick advance acts only at a start, so the setting of the members that restart is what counts. */
function findTickAdvance(
  scenario: ScenarioFile,
  members: readonly MemberSettings[],
): "on" | "off" | "unknown" {
  const restarted = members.filter(({ name }) => listRestarted(scenario).includes(name));
  const relevant = restarted.length > 0 ? restarted : members;
  if (relevant.every(({ tickAdvance }) => tickAdvance === true)) return "on";
  return relevant.some(({ tickAdvance }) => tickAdvance === false) ? "off" : "unknown";
}

/** Tests whether whole logs of all voters show the last leader, and what became of it. */
const showsStartOfOutage = ({ outage, logs, shortfall }: AnalyzedOutage): boolean =>
  logs.hasAllLogs(outage.startMs) &&
  shortfall === null &&
  outage.previous !== null &&
  outage.cause.kind !== "unknown";

/**
 * Counts the campaigns of an outage, which the model's worst case is compared with. Returns null if
 * the logs show at most one, and the terms do not rule out that members without a log held more.
 */
function countRounds({ previous, next, events }: Outage): number | null {
  if (previous?.term == null || next?.term == null) return null;
  const campaigns = filterElectionEventsByKind("campaign", events).length;
  if (campaigns > 1) return campaigns;
  return next.term === previous.term + 1 ? 1 : null;
}
