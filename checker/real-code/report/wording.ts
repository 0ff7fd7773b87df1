/** The sentences that the screen, the page and the JUnit XML of a search share. */

import { compact, partition, sumBy, uniq } from "es-toolkit";

import type { Replays } from "#checker/real-code/failures/saved-run.ts";
import { findReasonForUnknown } from "#checker/verdict/real-code.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import {
  endSentence,
  formatCountWithNoun,
  formatDuration,
  formatList,
  formatWithThousandsSeparators,
  truncate,
} from "#traces/util/format.ts";
import { quoteForShell } from "#traces/util/shell.ts";
import { exercises } from "./documents.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";

type ReportedKnown = NonNullable<TestReport["known"]>[number];

const maxReasonLength = 300;
/** Most runs of a working adapter apply a write, so this many without one are no chance. */
const minRunsWithoutWrite = 10;

/** Formats a count such as "4,120 elections". */
const formatAmount = (count: number, noun: string): string =>
  `${formatWithThousandsSeparators(count)} ${noun}${count === 1 ? "" : "s"}`;

/** Formats ascending sizes of clusters, such as "1 to 4 voters" or "3 or 5 members". */
function formatSizes(sizes: readonly number[], noun: string): string {
  const [least, most] = [sizes[0] ?? 0, sizes.at(-1) ?? 0];
  const isRange = sizes.length > 2 && most - least === sizes.length - 1;
  const numbers = isRange ? `${least} to ${most}` : formatList(sizes.map(String), "or");
  return `${numbers} ${noun}${most === 1 ? "" : "s"}`;
}

/**
 * Returns the command that repeats a failure. An argument that no shell would take as it is gets a placeholder.
 *
 * @param command - The adapter's. Only a screen may have it, and no saved file.
 */
export function formatReplayCommand(
  file: string,
  command: readonly string[] = ["COMMAND"],
): string {
  const words = command.map((word) => quoteForShell(toPlainLine(word)));
  const isExact = command.every((word, i) => [word, `"${word}"`].includes(words[i]!));
  return `npx quorate replay ${quoteForShell(toPlainLine(file))} -- ${isExact ? words.join(" ") : "COMMAND"}`;
}

/** For example: "StateMachineSafety: member 3 applied …. It happened again in 10 of 10 replays." */
export function describeFailure({
  property,
  reason,
  replays,
  isShrunk,
}: Pick<ReportedFailure, "property" | "reason" | "replays" | "isShrunk">): string {
  const text = `${property}: ${endSentence(truncate(reason, maxReasonLength))} ${describeReplays(replays)}`;
  // Only a failure that comes back can be shrunk.
  return isShrunk === false && (replays.count === 0 || replays.reproduced > 0)
    ? `${text} The run is not fully shrunk: "replay --shrink" does that.`
    : text;
}

function describeReplays({ count, reproduced }: Replays): string {
  if (count === 0) return "The search ended before that could be repeated.";
  const replays = formatCountWithNoun(count, "replay");
  if (reproduced === 0) return `That did not happen again in ${replays}.`;
  return `It happened again in ${reproduced} of ${replays}.`;
}

/** Returns what to call an adapter. As above, only a screen may give its command. */
function nameAdapter(name: string | undefined, command?: readonly string[]): string {
  if (name) return toPlainLine(name);
  return command === undefined ? "the adapter" : toPlainLine(command.join(" "));
}

/** The first sentence, without the word PASS, FAIL or UNKNOWN. */
export function stateTestHeadline(report: TestReport, command?: readonly string[]): string {
  const { answer, failures, known } = report;
  if (failures[0] !== undefined) return describeFailure(failures[0]);

  const steps = `${formatAmount(report.steps, "step")} of ${nameAdapter(report.name, command)}`;
  if (answer === "pass") return `No ${known ? "new " : ""}violation found in ${steps}.`;
  switch (findReasonForUnknown(report)) {
    case "notBegun":
      return "The search was stopped before the adapter had begun a run.";
    case "endedEarly":
      return `The search ended early, after ${steps}. It had found no violation.`;
    case "noWrite":
      return `No write was applied in ${steps}, so nearly nothing was checked.`;
    case "idleRestarts":
      return `No restart changed anything in ${steps}. The adapter must throw the member away.`;
    case "cutRecovery":
      return `--max-seconds ended ${steps} during a recovery, which may have been stuck.`;
    case null:
      return `No recovery was completed in ${steps}, so --max-rounds was not checked.`;
  }
}

/** What the search has covered, as texts under their labels. */
export function listCoverage(report: TestReport): Record<string, string[]> {
  const counts = Object.entries(report.exercised)
    .filter(([, count]) => count > 0)
    .map(([name, count]) => formatAmount(count, exercises[name as keyof typeof exercises].noun));
  const { known, lapsedFiles } = report;
  const randomRuns = report.runs - (report.sweep?.runs ?? 0);
  return {
    Swept: describeSweep(report),
    "At random": randomRuns === 0 ? [] : [formatAmount(randomRuns, "run")],
    Exercised: counts.length === 0 ? [] : [counts.join(", ")],
    Known: [...(known?.map(describeKnown) ?? []), ...(lapsedFiles?.map(describeLapsed) ?? [])],
    Recovery: describeRecoveries(report),
    Rejoin: describeIncidents(report),
    Never: listUnreached(report),
    "Not checked": report.notChecked.map(({ names, reason }) => `${formatList(names)}, ${reason}`),
    Adapter: listAdapterRemarks(report),
    Earlier: describeEarlierFiles(report),
  };
}

/** For example: "NoPanic in 12 runs (known/gap.json): member 2 panicked: log not found". */
export function describeKnown({ property, reason, runs, file }: ReportedKnown): string {
  const count = runs === 0 ? "no run" : formatAmount(runs, "run");
  return `${property} in ${count} (${toPlainLine(file)}): ${truncate(reason, maxReasonLength)}`;
}

const describeLapsed = (file: string): string =>
  `${toPlainLine(file)} no longer fails, so it excuses nothing. Other options of the adapter can cause that. If its bug is fixed, move it out of --known`;

function describeEarlierFiles({ earlierFiles }: TestReport): string[] {
  if (earlierFiles === undefined) return [];
  return [`not from this search: ${formatList(earlierFiles.map(toPlainLine))}`];
}

/** The total grows with the steps, since other options of the library, and each fault that lasts, show new moments. */
function describeSweep({ sweep }: TestReport): string[] {
  const scenarios = sweep?.scenarios.filter(({ cameAbout }) => cameAbout) ?? [];
  if (sweep === undefined || scenarios.length === 0) return [];

  const sum = (field: "moments" | "points" | "tried"): number =>
    sumBy(scenarios, (scenario) => scenario[field]);
  const sizes = uniq(scenarios.flatMap((scenario) => scenario.sizes ?? [])).sort();
  const where = `${formatAmount(sum("moments"), "moment")} of ${formatAmount(scenarios.length, "scenario")}`;
  const [tried, points] = [sum("tried"), sum("points")];
  const share = `${formatWithThousandsSeparators(tried)} (${Math.floor((100 * tried) / points)}%)`;
  return [
    `${where} with ${formatSizes(sizes, "voter")}`,
    `${tried === points ? "each" : share} of the ${formatAmount(points, "way")} seen so far for one of ${sweep.faults.length} faults to strike there`,
  ];
}

function listUnreached({ sweep, situations }: TestReport): string[] {
  const scenarios = sweep?.scenarios.filter(({ cameAbout }) => !cameAbout) ?? [];
  const [untried, failed] = partition(scenarios, ({ runs }) => runs === 0);
  const tries = sumBy(failed, ({ runs }) => runs ?? 0);
  return compact([
    failed.length > 0 && `${nameScenarios(failed)}, in ${formatAmount(tries, "run")} that tried`,
    untried.length > 0 && `${nameScenarios(untried)}, for which no steps were left`,
    ...situations.filter(({ count }) => count === 0).map(({ name }) => name),
  ]);
}

function nameScenarios(scenarios: readonly { readonly name: string }[]): string {
  const names = formatList(scenarios.map(({ name }) => `"${name}"`));
  return `the ${scenarios.length === 1 ? "scenario" : "scenarios"} ${names}`;
}

function describeWorstCase(
  report: TestReport,
  { elections, ticks }: Pick<TestReport["recoveries"], "elections" | "ticks">,
) {
  const time = formatAmount(ticks, "tick");
  // Elections are counted by the terms that they begin.
  const hasTerms = report.fields?.includes("term");
  return hasTerms ? `${formatAmount(elections, "election")} and ${time}` : time;
}

function describeRecoveries(report: TestReport): string[] {
  const { recoveries } = report;
  const { runs, stuck, abandoned = 0 } = recoveries;
  const count = `${formatWithThousandsSeparators(runs)} ${runs === 1 ? "recovery" : "recoveries"}`;
  return compact([
    runs > 0 &&
      `at most ${describeWorstCase(report, recoveries)} after the last fault, in ${count}`,
    stuck > 0 &&
      `${formatAmount(stuck, "run")} got stuck in a way that --skip or the adapter's "limits" excuse`,
    abandoned > 0 &&
      `${formatAmount(abandoned, "run")} not judged, where a change of members may have cost the quorum`,
  ]);
}

function describeIncidents(report: TestReport): string[] {
  const { incidents } = report;
  if (incidents.runs === 0) return [];
  const subject = "a follower that was cut off and returned";
  const tries = `${formatWithThousandsSeparators(incidents.runs)} ${incidents.runs === 1 ? "try" : "tries"}`;
  if (incidents.deposed === 0) return [`${subject} never deposed the leader, in ${tries}`];
  const deposed = formatWithThousandsSeparators(incidents.deposed);
  return [
    `${subject} deposed the leader in ${deposed} of ${tries}, which cost at most ${describeWorstCase(report, incidents)}`,
  ];
}

function listAdapterRemarks({
  repeats,
  unknownFields,
  exercised,
  failures,
  runs,
}: TestReport): string[] {
  const fields = formatList(unknownFields.map((name) => `"${toPlainLine(name)}"`));
  return compact([
    exercised.writes === 0 &&
      runs >= minRunsWithoutWrite &&
      failures.length > 0 &&
      "no run has applied a write, so suspect the adapter before the library",
    repeats.differing > 0 &&
      `not deterministic: ${repeats.differing} of ${repeats.runs} repeated runs went differently, so a failure may be hard to repeat (first: ${repeats.firstDifference})`,
    unknownFields.length > 0 && `its answers have ${fields}, which the protocol does not know`,
  ]);
}

const earlyEnds: Readonly<Record<NonNullable<TestReport["earlyEnd"]>, string>> = {
  first: "It stopped at the first failure.",
  time: "It stopped at --max-seconds.",
  interrupted: "It was interrupted.",
  memory: "It ran out of memory.",
  ended: "It was ended.",
  hang: "It stopped because the adapter hangs.",
  deaths: "It stopped because the adapter keeps dying.",
};

/** For example: "912 runs, 300,000 steps, with 3 to 5 members and --seed 1, in 24 s." */
export function describeSearch(report: TestReport): string[] {
  const { runs, steps, clusterSizes, earlyEnd, run, seed } = report;
  if (runs === 0) return [earlyEnds[earlyEnd!]];
  const members = formatSizes(clusterSizes, "member");
  const size = `${formatAmount(runs, "run")}, ${formatAmount(steps, "step")}`;
  const sentence = `${size}, with ${members} and --seed ${seed}, in ${formatDuration(1000 * Number(run["seconds"]))}.`;
  return earlyEnd === undefined ? [sentence] : [sentence, earlyEnds[earlyEnd]];
}
