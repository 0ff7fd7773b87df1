/**
 * Scores the diagnoses of `quorate explain` on recorded incidents. Exits with code 1 if they miss
 * the accuracy target in this directory's README.md.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";

import { Command } from "commander";

import { generateRearrangedLogs } from "./collections.ts";
import { findFalseAnswerToExcerpt, generateLogExcerpts } from "./excerpts.ts";
import { formatIncidentName, readIncidentRecording } from "./recording.ts";
import {
  diagnoseLogsWithoutModel,
  findFalseStatements,
  scoreExplanation,
  pickWorstGrade,
} from "./score.ts";

const command = new Command("incidents:score")
  .argument("<directories...>", "one directory per incident")
  .option("--excerpts", "also score truncated logs")
  .option("--collections", "also score rotated, merged and clock-skewed versions of the logs")
  .option(
    "--verbose",
    "print the diagnosis and the ground truth for each incident that was not diagnosed correctly",
  )
  .parse();
const options = command.opts<{ excerpts?: true; collections?: true; verbose?: true }>();

const createRow = () => ({
  right: 0,
  unknown: 0,
  false: 0,
  excerpts: 0,
  falseExcerpts: 0,
  collections: 0,
  falseCollections: 0,
});
const table = {
  all: createRow(),
};

for (const directory of command.args) {
  if (!existsSync(join(directory, "truth.json")))
    command.error(`${directory}: no truth.json; expected the directory of one incident`, {
      exitCode: 2,
    });
  const recording = readIncidentRecording(directory);
  const { truth, logs } = recording;
  const name = formatIncidentName(truth.schedule);
  const count = (column: keyof typeof table.all): void => {
    table.all[column]++;
  };
  const explanation = await diagnoseLogsWithoutModel(logs);
  const score = scoreExplanation(explanation, truth);
  count(pickWorstGrade(Object.values(score)));
  const misses = Object.entries(score).filter(([, grade]) => grade !== "right");
  if (misses.length > 0) console.log(`${name}: ${misses.map((miss) => miss.join(" ")).join(", ")}`);
  if (misses.length > 0 && options.verbose) {
    const { cause, outage, summary } = explanation.answer;
    const journal = truth.journal.slice(truth.schedule.size);
    const details = [
      JSON.stringify({ ...cause, outage }),
      summary.status,
      summary.cause,
      ...findFalseStatements(explanation, truth),
      ...journal,
    ];
    for (const line of details) console.log(`    ${line}`);
  }
  for (const collection of options.collections ? generateRearrangedLogs(recording) : []) {
    count("collections");
    const grades = Object.values(
      scoreExplanation(await diagnoseLogsWithoutModel(collection.logs), truth),
    );
    if (pickWorstGrade(grades) !== "false") continue;
    count("falseCollections");
    console.log(`${name}, ${collection.label}: false`);
  }
  if (!options.excerpts) continue;
  for (const excerpt of generateLogExcerpts(recording)) {
    count("excerpts");
    const problem = await findFalseAnswerToExcerpt(excerpt, truth);
    if (problem === null) continue;
    count("falseExcerpts");
    console.log(`${name}, ${excerpt.label}: ${problem}`);
  }
}

console.table(table, [
  ...["right", "unknown", "false"],
  ...(options.excerpts ? ["excerpts", "falseExcerpts"] : []),
  ...(options.collections ? ["collections", "falseCollections"] : []),
]);
const { all } = table;
const hasTooManyFalseExcerpts = all.falseExcerpts > 0 && all.falseExcerpts >= 0.01 * all.excerpts;
if (
  all.false > 0 ||
  all.falseCollections > 0 ||
  all.right < 0.9 * command.args.length ||
  hasTooManyFalseExcerpts
)
  process.exitCode = 1;
