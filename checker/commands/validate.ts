/**
 * `quorate validate`: checks whether logs conform to a variant. With `--out`, it also splits the
 * logs into episodes (periods of elections, see histories/episodes.ts) and searches for a trace that
 * reproduces each episode.
 */

import { existsSync, readdirSync } from "node:fs";

import type { Command } from "commander";

import { maxClusterSize } from "../../traces/format/model-schema.ts";
import type {
  EpisodeMatchSummary,
  LogValidationReport,
  Trace,
} from "../../traces/format/documents.ts";
import {
  serializeQuorateDocument,
  writeQuorateDocument,
  writeFileAtomic,
} from "../../traces/format/write.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import type { LogSource } from "../../traces/logs/ingest/read-files.ts";
import { resolveVariant } from "../options/setup.ts";
import { UsageError, unwrapOrThrowUsageError } from "../usage-error.ts";
import type { LogLineToReproduce } from "../histories/conformance/expected-lines.ts";
import type { LogEpisode } from "../histories/reproduction/episodes.ts";
import type { EpisodeReproduction } from "../histories/reproduction/reproduce.ts";
import { formatList, formatWithThousandsSeparators, wrapText } from "../../traces/util/format.ts";
import { describeNetworkModel } from "../histories/reproduction/describe-network.ts";
import {
  collectRepeatedOption,
  createFormatOption,
  createMillisecondsParser,
  parseDurationSeconds,
  createIntegerParser,
  addQuietOption,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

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

export function addValidateLogsCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addQuietOption(program.command("validate"))
    .description("check etcd's logs, or the linearizability of Jepsen histories")
    .argument("<file...>", 'logs, histories or directories, or "-" for standard input')
    .option(
      "--variant <name>",
      "a variant name, a .json file, or auto to use the version in the logs",
      "auto",
    )
    .option(
      "--member <name=id>",
      "name of a member that the logs identify only by ID; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option(
      "--election-tick <ticks>",
      "election timeout in ticks, if the logs do not state it",
      createIntegerParser(2),
    )
    .option(
      "--initial-value <edn>",
      "the value with which each register of a history starts (default: nil)",
    )
    .option(
      "--out <dir>",
      "write the executions that produce the logs, or the timeline of a history, to this directory",
    )
    .option(
      "--heartbeat-interval <time>",
      "with --out: the heartbeat interval, such as 100ms, if the logs do not state it",
      createMillisecondsParser(1),
    )
    .option(
      "--max-states <n>",
      "state limit for each history or, with --out, for each period of elections in logs (default: 20000 for logs)",
      createIntegerParser(1),
    )
    .option(
      "--max-seconds <time>",
      "stop after this time, such as 90s, and report the verdict as unknown",
      parseDurationSeconds,
      60,
    )
    .addOption(createFormatOption("text", "json"))
    .action(async (paths: string[], options: ValidateLogsCommandOptions, command: Command) => {
      const { classifyFiles } = await import("../../traces/jepsen/client-files.ts");
      const files = unwrapOrThrowUsageError(await classifyFiles(paths));
      if (files.some(({ isHistory }) => isHistory)) {
        const { validateClientHistories } = await import("./validate-histories.ts");
        setExitCode(await validateClientHistories(files, command, out));
      } else if (command.getOptionValue("initialValue") !== undefined) {
        throw new UsageError("--initial-value applies to a client history, not to etcd's logs.");
      } else setExitCode(await runValidateLogsCommand(files, options, out));
    });
}

const exitCodes = { conforming: 0, nonconforming: 1, unknown: 3, unsupported: 3 } as const;

/**
 * Checks logs against a variant and, with `--out`, writes the executions that produce them.
 *
 * @returns The exit code: 0 if the logs conform, 1 if they do not, and 3 if that is unknown or a
 * requested trace was not found.
 */
export async function runValidateLogsCommand(
  paths: readonly LogSource[],
  options: ValidateLogsCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  if (options.out === undefined && (options.heartbeatInterval ?? options.maxStates) !== undefined) {
    throw new UsageError(
      "--heartbeat-interval and --max-states apply only to the search for a trace. Add --out DIR to run that search.",
    );
  }
  const { parseMemberAlias } = await import("../../traces/logs/ingest/members.ts");
  const { readHistoryFromFiles } = await import("../../traces/logs/ingest/read-files.ts");
  const { listLinesOutsideEpisodes, splitIntoEpisodes } =
    await import("../histories/reproduction/episodes.ts");
  const { validateLogsAgainstVariants } =
    await import("../histories/conformance/select-variant.ts");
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
      describeSkippedLines(listLinesOutsideEpisodes(history, logEpisodes)),
      describeStaleTraces(options.out, episodes),
    ].filter((note) => note !== null);
    for (const note of notes) print(`\n${formatReportNote(note)}`);
    validation = { ...validation, episodes, notes: [...(validation.notes ?? []), ...notes] };
    const isReproduced =
      episodes.length === logEpisodes.length &&
      episodes.every(({ stopReason }) => stopReason === null);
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
  const { defaultMaxStatesPerEpisode, reproduceEpisode } =
    await import("../histories/reproduction/reproduce.ts");
  const { resolveTimers } = await import("../histories/reproduction/timers.ts");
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
function describeSkippedLines(skipped: readonly LogLineToReproduce[]): string | null {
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

const formatQuantity = (count: number, noun: string): string =>
  `${formatWithThousandsSeparators(count)} ${noun}${count === 1 ? "" : "s"}`;

/** Formats a sentence as a wrapped paragraph that starts with "Note:". */
const formatReportNote = (note: string): string =>
  wrapText(`Note: ${note}.`, "", "  ", 79).join("\n");

const maxPrintedViolations = 5;

/**
 * Formats the conformance verdict and, if the logs do not conform, the first log line that the
 * model cannot produce.
 */
function formatValidationReport(validation: LogValidationReport): string {
  const {
    verdict,
    variant,
    lines,
    firstImpossibleLine,
    nearMisses,
    violations,
    otherConformingVariants,
  } = validation;
  const condition = `if ${lines.missing === 1 ? "a line is" : `${formatWithThousandsSeparators(lines.missing)} lines are`} missing`;
  const headlines = {
    conforming: `The logs conform to ${variant}${lines.missing === 0 ? "" : ` ${condition}`}`,
    nonconforming: `The logs do not conform to ${variant}`,
    unknown: `It is unknown whether the logs conform to ${variant}`,
    unsupported: `The logs use a feature that the model does not support`,
  };
  const violated = formatList([...new Set(violations.map(({ invariant }) => invariant))]);
  const output = [
    violations.length > 0
      ? `The logs violate ${violated}.`
      : `${headlines[verdict]}: ${lines.matched} of ${lines.raft} Raft lines match.`,
  ];
  for (const { invariant, message, lines: cited } of violations.slice(0, maxPrintedViolations)) {
    output.push("", ...wrapText(`${invariant}: ${message}`, "", "  ", 79));
    for (const { member, file, line, text } of cited)
      output.push(`  ${member}, ${file}:${line}`, `    ${text}`);
  }
  if (violations.length > maxPrintedViolations)
    output.push("", `Use --format json to see all ${violations.length} violations.`);
  if (violations.length > 0 && firstImpossibleLine !== null) output.push("");
  if (firstImpossibleLine !== null) {
    const { member, file, line, text } = firstImpossibleLine;
    output.push(`First impossible line (${member}, ${file}:${line}):`, `  ${text}`);
    if (nearMisses.length > 0)
      output.push("Closest steps of the model, and why they do not match:");
    for (const { action, guard } of nearMisses)
      output.push(`  Step      ${action}`, `  Reason    ${guard}`);
    output.push(`No sequence of messages causes ${member} to log this line.`);
    output.push("Longest conforming prefix:");
    for (const { member, matchedLines, totalLines, lastLine } of validation.longestPrefix) {
      const end = lastLine === null ? "" : `, up to line ${lastLine}`;
      output.push(`  ${member}: ${matchedLines} of ${totalLines} lines${end}`);
    }
  }
  if (otherConformingVariants.length > 0) {
    const label = `${verdict === "conforming" ? "Other variants" : "Variants"} to which the logs conform`;
    output.push(...wrapText(`${label}: ${otherConformingVariants.join(", ")}.`, "", "  ", 79));
  }
  for (const note of validation.notes ?? []) output.push(formatReportNote(note));
  return output.join("\n");
}

/** A voter logs at least this many lines in an election. */
const minLinesOfElection = 3;

const stopReasons: Record<NonNullable<EpisodeMatchSummary["stopReason"]>, string> = {
  states: "reached the --max-states limit",
  time: "reached the --max-seconds limit",
  exhausted: "did not find a matching execution from the inferred initial state",
};

/**
 * Formats the result of searching for a trace that reproduces one episode, which is the part of the
 * logs from a restart or leader loss until the members agree on a leader (see histories/episodes.ts).
 *
 * @param timerSource - A description of where the heartbeat interval and the election timeout were
 *   taken from.
 * @param files - The paths under which the trace was saved.
 */
function formatEpisodeReproduction(
  title: string,
  { match, trace }: EpisodeReproduction,
  timerSource: string,
  files: readonly string[],
): string {
  const { restarted, firstLine, blockingLine, stopReason, leader, tickMs, electionTick } = match;
  const event = restarted === null ? "election" : `${restarted} rejoins`;
  const output = [`${title}: ${event} (${firstLine.file}:${firstLine.line})`];
  const indent = " ".repeat(12);
  const add = (label: string, text: string): void => {
    output.push(...wrapText(text, `  ${label.padEnd(10)}`, indent, 79));
  };
  const matched = `${match.matchedLines} of ${formatQuantity(match.lines, "election line")}`;
  const states = formatQuantity(match.states, "state");
  if (stopReason === null) {
    add(
      "Result",
      `reproduced ${matched} in ${formatQuantity(trace.steps.length, "step")} (${states})`,
    );
    const end =
      leader === null
        ? "there is no leader"
        : `${leader.member} is the leader in term ${leader.term}`;
    const seconds = (match.durationMs / 1000).toFixed(1);
    add(
      "Outcome",
      `${end} after ${seconds} s and ${formatQuantity(match.electionRounds, "election round")}`,
    );
    if (trace.kind === "counterexample") add("Violates", trace.property);
  } else if (match.lines < minLinesOfElection) {
    add(
      "Result",
      `not reproduced: there is too little to go on (${formatQuantity(match.lines, "election line")})`,
    );
  } else {
    add("Result", `not reproduced: the search ${stopReasons[stopReason]} (${states})`);
    add("Prefix", `the longest execution found matches ${matched}`);
  }
  if (blockingLine !== null) {
    const { member, file, line, text } = blockingLine;
    output.push(`  Unmatched ${member}, ${file}:${line}`, `${indent}${text}`);
  }
  add("Network", describeNetworkModel(trace));
  add("Assumed", describeInferredFaults(trace));
  if (match.membersWithoutLog.length > 0) {
    const names = match.membersWithoutLog.join(", ");
    add("No log", `${names} (steps and election rounds are inferred)`);
  }
  add(
    "Timers",
    `heartbeat ${tickMs} ms, election timeout ${tickMs * electionTick} ms (${timerSource})`,
  );
  add("Clocks", describeClocks(trace));
  for (const [i, file] of files.entries())
    output.push(`${i === 0 ? "  Trace     " : indent}${file}`);
  return output.join("\n");
}

const faultPhrases: Readonly<Record<string, string>> = {
  crash: "stops",
  restart: "restarts",
  isolate: "is partitioned",
  heal: "reconnects",
  pause: "is paused",
  resume: "resumes",
};

/** Describes the faults and client writes that a trace assumes in order to match the logs. */
function describeInferredFaults({ steps }: Trace): string {
  const assumptions = steps.flatMap(({ action: { kind }, member }) =>
    kind in faultPhrases ? `${member} ${faultPhrases[kind]}` : [],
  );
  const losses = steps.filter(({ action }) => action.kind === "lose").length;
  if (losses > 0) assumptions.push(formatQuantity(losses, "lost message"));
  const writes = steps.filter(({ action }) => action.kind === "propose").length;
  if (writes > 0) assumptions.push(formatQuantity(writes, "client write"));
  return assumptions.length === 0
    ? "no further crash, partition, message loss or client write"
    : assumptions.join(", ");
}

function describeClocks({ history }: Trace): string {
  const clocks = Object.values(history?.clockStartMs ?? {});
  if (history === undefined || clocks.length === 0) return "no timestamps were compared";
  const skewMs = Math.max(...clocks) - Math.min(...clocks);
  return `the timestamps match, assuming ${skewMs} ms of clock skew and up to ${history.toleranceMs} ms of jitter`;
}
