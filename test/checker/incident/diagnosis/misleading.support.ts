/** Logs that invite a wrong answer. Those in JSON are shortened recordings of etcd 3.7.4. */

import assert from "node:assert/strict";

import { mapValues } from "es-toolkit";

import { replay } from "#checker/api.ts";
import { Limits } from "#checker/explore/limits.ts";
import { listReportedOutages } from "#checker/incident/diagnosis/findings.ts";
import { createOutageScenario } from "#checker/incident/diagnosis/outage-scenario.ts";
import { OutageTraceFinder } from "#checker/incident/diagnosis/outage-trace.ts";
import { explain, type LogFiles } from "./causes.support.ts";
import { readSamples } from "./samples.ts";

export const samples = readSamples<Record<string, LogFiles>>("misleading");

export const filterLines = (files: LogFiles, keeps: (line: string) => boolean): LogFiles =>
  mapValues(files, (text) => text.split("\n").filter(keeps).join("\n"));

/** Searches for the trace of the longest outage, and replays it. `down` is null without a trace. */
export async function findTrace(files: LogFiles) {
  const { logs, analyzed, outage } = await explain(files);
  const period = listReportedOutages(logs)[analyzed!]!;
  const finder = new OutageTraceFinder(logs);
  const { trace, message } = await finder.find(period, new Limits());
  if (trace === null) return { message, down: null };
  assert.ok(replay(trace).ok, "the trace does not replay");
  const { cluster = [] } = createOutageScenario(trace, outage, period, logs);
  return {
    message,
    down: cluster.filter(({ condition }) => condition === "down").map(({ name }) => name),
  };
}
