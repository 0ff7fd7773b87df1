/**
 * Compares the model with running nodes of etcd's Raft library. The schedules include behavior that
 * the explorer does not produce: compaction, delayed application of entries, and arbitrary
 * membership changes.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import test from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";

import { buildEtcdDriver } from "../../../checker/variants/etcd-library/build.ts";
import { connectToEtcdDriver } from "../../../checker/variants/etcd-library/connection.ts";
import type { EtcdDriverResponse } from "../../../checker/variants/etcd-library/connection.ts";
import type { RecordingHeader } from "../../../checker/variants/etcd-library/records.ts";
import type { RecordedAction } from "../../conformance/recording.ts";
import { replayTrace } from "../../conformance/replay.ts";
import { handWrittenDriverSchedules } from "./hand-written-schedules.ts";
import { generateRandomDriverSchedule } from "./random-schedules.ts";
import type { DriverSchedule } from "./random-schedules.ts";
import { convertScheduleToDriverRequests } from "./schedule.ts";
import { requireProgram } from "../../support/programs.ts";

requireProgram("go", "golang-go");

const recordings = new URL("../../conformance/", import.meta.url);

function runOnLibrary(requests: readonly object[]): EtcdDriverResponse[] {
  const driver = connectToEtcdDriver(buildEtcdDriver().binary);
  try {
    return requests.map(driver.request);
  } finally {
    driver.close();
  }
}

/**
 * Asserts that the model and the library agree on every step, and returns the library's recording.
 */
function assertAgreement(schedules: readonly DriverSchedule[]): EtcdDriverResponse[] {
  const requests = schedules.map(
    ({ start, steps, rules }) => convertScheduleToDriverRequests(start, steps, rules).lines,
  );
  const recording = runOnLibrary(requests.flat());
  assert.equal(
    recording.find((line) => "refused" in line),
    undefined,
  );
  const remaining = [...recording];
  for (const [i, { rules }] of schedules.entries()) {
    const [header, ...actions] = remaining.splice(0, requests[i]!.length);
    const trace = { header: header as RecordingHeader, actions: actions as RecordedAction[] };
    assert.equal(replayTrace(trace, rules), null);
  }
  return recording;
}

test("the driver reproduces a recording that was made by an independent program", () => {
  const lines = gunzipSync(
    readFileSync(
      new URL("recordings/3.1-3.4/directed/incident-3.4.23-cq1-pv0.jsonl.gz", recordings),
    ),
  );
  const recorded = String(lines)
    .trim()
    .split("\n")
    .map((line) => {
      const { mark, seed, ...fields } = JSON.parse(line) as Record<string, unknown>;
      return fields;
    });
  assert.deepEqual(runOnLibrary(recorded), recorded);
});

test("the model and the library agree on the hand-written schedules", () => {
  const recording = assertAgreement(handWrittenDriverSchedules);
  if (process.env["UPDATE"] === undefined) return;
  const text = recording.map((line) => `${JSON.stringify(line)}\n`).join("");
  writeFileSync(new URL("hand-written.jsonl.gz", recordings), gzipSync(text, { level: 9 }));
});

test("the model and the library agree on random walks with membership changes, snapshots and reads", () => {
  assertAgreement(
    Array.from({ length: 24 }, (_, seed) =>
      generateRandomDriverSchedule(seed, 150, seed % 2 === 0),
    ),
  );
});

test("the comparison fails if a rule of the model is changed", () => {
  const schedules = handWrittenDriverSchedules.map((schedule) => ({
    ...schedule,
    rules: { ...schedule.rules, newLeader: "3.1" as const },
  }));
  assert.throws(() => assertAgreement(schedules), /step \d+ .* differs/);
});
