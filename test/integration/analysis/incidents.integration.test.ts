/**
 * Kills the leader of a real etcd cluster, and checks what `incident` says about its
 * logs, and that the newest server logs its lines in the model's order.
 * No assertion depends on how fast the machine is.
 */

import { describe, expect, type TestContext } from "vitest";

import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { explainLogs, readLogHistoryOrThrow } from "#test/checker/analysis/incident/helpers.ts";
import { extendedTest } from "#test/support/suite.ts";
import { UnreliableRecordingError } from "#test/tools/incidents/cluster.ts";
import { recordIncident } from "#test/tools/incidents/record.ts";
import { listMeasuredOutages, type IncidentRecording } from "#test/tools/incidents/recording.ts";
import { currentReleases, type FaultInjectionSchedule } from "#test/tools/incidents/schedule.ts";
import { listFalseStatements } from "#test/tools/incidents/false-statements.ts";
import { explainIncident } from "#checker/analysis/incident/incident.ts";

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
    void context.annotate(`discarded a run: ${error.message}`);
    return recordWithRetries({ ...schedule, electionMs: 2 * schedule.electionMs }, context);
  }
}

const recordings: Promise<IncidentRecording>[] = [];

/** Also waits for the concurrent recordings, which the analysis of this one's logs would stall. */
async function recordWithOthers(
  schedule: FaultInjectionSchedule,
  context: TestContext,
): Promise<IncidentRecording> {
  const recording = recordWithRetries(schedule, context);
  recordings.push(recording);
  await recording;
  await Promise.allSettled(recordings);
  return recording;
}

async function checkSuccessor(context: TestContext): Promise<void> {
  const { truth, logs } = await recordWithOthers(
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
  expect(truth.leader).not.toBe(null);
  expect(truth.leader).not.toBe(truth.faults[0]!.leaderBefore);
  expect(listMeasuredOutages(truth)).not.toStrictEqual([]);

  const report = await explainLogs(logs);
  const details = [...truth.journal, JSON.stringify(report)].join("\n");
  expect(listFalseStatements(report, { truth, logs }), details).toStrictEqual([]);
  expect(report.outages[0]?.cause.text, details).toContain(
    `the leader, ${truth.faults[0]!.leaderBefore},`,
  );
  expect(report.lastFacts.map(({ text }) => text).join(), details).toContain(
    `${truth.leader} became the leader`,
  );
}

async function checkLineOrder(
  version: string,
  context: TestContext,
  electionMs = 1000,
): Promise<void> {
  // A leader that is stopped transfers its leadership, and one that is killed causes a timeout.
  const faults = [
    { kind: "restart", target: "leader", signal: "SIGTERM", holdMs: 0 },
    { kind: "kill", target: "leader" },
  ] as const;
  const { logs } = await recordWithOthers(
    { seed: 1, version, size: 3, logFormat: "json", electionMs, preVote: true, faults },
    context,
  );
  const history = await readLogHistoryOrThrow(...logs);
  const report = validateLogs(history);
  const unknownLines = history.sources
    .filter(({ unknownCount }) => unknownCount > 0)
    .map(({ file, firstUnknownLine }) => `${file}:${firstUnknownLine}`);
  expect([report.verdict, unknownLines], JSON.stringify(report)).toStrictEqual(["consistent", []]);

  const { outages } = await explainLogs(logs);
  expect(outages.length).not.toBe(0);
  for (const i of outages.keys()) {
    const { match, report: explained } = await explainIncident(
      history,
      { outage: i + 1 },
      new Limits(),
    );
    // A trace also matches the timestamps. With slower timers, a busy machine disturbs them less.
    if (match === null && electionMs < 4000)
      return checkLineOrder(version, context, 2 * electionMs);
    expect(match?.trace.variant, explained.match?.text).toBe(`etcd-${version.slice(0, 3)}`);
  }
}

// The clusters mostly wait, so they run at the same time.
describe("real servers", { concurrent: true }, () => {
  extendedTest("incident names the successor of a killed etcd leader", checkSuccessor);
  // Each current server takes minutes to compile. Recordings cover the older ones.
  const version = currentReleases.at(-1)!;
  extendedTest(`etcd ${version} logs the model's lines in its order`, (context) =>
    checkLineOrder(version, context),
  );
});
