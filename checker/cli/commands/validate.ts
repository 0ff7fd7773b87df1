/** `quorate validate`: checks whether logs conform to a variant, or histories are linearizable. */

import { Option, type Command } from "commander";

import { dataTypeNames } from "../../../traces/format/linearizability.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import type { LogSource } from "../../../traces/logs/ingest/read-files.ts";
import { defaultMaxSeconds } from "../../check/limits.ts";
import { UsageError, unwrapOrThrowUsageError } from "../../usage-error.ts";
import {
  addLogOptions,
  createFormatOption,
  parseDurationSeconds,
  createIntegerParser,
  addQuietOption,
  type CommandContext,
} from "./options.ts";
import { formatValidationReport } from "../output/validation-report.ts";
import { setPartialReport, startCommandClock } from "../output/supervisor.ts";

export interface ValidateLogsCommandOptions {
  readonly variant: string;
  readonly member: readonly string[];
  readonly electionTick?: number;
  readonly maxSeconds?: number;
  readonly format: "text" | "json";
}

export function addValidateLogsCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addLogOptions(addQuietOption(program.command("validate")))
    .description("check etcd's logs, or the linearizability of Jepsen histories")
    .argument("<file...>", 'logs, histories or directories, or "-" for standard input')
    .option(
      "--variant <name>",
      "a variant name, a .json file, or auto to use the version in the logs",
      "auto",
    )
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
      const startSearches = startCommandClock(options);
      const { classifyFiles } = await import("../../../traces/jepsen/client-files.ts");
      const files = unwrapOrThrowUsageError(await classifyFiles(paths));
      if (files.some(({ isHistory }) => isHistory)) {
        rejectOptions(command, logOptions, "applies to etcd's logs, not to a client history.");
        const { validateClientHistories } = await import("./validate-histories.ts");
        setExitCode(await validateClientHistories(files, options, out));
      } else {
        rejectOptions(
          command,
          historyOptions,
          `applies to a client history, not to etcd's logs. "quorate incident" finds their traces.`,
        );
        setExitCode(await runValidateLogsCommand(files, options, out, startSearches));
      }
    });
}

const logOptions = ["--variant", "--member", "--election-tick"];
const historyOptions = ["--data-type", "--independent", "--initial-value", "--out", "--max-states"];

function rejectOptions(command: Command, flags: readonly string[], problem: string): void {
  const given = command.options.find(
    (option) =>
      flags.includes(option.long!) &&
      command.getOptionValueSource(option.attributeName()) === "cli",
  );
  if (given !== undefined) throw new UsageError(`${given.long} ${problem}`);
}

const exitCodes = { conforming: 0, nonconforming: 1, unknown: 3, unsupported: 3 } as const;

/**
 * Checks logs against a variant, and prints the report.
 *
 * @returns The exit code: 0 if the logs conform, 1 if they do not, and 3 if that is unknown.
 */
export async function runValidateLogsCommand(
  paths: readonly LogSource[],
  options: ValidateLogsCommandOptions,
  out: (text: string) => void,
  startSearches = startCommandClock(options),
): Promise<number> {
  const { parseMemberAlias } = await import("../../../traces/logs/ingest/members.ts");
  const { readHistoryFromFiles } = await import("../../../traces/logs/ingest/read-files.ts");
  const { validateLogsAgainstVariants } =
    await import("../../histories/conformance/select-variant.ts");
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const history = unwrapOrThrowUsageError(await readHistoryFromFiles(paths, { members }));
  const startMs = Date.now();
  const budget = startSearches(defaultMaxSeconds);
  setPartialReport(() => ({ text: "", exitCode: exitCodes.unknown }));

  const validation = await validateLogsAgainstVariants(history, options, budget);
  const run = { seconds: (Date.now() - startMs) / 1000 };
  out(
    options.format === "json"
      ? serializeQuorateDocument({ ...validation, run }).trimEnd()
      : formatValidationReport(validation),
  );
  return exitCodes[validation.verdict];
}
