/**
 * Kills the leader of a real etcd cluster, and checks the diagnosis of its
 * logs. No assertion depends on how fast the machine is.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { UnreliableRecordingError } from "./cluster.ts";
import { recordIncident } from "./record.ts";
import { listMeasuredOutages } from "./recording.ts";
import type { IncidentRecording } from "./recording.ts";
import type { FaultInjectionSchedule } from "./schedule.ts";
import { diagnoseLogsWithoutModel, scoreExplanation } from "./score.ts";

/**
 * Records an incident. If the recording is unreliable, retries with twice the election timeout,
 * which makes the cluster less sensitive to a busy machine.
 */
async function recordWithRetries(
  schedule: FaultInjectionSchedule,
  context: TestContext,
): Promise<IncidentRecording> {
  try {
    return await recordIncident(schedule);
  } catch (error) {
    if (!(error instanceof UnreliableRecordingError) || schedule.electionMs >= 8000) throw error;
    context.diagnostic(`discarded a run: ${error.message}`);
    return recordWithRetries({ ...schedule, electionMs: 2 * schedule.electionMs }, context);
  }
}

test("explain names the successor of a killed etcd leader", async (context) => {
  const { truth, logs } = await recordWithRetries(
    {
      seed: 1,
      version: "3.1.12",
      size: 3,
      logFormat: "text",
      electionMs: 2000,
      preVote: false,
      faults: [{ kind: "kill", target: "leader" }],
    },
    context,
  );
  assert.notEqual(truth.leader, null);
  assert.notEqual(truth.leader, truth.faults[0]!.leaderBefore);
  assert.notDeepEqual(listMeasuredOutages(truth), []);

  const explanation = await diagnoseLogsWithoutModel(logs);
  const { leader, cause, culprit } = scoreExplanation(explanation, truth);
  const details = [...truth.journal, JSON.stringify(explanation.answer)].join("\n");
  assert.deepEqual([leader, cause, culprit], ["right", "right", "right"], details);
});
