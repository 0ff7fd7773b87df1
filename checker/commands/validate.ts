/**
 * `quorate validate`: checks whether logs conform to a variant. With `--out`, it also splits the
 * logs into episodes (periods of elections, see histories/episodes.ts) and searches for a trace that
 * reproduces each episode.
 */

import { existsSync, readdirSync } from "node:fs";

import { etcdVariants } from "../../model/cluster/variants.ts";
import { estimateTimers, findLoggedTimers } from "../../traces/logs/history/timers.ts";
import { maxClusterSize } from "../../traces/format/model-schema.ts";
import type { EpisodeMatchSummary, LogValidationReport } from "../../traces/format/documents.ts";
import {
  serializeQuorateDocument,
  writeQuorateDocument,
  writeFileAtomic,
} from "../../traces/format/write.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import { parseMemberAlias } from "../../traces/logs/ingest/members.ts";
import { readHistoryFromFiles } from "../../traces/logs/ingest/read-files.ts";
import { inferElectionTick, validateHistory, rankLikelyVariants } from "../histories/validate.ts";
import { resolveVariant } from "../check/setup.ts";
import { UsageError, unwrapOrThrowUsageError } from "../usage-error.ts";
import { listLinesOutsideEpisodes, splitIntoEpisodes } from "../histories/episodes.ts";
import type { LogEpisode } from "../histories/episodes.ts";
import {
  formatReportNote,
  formatEpisodeReproduction,
  formatValidationReport,
} from "../histories/report.ts";
import { defaultMaxStatesPerEpisode, reproduceEpisode } from "../histories/reproduce.ts";
import type { TimerSettings } from "../histories/reproduce.ts";
import { assertNotVariantModule } from "../variants/load.ts";

export interface ValidateLogsCommandOptions {
  readonly variant: string;
  readonly member: readonly string[];
  readonly electionTick?: number;
  readonly maxSeconds: number;
  readonly format: "text" | "json";
  /**
   * The directory for matching traces. If it is omitted, the command checks each member's log
   * separately and does not search for traces.
   */
  readonly out?: string;
  /** The heartbeat interval in milliseconds. */
  readonly heartbeatInterval?: number;
  /** The maximum number of states to search for each episode. */
  readonly maxStates?: number;
}

const exitCodes = { conforming: 0, nonconforming: 1, unknown: 3 } as const;

/**
 * Checks logs against a variant and, with `--out`, writes the executions that produce them.
 *
 * @returns The exit code: 0 if the logs conform, 1 if they do not, and 3 if that is unknown or a
 * requested trace was not found.
 */
export async function runValidateLogsCommand(
  paths: readonly string[],
  options: ValidateLogsCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  if (options.out === undefined && (options.heartbeatInterval ?? options.maxStates) !== undefined) {
    throw new UsageError(
      "--heartbeat-interval and --max-states apply only to the search for a trace. Add --out DIR to run that search.",
    );
  }
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const history = unwrapOrThrowUsageError(await readHistoryFromFiles(paths, { members }));
  const startMs = Date.now();
  const isTimeUp = (): boolean => Date.now() - startMs > options.maxSeconds * 1000;

  const print = options.format === "text" ? out : () => undefined;
  let validation = validateLogsAgainstVariants(history, options, isTimeUp);
  print(formatValidationReport(validation));
  let exitCode: number = exitCodes[validation.verdict];
  if (options.out !== undefined) {
    const variant = options.variant === "auto" ? validation.variant : options.variant;
    const logEpisodes = splitIntoEpisodes(history);
    const episodes = await writeMatchingTraces(
      history,
      logEpisodes,
      { ...options, variant },
      options.out,
      isTimeUp,
      print,
    );
    const notes = [
      describeSkippedLines(history, logEpisodes),
      describeStaleTraces(options.out, episodes),
    ].filter((note) => note !== null);
    for (const note of notes) print(`\n${formatReportNote(note)}`);
    validation = { ...validation, episodes, notes: [...(validation.notes ?? []), ...notes] };
    const isReproduced =
      episodes.length > 0 && episodes.every(({ stopReason }) => stopReason === null);
    if (exitCode === 0 && !isReproduced) exitCode = exitCodes.unknown;
  }
  if (options.format === "json") {
    out(
      serializeQuorateDocument({
        ...validation,
        run: { seconds: (Date.now() - startMs) / 1000 },
      }).trimEnd(),
    );
  }
  return exitCode;
}

/**
 * Searches for a trace of each episode. Each trace is saved and reported before the next search
 * starts.
 */
async function writeMatchingTraces(
  history: LogHistory,
  episodes: readonly LogEpisode[],
  options: ValidateLogsCommandOptions,
  directory: string,
  isTimeUp: () => boolean,
  print: (text: string) => void,
): Promise<EpisodeMatchSummary[]> {
  const size = episodes[0]?.members.length;
  if (size === undefined) {
    print(
      "\nNo trace was written because the logs do not contain an election or a rejoin\nafter the cluster's bootstrap.",
    );
    return [];
  }
  if (size < 3 || size > maxClusterSize) {
    print(
      `\nNo trace was written because the search requires 3 to ${maxClusterSize} members, but the logs\nmention ${size}.`,
    );
    return [];
  }
  const { renderTracePage } = await import("../../traces/render/html/page.tsx");
  const variant = resolveVariant(options.variant);
  const timers = resolveTimers(history, options);
  const limits = { maxStates: options.maxStates ?? defaultMaxStatesPerEpisode, isTimeUp };
  const matches: EpisodeMatchSummary[] = [];
  for (const [i, episode] of episodes.entries()) {
    const reproduction = reproduceEpisode(episode, variant, timers, limits);
    const { match, trace } = reproduction;
    const stem = `episode-${i + 1}${match.stopReason === null ? "" : ".prefix"}`;
    const jsonPath = unwrapOrThrowUsageError(
      writeQuorateDocument(directory, `${stem}.trace.json`, trace),
    );
    const htmlPath = unwrapOrThrowUsageError(
      writeFileAtomic(directory, `${stem}.html`, await renderTracePage(trace, { jsonPath })),
    );
    const title = `Episode ${i + 1} of ${episodes.length}`;
    print(
      `\n${formatEpisodeReproduction(title, reproduction, timers.source, [jsonPath, htmlPath])}`,
    );
    matches.push({ ...match, trace: `${stem}.trace.json` });
    if (match.stopReason === "time") break;
  }
  const reproduced = matches.filter(({ stopReason }) => stopReason === null).length;
  if (episodes.length > 1) print(`\nReproduced ${reproduced} of ${episodes.length} episodes.`);
  return matches;
}

/**
 * Returns a note about the election lines that no trace covers because they lie outside all
 * episodes. Returns null if there are no such lines.
 */
function describeSkippedLines(history: LogHistory, episodes: readonly LogEpisode[]): string | null {
  const skipped = listLinesOutsideEpisodes(history, episodes);
  const place = skipped.at(-1)?.line.location;
  if (place === undefined) return null;
  return (
    `the traces do not cover ${skipped.length} of the election lines, such as ${place.file}:${place.line}. ` +
    "The search skips the bootstrap and periods in which the leader does not change"
  );
}

/**
 * Returns a note about traces from an earlier run in the output directory, which could be mistaken
 * for results of this run. Returns null if there are none.
 */
function describeStaleTraces(
  directory: string,
  matches: readonly EpisodeMatchSummary[],
): string | null {
  const isDirectory = existsSync(`${directory}/.`);
  const stale = (isDirectory ? readdirSync(directory) : []).filter(
    (name) =>
      /^episode-\d+(\.prefix)?\.trace\.json$/.test(name) &&
      matches.every(({ trace }) => trace !== name),
  );
  if (stale.length === 0) return null;
  return `${directory} also contains results of an earlier run: ${stale.join(", ")}`;
}

/**
 * Determines the heartbeat interval and the election timeout. Each is taken from the first
 * available source: the options, the startup lines in the logs, an estimate from the logs, or
 * etcd's default.
 */
function resolveTimers(
  history: LogHistory,
  options: ValidateLogsCommandOptions,
): TimerSettings & { source: string } {
  const logged = findLoggedTimers(history);
  const tickMs = options.heartbeatInterval ?? logged?.heartbeatMs;
  const ticks = options.electionTick ?? logged?.electionTick;
  if (tickMs !== undefined && ticks !== undefined) {
    const isLogged = tickMs === logged?.heartbeatMs && ticks === logged.electionTick;
    return {
      tickMs,
      electionTick: Math.max(2, ticks),
      source: isLogged ? "from the logs" : "set or overridden by options",
    };
  }
  const estimated = estimateTimers(history);
  const guess = estimated === null ? "assumed to be etcd's defaults" : "estimated from the logs";
  return {
    tickMs: tickMs ?? estimated?.heartbeatMs ?? 100,
    electionTick: ticks ?? estimated?.electionTick ?? inferElectionTick(history),
    source: `${guess}; use --heartbeat-interval and --election-tick to set them`,
  };
}

/**
 * Validates the logs against the given variant or, for "auto", against the best-matching of the
 * variants that may have written them. The report also lists the other variants that match at least
 * as well.
 */
export function validateLogsAgainstVariants(
  history: LogHistory,
  { variant, electionTick }: Pick<ValidateLogsCommandOptions, "variant" | "electionTick">,
  isTimeUp: () => boolean,
): LogValidationReport {
  const ticks = electionTick ?? inferElectionTick(history);
  const validateAs = (name: string): VariantValidation =>
    validateHistory(
      history,
      { variant: assertNotVariantModule(resolveVariant(name), "validate"), electionTick: ticks },
      isTimeUp,
    );
  const validations = (variant === "auto" ? rankLikelyVariants(history) : [variant]).map(
    validateAs,
  );
  const [found] = validations.toSorted((a, b) => scoreValidation(b) - scoreValidation(a));
  if (found === undefined) throw new Error("there is no variant to validate against");
  if (found.lines.raft === 0) {
    throw new UsageError(
      "the logs do not contain any Raft lines about terms, votes or leaders, so there is nothing to validate. " +
        "Provide info-level logs that include a restart or an election.",
    );
  }
  const others = etcdVariants.filter(({ name }) => name !== found.variant && !isTimeUp());
  const otherConformingVariants = others.filter(({ name }) =>
    explainsAsWell(validateAs(name), found),
  );
  return { ...found, otherConformingVariants: otherConformingVariants.map(({ name }) => name) };
}

type VariantValidation = Omit<LogValidationReport, "otherConformingVariants">;

/** Scores a validation. The best score, 0, means that all lines match and none is missing. */
const scoreValidation = ({ verdict, lines }: VariantValidation): number =>
  verdict === "conforming" ? -lines.missing : lines.matched - 2 * lines.raft;

/**
 * Tests whether the logs also conform to the variant of `other`, without assuming more missing
 * lines than `found` does.
 */
const explainsAsWell = (other: VariantValidation, found: VariantValidation): boolean =>
  other.verdict === "conforming" &&
  (found.verdict !== "conforming" || scoreValidation(other) >= scoreValidation(found));
