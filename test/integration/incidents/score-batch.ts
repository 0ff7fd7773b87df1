/**
 * Scores `quorate explain` on recorded incidents. Exits with code 1 if it misses
 * the accuracy target in this directory's README.md.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";

import { Command } from "commander";

import { generateRearrangedLogs } from "./collections.ts";
import { findFalseAnswerToExcerpt, generateLogExcerpts } from "./excerpts.ts";
import { formatIncidentName, readIncidentRecording } from "./recording.ts";
import { explainLogs, findFalseStatements, scoreExplanation, pickWorstGrade } from "./score.ts";

const command = new Command("incidents:score")
  .argument("<directories...>", "one directory per incident")
  .option("--excerpts", "also score truncated logs")
  .option("--collections", "also score rotated, merged and clock-skewed versions of the logs")
  .option(
    "--verbose",
    "print the answer and the ground truth of each incident that is not graded right",
  )
  .parse();
const options = command.opts<{ excerpts?: true; collections?: true; verbose?: true }>();

const counts = {
  right: 0,
  unknown: 0,
  false: 0,
  excerpts: 0,
  falseExcerpts: 0,
  collections: 0,
  falseCollections: 0,
};

for (const directory of command.args) {
  if (!existsSync(join(directory, "truth.json")))
    command.error(`${directory}: no truth.json; expected the directory of one incident`, {
      exitCode: 2,
    });
  const recording = readIncidentRecording(directory);
  const { truth, logs } = recording;
  const name = formatIncidentName(truth.schedule);
  const explanation = await explainLogs(logs);
  const score = scoreExplanation(explanation, truth);
  counts[pickWorstGrade(score)] += 1;
  const misses = Object.entries(score).filter(([, grade]) => grade !== "right");
  if (misses.length > 0) console.log(`${name}: ${misses.map((miss) => miss.join(" ")).join(", ")}`);
  if (misses.length > 0 && options.verbose) {
    const journal = truth.journal.slice(truth.schedule.size);
    const details = [
      ...[explanation.leader, ...explanation.outages].map(({ message }) => message),
      ...findFalseStatements(explanation, truth),
      ...journal,
    ];
    for (const line of details) console.log(`    ${line}`);
  }
  for (const collection of options.collections ? generateRearrangedLogs(recording) : []) {
    counts.collections += 1;
    const collectionScore = scoreExplanation(await explainLogs(collection.logs), truth);
    if (pickWorstGrade(collectionScore) !== "false") continue;
    counts.falseCollections += 1;
    console.log(`${name}, ${collection.label}: false`);
  }
  if (!options.excerpts) continue;
  for (const excerpt of generateLogExcerpts(recording)) {
    counts.excerpts += 1;
    const problem = await findFalseAnswerToExcerpt(excerpt, truth);
    if (problem === null) continue;
    counts.falseExcerpts += 1;
    console.log(`${name}, ${excerpt.label}: ${problem}`);
  }
}

console.table(
  [counts],
  [
    ...["right", "unknown", "false"],
    ...(options.excerpts ? ["excerpts", "falseExcerpts"] : []),
    ...(options.collections ? ["collections", "falseCollections"] : []),
  ],
);
const hasTooManyFalseExcerpts =
  counts.falseExcerpts > 0 && counts.falseExcerpts >= 0.01 * counts.excerpts;
if (
  counts.false > 0 ||
  counts.falseCollections > 0 ||
  counts.right < 0.9 * command.args.length ||
  hasTooManyFalseExcerpts
)
  process.exitCode = 1;
