/**
 * Words the verdict of a search, its failures and its size. The terminal output, the HTML report and
 * the JUnit XML share these sentences. The longer account of what was tested is in summary/.
 */

import type { Replays } from "#checker/real-code/failures/saved-run.ts";
import { findReasonForUnknown } from "#checker/verdict/real-code.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { endSentence, formatCountWithNoun, formatDuration, truncate } from "#traces/util/format.ts";
import { quoteForShell } from "#traces/util/shell.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";
import { describeResemblance } from "./summary/known-failures.ts";
import { describeUnreachedGoal } from "./summary/not-reached.ts";
import { formatAmount, formatClusterSizes } from "./summary/quantities.ts";

const maxReasonLength = 300;

/**
 * Returns the first sentence of the output, without the word FAIL or UNKNOWN.
 *
 * @param command - The adapter's command, used if the adapter has no name. Pass it only for the
 *   terminal: files are shared with others, and an argument may be a secret.
 */
export function stateTestHeadline(report: TestReport, command?: readonly string[]): string {
  const { answer, failures, known } = report;
  if (failures[0] !== undefined) return describeFailure(failures[0]);

  const adapter = nameAdapter(report.name, command);
  const steps = formatAmount(report.steps, "step");
  if (answer === "pass")
    return `No ${known ? "new " : ""}violation found in ${adapter} after ${steps}.`;

  switch (findReasonForUnknown(report)) {
    case "notBegun":
      return "The search was stopped before the adapter had begun a run.";
    case "endedEarly":
      return `The search ended early, after ${steps} of ${adapter}. It had found no violation.`;
    case "unreachedGoal":
      return `${describeUnreachedGoal(report.unreachedGoals![0]!)} So the scenario was not tested as written.`;
    case "noWrite":
      return `No write was applied in ${steps} of ${adapter}, so nearly nothing was checked.`;
    case "idleRestarts":
      return `No restart changed anything in ${steps} of ${adapter}. The adapter must discard the member's memory when it restarts it.`;
    case "cutRecovery":
      return `--max-seconds ended the search after ${steps} of ${adapter}, during a recovery that may have been stuck.`;
    case null:
      return `No recovery was completed in ${steps} of ${adapter}, so --max-rounds was not checked.`;
  }
}

function nameAdapter(name: string | undefined, command?: readonly string[]): string {
  if (name) return toPlainLine(name);
  return command === undefined ? "the adapter" : toPlainLine(command.join(" "));
}

/** For example: "StateMachineSafety: member 3 applied …. It happened again in 10 of 10 replays." */
export function describeFailure({
  property,
  reason,
  replays,
  isShrunk,
  resembles = [],
}: Pick<ReportedFailure, "property" | "reason" | "replays" | "isShrunk" | "resembles">): string {
  const sentences = [
    `${property}: ${endSentence(truncate(reason, maxReasonLength))}`,
    describeReplays(replays),
  ];
  // Shrinking needs a failure that reproduces, so the advice would not help otherwise.
  const mayReproduce = replays.count === 0 || replays.reproduced > 0;
  if (isShrunk === false && mayReproduce)
    sentences.push('The run is not fully shrunk: "replay --shrink" does that.');
  if (resembles.length > 0) sentences.push(describeResemblance(property, resembles));
  return sentences.join(" ");
}

function describeReplays({ count, reproduced }: Replays): string {
  if (count === 0) return "The search ended before that could be repeated.";
  const replays = formatCountWithNoun(count, "replay");
  if (reproduced === 0) return `That did not happen again in ${replays}.`;
  return `It happened again in ${reproduced} of ${replays}.`;
}

/**
 * Returns the command that reproduces a failure. If the adapter's command cannot be quoted safely
 * for every shell, the placeholder COMMAND stands for it.
 *
 * @param command - The adapter's command. As in `stateTestHeadline`, pass it only for the terminal.
 */
export function formatReplayCommand(
  file: string,
  command: readonly string[] = ["COMMAND"],
): string {
  const words = command.map((word) => quoteForShell(toPlainLine(word)));
  const isExact = command.every((word, i) => [word, `"${word}"`].includes(words[i]!));
  return `npx quorate replay ${quoteForShell(toPlainLine(file))} -- ${isExact ? words.join(" ") : "COMMAND"}`;
}

const earlyEnds: Readonly<Record<NonNullable<TestReport["earlyEnd"]>, string>> = {
  first: "It stopped at the first failure.",
  time: "It stopped at --max-seconds.",
  interrupted: "It was interrupted.",
  memory: "It ran out of memory.",
  ended: "It was ended.",
  hang: "It stopped because the adapter hangs.",
  deaths: "It stopped because the adapter keeps crashing.",
};

/** For example: "912 runs and 300,000 steps with 3 to 5 members in 24 s, using --seed 1." */
export function describeSearch(report: TestReport): string[] {
  const { runs, steps, clusterSizes, earlyEnd, run, seed } = report;
  if (runs === 0) return [earlyEnds[earlyEnd!]];
  const size = `${formatAmount(runs, "run")} and ${formatAmount(steps, "step")}`;
  const duration = formatDuration(1000 * Number(run["seconds"]));
  const sentence = `${size} with ${formatClusterSizes(clusterSizes, "member")} in ${duration}, using --seed ${seed}.`;
  return earlyEnd === undefined ? [sentence] : [sentence, earlyEnds[earlyEnd]];
}
