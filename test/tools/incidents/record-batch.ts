/** Records a batch of incidents with consecutive seeds. See test/README.md. */

import { randomInt } from "node:crypto";

import { Command, InvalidArgumentError, Option } from "commander";

import { UnreliableRecordingError } from "./cluster.ts";
import { recordIncident } from "./record.ts";
import { formatIncidentName, writeIncidentRecording } from "./recording.ts";
import {
  generateCompoundSchedule,
  generateFaultInjectionSchedule,
  generateSlowDiskSchedule,
} from "./schedule.ts";

function parsePositiveInteger(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text))
    throw new InvalidArgumentError("Expected a positive integer of at most 9 digits.");
  return Number(text);
}

const command = new Command("incidents:record")
  .argument("<directory>", "where to write the recordings")
  .option("--seed <n>", "the first seed (default: random)", parsePositiveInteger)
  .option("--count <n>", "number of incidents to record", parsePositiveInteger, 60)
  .option("--jobs <n>", "number of clusters to run concurrently", parsePositiveInteger, 4)
  .option("--versions <versions...>", "the releases to cycle through, such as 3.6.17 3.7.4")
  .option("--slow-disks", "slow down the disks of the leader and of followers, under load")
  .addOption(
    new Option(
      "--compound",
      "inject two faults seconds apart, or split two members from three",
    ).conflicts("slowDisks"),
  )
  .parse();
const {
  seed = randomInt(1, 1e8),
  count,
  jobs,
  versions,
  slowDisks,
  compound,
} = command.opts<{
  seed?: number;
  count: number;
  jobs: number;
  versions?: string[];
  slowDisks?: true;
  compound?: true;
}>();

let generateSchedule = generateFaultInjectionSchedule;
if (slowDisks) generateSchedule = generateSlowDiskSchedule;
if (compound) generateSchedule = generateCompoundSchedule;

let nextSeed = seed;

let attempts = 0;
let discarded = 0;

/**
 * Records incidents until `count` have succeeded. A discarded run is retried with the next seed, up
 * to `count` retries in total.
 */
async function work(): Promise<void> {
  while (attempts - discarded < count && attempts < 2 * count) {
    attempts++;
    const schedule = generateSchedule(nextSeed++, versions?.[nextSeed % versions.length]);
    const name = formatIncidentName(schedule);
    try {
      writeIncidentRecording(command.args[0]!, await recordIncident(schedule));
      console.log(`${name}: recorded`);
    } catch (error) {
      if (!(error instanceof UnreliableRecordingError)) throw error;
      discarded++;
      console.log(`${name}: discarded: ${error.message}`);
    }
  }
}

await Promise.all(Array.from({ length: jobs }, work));
console.log(`First seed ${seed}: ${attempts - discarded} recorded, ${discarded} discarded.`);
if (attempts - discarded < count) process.exitCode = 1;
