/**
 * Shortens an *episode*, a run of election lines, to the part that a trace is likeliest to match.
 *
 *     10:00:01  b is starting a new election at term 2       the leader, a, is cut off
 *     10:00:01  b became leader at term 3                    the outage ends
 *     10:00:04  a is starting a new election at term 2       and so on, until the network heals
 *
 * The campaigns of a belong to the episode, but a trace of the outage does not need them. We also drop
 * the end of an episode that is too long to search, or that some member's log does not cover.
 */

import {
  listEpisodeLines,
  truncateEpisode,
  type LogEpisode,
} from "#checker/incident/reproduction/episodes.ts";
import { findUnloggedMessages } from "#traces/logs/history/missing-lines.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { Outage } from "./outages.ts";

/** The beginning of an episode, and the reason to leave out the rest. */
export interface EpisodePart {
  readonly episode: LogEpisode;
  readonly reason: "logEnds" | "tooLong" | "recovered";
}

/** Returns the part of an episode that is likeliest to match, or null if that is all of it. */
export function selectFirstPart(
  episode: LogEpisode,
  outage: Outage,
  logs: LogAnalysis,
): EpisodePart | null {
  const firstCampaigns = isTooLong(episode) ? keepFirstCampaigns(episode) : null;
  const shortened = firstCampaigns ?? dropLinesAfterRecovery(episode, outage, logs);
  const covered = dropUncoveredEnd(shortened ?? episode, logs);
  if (covered !== null) return { episode: covered, reason: "logEnds" };
  return shortened && { episode: shortened, reason: firstCampaigns ? "tooLong" : "recovered" };
}

/** The search reaches its state limit long before it has matched this many lines. */
const maxEpisodeLines = 3000;
const campaignsOfLongEpisode = 10;

/** Tests whether an episode has too many lines, or so many that the parser skipped some. */
function isTooLong(episode: LogEpisode): boolean {
  const lines = listEpisodeLines(episode);
  return lines.length > maxEpisodeLines || lines.some(({ line }) => line.followsDroppedLines);
}

function keepFirstCampaigns(episode: LogEpisode): LogEpisode | null {
  const campaigns = listEpisodeLines(episode).filter(({ kind }) => kind === "startingElection");
  const firstDropped = campaigns[campaignsOfLongEpisode];
  return firstDropped === undefined ? null : truncateEpisode(episode, firstDropped.position);
}

/**
 * Ends an episode at the first pause once the new leader is stable. Old messages can arrive much later,
 * when a partition heals or a slow disk releases them, so the episode may end before such a message
 * even if the leader is not stable yet.
 */
function dropLinesAfterRecovery(
  episode: LogEpisode,
  outage: Outage,
  logs: LogAnalysis,
): LogEpisode | null {
  const { order, maxTimeoutMs, normalPauseMs } = logs.during(outage);
  let previousMs: number | undefined;
  for (const { kind, position } of listEpisodeLines(episode)) {
    const { timeMs } = order.all[position]!;
    const isOldMessage = kind === "lowerTerm";
    const isAfterRecovery = timeMs > outage.endMs + (isOldMessage ? 0 : maxTimeoutMs);
    const followsPause = previousMs !== undefined && timeMs > previousMs + normalPauseMs;
    if (isAfterRecovery && followsPause) return truncateEpisode(episode, position);
    previousMs = timeMs;
  }
  return null;
}

/** Ends an episode before the first campaign in which a member takes part after its log has ended. */
function dropUncoveredEnd(episode: LogEpisode, { history }: LogAnalysis): LogEpisode | null {
  const unlogged = findUnloggedMessages(history.members);
  const lines = listEpisodeLines(episode);
  const firstUncovered = lines.findIndex(({ line }) => unlogged.has(line));
  if (firstUncovered === -1) return null;
  // Nothing would be left of an episode that ended before its first line.
  const campaign = lines
    .slice(1, firstUncovered)
    .findLast(({ kind }) => kind === "startingElection");
  return campaign === undefined ? null : truncateEpisode(episode, campaign.position);
}
