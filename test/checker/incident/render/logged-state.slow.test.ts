/** Tests the states that the page of the logs shows, for every recorded log. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import { readHistoryFromFiles } from "#traces/logs/parse/read-files.ts";
import { buildLogTimeline } from "#checker/incident/render/from-logs.ts";
import type { LogSource } from "#traces/logs/files/sources.ts";
import { readRecordedClusterRuns } from "#test/support/recorded-clusters.ts";
import { readIncidentCorpus } from "#test/tools/incidents/recording.ts";
import {
  readArchive,
  readSamples,
  type Recording,
} from "#test/checker/incident/diagnosis/samples.ts";
import { compareStatesWithLines } from "./state-oracle.ts";

const archives = ["causes", "current", "first-screen", "misleading", "operations", "repairs"];

const listDirectory = (directory: string) =>
  readdirSync(directory).map((name) => ({ name, logs: [join(directory, name)] }));

const incident = readFileSync("traces/examples/incident.txt", "utf8").split("\n");

/** The incident's log with lines missing, as after a filter or a journal's rate limit. */
const excerpts = [
  (line: string) => line.includes("raft.node"),
  (line: string) => !line.includes("raft.node"),
  (line: string) => !line.includes("became"),
  ...[2, 3, 5, 7].map((period) => (_: string, i: number) => i % period !== 0),
].map((keeps, i) => ({
  name: `excerpt ${i}`,
  logs: [{ name: "incident.txt", text: incident.filter(keeps).join("\n") }],
}));

const corpus: Record<string, () => readonly { name: string; logs: readonly LogSource[] }[]> = {
  ...Object.fromEntries(archives.map((name) => [name, () => readArchive(name)])),
  cases: () => readSamples<Recording[]>("cases"),
  incidents: () =>
    readIncidentCorpus().map(({ truth, logs }) => ({ name: `${truth.schedule.seed}`, logs })),
  clusters: readRecordedClusterRuns,
  files: () => [
    { name: "etcd#9464", logs: ["traces/examples/incident.txt"] },
    { name: "two-killed", logs: ["checker/examples/two-killed"] },
    ...["reproduction/rejoins", "conformance/members", "conformance/partial"].flatMap((path) =>
      listDirectory(join("test/checker/incident", path)),
    ),
  ],
  excerpts: () => excerpts,
};

test.for(Object.keys(corpus))("no line of the %s contradicts the state beside it", async (part) => {
  const errors: string[] = [];
  let compared = 0;
  for (const { name, logs } of corpus[part]!()) {
    const history = await readHistoryFromFiles(logs);
    // Some samples are meant to be refused.
    if (!history.ok) continue;
    const result = compareStatesWithLines(
      buildLogTimeline(analyzeLogHistory(history.value)),
      history.value,
    );
    errors.push(...result.errors.slice(0, 2).map((error) => `${name}: ${error}`));
    compared += result.compared;
  }
  expect(errors).toEqual([]);
  expect(compared).toBeGreaterThan(2000);
});
