/** `quorate validate`: checks the invariants of logs, and the linearizability of histories. */

import { Option, type Command } from "commander";

import { dataTypeNames } from "#checker/reports/linearizability.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { defaultMaxSeconds } from "#checker/plan/default-limits.ts";
import { hideLocalPaths } from "#traces/util/files.ts";
import { UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import {
  addLogOptions,
  createFormatOption,
  parseDurationSeconds,
  createIntegerParser,
  addQuietOption,
  type CommandContext,
} from "./options.ts";
import { formatValidationReport } from "#checker/cli/output/validation-report.ts";
import {
  reportReading,
  setPartialReport,
  startCommandClock,
} from "#checker/cli/output/supervisor.ts";
import { runReplayCommand, selectWorstCode } from "./replay.ts";

export interface ValidateLogsCommandOptions {
  readonly member: readonly string[];
  readonly maxSeconds?: number;
  readonly format: "text" | "json";
}

export function addValidateLogsCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addLogOptions(addQuietOption(program.command("validate")))
    .description("check invariants in etcd's logs, or a Jepsen history")
    .argument("<file...>", 'logs, histories or directories, or "-" for standard input')
    .addOption(
      new Option("--data-type <name>", "data type of a history (default: inferred)").choices(
        dataTypeNames,
      ),
    )
    .option("--independent", "read a history's values as [key value] (default: inferred)")
    .option("--no-independent", "do not read them as [key value]")
    .option("--initial-value <edn>", 'first value of each key (default: nil, or "" for kv)')
    .option("--out <dir>", "write the timeline of each history to this directory")
    .option("--max-states <n>", "state limit for each history", createIntegerParser(1))
    .option(
      "--max-seconds <time>",
      `stop after this time, such as 90s, and report the verdict as unknown (default: ${defaultMaxSeconds})`,
      parseDurationSeconds,
    )
    .addOption(createFormatOption("text", "json"))
    .action(async (paths: string[], options: ValidateLogsCommandOptions, command: Command) => {
      const given = command.options.flatMap((option) =>
        command.getOptionValueSource(option.attributeName()) === "cli" ? option.long! : [],
      );
      setExitCode(await runValidateLogsCommand(paths, options, out, given));
    });
}

const historyOptions = ["--data-type", "--independent", "--initial-value", "--out", "--max-states"];

const exitCodes = { consistent: 0, violated: 1, unknown: 3 } as const;

/**
 * Checks all logs and histories among the files, and prints the reports.
 *
 * @returns The exit code: 1 if any check fails, or else 3 if one is undecided.
 */
export async function runValidateLogsCommand(
  paths: readonly string[],
  options: ValidateLogsCommandOptions,
  out: (text: string) => void,
  givenFlags: readonly string[] = [],
): Promise<number> {
  const startSearches = startCommandClock(options);
  const { classifyFiles } = await import("#checker/jepsen/client-files.ts");
  const { parseMemberAlias } = await import("#traces/logs/parse/member-names.ts");
  const { notText } = await import("#traces/logs/files/lines.ts");
  const { readHistoryFromFiles } = await import("#traces/logs/parse/read-logs.ts");
  const { noEtcdLine } = await import("#traces/logs/parse/unread.ts");
  const { countLinesToValidate, validateLogs } =
    await import("#checker/incident/invariants/validate.ts");
  const { listRepairNotes } = await import("#checker/incident/render/repairs.ts");
  const { listSkipNotes, validateClientHistories } = await import("./validate-histories.ts");
  const files = await classifyFiles(paths);
  const isPlain = givenFlags.every((flag) => /^--(quiet|max-seconds|max-memory)$/.test(flag));
  if (isPlain && files.length > 0 && files.every(({ isTrace }) => isTrace))
    return selectWorstCode(files.map(({ name }) => runReplayCommand(name, out)));
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const others = files.filter(({ isHistory }) => !isHistory);
  const read = await readHistoryFromFiles(others, { members, onProgress: reportReading });
  const logs = read.ok && countLinesToValidate(read.value) > 0 ? read.value.sources : [];
  const rest = files.filter(({ name }) => !logs.some(({ file }) => file === name));
  const [hasLogs, hasHistories] = [logs.length > 0, others.length < files.length];
  for (const { name, otherFormat, isNamed } of rest)
    if (otherFormat !== undefined && (isNamed || !(hasLogs || hasHistories)))
      throw new UsageError(
        `${name}: ${otherFormat} cannot be checked. Expected a log of etcd or a Jepsen history.`,
      );
  for (const flag of givenFlags) {
    if (!hasHistories && historyOptions.includes(flag))
      throw new UsageError(
        `${flag} applies to a client history, not to etcd's logs. "quorate incident" finds their traces.`,
      );
    if (hasHistories && !hasLogs && flag === "--member")
      throw new UsageError(`${flag} applies to etcd's logs, not to a client history.`);
  }
  if (hasHistories && !hasLogs) return validateClientHistories(rest, options, out);

  const [history, startMs] = [unwrapOrThrowUsageError(read), Date.now()];
  startSearches(defaultMaxSeconds);
  setPartialReport(() => ({ text: "", exitCode: exitCodes.unknown }));
  // Jepsen saves plots, binary files and its own log beside the logs.
  const unreadable = history.unreadable!.filter(
    ({ reason }) => !hasHistories || ![notText, noEtcdLine].includes(reason),
  );
  const validation = validateLogs({ ...history, unreadable });
  const skipped = rest.filter(({ name }) => history.otherFiles!.includes(name));
  const notes = [
    ...listRepairNotes(history),
    ...validation.notes,
    ...listSkipNotes(hasHistories ? [] : skipped),
  ];
  const report = { ...validation, notes, run: { seconds: (Date.now() - startMs) / 1000 } };
  if (options.format === "text") out(formatValidationReport(report) + (hasHistories ? "\n" : ""));
  const names = files.map(({ name }) => name);
  const shared = hideLocalPaths(report, names);
  if (hasHistories) return validateClientHistories(rest, options, out, shared);
  if (options.format === "json") out(serializeQuorateDocument(shared).trimEnd());
  return exitCodes[report.verdict];
}
