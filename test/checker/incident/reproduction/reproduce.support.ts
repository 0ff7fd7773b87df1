/** Shared by reproduce.test.ts and reproduce.slow.test.ts. */

import { fileURLToPath } from "node:url";

import { listEpisodeLines, splitIntoEpisodes } from "#checker/incident/reproduction/episodes.ts";
import {
  reproduceEpisode,
  type EpisodeReproduction,
} from "#checker/incident/reproduction/reproduce.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { collectLogObservations } from "#traces/logs/history/observations.ts";
import { getVariantByName } from "#test/checker/incident/helpers.ts";
import { Limits } from "#checker/explore/limits.ts";
import { assertTraceMatchesLogs } from "./matching.ts";

/** Lists the episodes in which a leader is elected or, if there are none, all episodes. */
export function listDisruptions(history: LogHistory) {
  const episodes = splitIntoEpisodes(collectLogObservations(history));
  const elections = episodes.filter((episode) =>
    listEpisodeLines(episode).some(
      ({ kind }) => kind === "electedLeader" || kind === "changedLeader",
    ),
  );
  return elections.length > 0 ? elections : episodes;
}

export const recording = (name: string): string =>
  fileURLToPath(new URL(`rejoins/${name}`, import.meta.url));

export async function reproduce(
  history: LogHistory,
  { episode = 0, variant = "etcd-3.1.4", tickMs = 300, electionTick = 5, maxStates = 20_000 } = {},
): Promise<EpisodeReproduction> {
  const limits = new Limits({ maxStates });
  const result = await reproduceEpisode(
    listDisruptions(history)[episode]!,
    getVariantByName(variant),
    { tickMs, electionTick },
    limits,
  );
  if (result.trace !== null) assertTraceMatchesLogs(result.trace, history);
  return result;
}
