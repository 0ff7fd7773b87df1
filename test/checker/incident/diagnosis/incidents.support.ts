import { expect } from "vitest";

import { readIncidentCorpus, type IncidentRecording } from "#test/tools/incidents/recording.ts";
import { explainLogs, scoreExplanation, pickWorstGrade } from "#test/tools/incidents/score.ts";
import { generateRearrangedLogs } from "#test/tools/incidents/collections.ts";

export const corpus = readIncidentCorpus();

export const findRecording = (seed: number): IncidentRecording =>
  corpus.find(({ truth }) => truth.schedule.seed === seed)!;

/**
 * Asserts that the answer stays correct when the logs are rotated, merged or shifted in time.
 */
export async function assertCorrectForAllLogLayouts(recording: IncidentRecording): Promise<void> {
  for (const { label, logs } of generateRearrangedLogs(recording)) {
    const score = scoreExplanation(await explainLogs(logs), recording.truth);
    const details = `${recording.truth.schedule.seed}, ${label}: ${JSON.stringify(score)}`;
    expect(pickWorstGrade(score), details).toBe("right");
  }
}
