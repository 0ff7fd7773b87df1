/**
 * Kills the leader of a real etcd cluster, and checks what `incident` says about its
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
import { explainLogs, scoreExplanation } from "./score.ts";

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

test("incident names the successor of a killed etcd leader", async (context) => {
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

  const explanation = await explainLogs(logs);
  const { leader, statements } = scoreExplanation(explanation, truth);
  const details = [...truth.journal, JSON.stringify(explanation)].join("\n");
  assert.deepEqual([leader, statements], ["right", "right"], details);
  assert.deepEqual(
    explanation.downtimes.map(({ member }) => member),
    truth.faults[0]!.members,
    details,
  );
});
