/** Logs that invite a wrong answer. Those in JSON are shortened recordings of etcd 3.7.4. */

import { mapValues } from "es-toolkit";
import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { createOutageScenario } from "#checker/incident/diagnosis/outage-scenario.ts";
import { explain, type LogFiles } from "./causes.support.ts";
import { readSamples } from "./samples.ts";
import { reproduceOutage } from "#test/checker/incident/helpers.ts";

export const samples = readSamples<Record<string, LogFiles>>("misleading");

export const filterLines = (files: LogFiles, keeps: (line: string) => boolean): LogFiles =>
  mapValues(files, (text) => text.split("\n").filter(keeps).join("\n"));

/** Searches for the trace of the longest outage, and replays it. `down` is null without a trace. */
export async function findTrace(files: LogFiles) {
  const { logs, facts } = await explain(files);
  const { trace, message } = (await reproduceOutage(logs.history))!;
  if (trace === null) return { message, down: null };
  expect(replay(trace).ok, "the trace does not replay").toBe(true);
  const { cluster = [] } = createOutageScenario(trace, facts, logs);
  return {
    message,
    down: cluster.filter(({ condition }) => condition === "down").map(({ name }) => name),
  };
}
