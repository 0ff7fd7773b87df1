/** `quorate explain`: lists the leaders, outages and restarts that etcd's logs show. */

import type { Command } from "commander";

import type { Explanation, LogStatement } from "../../traces/format/explanation.ts";
import { wrapText } from "../../traces/util/format.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";
import { collectRepeatedOption, createFormatOption } from "./options.ts";
import type { CommandContext } from "./options.ts";

export interface ExplainCommandOptions {
  readonly format: "text" | "json" | "html";
  readonly member: readonly string[];
}

export function addExplainCommand(program: Command, { out, setExitCode }: CommandContext): void {
  program
    .command("explain")
    .description("list the leaders, outages and restarts in etcd logs")
    .argument("<log...>", 'log files or directories, or "-" for standard input')
    .option(
      "--member <name=id>",
      "name of a member that the logs identify only by ID; may be repeated",
      collectRepeatedOption,
      [],
    )
    .addOption(createFormatOption("text", "html", "json"))
    .action(async (paths: string[], options: ExplainCommandOptions) => {
      setExitCode(await runExplainCommand(paths, options, out));
    });
}

/**
 * Prints what the logs show.
 *
 * @returns The exit code: 1 if the logs violate an invariant, 3 if they do not show who leads at
 *   their end, and otherwise 0.
 * @throws UsageError if the logs are unreadable.
 */
export async function runExplainCommand(
  paths: readonly string[],
  options: ExplainCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const { parseMemberAlias } = await import("../../traces/logs/ingest/members.ts");
  const { readHistoryFromFiles } = await import("../../traces/logs/ingest/read-files.ts");
  const { explainLogHistory } = await import("../../traces/logs/explain.ts");
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const history = unwrapOrThrowUsageError(await readHistoryFromFiles(paths, { members }));
  const explanation = explainLogHistory(history);
  switch (options.format) {
    case "text":
      out(formatExplanation(explanation));
      break;
    case "json":
      out(JSON.stringify(explanation, null, 1));
      break;
    case "html": {
      const { renderLogPage } = await import("../../traces/render/html/page.tsx");
      out((await renderLogPage(history)).trimEnd());
      break;
    }
  }
  if (explanation.violations.length > 0) return 1;
  return explanation.leader.state === "unknown" ? 3 : 0;
}

/** The maximum number of statements under one heading. JSON output includes all of them. */
const maxStatementsShown = 20;

function formatExplanation(explanation: Explanation): string {
  const { leader, outages, downtimes, violations, notes } = explanation;
  const formatStatement = ({ message, evidence }: LogStatement): string[] => [
    ...wrapText(message, "  ", "  "),
    ...evidence.map((cited) => `    ${cited.file}:${cited.line}: ${cited.message}`),
  ];
  const sections = {
    Leader: [leader],
    Outages: outages,
    "Stops and starts": downtimes,
    "Safety violations": violations,
    Notes: notes.map((message) => ({ message, evidence: [] })),
  };
  const paragraphs: string[] = [];
  for (const [heading, statements] of Object.entries(sections)) {
    if (statements.length === 0) continue;
    const lines = [heading, ...statements.slice(0, maxStatementsShown).flatMap(formatStatement)];
    const omitted = statements.length - maxStatementsShown;
    if (omitted > 0) lines.push(`  ${omitted} more are listed by --format json.`);
    paragraphs.push(lines.join("\n"));
  }
  return paragraphs.join("\n\n");
}
